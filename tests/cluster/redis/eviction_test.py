"""The eviction policies that CONFIG SET chooses."""

import time
from typing import Any

import redis  # type: ignore[import]
from cluster import in_depth
from redis_cluster import RedisTest, await_true


class EvictionTest(RedisTest):
    def prepare(self, database: int, policy: str) -> Any:
        """Writes 200 keys with an expiry and 100 without, of 1 kB each."""
        client = self.client(0, db=database)
        self.addCleanup(client.config_set, "maxmemory", 0)
        pipeline = client.pipeline(transaction=False)
        for number in range(300):
            kind, seconds = ("timed", 3600) if number < 200 else ("plain", None)
            pipeline.set(f"{kind}:{number}", b"x" * 1000, ex=seconds)
        pipeline.execute()
        client.config_set("maxmemory-policy", policy)
        return client

    def use_often_but_not_last(self, client: Any, keys: list[str]) -> None:
        """Makes LFU spare these keys, and LRU choose them, at whichever gateway evicts."""
        # Other gateways count one use per second. Five keep the keys ahead, even if the counts halve meanwhile.
        for _ in range(25):
            client.mget(keys)
            time.sleep(0.2)
        time.sleep(2)  # The last uses go into a journal of their own.
        client.mget([key for key in client.keys() if key.decode() not in keys])
        time.sleep(2)  # The other gateways read that journal.

    def test_keys_that_any_gateway_reads_survive(self) -> None:
        client = self.prepare(9, "allkeys-lru")
        readers = [self.client(number, db=9) for number in range(3)]
        hot = [f"timed:{number}" for number in range(30)]

        def read_until(is_over: Any) -> bool:
            self.assertTrue(all(readers[number % 3].get(key) for number, key in enumerate(hot)))
            return bool(is_over())

        # The gateways learn of the policy, and then exchange their uses once a second.
        for reader in readers:
            await_true(60, lambda: read_until(lambda: reader.info()["maxmemory_policy"] == "allkeys-lru"), reader.info)
        rounds = iter(range(20, -1, -1))
        await_true(120, lambda: read_until(lambda: next(rounds) == 0), lambda: "too slow", every=0.2)
        client.config_set("maxmemory", "100kb")
        await_true(120, lambda: read_until(lambda: client.dbsize() <= 100), client.dbsize)
        self.assertEqual(client.exists(*hot), 30)
        self.assertLess(len(client.keys("plain:*")), 100)

    def test_volatile_lru_spares_keys_without_an_expiry(self) -> None:
        client = self.prepare(10, "volatile-lru")
        client.config_set("maxmemory", "10kb")
        await_true(120, lambda: not client.keys("timed:*"), client.dbsize)
        self.assertEqual(client.dbsize(), 100)

    def test_noeviction_refuses_writes_and_keeps_everything(self) -> None:
        client = self.prepare(11, "noeviction")
        client.config_set("maxmemory", "290kb")
        wire = self.wire(1)
        wire.call("SELECT", 11)
        await_true(120, lambda: wire.call("SET", "plain:200", b"x" * 1000)[1].startswith(b"OOM"), lambda: "no OOM")
        self.assertEqual(client.dbsize(), 300)
        self.assertEqual(self.client(2, db=11).config_get("maxmemory*"),
                         {"maxmemory": str(290 << 10), "maxmemory-policy": "noeviction"})
        self.assertRaisesRegex(redis.ResponseError, "allkeys-lru", client.config_set, "maxmemory-policy", "allkeys-ttl")

    def test_the_policies_by_expiry_and_by_chance_choose_their_keys(self) -> None:
        self.check_choices("volatile-ttl", "allkeys-random")

    @in_depth
    def test_the_remaining_policies_choose_their_keys(self) -> None:
        self.check_choices("volatile-lfu", "allkeys-lfu", "volatile-random")

    def check_choices(self, *policies: str) -> None:
        for policy in policies:
            with self.subTest(policy):
                self.client(db=10).config_set("maxmemory", 0)
                client = self.prepare(10, policy)
                favoured = [f"timed:{number}" for number in range(40)]
                if policy == "volatile-ttl":
                    for number in range(40, 200):
                        client.expire(f"timed:{number}", 1800)  # LRU and LFU would spare these later writes.
                if "lfu" in policy:
                    self.use_often_but_not_last(client, favoured)
                # The other 260 keys tie, so only a limit that evicts more than the 160 timed ones must take plain ones.
                kilobytes, keys_left = (170, 168) if policy.startswith("volatile") else (100, 99)
                client.config_set("maxmemory", f"{kilobytes}kb")
                await_true(120, lambda: client.info("memory")["used_memory"] <= kilobytes << 10, client.dbsize,
                           every=0.05)
                self.assertEqual(client.dbsize(), keys_left)
                self.assertEqual(len(client.keys("plain:*")) == 100, policy.startswith("volatile"))
                self.assertEqual(client.exists(*favoured) == 40, "random" not in policy)

    def test_a_limit_keeps_the_policy_that_was_shown(self) -> None:
        client = self.client(db=15)
        self.addCleanup(client.config_set, "maxmemory", 0)
        client.config_set("maxmemory", "1gb")
        self.assertEqual(client.config_get("maxmemory-policy"), {"maxmemory-policy": "noeviction"})
