"""The behaviour that redis-server cannot be the reference for: several gateways, limits, eviction and containment."""

import os
from concurrent.futures import ThreadPoolExecutor

import redis  # type: ignore[import]
from redis_cluster import RedisTest, await_true


class GatewaysTest(RedisTest):
    def test_a_leased_key_is_never_stale(self) -> None:
        writer, reader = self.client(0), self.client(1)

        def is_read_from_memory() -> bool:
            before = self.cluster.metric("coordinator-1", "ringleader_redis_leased_reads_total")
            self.assertEqual({reader.get("hot") for _ in range(20)}, {b"%d" % number})
            return bool(self.cluster.metric("coordinator-1", "ringleader_redis_leased_reads_total") > before)

        for number in range(3):
            writer.set("hot", number, ex=3600)
            await_true(60, is_read_from_memory, lambda: "no read was served from the cache", every=0.05)
        writer.pexpire("hot", 100)
        await_true(60, lambda: reader.get("hot") is None, lambda: "the key does not expire", every=0.01)
        self.assertEqual(writer.exists("hot"), 0)

    def test_watch_sees_a_key_that_came_and_went_at_another_gateway(self) -> None:
        watcher, other = self.wire(0), self.client(1)
        watcher.call("WATCH", "visitor")
        other.set("visitor", 1)
        other.delete("visitor")
        self.assertEqual(watcher.pipeline([["MULTI"], ["SET", "guarded", 1], ["EXEC"]])[-1], ("*", None))
        self.assertIsNone(other.get("guarded"))

    def test_a_scan_returns_lasting_keys_once_during_writes(self) -> None:
        clients = [self.client(number, db=2) for number in (0, 1)]
        lasting = [b"key%d" % number for number in range(200)] + [b"long" * 1000, b""]
        clients[0].mset(dict.fromkeys(lasting, 1))
        cursor, page, seen = 0, 0, []
        while page == 0 or cursor != 0:
            cursor, keys = clients[page % 2].scan(cursor, count=17)
            seen += [key for key in keys if not key.startswith(b"passing")]
            clients[0].delete(f"passing{page}")
            page += 1
            clients[0].set(f"passing{page}", 1)
        self.assertEqual(sorted(seen), sorted(lasting))

    def test_a_script_is_known_to_every_gateway_until_it_is_flushed(self) -> None:
        name = self.client(0).script_load("return ARGV[1]")
        self.assertEqual(self.client(1).evalsha(name, 0, "here"), b"here")
        self.client(0).script_flush()
        self.assertRaises(redis.exceptions.NoScriptError, self.client(1).evalsha, name, 0, "gone")

    def test_a_large_flush_ends_cached_keys_and_keeps_the_limit_and_other_clients_going(self) -> None:
        flusher, other = self.client(0, db=12), self.client(1, db=12)
        flusher.config_set("maxmemory", "1gb")
        keys = [f"flushed{number}" for number in range(5000)]
        flusher.mset(dict.fromkeys(keys, 1))
        self.assertEqual({other.get(key) for key in keys[:20] * 10}, {b"1"})
        with ThreadPoolExecutor(1) as pool:
            flush = pool.submit(flusher.flushdb)
            while not flush.done():
                other.incr("during")
                other.get(keys[0])
            self.assertTrue(flush.result())
        self.assertEqual({other.get(key) for key in keys[:20]}, {None})
        self.assertEqual((other.keys("flushed*"), other.config_get("maxmemory")), ([], {"maxmemory": str(1 << 30)}))

    def test_other_interfaces_do_not_reach_the_tables(self) -> None:
        self.client().set("private", 1)
        self.assertNotIn("redis", self.cluster.ringctl("table", "list").stdout)
        self.assertIn("reserved", self.cluster.ringctl("scan", "ringleader:redis:0", check=False).stderr)


class LimitsTest(RedisTest):
    def test_values_up_to_their_limits(self) -> None:
        client, value = self.client(), os.urandom(4 << 20)
        client.set("large", value)
        self.assertTrue(all(self.client(1).get("large") == value for _ in range(4)))
        self.assertEqual(client.append("large", 3 * value), 16 << 20)
        self.assertTrue(self.client(1).get("large") == 4 * value)
        self.assertRaisesRegex(redis.ResponseError, "maximum allowed size", client.set, "large", 4 * value + b"x")
        replies = self.wire().pipeline([["INCR", "before"], ["RPUSH", "too-large", value], ["INCR", "before"]])
        self.assertEqual([kind for kind, _ in replies], [":", "-", ":"])
        self.assertEqual(client.mget("before", "too-large"), [b"2", None])
        self.assertEqual(client.delete("large"), 1)

    def test_an_oversized_request_gets_its_reason_and_fails_its_transaction(self) -> None:
        replies = self.wire().pipeline([["MULTI"], ["SET", "beside", 1], ["SET", "huge", bytes(40 << 20), "EX", 9],
                                        ["EXEC"], ["EXISTS", "beside", "huge"]])
        self.assertIn(b"a request may have at most", replies[2][1])
        self.assertEqual((replies[3][1].split()[0], replies[4]), (b"EXECABORT", (":", b"0")))

    def test_commands_on_many_ordinary_values(self) -> None:
        client, page = self.client(), os.urandom(15_000)
        keys = [f"ordinary:{number}" for number in range(2400)]
        self.wire().pipeline([["SET", key, page] for key in keys])
        self.assertTrue(client.mget(keys[:2000]) == [page] * 2000)
        self.assertRaisesRegex(redis.ResponseError, "a reply may have at most", client.mget, keys)
        self.assertEqual([client.exists(*keys), client.delete(*keys[:1000]), client.unlink(*keys)], [2400, 1000, 1400])

    def test_malformed_input_gets_an_error_after_earlier_replies(self) -> None:
        for bad in (b"*1\r\n$99999999999\r\n", b"*x\r\n", b"*1\r\n:1\r\n", b'GET "open\r\n', b"POST / HTTP/1.1\r\n"):
            with self.subTest(bad):
                wire = self.wire()
                wire.socket.sendall(b'SET inline "a\\x41 b"\r\nGET inline\n' + bad)
                self.assertEqual([wire.read(), wire.read(), wire.read()[0]], [("+", b"OK"), ("$", b"aA b"), "-"])
                self.assertRaises(EOFError, wire.read)

    def test_a_client_may_send_a_long_pipeline_before_it_reads(self) -> None:
        # The replies exceed a connection's output limit, and the later requests exceed the sockets' buffers.
        page = b"x" * 300_000
        self.client().set("long-page", page)
        replies = self.wire().pipeline([["GET", "long-page"]] * 200 + [["SISMEMBER", "no-set", b"m" * (1 << 20)]] * 30)
        self.assertTrue(replies == [("$", page)] * 200 + [(":", b"0")] * 30)

    def test_a_script_at_a_limit_changes_nothing_and_spares_its_neighbours(self) -> None:
        for number, endless in enumerate(("while true do end", "local s = 'x' while true do s = s .. s end")):
            script = f"redis.call('set', 'partial', 1) {endless}"
            # On a starved machine, the script may run out of wall time before it has used its processor time.
            for attempt in range(10):
                near = ["INCR", f"near{number}-{attempt}"]
                replies = self.wire().pipeline([near, ["EVAL", script, 0], near])
                self.assertEqual([replies[0], replies[2]], [(":", b"1"), (":", b"2")])
                if not replies[1][1].startswith(b"TRYAGAIN"):
                    break
            self.assertIn(b"limit of time or memory", replies[1][1])
        self.assertIsNone(self.client().get("partial"))

    def test_scripts_reach_no_files_bytecode_or_other_scripts(self) -> None:
        client = self.client()
        for name in ("os", "io", "package", "require", "debug", "loadfile", "dofile"):
            self.assertRaisesRegex(redis.ResponseError, "nonexistent global", client.eval, f"return {name}", 0)
        self.assertIsNone(client.eval("return loadstring(string.dump(function() return 1 end))", 0))
        reader = "local parts = {string.dump(function() end)} return {load(function() return table.remove(parts) end)}"
        self.assertEqual(client.eval(f"return (function() {reader} end)()[2]", 0), b"bytecode is not allowed")
        client.eval("string.rep = nil", 0)
        self.assertEqual(client.eval("return string.rep('a', 2)", 0), b"aa")

    def test_eviction_removes_the_oldest_keys_that_have_an_expiry(self) -> None:
        client = self.client(db=3)
        client.set("lasting", 1)
        for batch in range(20):
            pipeline = client.pipeline(transaction=False)
            for number in range(20):
                pipeline.set(f"{batch}:{number}", b"x" * 1000, ex=3600)
            pipeline.execute()
        client.config_set("maxmemory-policy", "volatile-lru")
        client.config_set("maxmemory", "200kb")
        await_true(120, lambda: client.dbsize() <= 200, client.dbsize)
        self.assertEqual(client.keys("0:*"), [])
        self.assertEqual((len(client.keys("19:*")), client.get("lasting")), (20, b"1"))

    def test_a_full_database_refuses_to_grow(self) -> None:
        wire = self.wire()
        wire.pipeline([["SELECT", 4], ["SET", "lasting", b"x" * 100_000], ["RPUSH", "todo", "job"],
                       ["CONFIG", "SET", "maxmemory", "10kb"]])
        await_true(120, lambda: wire.call("SET", "more", 1)[1].startswith(b"OOM"), lambda: "no OOM")
        self.assertIn(b"OOM", wire.call("EVAL", "return redis.call('set', 'more', 1)", 0)[1])
        # A script that has begun to write runs to its end.
        move = "return redis.call('lpush', 'doing', redis.call('rpop', 'todo'))"
        self.assertEqual(wire.call("EVAL", move, 0), (":", b"1"))
        self.assertEqual(wire.call("DEL", "lasting"), (":", b"1"))
        await_true(120, lambda: wire.call("SET", "more", 1) == ("+", b"OK"), lambda: "still OOM")
