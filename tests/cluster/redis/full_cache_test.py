"""A cache that is full goes on working, and its counts add up. tests/bench/full-cache is the large version."""

import time

from cache_aside import CacheAside, ZipfKeys, info, stored, value_bytes
from cluster import in_depth
from redis_cluster import RedisCluster, RedisTest, await_true, encode

LIMIT = 2 << 20


class FullCacheTest(RedisTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(RedisCluster(coordinators=2, partitions=2))

    def setUp(self) -> None:
        self.cache = self.wire()
        self.cache.pipeline([["FLUSHDB"], ["CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", LIMIT]])

    def fill(self, shape: str, times: int) -> int:
        """Writes a multiple of the limit through both gateways, and returns the number of writes."""
        fitting = LIMIT // value_bytes(shape)
        keys, users = ZipfKeys(fitting), [CacheAside(self.wire(gateway), shape) for gateway in (0, 1)]
        while sum(user.writes for user in users) < times * fitting:
            for user in users:
                user.use(keys.draw(fitting // 10))
        self.assertEqual([user.refused for user in users], [0, 0])
        await_true(120, lambda: info(self.cache, "memory", "used_memory") <= LIMIT, lambda: "too large", every=0.05)
        sizes = self.cache.pipeline([["MEMORY", "USAGE", key] for _, key in self.cache.call("KEYS", "*")[1]])
        used = info(self.cache, "memory", "used_memory")
        self.assertEqual(used, sum(int(size) for _, size in sizes))
        self.assertGreater(used, 0.85 * LIMIT)
        return sum(user.writes for user in users)

    def test_1_every_written_key_is_present_or_counted_as_evicted(self) -> None:
        evicted = self.fill("strings", 10) - self.client().dbsize()
        for wire in (self.cache, self.wire(1)):
            await_true(60, lambda: info(wire, "stats", "evicted_keys") == evicted, self.client().info)

    def test_2_expired_keys_evict_no_live_ones(self) -> None:
        self.cache.pipeline([["SET", f"session:{number}", 1, "EX", 3600] for number in range(500)])
        for turn in range(20):
            self.cache.pipeline([["SET", f"page:{turn}:{number}", bytes(20_000), "PX", 20] for number in range(25)])
            time.sleep(0.1)
        await_true(120, lambda: info(self.cache, "stats", "expired_keys") == 500, self.client().info)
        self.assertEqual(len(self.client().keys("session:*")), 500)

    @in_depth
    def test_2_values_that_outgrow_their_commands_keep_the_limit(self) -> None:
        limit = 20 << 20
        self.cache.call("CONFIG", "SET", "maxmemory", limit)
        wires = [self.wire() for _ in range(40)]
        for command, *words in (["SETRANGE", 100_000, "x"], ["SET", bytes(100_000)]):
            largest = 0
            for turn in range(10):
                for number, wire in enumerate(wires):
                    wire.socket.sendall(encode(command, f"{command}:{turn}:{number}", *words))
                for number, wire in enumerate(wires):
                    self.assertNotEqual(wire.read()[0], "-")
                    if number % 8 == 7:
                        largest = max(largest, info(self.cache, "memory", "used_memory"))
            # A write that has waited for two seconds runs anyway, so a stalled machine may exceed the bound.
            if all(each["duration"] < 2e6 for each in self.client().slowlog_get(128)):
                self.assertTrue(limit * 0.9 < largest < limit * 1.09, (command, largest / limit))

    @in_depth
    def test_3_hashes_level_off_after_a_split_and_the_death_of_a_node(self) -> None:
        self.fill("large", 3)
        await_true(120, lambda: stored(self.cluster.ringctl) < 1.15 * LIMIT, lambda: "unused pages stay")
        self.cluster.ringctl("partition", "split", self.cluster.partitions()[0]["partition"])
        self.cluster.kill("node-0")
        self.fill("hashes", 3)
