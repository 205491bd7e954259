"""Protects prefixes and feeds beside a slow partition, and through a recovery that loses writes."""

import shutil
import threading
import unittest

from python_client import WAIT_S, until

import ringleader
from cluster import Cluster
from scripted_server import LateRelay


class PrefixFaultsTest(unittest.TestCase):
    def test_a_reader_gives_up_a_partition_that_is_slower_than_its_holds(self):
        cluster = Cluster(nodes=2, replicas=1, partitions=2)
        relay = self.enterContext(LateRelay(cluster.node_addresses["node-1"]))
        cluster.commands["node-1"] += ["--advertise", relay.address]
        self.enterContext(cluster).await_even(nodes=2, replicas=2)
        until(lambda: len(cluster.leaders_by_node()) == 2)
        bucket = self.enterContext(ringleader.connect(cluster.coordinators, timeout=WAIT_S)).bucket("slow")
        bucket.put("first", "")
        relay.delay_s, stop = 0.6, threading.Event()

        def write(key):
            for value in range(1 << 30):
                bucket.put(key, str(value))
                if stop.wait(0.05):
                    return

        for number in range(12):
            writer = threading.Thread(target=write, args=[f"p/{number}"])
            writer.start()
            self.addCleanup(writer.join)
        self.addCleanup(stop.set)
        read = cluster.ringctl("kv", "entries", "slow", "p/", check=False, seconds=100)
        self.assertIn("too slowly", read.stderr)

    def test_no_position_outlasts_a_recovery(self):
        cluster = self.enterContext(Cluster(partitions=1))
        kv = self.enterContext(ringleader.connect(cluster.coordinators, timeout=WAIT_S))
        bucket = kv.bucket("recovered", history=True)
        bucket.put("kept", "")
        until(lambda: "kept" in cluster.ringctl("kv", "list", "recovered").stdout and cluster.is_settled())
        cluster.kill("node-0")
        bucket.put("lost", "")
        with bucket.changes() as feed:
            position = feed.next(WAIT_S).position
        for name in ("node-1", "node-2"):
            cluster.kill(name)
            shutil.rmtree(f"{cluster.directory}/{name}")
        cluster.start("node-0")
        until(lambda: "serve again" in cluster.ringctl("recover", "--yes", check=False).stdout)
        for number in range(30):  # The log passes the position.
            bucket.put(f"new/{number}", "")
        with self.assertRaisesRegex(ringleader.PositionLostError, "recovery"), bucket.changes(after=position) as feed:
            while True:
                feed.next(WAIT_S)
        with bucket.changes() as feed:
            self.assertNotIn("lost", [change.key for change in feed.next(WAIT_S).changes])
