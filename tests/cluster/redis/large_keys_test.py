"""Keys and commands that exceed one transaction: mass expiry of fields, long bitmaps, and deletes of a whole cache."""

import contextlib
import random
import time
from typing import Any

from cluster import in_depth
from redis_cluster import RedisCluster, RedisTest, Wire, await_true, redis_7_4, reference_server


class LargeKeysTest(RedisTest):
    @classmethod
    def setUpClass(cls) -> None:
        cluster = RedisCluster(coordinators=2, partitions=2)
        cluster.commands["coordinator-0"] += ["--memory", "640MiB"]  # its transactions may hold 80 MiB
        cls.cluster = cls.enterClassContext(cluster)

    def expire_together(self, client: Any, key: str, names: list[Any]) -> None:
        """Gives the fields one expiry, and waits for it. A slow machine only splits them into several groups."""
        def expire_at(time_s: float) -> None:
            for at in range(0, len(names), 1000):
                some = names[at:at + 1000]
                client.execute_command("HPEXPIREAT", key, int(time_s * 1000), "FIELDS", len(some), *some)

        began = time.time()
        expire_at(began + 3600)
        ends_s = time.time() + 1.5 * (time.time() - began) + 0.2
        expire_at(ends_s)
        time.sleep(max(0.0, ends_s - time.time()))

    @in_depth
    def test_a_hash_stays_usable_when_thousands_of_its_fields_expire(self) -> None:
        client, other = self.client(), self.client(1)
        for at in range(0, 42_000, 2000):
            client.hset("wide", mapping=dict.fromkeys(range(at, at + 2000), bytes(1000)))
        self.expire_together(client, "wide", list(range(0, 42_000, 5)))
        await_true(60, lambda: client.hlen("wide") == 33_600, lambda: client.hlen("wide"))
        self.assertEqual(other.hmget("wide", 41_995, 41_996), [None, bytes(1000)])
        self.assertEqual(client.execute_command("HTTL", "wide", "FIELDS", 2, 41_990, 41_991), [-2, -1])
        self.assertEqual((client.hset("wide", 41_985, "new"), client.hincrby("wide", 41_980)), (1, 1))
        self.assertEqual((client.hdel("wide", 41_975), other.hlen("wide")), (0, 33_602))
        for names in (client.hrandfield("wide", 20), client.hscan("wide", count=50)[1]):
            self.assertLessEqual({int(name) for name in names if int(name) % 5 == 0}, {41_980, 41_985})

    @in_depth
    def test_a_hash_is_listed_although_its_expired_fields_exceed_a_transaction(self) -> None:
        client, other = self.client(), self.client(1)  # pages in a gateway's cache count for no limit
        client.hset("faded", "kept", 1)
        for number in range(90):
            other.hset("faded", number, bytes(1 << 20))
        self.expire_together(other, "faded", list(range(90)))
        await_true(60, lambda: client.hlen("faded") == 1, lambda: client.hlen("faded"))
        self.assertEqual(client.hgetall("faded"), {b"kept": b"1"})
        self.assertLess(client.memory_usage("faded"), 100)

    @in_depth
    def test_a_bitmap_of_512_mib_stores_only_what_was_set(self) -> None:
        client = self.client()
        self.assertEqual([client.setbit("bloom", offset, 1) for offset in (2**32 - 1, 7, 2**31, 7)], [0, 0, 0, 1])
        self.assertEqual((client.strlen("bloom"), self.client(1).bitcount("bloom")), (512 << 20, 3))
        self.assertLess(client.memory_usage("bloom"), 12_000)
        self.assertIn(b"read a longer one with GETRANGE", self.wire().call("GET", "bloom")[1])
        self.assertIn(b"maximum allowed size", self.wire().call("APPEND", "bloom", "x")[1])

    def test_a_sparse_bitmap_is_a_string(self) -> None:
        draw = random.Random(1)
        wires = [self.wire(0), self.wire(1)]
        with reference_server(program=redis_7_4()) as port, contextlib.closing(Wire(port)) as reference:
            for wire in (reference, wires[0]):
                wire.call("SET", "sparse", b"\xff" * (5 << 20))
            for step in range(300):
                byte = 4000 * draw.choice([draw.randrange(1305, 1315), 10_000 + draw.randrange(6)])
                byte += draw.randrange(-5, 5)
                bit = 8 * byte + draw.randrange(8)
                key = draw.choice(["sparse", "sparse", "other"])
                command = draw.choice(6 * [
                    ["SETBIT", key, bit, draw.randrange(2)], ["GETBIT", key, bit], ["STRLEN", key],
                    ["BITFIELD", key, "INCRBY", "i61", bit, draw.getrandbits(60), "GET", "u9", bit + 7],
                    ["SETRANGE", key, byte, draw.choice([b"\xff", b"\0"]) * draw.choice([1, 9000])],
                    ["GETRANGE", key, byte, byte + 9000], ["BITCOUNT", key, bit, bit + 70_000, "BIT"],
                    ["BITPOS", key, draw.randrange(2), byte], ["APPEND", key, "x"],
                    ["BITPOS", key, draw.randrange(2), bit, bit + draw.choice([3, 50_000]), "BIT"]] + [
                    ["BITCOUNT", key], ["COPY", "sparse", "other", "REPLACE"]])
                self.assertTrue(draw.choice(wires).call(*command) == reference.call(*command), (step, command[:4]))
            for command in (["BITOP", "XOR", "both", "sparse", "other"], ["BITCOUNT", "both"], ["BITPOS", "both", 1]):
                self.assertEqual(wires[1].call(*command), reference.call(*command), command)

    def test_a_delete_that_exceeds_a_transaction_goes_in_steps(self) -> None:
        client, wire = self.client(1, db=3), self.wire(1)
        wire.call("SELECT", 3)
        keys = [f"products::{number}" for number in range(101_000)]
        client.mset(dict.fromkeys(keys[::100], 1))
        self.assertIn(b"at most 100000 keys", wire.pipeline([["MULTI"], ["DEL", *keys], ["EXEC"]])[2][1])
        self.assertEqual((client.dbsize(), client.delete(*keys, *keys[:200]), client.dbsize()), (1010, 1010, 0))

    @in_depth
    def test_keys_and_unlink_take_more_than_32_mib_of_names(self) -> None:
        client = self.client(1, db=4)
        for at in range(0, 600, 50):
            client.mset({b"%60000d" % number: 1 for number in range(at, at + 50)})
        self.assertEqual((client.unlink(*client.keys()), client.dbsize()), (600, 0))

    def test_a_sorted_set_grows_by_long_members_with_a_common_prefix(self) -> None:
        client, members = self.client(1, db=5), [b"%0520d" % number for number in range(9200)]
        client.zadd("long", dict.fromkeys(members[:300], 0))
        self.assertEqual(client.zadd("long", dict.fromkeys(members[300:], 0)), 8900)
        self.assertTrue(self.client(0, db=5).zrange("long", 0, -1) == members)

    def test_collections_whose_changes_fit_a_commit_only_singly_grow_in_one_transaction(self) -> None:
        client, members = self.client(1, db=6), [b"%040d" % number for number in range(30_000)]
        keys, together = "abcd", client.pipeline()
        for key in keys:
            client.zadd(key, dict.fromkeys(members[:300], 0))
            together.zadd(key, dict.fromkeys(members[300:], 0))
        self.assertEqual(together.execute(), [29_700] * len(keys))
        for key in keys:
            self.assertTrue(self.client(0, db=6).zrange(key, 0, -1) == members, key)
