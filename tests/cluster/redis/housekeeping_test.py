"""Commands and scripts whose work exceeds one ordinary transaction."""

import random

import redis  # type: ignore[import]
from cluster import unless_sanitized
from redis_cluster import RedisCluster, RedisTest, Wire, await_true, reference_server


class HousekeepingTest(RedisTest):
    def test_a_script_uses_more_than_ten_thousand_keys(self) -> None:
        client = self.client()
        client.mset({f"old:{number}:job": 1 for number in range(1, 2001)})
        clean = """local count = 0
                   for number = 1, 2000 do
                     local key = 'old:' .. number .. ':job'
                     count = count + redis.call('del', key, key .. 'a', key .. 'b', key .. 'c', key .. 'd', key .. 'e')
                   end
                   return count"""
        self.assertEqual((client.eval(clean, 0), client.exists("old:1:job", "old:2000:job")), (2000, 0))
        client.set("0", "kept")
        self.assertRaisesRegex(redis.ResponseError, "at most 100000 keys", client.exists, *range(100_001))
        self.assertEqual(client.getdel("0"), b"kept")

    def test_large_results_and_trims_leave_no_pages_behind(self) -> None:
        client, other = self.client(db=14), self.client(1, db=14)
        add = "for number = 1, 400 do redis.call('xadd', KEYS[1], number, 'f', ARGV[1] .. number) end"
        client.eval(add, 1, "events", "x" * 35_000)
        self.assertTrue(other.copy("events", "copied"))
        await_true(120, lambda: client.info("memory")["used_memory"] > 25e6, lambda: client.info("memory"))
        self.assertEqual(client.xtrim("copied", 10, approximate=False), 390)
        self.assertTrue(client.xrange("copied") == other.xrange("events", 391))
        client.delete("events")
        await_true(120, lambda: client.info("memory")["used_memory"] < 1e6, lambda: client.info("memory"))
        self.assertEqual(len(self.client(2, db=14).xrange("copied")), 10)
        client.flushdb()

    def test_one_script_changes_most_pages_of_a_large_hash(self) -> None:
        client = self.client()
        fill = "for number = 1, ARGV[1] do redis.call('hset', KEYS[1], number, ARGV[2]) end"
        client.eval(fill, 1, "rewritten", 140, "a" * 100_000)
        client.eval(fill, 1, "rewritten", 135, "b" * 100_000)
        self.assertEqual([value[:1] for value in self.client(1).hmget("rewritten", 135, 136)], [b"b", b"a"])
        client.delete("rewritten")

    def test_the_data_limit_follows_the_memory_budget(self) -> None:
        script = "for _ = 1, 25 do redis.call('setrange', KEYS[1], 4e6, 'x') redis.call('del', KEYS[1]) end return 1"
        cluster = RedisCluster(coordinators=2, partitions=1)
        for number, budget in enumerate(("2GiB", "640MiB")):
            cluster.commands[f"coordinator-{number}"] += ["--memory", budget]
        with cluster, redis.Redis(port=cluster.ports[0]) as large, redis.Redis(port=cluster.ports[1]) as small:
            self.assertEqual(large.eval(script, 1, "grown"), 1)
            self.assertRaisesRegex(redis.ResponseError, "the limit is 80 MiB", small.eval, script, 1, "grown")

    def test_a_bitmap_in_pages_is_a_string(self) -> None:
        draw = random.Random(1)
        with reference_server() as port:
            reference, wires = Wire(port), [self.wire(0), self.wire(1)]
            self.addCleanup(reference.close)
            for step in range(300):
                offset = 32_000 * draw.randrange(1, 12 + step // 20) + draw.randrange(-40, 40)  # near a page's end
                name, *words = draw.choice(4 * [
                    ["SETBIT", offset, draw.randrange(2)], ["GETBIT", offset],
                    ["BITFIELD", "INCRBY", "i61", offset, draw.getrandbits(60), "GET", "u9", offset + 7]] + [
                    ["BITCOUNT"], ["GET"], ["MGET"], ["STRLEN"], ["TYPE"], ["APPEND", "x"], ["LLEN"], ["BITPOS", 1]])
                self.assertTrue(draw.choice(wires).call(name, "bits", *words) == reference.call(name, "bits", *words),
                                (step, name, words))

    @unless_sanitized  # Instrumented code does not hash these strings within a script's second.
    def test_similar_strings_and_garbage_do_not_stop_a_script(self) -> None:
        client = self.client()
        similar = """local all, tail = {}, string.rep('x', 600)
                     for number = 100000, 139999 do all[#all + 1] = number .. tail end
                     return all[7] == 100006 .. tail and #all"""
        self.assertEqual(client.eval(similar, 0), 40_000)
        garbage = """local kept, piece = {}, string.rep('x', 2^20)
                     for number = 1, 120 do kept[number % ARGV[1] + 1] = piece .. number end
                     return #kept"""
        self.assertEqual(client.eval(garbage, 0, 40), 40)
        self.assertRaisesRegex(redis.ResponseError, "limit of time or memory", client.eval, garbage, 0, 100)
