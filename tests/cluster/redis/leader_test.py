"""Work that the leaders of partitions do for the gateways: running commands, and counting keys."""

import time
from concurrent.futures import ThreadPoolExecutor

import redis  # type: ignore[import]
from redis_cluster import RedisCluster, RedisTest, await_true


class LeaderTest(RedisTest):
    @classmethod
    def setUpClass(cls) -> None:
        # The background work of other tests would count as conflicts.
        cls.cluster = cls.enterClassContext(RedisCluster(partitions=2))

    def conflicts(self) -> float:
        return sum(self.cluster.metric(f"coordinator-{number}", "ringleader_redis_conflicts_total")
                   for number in range(3))

    def test_gateways_share_hot_keys_without_conflicts(self) -> None:
        self.client().rpush("{hot}queue", *[f"{number:0200}" for number in range(300)])
        before = self.conflicts()

        def work(gateway: int) -> list[list[int]]:
            client = self.client(gateway)
            return [[client.incr("hot"), *map(int, client.pipeline().incr("{hot}taken").lpop("{hot}queue").execute())]
                    for _ in range(50)]

        with ThreadPoolExecutor(3) as pool:
            rows = sum(pool.map(work, range(3)), [])
        self.assertEqual(sorted(row[0] for row in rows), list(range(1, 151)))
        self.assertEqual(sorted(row[1:] for row in rows), [[number + 1, number] for number in range(150)])
        self.assertEqual(self.conflicts(), before)

    def test_a_pop_from_several_lists_needs_only_the_first_while_that_has_elements(self) -> None:
        def steps() -> float:
            return sum(self.cluster.metric(name, 'ringleader_requests_total{operation="transaction_step"')
                       for name in self.cluster.node_addresses)

        client, lists = self.client(), [f"priority{number}" for number in range(12)]
        client.rpush(lists[0], *range(100))
        client.rpush(lists[7], "last")
        before = steps()
        self.assertEqual([int(client.blpop(lists)[1]) for _ in range(100)], list(range(100)))
        self.assertLess(steps() - before, 200)  # a commit across two partitions has four
        self.assertEqual(client.brpop(lists), (b"priority7", b"last"))

    def test_a_declined_transaction_applies_once(self) -> None:
        client, value = self.client(), b"x" * 5000
        client.set("{long}value", value)
        for number in range(1, 20):
            self.assertEqual(client.pipeline().incr("{long}count").get("{long}value").execute(), [number, value])

    def test_a_watched_key_that_expires_aborts_the_transaction(self) -> None:
        client = self.client()
        with client.pipeline() as transaction:
            def watch_living_key() -> bool:
                transaction.unwatch()
                client.set("{w}lock", 1, px=500)
                return bool(transaction.watch("{w}lock") and client.exists("{w}lock"))

            await_true(60, watch_living_key, lambda: "the key expires before it is watched")
            await_true(60, lambda: not client.keys("{w}lock"), lambda: "the key does not expire", every=0.02)
            time.sleep(0.1)  # KEYS hides a key by the gateway's estimate of the time, which may be slightly ahead
            transaction.multi()
            self.assertRaises(redis.WatchError, transaction.incr("{w}count").execute)

    def test_the_count_of_keys_follows_writes_splits_and_elections(self) -> None:
        client, counter = self.client(0, db=1), self.client(1, db=1)
        client.mset({f"key{number}": "x" * 2000 for number in range(3000)})  # the first count takes several steps
        client.rpush("paged", *["x" * 1000] * 50)
        self.assertEqual(counter.dbsize(), 3001)
        client.mset({f"key{number}": 1 for number in range(2900, 3100)})
        client.delete("absent", *[f"key{number}" for number in range(10)])
        client.rpush("also-paged", *["x" * 1000] * 50)
        client.rename("paged", "key20")
        self.assertEqual(counter.dbsize(), 3091)
        self.cluster.ringctl("partition", "split", "1")
        for added, node in enumerate(self.cluster.node_addresses, 1):
            self.cluster.await_health(120)
            self.cluster.kill(node)
            client.incr(node)
            self.assertEqual(counter.dbsize(), 3091 + added)
            self.cluster.start(node)
        self.cluster.await_health(120)

    def test_a_flush_leaves_no_expired_keys_to_count(self) -> None:
        client = self.client(db=2)
        client.eval("for i = 1, 1500 do redis.call('set', i, 1, 'px', 1) end", 0)
        client.flushdb()
        self.assertEqual(client.dbsize(), 0)

    def test_info_does_not_repeat_an_old_count(self) -> None:
        client = self.client(db=3)
        self.addCleanup(client.flushdb)

        def shown() -> int | None:
            return client.info("keyspace").get("db3", {}).get("keys")

        for tag in range(50):
            client.mset({f"{{{tag}}}{number}": 1 for number in range(1000)})
        await_true(120, lambda: shown() == 50_000, shown)
        client.set("another", 1)
        time.sleep(1.1)  # the age up to which a count is repeated
        self.assertIn(shown(), (50_001, None))
        await_true(120, lambda: shown() == 50_001, shown)
