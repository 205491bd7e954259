"""Protects the costs of watches and locks at the key-value service: they follow what a client sees, and are counted in
requests and in bytes of log."""

import asyncio
import contextlib
import functools
import itertools
import json
import statistics
import threading
import time
import unittest

from python_client import WAIT_S, until

import grpc
import ringleader
from cluster import Cluster, in_depth
from gateway_process import Gateway
from ringleader.kv.v1 import kv_pb2 as messages

LARGE = bytes(400_000)


async def await_state(watch, is_wanted):
    while not is_wanted(await watch.next(WAIT_S)):
        pass


async def put_all(bucket, keys, value):
    for start in range(0, len(keys), 100):
        await bucket.batch_write(dict.fromkeys(keys[start:start + 100], value))


class CostsTest(unittest.IsolatedAsyncioTestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=1))
        cls.gateway = Gateway(cls.cluster, "gateway", "--memory", "2GiB").start()

    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.kv = await self.enterAsyncContext(ringleader.aio.connect(self.gateway.grpc, timeout=WAIT_S))

    def count(self, *metrics):
        return sum(self.cluster.metric("node-0", f"ringleader_{metric}") for metric in metrics)

    async def test_idle_watches_of_large_values_read_nothing(self):
        bucket, keys = await self.kv.bucket("large"), [str(number) for number in range(200)]
        watches = []
        for key in keys:
            await bucket.put(key, LARGE)
            watches.append(bucket.watch(key))
        for watch in watches:
            await await_state(watch, lambda state: state.value == LARGE)

        def is_quiet():
            before = self.count("cache_fills_total", 'requests_total{operation="get"')
            time.sleep(2)
            return self.count("cache_fills_total", 'requests_total{operation="get"') == before

        until(is_quiet, lambda: "the idle watches keep reading")
        await put_all(bucket, keys, "small")
        for watch in watches:
            await await_state(watch, lambda state: state.value == b"small")

    async def test_a_put_wakes_only_its_own_of_a_thousand_prefixes(self):
        bucket = await self.kv.bucket("prefixes")
        watches = [bucket.watch_prefix(f"{number}/") for number in range(1000)]
        for watch in watches:
            await watch.next(WAIT_S)
        costs = {"unwatched": [], "7/key": []}
        metrics = 'requests_total{operation="query"', "cache_fills_total", "cache_invalidations_total"
        for number, key in itertools.product(range(21), costs):
            before = self.count(*metrics)
            await bucket.put(key, str(number))
            if key != "unwatched":
                self.assertEqual(await watches[7].next(WAIT_S), ({key: b"%d" % number}, {key}))
            await asyncio.sleep(0.02)
            costs[key].append(self.count(*metrics) - before)
        self.assertEqual(statistics.median(costs["unwatched"]), 0, costs)
        self.assertLessEqual(statistics.median(costs["7/key"]), 4, costs)

    async def test_growing_prefixes_stay_within_the_memory_and_fail_alone(self):
        small = Gateway(self.cluster, "small", "--memory", "256MiB").start()
        self.addCleanup(self.cluster.kill, "small")
        bucket, key = await self.kv.bucket("nested", ordered=True), "k" * 700
        channel = await self.enterAsyncContext(grpc.aio.insecure_channel(small.grpc))
        watch = channel.unary_stream("/ringleader.kv.v1.KeyValue/WatchPrefix",
                                     messages.WatchPrefixRequest.SerializeToString,
                                     messages.WatchPrefixResponse.FromString)
        other, *nested = (watch(messages.WatchPrefixRequest(bucket="nested", prefix=prefix), timeout=2 * WAIT_S)
                          for prefix in ("other", *itertools.accumulate(key)))
        for stream in (other, *nested):
            await stream.read()

        async def is_refused(stream):
            try:
                await stream.read()
            except grpc.aio.AioRpcError as error:
                return "no memory left for watched values" in error.details()
            return False

        await bucket.put(key, LARGE)
        held = len(nested) - sum(await asyncio.gather(*map(is_refused, nested)))
        self.assertTrue(0 < held * len(LARGE) <= 128 << 20, held)
        await bucket.put("other", "v")
        self.assertEqual((await other.read()).entries[0].value, b"v")

    async def log_of_a_hand_over(self, waiters, turns=41):
        """Returns the median bytes. Each holder waits again, so the queue keeps its length."""
        name, granted = f"line-{waiters}", asyncio.Queue()

        def listed():
            return self.cluster.ringctl("locks", "show", name).stdout.count("waiter")

        async def wait():
            await granted.put(await self.kv.lock(name, term=3600))

        lock, sizes, order = await self.kv.lock(name, term=3600), [], []
        tasks = [asyncio.create_task(wait()) for _ in range(waiters)]
        await asyncio.to_thread(until, lambda: listed() == waiters, listed)
        before = self.count("log_payload_bytes_total")
        for _ in range(turns):
            await lock.release()
            tasks.append(asyncio.create_task(wait()))
            lock = await asyncio.wait_for(granted.get(), WAIT_S)
            sizes.append(self.count("log_payload_bytes_total") - before)
            before += sizes[-1]
            order.append(lock.token)
        self.assertEqual(order, sorted(set(order)))
        for task in tasks:
            task.cancel()
        await asyncio.to_thread(until, lambda: listed() == 0, listed)
        await lock.release()
        return statistics.median(sizes)

    async def test_a_release_passes_the_lock_to_a_waiter_of_its_server_in_one_write(self):
        """The stream of the table shows each write. A listed waiter may not be ready yet, so the median counts."""
        def states():
            rows = self.cluster.ringctl("--output", "json", "history", "passed", "one", "--limit", "1000").stdout
            return ["holder" in row["item"] for row in map(json.loads, rows.splitlines())]

        self.cluster.ringctl("table", "create", "passed", "--key", "name:S", "--stream", "new-and-old-images")
        lock, times_free = await self.kv.lock("one", table="passed", term=3600), []
        show = functools.partial(self.cluster.ringctl, "locks", "show", "one", "--table", "passed")
        for _ in range(7):
            waiter = asyncio.ensure_future(self.kv.lock("one", table="passed", term=3600))
            await asyncio.to_thread(until, lambda: "waiter" in show().stdout)
            free, token = states().count(False), lock.token
            await lock.release()
            lock = await asyncio.wait_for(waiter, WAIT_S)
            self.assertGreater(lock.token, token)
            times_free.append(states().count(False) - free)
        await lock.release()
        self.assertEqual(statistics.median(times_free), 0, times_free)

    async def test_the_log_of_a_hand_over_does_not_grow_with_the_queue(self):
        few, many = await self.log_of_a_hand_over(10), await self.log_of_a_hand_over(300)
        print(f"the log of a hand-over: {few:.0f} bytes with 10 waiters, and {many:.0f} with 300")
        self.assertLessEqual(many, 1.5 * few)


class FaultsTest(unittest.IsolatedAsyncioTestCase):
    async def follow_through_faults(self, count):
        asyncio.get_running_loop().set_debug(False)
        cluster = self.enterContext(Cluster(nodes=3, partitions=1))
        gateways = [Gateway(cluster, name, "--memory", "2GiB").start() for name in ("first", "second")]
        kv = await self.enterAsyncContext(ringleader.aio.connect([each.grpc for each in gateways], timeout=WAIT_S))
        bucket = await kv.bucket("followed", ordered=True)
        direct = self.enterContext(ringleader.connect(cluster.coordinators, timeout=WAIT_S)).bucket("followed")
        is_done = threading.Event()

        def write():
            for number in itertools.count():
                with contextlib.suppress(ringleader.UnknownOutcomeError):
                    direct.transaction().put(f"{number % count}/a", str(number)).put(
                        f"{number % count}/z", str(number)).commit()
                if is_done.wait(0.01):
                    return

        writer = asyncio.create_task(asyncio.to_thread(write))
        self.addCleanup(is_done.set)
        watches = [bucket.watch_prefix(f"{number}/") for number in range(count)]

        async def await_all(phase):
            def is_current(state):
                self.assertEqual(state.values.get(f"{number}/a"), state.values.get(f"{number}/z"))
                return state.values.get(f"{number}/phase") == phase

            began = time.monotonic()
            await put_all(bucket, [f"{number}/phase" for number in range(count)], phase)
            for number, watch in enumerate(watches):
                await await_state(watch, is_current)
            print(f"{count} watches are current {time.monotonic() - began:.1f} s after {phase.decode()}")

        await await_all(b"their start")
        cluster.kill(max(("first", "second"), key=lambda name: cluster.metric(name, "ringleader_kv_streams")))
        await await_all(b"the death of a gateway")
        await asyncio.to_thread(cluster.lead, "node-0")
        cluster.kill("node-0")
        await await_all(b"the death of a leader")
        is_done.set()
        await writer

    async def test_hundreds_of_prefixes_stay_current(self):
        await self.follow_through_faults(300)

    @in_depth
    async def test_ten_thousand_prefixes_stay_current(self):
        await self.follow_through_faults(10_000)
