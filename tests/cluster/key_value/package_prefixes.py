"""The conformance suite of the packages for prefixes: pages, entries and watches of a bucket in several partitions."""

import functools
import itertools
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from python_client import until

from cluster import SHARED, Cluster
from package_drivers import Remote
from package_rules import Scenario, ScriptedScenario
from package_servers import HOUR, await_hit
from ringleader.kv.v1 import kv_pb2 as kv
from scripted_server import Code

PAIRS = [f"p/{letter}" for letter in "abcdefgh"]  # These keys lie in several partitions.


@functools.cache
def partitioned_cluster() -> Cluster:
    return SHARED.enter_context(Cluster(nodes=1, partitions=4, replicas=1))


class PartitionedScenario(Scenario):
    def setUp(self) -> None:
        self.cluster, self.name = partitioned_cluster(), f"{self.language}.{self._testMethodName}"
        self.client = self.client_of(self.cluster.coordinators)
        self.bucket = self.client.bucket(name=self.name)

    def keep_writing(self, write: Callable[[int], object]) -> Callable[[], int]:
        """Calls `write` with 1, 2 and so on. The returned function ends that, and returns the last number."""
        stopped, pool = threading.Event(), self.enterContext(ThreadPoolExecutor(1))
        self.addCleanup(stopped.set)

        def work() -> int:
            for number in itertools.count(1):
                write(number)
                if stopped.wait(0.002):
                    break
            return number

        def stop() -> int:
            stopped.set()
            return writer.result()

        writer = pool.submit(work)
        return stop

    def write_pairs(self, number: int) -> None:
        self.bucket.commit(steps=[["put", key, str(number)] for key in PAIRS])

    def number_of_pairs(self, values: dict[str, str]) -> int:
        numbers = {values.get(key, "0") for key in PAIRS}
        self.assertEqual(len(numbers), 1, "the state has a part of a transaction")
        return int(numbers.pop())


class Prefixes(PartitionedScenario):
    def pages(self, bucket: Remote, **options: Any) -> list[list[str]]:
        pages = [bucket.page(**options)]
        while pages[-1]["next"] is not None:
            pages.append(bucket.page(**{**options, "after": pages[-1]["next"]}))
        return [[entry["key"] for entry in page["entries"]] for page in pages]

    def test_pages_come_in_the_order_of_keys_in_both_directions(self) -> None:
        keys = [f"p/{number:02}" for number in range(60)] + ["p/é"]
        for bucket in (self.bucket, self.client.bucket(name=f"{self.name}.ordered", ordered=True)):
            bucket.batch_write(puts=dict.fromkeys([*reversed(keys), "p", "p.", "p0"], "v"))
            self.assertEqual(self.pages(bucket, prefix="p/"), [keys[:50], keys[50:]])
            self.assertEqual(self.pages(bucket, prefix="p/", limit=25), [keys[:25], keys[25:50], keys[50:]])
            self.assertEqual(self.pages(bucket, prefix="p/", reverse=True), [keys[:10:-1], keys[10::-1]])
            self.assertEqual(self.pages(bucket, prefix="p/", after="p/57"), [keys[58:]])
            self.assertEqual(self.pages(bucket, prefix="p/", after="p/02+", reverse=True), [keys[2::-1]])
            self.assertEqual(self.pages(bucket, limit=100), [["p", "p.", *keys, "p0"]])
            for beyond in ({"prefix": "p/", "after": "p/é"}, {"prefix": "missing/"}):
                self.assertEqual(bucket.page(**beyond), {"entries": [], "next": None})
            self.assertEqual(bucket.list(prefix="p/"), keys)

    def test_a_page_has_the_values_versions_and_lifetimes_of_gets(self) -> None:
        self.bucket.put(key="a", value="lasting")
        self.bucket.put(key="b", value="passing", ttl=HOUR)
        expected = [{"key": key, **self.bucket.get(key=key)} for key in "ab"]
        self.assertEqual(self.bucket.page()["entries"], expected)
        self.assertEqual(["expires_at" in entry for entry in expected], [False, True])

    def test_ordered_only_places_a_new_bucket(self) -> None:
        self.bucket.put(key="k", value="v")
        self.assertEqual(self.client.bucket(name=self.name, ordered=True).entries(prefix=""), {"k": "v"})

    def test_entries_of_several_messages_are_one_state_beside_writers(self) -> None:
        large = {f"{key}/large": "x" * 200_000 for key in PAIRS}
        self.bucket.batch_write(puts=large)
        writers = [self.keep_writing(self.write_pairs),
                   self.keep_writing(lambda number: self.bucket.put(key=f"p/new/{number % 50}", value="v"))]
        seen: list[int] = []

        def has_seen_enough() -> bool:
            values = self.bucket.entries(prefix="p/")
            self.assertTrue(large.items() <= values.items())
            seen.append(self.number_of_pairs(values))
            return len(set(seen)) >= 5

        until(has_seen_enough)
        last = [stop() for stop in writers][0]
        self.assertEqual(seen, sorted(seen))
        self.assertEqual(self.number_of_pairs(self.bucket.entries(prefix="p/")), last)

    def test_only_a_write_within_a_cached_prefix_ends_its_hits(self) -> None:
        client = self.client_of(self.cluster.coordinators, cache=True)
        read = functools.partial(client.bucket(name=self.name).entries, prefix="p/")
        self.write_pairs(1)
        await_hit(client, read, dict.fromkeys(PAIRS, "1"))

        def hits_after_writes_outside() -> bool:
            """A stalled machine can end a lease too, but an invalidation would end it in every round."""
            await_hit(client, read, dict.fromkeys(PAIRS, "1"))
            self.bucket.batch_write(puts=dict.fromkeys(["p", "p0", *(f"q/{number}" for number in range(20))], "v"))
            before = client.statistics()["hits"]
            read()
            return bool(client.statistics()["hits"] > before)

        until(hits_after_writes_outside, client.statistics)
        self.bucket.put(key="p/new", value="v")
        await_hit(client, read, {**dict.fromkeys(PAIRS, "1"), "p/new": "v"})

    def test_a_watch_shows_whole_transactions_and_ends_on_the_newest_state(self) -> None:
        watch = self.bucket.watch_prefix(prefix="p/")
        self.assertEqual(watch.next(), {"values": {}, "changed": []})
        stop = self.keep_writing(self.write_pairs)
        seen = [self.number_of_pairs(watch.next()["values"]) for _ in range(5)]
        last = stop()
        while seen[-1] != last:
            seen.append(self.number_of_pairs(watch.next()["values"]))
        self.assertEqual(seen, sorted(set(seen)))
        self.bucket.put(key="outside", value="v")
        self.bucket.delete(key="p/a")
        self.assertEqual(watch.next(), {"values": dict.fromkeys(PAIRS[1:], str(last)), "changed": ["p/a"]})


def listed(keys: str, token: str = "") -> kv.ListResponse:
    return kv.ListResponse(entries=[kv.Entry(key=key, value=b"v") for key in keys], next_page_token=token)


class Lists(ScriptedScenario):
    def test_entries_begin_again_when_their_state_is_gone(self) -> None:
        script = [listed("a", "1"), Code.ABORTED, listed("b", "2"), Code.FAILED_PRECONDITION, listed("", "3"),
                  listed("c", "4"), Code.UNAVAILABLE, listed("d")]
        self.assertEqual(self.connect(List=script).bucket(name="b").entries(prefix=""), dict.fromkeys("cd", "v"))
        self.assertEqual([request.page_token for request in self.server.requests("List")],
                         ["", "1", "", "2", "", "3", "4", "4"])

    def test_entries_that_never_finish_end_with_the_timeout(self) -> None:
        for script in ([listed("", "1")], [listed("a", "1"), Code.ABORTED] * 100_000):
            bucket = self.connect(1500, List=script).bucket(name="b")
            with self.fails("Unavailable"):
                bucket.entries(prefix="")

    def test_a_list_continues_after_an_empty_page(self) -> None:
        bucket = self.connect(List=[listed("a", "1"), listed("", "2"), listed("b")]).bucket(name="b")
        self.assertEqual(bucket.list(prefix=""), ["a", "b"])
