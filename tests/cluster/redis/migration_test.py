"""Data moves between redis-server and Ringleader unchanged."""

import itertools
import json
import os
import random
import subprocess
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import redis  # type: ignore[import]
from redis_cluster import BIN, Cluster, RedisCluster, RedisTest, await_true, free_port, redis_7_4, reference_server

LIBRARY = "#!lua name=moved\nredis.register_function('echo', function(keys, arguments) return arguments[1] end)"


def fill_randomly(client: Any, draw: random.Random) -> None:
    def text() -> bytes:
        return draw.choice([b"%d" % (draw.getrandbits(draw.randrange(1, 66)) * draw.choice([1, -1])),
                            draw.randbytes(draw.randrange(60)), b"ab" * draw.choice([10] * 20 + [70, 2500, 8189])])

    for number, size in enumerate([1, 2, 5, 9, 30, 600]):
        client.set(b"string%d" % number + text()[:20], text(), ex=draw.choice([None, 100_000]))
        client.rpush(f"list{number}", *[text() for _ in range(size)])
        client.sadd(f"set{number}", *[text() for _ in range(size)])
        client.sadd(f"integers{number}", *[draw.randrange(-9**number**2, 99) % -2**63 for _ in range(size)])
        client.hset(f"hash{number}", mapping={text(): text() for _ in range(size)})
        client.zadd(f"sorted{number}", {text(): draw.choice([draw.random(), 7, "-inf", 1e300]) for _ in range(size)})
        client.pfadd(f"sketch{number}", *range(size))
        client.setbit(f"bits{number}", size * 1000, 1)
        stream = f"stream{number}"
        ids = [client.xadd(stream, {draw.choice([b"f", text()]): text()}) for _ in range(size)]
        client.xgroup_create(stream, "group", 0)
        for consumer in ("ada", "bob"):
            client.xreadgroup("group", consumer, {stream: ">"}, count=3)
        client.xdel(stream, *ids[::4])


def stream_state(client: Any, key: str) -> dict[bytes, Any]:
    """DEBUG DIGEST covers neither groups nor counters."""
    words = client.execute_command("XINFO", "STREAM", key, "FULL")
    return {name: value for name, value in zip(words[::2], words[1::2]) if not name.startswith(b"radix")}


class MigrationTest(RedisTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(RedisCluster(coordinators=1))

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.source, self.url = self.open_redis("source.rdb")
        self.client().flushall()
        self.client().function_flush()

    def open_redis(self, file: str) -> tuple[Any, str]:
        port = self.enterContext(reference_server("--dir", str(self.folder), "--dbfilename", file, "--databases", "20",
                                                  "--enable-debug-command", "yes", "--sanitize-dump-payload", "yes"))
        client = redis.Redis("127.0.0.1", port)
        self.addCleanup(client.connection_pool.disconnect)
        return client, f"redis://127.0.0.1:{port}"

    def ringctl(self, *words: Any, check: bool = True) -> Any:
        return self.cluster.ringctl("redis", *map(str, words), "--output", "json", "--gateway",
                                    f"redis://127.0.0.1:{self.cluster.ports[0]}", check=check, seconds=300)

    def assert_export_equals_source(self) -> Any:
        target, _ = self.open_redis("exported.rdb")
        self.ringctl("export", self.folder / "exported.rdb")
        target.execute_command("DEBUG", "RELOAD", "NOSAVE")
        self.assertEqual(*[each.execute_command("DEBUG", "DIGEST") for each in (target, self.source)])
        return target

    def test_a_file_goes_in_and_out_with_an_equal_digest(self) -> None:
        fill_randomly(self.source, random.Random(1))
        self.source.move("hash3", 15)
        self.source.pexpireat("list2", 2**42)
        self.source.function_load(LIBRARY)
        self.source.save()
        counts = json.loads(self.ringctl("import", self.folder / "source.rdb").stdout)
        self.assertEqual(counts, {"keys": 54, "libraries": 1, "expired": 0, "left_out": 0})
        target = self.assert_export_equals_source()
        self.assertEqual((target.fcall("echo", 0, "x"), target.execute_command("PEXPIRETIME", "list2")), (b"x", 2**42))
        for key in self.source.keys("stream*"):
            self.assertEqual(stream_state(target, key), stream_state(self.source, key))
            self.assertEqual(target.xrevrange(key), self.source.xrevrange(key))

    def blocked_export(self, while_blocked: Callable[[], None]) -> Any:
        """Runs the function while an export waits for its pipe, and returns a redis-server that has loaded the file."""
        target, _ = self.open_redis("exported.rdb")
        os.mkfifo(self.folder / "pipe")
        words = [f"{BIN}/ringctl", "redis", "export", self.folder / "pipe", "--gateway",
                 f"redis://127.0.0.1:{self.cluster.ports[0]}"]
        with subprocess.Popen(words, stdout=subprocess.DEVNULL) as export, open(self.folder / "pipe", "rb") as pipe:
            start = pipe.read(1000)
            while_blocked()
            (self.folder / "exported.rdb").write_bytes(start + pipe.read())
        self.assertEqual(export.returncode, 0)
        target.execute_command("DEBUG", "RELOAD", "NOSAVE")
        return target

    def test_an_export_holds_its_moment_while_keys_are_renamed_and_a_partition_splits(self) -> None:
        ours = self.client()
        for client in (ours, self.source):
            client.mset({f"entry{number}": b"%d" % number * 10_000 for number in range(200)})
            client.rpush("paged", *range(20_000))
            client.hset("fields", mapping={number: number for number in range(5000)})
            client.move("entry7", 3)

        def change() -> None:
            for number in set(range(200)) - {7}:
                ours.rename(f"entry{number}", f"renamed{number}")
                if number == 100:
                    self.cluster.ringctl("partition", "split", self.cluster.partitions()[-1]["partition"])
            ours.move("renamed8", 3)
            ours.move("renamed9", 4)
            ours.ltrim("paged", 5000, 6000)
            ours.rename("paged", "trimmed")
            ours.delete("fields")

        target = self.blocked_export(change)
        self.assertEqual(*[each.execute_command("DEBUG", "DIGEST") for each in (target, self.source)])

    def test_exports_beside_running_renames_hold_every_entry_once(self) -> None:
        ours, names, is_running = self.client(), [f"entry{number}" for number in range(200)], True
        ours.mset({name: number for number, name in enumerate(names)})

        def keep_renaming() -> None:
            for step in itertools.takewhile(lambda _: is_running, itertools.count()):
                ours.rename(names[step % 200], f"step{step}")
                names[step % 200] = f"step{step}"

        target, _ = self.open_redis("exported.rdb")
        with ThreadPoolExecutor() as pool:
            renaming = pool.submit(keep_renaming)
            try:
                for _ in range(5):
                    self.ringctl("export", self.folder / "exported.rdb")
                    target.execute_command("DEBUG", "RELOAD", "NOSAVE")
                    self.assertCountEqual(map(int, target.mget(target.keys())), range(200))
            finally:
                is_running = False
            renaming.result()

    def test_a_port_of_another_cluster_than_the_named_one_is_refused(self) -> None:
        self.source.set("key", "imported")
        self.source.save()
        self.client().set("key", "kept")
        gateway = f"redis://127.0.0.1:{self.cluster.ports[0]}"
        with Cluster(nodes=1, replicas=1, partitions=1) as other:
            for words in (("import", str(self.folder / "source.rdb"), "--replace"),
                          ("copy", "--from", self.url, "--replace"), ("export", str(self.folder / "other.rdb"))):
                refused = other.ringctl("redis", *words, check=False, environment={"RING_REDIS_URL": gateway})
                self.assertIn(f"belongs to another cluster than {other.coordinators}", refused.stderr)
                self.assertEqual(refused.returncode, 1)
            by_variable = subprocess.run([f"{BIN}/ringctl", "redis", *words, "--gateway", gateway], text=True,
                                         capture_output=True, env={"RING_COORDINATORS": other.coordinators})
            self.assertIn("belongs to another cluster", by_variable.stderr)
        self.assertEqual((self.client().get("key"), (self.folder / "other.rdb").exists()), (b"kept", False))

    def test_a_copy_of_a_server_that_is_written_to_fails(self) -> None:
        self.source.set("key", 1)
        self.cluster.pause("node-0")
        self.cluster.pause("node-1")
        with ThreadPoolExecutor() as pool:
            try:
                copy = pool.submit(self.ringctl, "copy", "--from", self.url, check=False)
                await_true(60, lambda: "cmdstat_dump" in self.source.info("commandstats"), copy.done, every=0.05)
                self.source.rename("key", "renamed")
            finally:
                self.cluster.resume("node-0")
                self.cluster.resume("node-1")
            self.assertEqual((copy.result().returncode, "was written to" in copy.result().stderr), (1, True))
        self.cluster.await_health(60)

    def test_a_running_server_is_copied_with_a_value_above_one_request(self) -> None:
        draw = random.Random(2)
        fill_randomly(self.source, draw)
        for _ in range(70):
            self.source.xadd("stream4", {"large": draw.randbytes(500_000)})
        self.ringctl("copy", "--from", self.url)
        target = self.assert_export_equals_source()
        self.assertEqual(target.xpending("stream4", "group"), self.source.xpending("stream4", "group"))

    def test_a_server_without_dump_and_select_is_copied(self) -> None:
        fill_randomly(self.source, random.Random(4))
        self.source.execute_command("ACL", "SETUSER", "default", "-dump", "-select")
        self.ringctl("copy", "--from", f"{self.url}/0")
        self.assert_export_equals_source()
        self.source.move("hash1", 3)
        self.client().flushall()
        self.assertIn("after 0 may have keys", self.ringctl("copy", "--from", self.url, check=False).stderr)
        self.assertCountEqual(self.client().keys(), self.source.keys())

    def test_the_metadata_of_a_module_is_only_a_warning(self) -> None:
        (self.folder / "module.rdb").write_bytes(b"REDIS0012\xf7\x09\x02\x02\x00\x00\x01k\x01v\xff" + bytes(8))
        self.assertIn("metadata of a module", self.ringctl("import", self.folder / "module.rdb").stderr)
        self.assertEqual(self.client().get("k"), b"v")

    def test_an_export_names_a_stream_that_newer_servers_need_in_another_form(self) -> None:
        self.client().xadd("edge", {"f": "x" * 16378})
        file = self.folder / "exported.rdb"
        self.assertRegex(self.ringctl("export", file).stderr, '"edge".*--short-lengths')
        self.assertEqual(self.ringctl("export", file, "--short-lengths").stderr, "")
        self.assertTrue(b"x\x7f\xff" in file.read_bytes())

    def test_an_export_names_a_hash_that_only_redis_7_4_loads(self) -> None:
        for key in ("fading", "plain"):
            self.client().hset(key, "a", 1)
        self.client().execute_command("HEXPIRE", "fading", 3600, "FIELDS", 1, "a")
        for options in ([], ["--short-lengths"]):
            warnings = self.ringctl("export", self.folder / "exported.rdb", *options).stderr
            self.assertRegex(warnings, '^warning: the hash "fading".*Valkey and Redis before 7.4.*\n$')

    def test_an_export_has_the_fields_and_keys_that_have_not_expired(self) -> None:
        ours = self.client()
        for key, size in (("small", 4), ("paged", 4000)):
            ours.hset(key, mapping={number: number for number in range(size)})
            ours.execute_command("HPEXPIREAT", key, 2**42, "FIELDS", 1, 0)
            ours.execute_command("HPEXPIRE", key, 1, "FIELDS", 2, 1, 2)
        ours.set("brief", 1, px=1)
        await_true(60, lambda: not ours.exists("brief"), lambda: "the key stays")
        self.assertEqual(json.loads(self.ringctl("export", self.folder / "dump.rdb").stdout)["keys"], 2)
        port = self.enterContext(reference_server("--dir", str(self.folder), program=redis_7_4()))
        with redis.Redis("127.0.0.1", port) as target:
            await_true(60, lambda: not target.info("persistence")["loading"], lambda: "it is still loading")
            for key in ("small", "paged"):
                self.assertEqual(target.hgetall(key), ours.hgetall(key))
                self.assertEqual(target.execute_command("HPEXPIRETIME", key, "FIELDS", 3, 0, 1, 3), [2**42, -2, -1])

    def test_a_long_bitmap_goes_in_and_out(self) -> None:
        for offset in (5, 100_000_000, 300_000_000):
            self.source.setbit("bloom", offset, 1)
        self.ringctl("copy", "--from", self.url)
        self.assertLess(self.client().memory_usage("bloom"), 4 << 20)
        self.assert_export_equals_source()

    def test_a_hash_in_pieces_keeps_the_expiries_of_its_fields(self) -> None:
        port = self.enterContext(reference_server(program=redis_7_4()))
        with redis.Redis("127.0.0.1", port) as source:
            source.hset("wide", mapping={number: bytes(1 << 20) for number in range(31)})
            source.execute_command("HPEXPIREAT", "wide", 2**42, "FIELDS", 1, 7)
            source.execute_command("ACL", "SETUSER", "default", "-dump")
        self.ringctl("copy", "--from", f"redis://127.0.0.1:{port}")
        self.assertEqual(self.client().execute_command("HPEXPIRETIME", "wide", "FIELDS", 2, 7, 8), [2**42, -1])

    def test_a_cluster_is_copied_if_it_has_one_shard(self) -> None:
        port = self.enterContext(reference_server("--cluster-enabled", "yes", "--cluster-port", str(free_port())))
        with redis.Redis("127.0.0.1", port) as source:
            source.execute_command("CLUSTER", "ADDSLOTSRANGE", 0, 8000)
            refused = self.ringctl("copy", "--from", f"redis://127.0.0.1:{port}", check=False)
            self.assertIn("no shard has all slots", refused.stderr)
            source.execute_command("CLUSTER", "ADDSLOTSRANGE", 8001, 16383)
            await_true(60, lambda: b"cluster_state:ok" in source.execute_command("CLUSTER", "INFO"), lambda: "down")
            for key in "abc":
                source.set(key, key)
        self.ringctl("copy", "--from", f"redis://127.0.0.1:{port}")
        self.assertEqual(self.client().mget(*"abc"), [b"a", b"b", b"c"])

    def test_dumps_are_exchanged_and_damaged_ones_refused(self) -> None:
        fill_randomly(self.source, random.Random(3))
        self.source.delete(*[key for key in self.source.keys() if self.source.ttl(key) > 0])
        client, digest = self.client(), self.source.execute_command("DEBUG", "DIGEST")
        for key in self.source.keys():
            client.restore(key, 0, self.source.dump(key))
            self.source.restore(key, 0, client.dump(key), replace=True)
        self.assertEqual(self.source.execute_command("DEBUG", "DIGEST"), digest)
        self.assertRaisesRegex(redis.ResponseError, "BUSYKEY", client.restore, "set1", 0, client.dump("set1"))
        self.assertRaisesRegex(redis.ResponseError, "checksum", client.restore, "new", 0, client.dump("set1")[1:])

    def test_a_stream_with_millions_of_short_values_is_restored(self) -> None:
        fill = "for number = 1, 9000 do redis.call('xadd', 'wide', number, unpack(ARGV)) end"
        self.source.eval(fill, 0, *["", 1] * 500)
        client = self.client()
        client.restore("wide", 0, self.source.dump("wide"))
        self.assertEqual((client.xlen("wide"), client.xrange("wide", 9000)), (9000, self.source.xrange("wide", 9000)))

    def test_what_cannot_be_loaded_is_named(self) -> None:
        self.source.mset({"fine": 1, "taken": "new", "k" * 70_000: 1, "far": 1})
        self.source.move("far", 17)
        self.source.save()
        self.client().set("taken", "old")
        file, cut = self.folder / "source.rdb", self.folder / "cut.rdb"
        cut.write_bytes(file.read_bytes()[:-20])
        self.assertIn("damaged or incomplete", self.ringctl("import", cut, check=False).stderr)
        self.assertIsNone(self.client().get("fine"))
        result = self.ringctl("import", file, check=False)
        self.assertEqual((result.returncode, self.client().mget("fine", "taken")), (1, [b"1", b"old"]))
        for line in ('"taken".*--replace', '"kkk+".*at most', '"far" of database 17'):
            self.assertRegex(result.stderr, line)
        self.ringctl("import", file, "--replace", check=False)
        self.assertEqual(self.client().get("taken"), b"new")
