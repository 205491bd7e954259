"""Protects the rules of docs/overload.md on every interface of a gateway. Each rule and interface is one test."""

import contextlib
import functools
import itertools
import re
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import ROOT, Cluster, SharedCluster, await_true
from gateway_process import Gateway
from interfaces import INTERFACES, WAIT_S, KeyValue, SharedCalls
from secured import SecuredTest
from stalling_link import behind_stalling_links

MEMORY_MIB = 256
LARGE = b"x" * 390_000
# A gateway takes a closed connection for a departure only after this time.
PATIENCE_S = 0.6


def rule(name):
    """Marks a method that takes an interface."""
    def mark(method):
        method.rule = name
        return method
    return mark


def for_every_interface(cls):
    """Adds a test for each rule and each interface that is not exempt from it."""
    for method, interface in itertools.product(list(vars(cls).values()), INTERFACES):
        if hasattr(method, "rule") and method.rule not in interface.exempt:
            setattr(cls, f"test_{method.__name__}_{interface.__name__}",
                    lambda self, run=method, kind=interface: run(self, self.open(kind)))
    return cls


class TwoNodes(Cluster):
    """Each node has the only replica of one partition, so the death of node-1 leaves a dead partition."""

    def __init__(self):
        super().__init__(nodes=2, partitions=2, replicas=1)

    def __enter__(self):
        super().__enter__()
        self.await_even(2, 2)
        self.gateway = Gateway(self, "gateway", "--memory", f"{MEMORY_MIB}MiB").start()
        for table in ("heavy", "light"):
            self.ringctl("kv", "create", table)
        return self

    def requests(self, node, *operations):
        return sum(self.metric(node, f'ringleader_requests_total{{operation="{each}"') for each in operations)

    def cuts(self):
        """Redis may also close the largest connection for a limit of its own."""
        return self.metric("gateway", ("ringleader_calls_cut_total", "ringleader_redis_dropped_connections_total"))

    def held_for(self, use):
        return self.metric("gateway", f'ringleader_calls_held_bytes{{use="{use}"}}')


class GatewayRules(unittest.TestCase):
    cluster = SharedCluster(TwoNodes)

    def open(self, kind):
        return self.enterContext(contextlib.closing(kind(self.cluster.gateway)))

    def await_ok(self, start):
        """Returns the response of the first call that succeeds. A client repeats the others too."""
        last = [None]

        def succeeds():
            last[0] = start().result()
            return last[0][0] == "ok"

        await_true(WAIT_S, succeeds, lambda: last, every=0.05)
        return last[0][1]

    def store(self, interface, table, key, value):
        await_true(WAIT_S, lambda: interface.store(table, key, value) == "ok", lambda: f"{key} is not stored")

    def tearDown(self):
        """The peak is that of the process's whole life, so it also covers the mix of all earlier tests."""
        status = Path(f"/proc/{self.cluster.processes['gateway'].pid}/status").read_text()
        peak_mib = int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10
        print(f"(peak {peak_mib} MiB) ", end="")
        self.assertLessEqual(peak_mib, MEMORY_MIB)


@for_every_interface
class LoadRules(GatewayRules):
    @rule("memory")
    def oversized_requests_are_refused(self, interface):
        value = b"x" * interface.oversized_bytes
        interface.prepare("heavy", "oversized")
        self.store(interface, "light", "small", b"fits")
        with ThreadPoolExecutor(100) as pool:
            outcomes = pool.map(lambda _: interface.put("heavy", "oversized", value).result()[0], range(100))
            self.assertIn(b"fits", self.await_ok(functools.partial(self.open(type(interface)).get, "light", "small")))
            self.assertNotIn("ok", set(outcomes))

    @contextlib.contextmanager
    def bystanders(self, interface):
        """Checks that other clients keep their streams, and are served at the end of the block."""
        key, watcher = f"bystander-{time.monotonic_ns()}", self.open(KeyValue)
        self.store(watcher, "light", key, b"first")
        watches = [self.open(KeyValue).watch("light", key) for _ in range(8)]
        for watch in watches:
            next(watch)
        yield
        self.store(self.open(type(interface)), "light", key, b"small")
        self.store(watcher, "light", key, b"last")
        for watch in watches:
            self.assertTrue(any(b"last" in state for state in watch))

    @rule("memory")
    def huge_requests_harm_no_other_client(self, interface):
        senders = [self.open(type(interface)) for _ in range(6)]
        for sender in senders:
            sender.prepare("heavy", "huge")
        with self.bystanders(interface), ThreadPoolExecutor(len(senders)) as pool:
            outcomes = pool.map(lambda sender, size: sender.put("heavy", "huge", b"x" * size).result()[0],
                                senders, itertools.cycle((45_000_000, 60_000_000)))
            self.assertNotIn("ok", set(outcomes))

    @rule("memory")
    def stalled_uploads_harm_no_other_client(self, interface):
        link = behind_stalling_links(self.cluster.gateway, 3_800_000, interface.opened)
        senders = [self.enterContext(contextlib.closing(type(interface)(link))) for _ in range(70)]
        for sender in senders:
            sender.prepare("heavy", "stalled")
        with self.bystanders(interface), ThreadPoolExecutor(len(senders)) as pool:
            calls = list(pool.map(lambda sender: sender.upload("heavy", "stalled", b"x" * 3_900_000), senders))
            await_true(WAIT_S, lambda: len(link.stalled) + sum(call.is_answered() for call in calls) >= len(calls),
                       lambda: f"only {len(link.stalled)} uploads have stalled")

    @rule("slow reader")
    def the_slow_reader_is_cut(self, interface):
        key, other = f"unread-{type(interface).__name__}", self.open(type(interface))
        for table in ("heavy", "light"):
            self.store(interface, table, key, LARGE)
        watch, before = other.watch("light", key), self.cluster.cuts()

        def is_cut():
            # Many requests are refused, so the reader goes on asking.
            if self.cluster.held_for("work") < 1 << 20:
                interface.leave_unread("heavy", key)
            other.get("light", key).result()
            return self.cluster.cuts() > before

        await_true(WAIT_S, is_cut, lambda: "no stream was cut", every=0.5)
        self.store(other, "light", key, LARGE + b"newer")
        self.assertIn(b"newer", self.await_ok(lambda: other.get("light", key)))
        if watch is not None:
            self.assertTrue(any(b"newer" in state for state in watch))

    @rule("repeated call")
    def a_repeated_call_applies_once(self, interface):
        key = f"counter-{type(interface).__name__}"
        interface.prepare("light", key)
        self.await_ok(lambda: interface.add("light", key))
        interface.add("light", key).result()
        item = self.cluster.ringctl("get", "light", f'{{"key": "{key}"}}').stdout
        self.assertRegex(item, r"\b21\b")

    def test_the_largest_batches_are_served_in_turn(self):
        interface, keys = self.open(KeyValue), [f"batch-{number}" for number in range(100)]
        for key in keys:
            self.store(interface, "heavy", key, LARGE)
        calls = [interface.batch_get("heavy", keys) for _ in range(12)]
        self.assertLessEqual({call.result()[0] for call in calls}, {"ok", "throttled"})
        self.assertGreater(len(self.await_ok(lambda: interface.batch_get("heavy", keys))), 100 * len(LARGE))


@for_every_interface
class OutageRules(GatewayRules):
    def key_at(self, interface, table, node):
        """Returns a new key whose writes reach that node."""
        for key in (f"{self.id()}-{number}" for number in itertools.count(time.monotonic_ns())):
            writes = functools.partial(self.cluster.requests, node, "put", "update", "transact_write")
            self.store(interface, table, key, b"old")
            before = writes()
            for _ in range(3):
                self.store(interface, table, key, b"old")
            if writes() >= before + 3:
                interface.prepare(table, key)
                return key

    @contextlib.contextmanager
    def outage(self):
        self.cluster.kill("node-1")
        try:
            yield
        finally:
            self.cluster.start("node-1")
            self.cluster.await_health(WAIT_S)

    def await_no_work(self, bytes_max=1 << 20):
        await_true(WAIT_S, lambda: self.cluster.held_for("work") < bytes_max, lambda: self.cluster.held_for("work"))

    def check_not_applied(self, interface, key):
        self.await_no_work()
        # A retry would arrive before, or soon after, this write of the same partition.
        await_true(WAIT_S, lambda: interface.get("heavy", key).result()[0] == "ok", lambda: "no read succeeds")
        time.sleep(1)
        self.assertNotIn(b"too late", self.await_ok(lambda: interface.get("heavy", key)))

    @rule("departed caller")
    def the_work_of_a_departed_caller_ends(self, interface):
        dead, alive = (self.key_at(interface, "heavy", node) for node in ("node-1", "node-0"))
        with self.outage():
            call = interface.put("heavy", dead, b"too late")
            # A call that follows each step shows that the gateway has seen it.
            self.await_ok(lambda: interface.get("heavy", alive))
            time.sleep(PATIENCE_S)
            call.leave()
            self.await_ok(lambda: interface.get("heavy", alive))
        self.check_not_applied(interface, dead)

    @rule("deadline")
    def nothing_begins_after_a_deadline(self, interface):
        dead = self.key_at(interface, "heavy", "node-1")
        with self.outage():
            self.assertEqual(interface.put("heavy", dead, b"too late", timeout=1).result()[0], "failed")
        self.check_not_applied(interface, dead)

    @rule("dead partition")
    def a_dead_partition_stalls_only_its_keys(self, interface):
        dead, alive = (self.key_at(interface, "heavy", node) for node in ("node-1", "node-0"))
        with self.outage():
            # These are more than the largest window of the gateway. The first ones wait for at least 10 s.
            stuck = [interface.put("heavy", dead, LARGE) for _ in range(20)]
            other = self.open(type(interface))
            await_true(WAIT_S, lambda: other.store("heavy", alive, b"new") == "ok", lambda: "the write fails")
            self.assertFalse(all(call.is_answered() for call in stuck[:15]))
            for call in stuck:
                call.leave()
        self.await_no_work()

    @rule("batches")
    def batches_that_wait_for_a_frozen_node_keep_within_the_memory(self, interface):
        dead, *alive = (self.key_at(interface, "heavy", node) for node in ["node-1"] + ["node-0"] * 6)
        for key in alive:
            self.store(interface, "heavy", key, LARGE)
        self.cluster.pause("node-1")
        try:
            calls = [interface.batch_get("heavy", [dead, *alive]) for _ in range(100)]
            other = self.open(type(interface))
            self.assertIn(LARGE, self.await_ok(lambda: other.get("heavy", alive[0])))
            # Each half second, the waiting calls are set aside and further ones start. Less time only tests less.
            time.sleep(5)
        finally:
            self.cluster.resume("node-1")
        for call in calls:
            call.result()
        self.await_no_work()

    @rule("heavy neighbour")
    def a_light_table_is_not_refused(self, interface):
        dead, alive = self.key_at(interface, "heavy", "node-1"), self.key_at(interface, "light", "node-0")
        with self.outage():
            heavy = [interface.put("heavy", dead, LARGE) for _ in range(120)]
            other = self.open(type(interface))
            self.assertEqual([other.store("light", alive, b"new") for _ in range(10)], ["ok"] * 10)
            for call in heavy:
                call.leave()
        self.await_no_work()

    def test_the_reads_of_a_dead_partition_hold_no_other_read_of_their_stream(self):
        interface = self.open(SharedCalls)
        dead, alive = (self.key_at(interface, "heavy", node) for node in ("node-1", "node-0"))
        light = self.key_at(interface, "light", "node-0")
        self.store(interface, "heavy", alive, LARGE)
        self.await_ok(lambda: interface.get("heavy", alive))
        with self.outage():
            # The first ones wait for at least 10 s.
            stuck = [interface.get("heavy", dead) for _ in range(100)]
            self.assertEqual(interface.get("light", light).result()[0], "ok")
            self.assertFalse(all(call.is_answered() for call in stuck[:10]))
            for call in stuck:
                call.leave()
        self.await_no_work()

    def test_the_batches_of_a_departed_caller_read_no_further_keys(self):
        interface = self.open(KeyValue)
        dead, alive = (self.key_at(interface, "heavy", node) for node in ("node-1", "node-0"))
        with self.outage():
            calls = [interface.batch_get("heavy", [dead] * 50 + [f"never-{n}" for n in range(50)]) for _ in range(20)]
            self.await_ok(lambda: interface.batch_get("heavy", [alive]))
            time.sleep(PATIENCE_S)
            for call in calls:
                call.leave()
            self.await_ok(lambda: interface.get("heavy", alive))
            before = self.cluster.requests("node-0", "get")
        self.await_no_work(4096)
        self.assertLess(self.cluster.requests("node-0", "get") - before, 20)


@for_every_interface
class AccessRules(SecuredTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.ringctl("kv", "create", "light")
        cls.users = {kind: cls.create_user(kind.__name__) for kind in INTERFACES}
        cls.gateway = Gateway(cls.cluster, "gateway").start()

    def open(self, kind, keys=None):
        return self.enterContext(contextlib.closing(kind(self.gateway, keys or self.root)))

    @rule("permissions")
    def a_denied_call_is_refused_and_audited(self, interface):
        kind = type(interface)
        self.assertEqual(interface.store("light", "secret", b"hidden"), "ok")
        stranger = self.open(kind, self.users[kind])
        outcome, response = stranger.get("light", "secret").result()
        self.assertEqual(outcome, "denied", response)
        self.assertEqual(stranger.store("light", "secret", b"changed"), "denied")
        self.assertIn(b"hidden", interface.get("light", "secret").result()[1])
        await_true(WAIT_S, lambda: self.audit("--user", kind.__name__, "--errors"), lambda: "no refusal is stored")

    @rule("metrics")
    def each_call_counts_for_its_table(self, interface):
        def counted():
            series = f'ringleader_table_request_duration_seconds_count{{table="{interface.label("light")}",access='
            return [self.cluster.metric("gateway", f'{series}"{access}"') for access in ("read", "write")]

        self.assertEqual(interface.store("light", "counted", b"first"), "ok")
        interface.prepare("light", "counted")
        reads, writes = counted()
        calls = [interface.put("light", "counted", b"value"), *(interface.get("light", "counted") for _ in range(3))]
        self.assertEqual([call.result()[0] for call in calls], ["ok"] * 4)
        await_true(WAIT_S, lambda: counted() == [reads + 3, writes + 1], lambda: (reads, writes, counted()))


class ManualTest(unittest.TestCase):
    def test_each_exemption_is_in_the_manual(self):
        manual = " ".join(Path(ROOT, "docs/overload.md").read_text().split())
        for interface in INTERFACES:
            for reason in interface.exempt.values():
                self.assertIn(reason, manual)
