"""Protects a small gateway's memory from Redis clients that move many bytes, and those clients from each other."""

import re
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Cluster, SharedCluster, await_true, in_depth, unless_sanitized
from gateway_process import Gateway
from redis_cluster import Wire, encode

MEMORY_MIB = 256
MIB = 1 << 20


class SmallGateway(Cluster):
    def __init__(self):
        super().__init__(nodes=1, partitions=2, replicas=1)

    def __enter__(self):
        super().__enter__()
        self.gateway = Gateway(self, "gateway", "--memory", f"{MEMORY_MIB}MiB").start()
        return self


class RedisMemoryTest(unittest.TestCase):
    cluster = SharedCluster(SmallGateway)

    def setUp(self):
        self.process = Path(f"/proc/{self.cluster.processes['gateway'].pid}")
        (self.process / "clear_refs").write_text("5")  # resets the peak

    def assert_peak_fits(self):
        status = (self.process / "status").read_text()
        self.assertLessEqual(int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10, MEMORY_MIB)

    def concurrently(self, count, work):
        with ThreadPoolExecutor(count) as pool:
            return list(pool.map(work, range(count)))

    def wire(self):
        wire = Wire(self.cluster.gateway.redis_port)
        self.addCleanup(wire.close)
        return wire

    def dropped(self):
        return self.cluster.metric("gateway", "ringleader_redis_dropped_connections_total")

    def held_for(self, use):
        return self.cluster.metric("gateway", f'ringleader_calls_held_bytes{{use="{use}"}}')

    @unless_sanitized
    def test_concurrent_large_reads_all_succeed_within_the_memory(self):
        wire, paged, flat, element = self.wire(), b"p" * (16 * MIB), b"f" * (3 * MIB), b"e" * 100_000
        wire.call("SET", "paged", paged)
        wire.call("SET", "flat", flat)
        for _ in range(2):
            wire.call("RPUSH", "list", *[element] * 80)
        reads = [(["GET", "paged"], ("$", paged)), (["GET", "flat"], ("$", flat)),
                 (["MGET", *["flat"] * 10], ("*", [("$", flat)] * 10)),
                 (["LRANGE", "list", 0, -1], ("*", [("$", element)] * 160))] * 8
        with ThreadPoolExecutor(len(reads)) as pool:
            correct = list(pool.map(lambda read: self.wire().call(*read[0]) == read[1], reads))
        self.assertEqual(correct, [True] * len(reads))
        self.assert_peak_fits()
        await_true(60, lambda: self.held_for("work") < MIB, lambda: "the reads keep their memory")

    def test_stalled_readers_are_cut_despite_no_evict_and_the_next_reader_is_served(self):
        # One reply exceeds a socket's buffers, and four fill the share of heavy clients.
        wire, value, before = self.wire(), b"v" * (5 * MIB), self.dropped()
        wire.pipeline([["SET", "unread", value], ["SET", "small", "fits"]])
        for _ in range(4):
            stalled = self.wire()
            self.assertEqual(stalled.call("CLIENT", "NO-EVICT", "ON"), ("+", b"OK"))
            stalled.socket.sendall(encode("GET", "unread"))
            stalled.input.peek(1)
        wire.socket.sendall(encode("GET", "unread"))
        self.assertEqual(self.wire().call("GET", "small"), ("$", b"fits"))
        self.assertTrue(wire.read() == ("$", value))
        await_true(30, lambda: self.dropped() > before, lambda: "no stalled connection was closed")

    @unless_sanitized
    def test_short_elements_are_copied_within_the_memory_or_not_at_all(self):
        wire, count = self.wire(), 500_000
        self.assertEqual(wire.call("RPUSH", "short", *[b"x"] * count), (":", b"%d" % count))
        self.assertEqual(wire.call("COPY", "short", "fitting"), (":", b"1"))
        self.assert_peak_fits()
        copies = [["COPY", "short", f"excess{number}"] for number in range(3)]
        self.assertRegex(wire.pipeline([["MULTI"], *copies, ["EXEC"]])[-1][1], b"MiB of memory; nothing was changed")
        self.assertEqual(wire.call("EXISTS", "excess0"), (":", b"0"))
        self.assertEqual(wire.call("LLEN", "fitting"), (":", b"%d" % count))

    @in_depth
    @unless_sanitized
    def test_the_largest_reads_leave_room_for_large_writes(self):
        wire, value = self.wire(), b"w" * (16 * MIB)
        for _ in range(4):
            wire.call("RPUSH", "longest", *[b"x"] * 500_000)
        reads = [["LRANGE", "longest", 0, count] for count in (1_000_000, 1_300_000, 1_600_000, -1)]
        commands = reads + [["SET", "beside", value]] * 8
        kinds = self.concurrently(len(commands), lambda number: self.wire().call(*commands[number])[0])
        self.assertEqual([kinds[0], *kinds[3:]], ["*", "-", *"+" * 8])
        self.assert_peak_fits()

    @unless_sanitized
    def test_large_writes_wait_for_their_turns(self):
        # Together, the requests are twice what the connections may hold. NX stores only the first.
        value = b"w" * (8 * MIB)
        single = [["SET", "written", value, "NX"]]
        queued = [["MULTI"], *[["SET", "written", value[:MIB], "NX"]] * 8, ["EXEC"]]
        replies = self.concurrently(16, lambda number: self.wire().pipeline(queued if number % 2 else single)[-1])
        self.assertNotIn("-", [kind for kind, _ in replies])
        self.assert_peak_fits()

    @in_depth
    def test_a_stalled_request_loses_its_turn(self):
        # Both requests stop early. The connections become crowded only with the second, which so needs the turn.
        request, before = encode("SET", "stalled", b"s" * (16 * MIB)), self.dropped()
        first, second = self.wire(), self.wire()
        first.socket.sendall(request[:15 * MIB])
        await_true(60, lambda: self.held_for("work") >= 14.5 * MIB, lambda: "the first request has not arrived")
        with ThreadPoolExecutor(1) as pool:
            pool.submit(second.socket.sendall, request[:4 * MIB])
            await_true(60, lambda: self.held_for("work") > 18 * MIB, lambda: "the second request has no turn")
        self.assertEqual(self.wire().call("SET", "small", "fits"), ("+", b"OK"))
        self.assertEqual(self.wire().call("SET", "served", b"s" * MIB), ("+", b"OK"))
        self.assertEqual(self.dropped(), before + 1)
        self.assertEqual(second.input.read(1), b"")

    @in_depth
    @unless_sanitized
    def test_concurrent_listings_all_succeed_within_the_memory(self):
        wire = self.wire()
        for batch in range(10):
            wire.call("MSET", *[word for number in range(100) for word in (f"listed:{batch}:{number:010000}", 1)])
        counts = self.concurrently(30, lambda _: len(self.wire().call("KEYS", "listed:*")[1]))
        self.assertEqual(counts, [1000] * 30)
        self.assert_peak_fits()

    def test_subscribers_share_large_messages_and_get_them_before_later_replies(self):
        # One copy for each subscriber would exceed what the connections may hold. None reads until all is published.
        messages, subscribers = [b"first", bytes(range(256)) * 12_000, b"m" * 3_000_000, b"last"], []
        for _ in range(30):
            subscribers.append(self.wire())
            subscribers[-1].call("SUBSCRIBE", "shared")
        self.wire().pipeline([["PUBLISH", "shared", message] for message in messages])
        for subscriber in subscribers:
            subscriber.socket.sendall(encode("UNSUBSCRIBE"))
            self.assertTrue([subscriber.read()[1][2][1] for _ in messages] == messages)
            self.assertEqual(subscriber.read()[1][0], ("$", b"unsubscribe"))

    @in_depth
    def test_stalled_subscribers_of_different_channels_are_dropped_before_a_reading_one(self):
        # Each backlog stays below the limit of one subscriber.
        wire, reading, message = self.wire(), self.wire(), b"m" * (3 * MIB)
        reading.call("SUBSCRIBE", "read")
        for number in range(4):
            self.wire().call("SUBSCRIBE", f"unread{number}")
        for _ in range(8):
            counts = wire.pipeline([["PUBLISH", f"unread{number}", message] for number in range(4)])
            wire.call("PUBLISH", "read", b"r" * 100_000)
            self.assertEqual(len(reading.read()[1][2][1]), 100_000)
        self.assertIn((":", b"0"), counts)
        self.assertLess(self.held_for("work"), 48 * MIB)
