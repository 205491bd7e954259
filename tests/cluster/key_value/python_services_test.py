"""Protects what only the Python package has of pages, feeds, updates and codecs. The rest is in package_services.py."""

import asyncio
import copy
import datetime
import json
import os
import pickle
import subprocess
import sys
import unittest
from typing import Any

from python_client import WAIT_S, until

import ringleader
from package_servers import shared_server
from ringleader import CodecError, ValidationError
from ringleader.kv.v1 import kv_pb2 as messages
from scripted_server import Code, Scripted

PROGRAM_OF_0_13 = """
import ringleader, sys
kv = ringleader.connect(sys.argv[1], timeout=120, cache=True)
config = kv.bucket("of-0.13", True)
config.put("theme", "dark", ttl=3600)
while not kv.cache_statistics().hits:
    value, version = found = config.get("theme")
    assert found == (b"dark", version) == ringleader.Value(value=b"dark", version=version)
    assert found == next(config.watch("theme"))
    assert found._asdict() == {"value": value, "version": version} and {found: 1}[value, version]
    assert repr(found._replace(version=1)) == "Value(value=b'dark', version=1)"
match found:
    case ringleader.Value(text, _):
        print(text.decode())
values, changed = next(config.watch_prefix(""))
print(dict(values), sorted(changed), repr(config.increment("n")), config.increment("n") + 1)
with kv.lock("of-0.13") as lock:
    pass
for write in (config.transaction().if_held(lock).put("k", "v").commit, config.transaction().if_absent("n").commit,
              lambda: config.put("n", "1", if_absent=True)):
    try:
        write()
    except ringleader.ConditionFailedError:
        print("caught")
"""


class ServicesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.address = shared_server().printed["gRPC"]
        self.kv = self.enterContext(ringleader.connect(self.address, timeout=WAIT_S))
        self.raw = self.kv.bucket(self._testMethodName, history=True)
        self.bucket = self.kv.bucket(self._testMethodName, codec=json)

    def test_a_program_of_0_13_runs_unchanged(self) -> None:
        printed = subprocess.run([sys.executable, "-c", PROGRAM_OF_0_13, self.address], stdout=subprocess.PIPE,
                                 text=True, timeout=WAIT_S, check=True).stdout
        self.assertEqual(printed, "dark\n{'theme': b'dark'} ['theme'] 1 3\n" + "caught\n" * 3)

    def test_lifetimes_are_aware_times_that_survive_a_copy(self) -> None:
        count = self.bucket.increment_counter("k", ttl=datetime.timedelta(hours=1))
        assert count.expires_at
        self.assertIs(type(self.bucket.increment("k")), int)
        self.assertEqual(count.expires_at.utcoffset(), datetime.timedelta())
        found, page, batch = self.bucket.get("k"), self.bucket.page(), self.bucket.changes().next(WAIT_S)
        holders: list[Any] = [found, copy.deepcopy(found), pickle.loads(pickle.dumps(found)),
                              pickle.loads(pickle.dumps(count)), page.entries[0], batch.changes[0]]
        self.assertEqual({each.expires_at for each in holders}, {count.expires_at})
        self.assertEqual(ringleader.Value.expiring(b"", 1, 10 ** 15).expires_at.year, 9999)  # type: ignore[union-attr]

    def test_a_damaged_value_costs_a_feed_no_other_change(self) -> None:
        with self.bucket.changes() as feed:
            self.raw.put("k", "{")
            damaged = feed.next(WAIT_S).changes[0]
            self.bucket.put("k", [1])
            repaired = feed.next(WAIT_S).changes[0]
            self.assertRaises(TimeoutError, feed.next, 0.05)
        self.assertEqual((list(feed), repaired.value), ([], [1]))
        for read in (lambda: damaged.value, lambda: repaired.old_value):
            with self.assertRaises(CodecError) as caught:
                read()
            self.assertEqual((caught.exception.bucket, caught.exception.key), (self.bucket.name, "k"))

    def test_an_update_takes_and_returns_the_values_of_its_bucket(self) -> None:
        self.assertEqual([self.bucket.update("k", lambda old: [*old, 1] if old is not None else []) for _ in range(2)],
                         [[], [1]])
        self.assertEqual(self.raw.update("k", lambda old: f"{old!r}"), b"b'[1]'")

    def test_bad_input_is_refused(self) -> None:
        other: Any = self.enterContext(ringleader.connect(self.address, timeout=WAIT_S)).bucket(self.raw.name)
        kv: Any = self.kv
        for call in (lambda: self.raw.page(limit=0), lambda: self.raw.page(limit=10_001),
                     lambda: self.raw.changes(limit=0), lambda: self.raw.update("k", lambda _: "v", ttl=0),
                     lambda: kv.transaction().put(other, "k", "v"), lambda: kv.transaction().commit(),
                     lambda: ringleader.connect(cache=True, name="a\0b")):
            self.assertRaises(ValidationError, call)
        for call in (lambda: kv.bucket("b", codec="json"), lambda: kv.transaction().put("b", "k", "v"),
                     lambda: self.bucket.put("k", object()), lambda: kv.transaction().increment(self.raw, "k", None),
                     lambda: self.bucket.update("k", asyncio.sleep)):  # type: ignore[arg-type]
            self.assertRaises(TypeError, call)
        self.assertEqual(self.raw.entries(), {})

    def test_a_forked_child_counts_the_reads_of_a_bucket_from_zero(self) -> None:
        kv = self.enterContext(ringleader.connect(self.address, timeout=WAIT_S, cache=True, name='a "shop"'))
        bucket = kv.bucket(self.raw.name)
        until(lambda: bucket.get("k") or kv.cache_statistics().hits)
        self.assertIn(r'service="a \"shop\""', kv.cache_statistics().prometheus_text())
        if not (child := os.fork()):
            os._exit(kv.cache_statistics().buckets != {bucket.name: (0, 0)})
        self.assertEqual(os.waitpid(child, 0)[1], 0)


class AsyncioTest(unittest.IsolatedAsyncioTestCase):
    async def test_the_calls_of_a_service(self) -> None:
        kv = await self.enterAsyncContext(ringleader.aio.connect(shared_server().printed["gRPC"], timeout=WAIT_S))
        orders, stats = await kv.bucket("aio.orders", history=True, codec=json), await kv.bucket("aio.stats")

        async def add_item(order: Any) -> Any:
            await asyncio.sleep(0.001)
            return {"items": order["items"] + 1}

        async with orders.changes("o/") as feed:
            await kv.transaction().put(orders, "o/1", {"items": 0}).increment(stats, "sold").commit()
            items = [change.value for change in (await feed.next(WAIT_S)).changes]
            await asyncio.gather(*(orders.update("o/1", add_item) for _ in range(10)))
            await orders.update("o/1", lambda _: None)
            async for batch in feed:
                items += [change.value for change in batch.changes]
                if items[-1] is None:
                    break
        self.assertEqual(items, [*({"items": number} for number in range(11)), None])
        self.assertEqual([(entry.key, entry.value) for entry in (await stats.page()).entries], [("sold", b"1")])
        with self.assertRaises(ringleader.ConditionFailedError) as caught:
            await kv.transaction().if_absent(stats, "sold").commit()
        copied = pickle.loads(pickle.dumps(caught.exception))
        self.assertEqual((copied.bucket, copied.key), ("aio.stats", "sold"))


class WithoutClusterTest(unittest.TestCase):
    def test_a_failed_function_or_codec_ends_its_turn_and_keeps_its_error(self) -> None:
        for data, kind in ((b"0", ZeroDivisionError), (b"{", CodecError)):
            conflict = messages.UpdateResponse(current=messages.Value(found=True, value=data, version=2), ticket=b"t")
            with Scripted(Get=[messages.Value()], Update=[conflict, Code.PERMISSION_DENIED]) as server:
                bucket = self.enterContext(ringleader.connect(server.address, timeout=WAIT_S)).bucket("b", codec=json)
                self.assertRaises(kind, bucket.update, "k", lambda old: 1 if old is None else 1 / old)
                until(lambda: len(server.requests("Update")) == 2)
                self.assertEqual([(step.give_up, step.ticket) for step in server.requests("Update")],
                                 [(False, b""), (True, b"t")])
