"""Large collections: paging, concurrent gateways, and the removal of their pages."""

from concurrent.futures import ThreadPoolExecutor
from typing import Any

from redis_cluster import RedisTest, await_true


def fill(client: Any, key: str, count: int) -> None:
    for first in range(0, count, 1000):
        client.zadd(key, {f"member-{number:0100}": number for number in range(first, first + 1000)})


class CollectionsTest(RedisTest):
    def test_a_collection_outgrows_the_limit_of_a_value(self) -> None:
        client = self.client()
        for number in range(6):
            client.rpush("wide", *[b"%d" % number * 10_000] * 100)
        self.assertGreater(client.memory_usage("wide"), 6_000_000)
        self.assertEqual(self.client(1).lrange("wide", 499, 500), [b"4" * 10_000, b"5" * 10_000])
        client.delete("wide")

    def test_scans_page_and_return_lasting_members_during_changes(self) -> None:
        writer, reader = self.client(0), self.client(1)
        lasting = {b"lasting-%d" % number for number in range(1500)}
        writer.sadd("scanned-set", *lasting)
        writer.hset("scanned-hash", mapping=dict.fromkeys(lasting, 1))
        writer.zadd("scanned-zset", dict.fromkeys(lasting, 1))
        for key, scan in (("scanned-set", reader.sscan), ("scanned-hash", reader.hscan),
                          ("scanned-zset", reader.zscan)):
            cursor, pages, seen = 0, 0, []
            while pages == 0 or cursor != 0:
                cursor, found = scan(key, cursor, count=100)
                self.assertLess(len(found), 110)
                seen += [each[0] if isinstance(each, tuple) else each for each in found]
                pages += 1
                passing = [f"passing-{pages}-{number}" for number in range(20)]
                writer.sadd("scanned-set", *passing)
                writer.hset("scanned-hash", mapping=dict.fromkeys(passing, 0))
                writer.zadd("scanned-zset", dict.fromkeys(passing, 0))
            self.assertEqual(sorted(each for each in seen if each.startswith(b"lasting")), sorted(lasting))

    def test_random_members_come_from_all_pages_and_are_popped_once(self) -> None:
        members = {b"%0200d" % number for number in range(2000)}
        self.client(0).sadd("drawn", *members)
        popped = [member for gateway in (1, 2, 0, 1) for member in self.client(gateway).spop("drawn", 500)]
        self.assertEqual(sorted(popped), sorted(members))
        self.assertEqual(self.client().exists("drawn"), 0)

    def test_gateways_change_and_read_one_collection_at_once(self) -> None:
        fill(self.client(), "shared-board", 3000)

        def play(gateway: int) -> None:
            client = self.client(gateway)
            for step in range(40):
                client.zincrby("shared-board", 10_000, f"member-{step * 70:0100}")
                scores = [score for _, score in client.zrange("shared-board", 0, -1, withscores=True)]
                self.assertEqual((len(scores), sum(scores) % 10_000), (3000, sum(range(3000)) % 10_000))

        with ThreadPoolExecutor(3) as pool:
            list(pool.map(play, range(3)))
        self.assertEqual(self.client().zcount("shared-board", 30_000, "+inf"), 40)

    def test_pages_go_with_their_key_however_it_ends_and_stay_with_a_renamed_one(self) -> None:
        client = self.client(db=5)
        for key in ("deleted", "overwritten", "expiring", "trimmed", "renamed"):
            fill(client, key, 2000)
        self.assertEqual((client.dbsize(), len(client.keys())), (5, 5))
        size = client.memory_usage("renamed")
        await_true(120, lambda: client.info("memory")["used_memory"] > 5 * size, lambda: client.info("memory"))
        client.delete("deleted")
        client.set("overwritten", 1)
        client.pexpire("expiring", 1)
        client.zremrangebyrank("trimmed", 2, -1)
        client.rename("renamed", "kept")
        await_true(120, lambda: client.info("memory")["used_memory"] < 1.5 * size, lambda: client.info("memory"))
        self.assertEqual(len(self.client(2, db=5).zrange("kept", 0, -1)), 2000)
        self.assertEqual(len(dict(self.client(1, db=5).zscan_iter("kept", count=500))), 2000)
