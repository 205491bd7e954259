"""Protects a small gateway's memory from Redis clients that read large values, and those clients from each other."""

import re
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Cluster, SharedCluster, await_true, unless_sanitized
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
        status = Path(f"/proc/{self.cluster.processes['gateway'].pid}/status").read_text()
        self.assertLessEqual(int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10, MEMORY_MIB)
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
