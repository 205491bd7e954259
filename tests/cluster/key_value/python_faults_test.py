"""Protects the Python client's counters, watches, locks and kept keys while servers die or pause."""

import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from python_client import WAIT_S, state_where, until

import ringleader
from cluster import Cluster
from gateway_process import Gateway


class FaultsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=3, partitions=1))
        cls.gateways = [Gateway(cls.cluster, f"gateway-{number}").start() for number in range(2)]

    def setUp(self):
        self.cluster.await_health(WAIT_S)
        self.kv = self.enterContext(ringleader.connect([each.grpc for each in self.gateways], timeout=WAIT_S))
        self.bucket = self.kv.bucket(self._testMethodName, ordered=True)

    def leader(self):
        until(lambda: self.cluster.partitions()[0]["leader"] != "-")
        number = self.cluster.partitions()[0]["leader"]
        return next((name for name in self.cluster.node_addresses if str(self.cluster.node_id(name)) == number),
                    "node-0")

    def test_a_counter_stays_exact_while_gateways_and_the_leader_are_killed(self):
        sums, stop = [], threading.Event()
        watch, lock = self.bucket.watch("n"), self.kv.lock("through-faults", term=60)

        def count():
            while not stop.wait(0.002):
                sums.append(self.bucket.increment("n"))

        def await_progress():
            goal = len(sums) + 50
            until(lambda: len(sums) > goal or any(counter.done() for counter in counters))

        with ThreadPoolExecutor() as pool:
            counters = [pool.submit(count) for _ in range(4)]
            try:
                for gateway in self.gateways:
                    leader = self.leader()
                    await_progress()
                    self.cluster.kill(gateway.name)
                    self.cluster.kill(leader)
                    await_progress()
                    self.cluster.start(leader)
                    gateway.start()
                    self.cluster.await_health(WAIT_S)
            finally:
                stop.set()
        for counter in counters:
            counter.result()
        self.assertEqual(sorted(sums), list(range(1, len(sums) + 1)))
        self.assertEqual(int(self.bucket.get("n").value), len(sums))
        state_where(watch, lambda state: state and int(state.value) == len(sums))
        lock.release()

    def test_a_lock_a_waiter_and_a_watch_leave_a_paused_gateway(self):
        watch, lock = self.bucket.watch_prefix(""), self.kv.lock("paused", term=18)
        pool = self.enterContext(ThreadPoolExecutor())
        self.addCleanup(self.kv.close)
        waiter = pool.submit(self.kv.lock, "paused")
        for gateway in self.gateways:
            self.cluster.pause(gateway.name)
            try:
                self.assertFalse(lock.wait_lost(19))
                self.bucket.put(gateway.name, "paused")
                state_where(watch, lambda state: gateway.name in state.values)
            finally:
                self.cluster.resume(gateway.name)
            until(lambda: self.cluster.page(gateway.name, "/readyz")[0] == 200)
        self.assertFalse(waiter.done())
        lock.release()
        self.assertGreater(waiter.result(WAIT_S).token, lock.token)

    def test_an_outage_ends_a_lock_but_no_kept_key_watch_or_wait(self):
        statuses, nodes = [], list(self.cluster.node_addresses)
        kept, lock = self.bucket.keep("workers/w1", "here", term=6), self.kv.lock("outage", term=6)
        watch = self.bucket.watch_prefix("workers/", on_status=statuses.append)
        self.assertEqual(watch.next(WAIT_S).values, {"workers/w1": b"here"})
        pool = self.enterContext(ThreadPoolExecutor())
        self.addCleanup(self.kv.close)
        waiter = pool.submit(self.kv.lock, "outage")
        for name in nodes[:2]:
            self.cluster.kill(name)
        try:
            time.sleep(10)
            self.assertFalse(lock.is_held())
            until(lambda: statuses and not watch.is_current())
        finally:
            for name in nodes[:2]:
                self.cluster.start(name)
        self.assertGreater(waiter.result(WAIT_S).token, lock.token)
        until(lambda: watch.is_current() and statuses[-1] is None)
        self.assertRaises(TimeoutError, watch.next, 6 + 2)
        self.assertTrue(kept.is_held())
        self.assertEqual(self.bucket.get("workers/w1").value, b"here")
        self.assertRaises(ringleader.LostError, lock.release)
