"""A small run of tests/bench/volume, and its budgets. It asserts bytes and counts, never times."""

import contextlib
import time
import unittest

from cluster import await_true
from volume_cluster import ITEM_BYTES, Table, VolumeCluster

HISTORY = "ringleader_log_history_bytes"


class VolumeTest(unittest.TestCase):
    def test_a_returning_node_gets_only_the_entries_that_it_missed(self):
        with VolumeCluster("256MiB", partitions=2) as cluster:
            table = Table(cluster, "bench", 100_000)
            table.load()
            self.assertLess(cluster.written_bytes("node-0"), 7 * table.items * ITEM_BYTES)
            received = []
            with cluster.stopped("node-0", received):
                table.load()
                await_true(60, lambda: cluster.metric("node-1", HISTORY) > 0, lambda: "no history is kept")
            # The cluster is healthy, so the node must have all of it by now.
            self.assertGreater(cluster.appended_bytes("node-0"), table.items * ITEM_BYTES)
            self.assertEqual(cluster.metric("node-0", "ringleader_snapshot_bytes_total"), 0)
            self.assertLess(received[0], 1.5)
            await_true(60, lambda: cluster.metric("node-1", HISTORY) + cluster.metric("node-2", HISTORY) == 0,
                       lambda: "history that no member needs is kept")
            self.assertLess(cluster.peak_mib(), 256)
            cluster.kill("node-1")
            table.verify()

    def test_no_item_is_lost_through_the_events_and_the_count_shows_its_age(self):
        with VolumeCluster("256MiB") as cluster:
            table = Table(cluster, "bench", 10_000)
            table.load()
            loaded_ms = 1000 * time.time()
            with table.requests("put", 100):
                for event in (cluster.grow, cluster.split, table.backfill, table.back_up):
                    event()
            table.verify()
            table.verify_index()
            await_true(120, lambda: int(cluster.status()["tables"][0]["counted_ms"]) > loaded_ms, cluster.status)
            self.assertEqual(int(cluster.status()["tables"][0]["items"]), table.items)

    def test_256_replicas_fit_in_little_memory_and_few_files(self):
        with VolumeCluster("256MiB", partitions=256, open_files=512) as cluster:
            table = Table(cluster, "bench", 100_000)
            table.load()
            table.verify()
            await_true(60, lambda: cluster.metric("node-0", "ringleader_storage_table_files") > 256,
                       lambda: "all tables could be open at once")
            self.assertEqual(cluster.metric("node-0", "ringleader_storage_failures_total"), 0)
            self.assertLess(cluster.peak_mib(), 256)

    def test_a_node_is_ready_only_when_it_has_caught_up(self):
        def is_ready():
            with contextlib.suppress(OSError):
                return cluster.page("node-0", "/readyz")[0] == 200

        with VolumeCluster("128MiB", partitions=2) as cluster:
            table = Table(cluster, "bench", 30_000)
            cluster.terminate("node-0")
            table.load()
            cluster.start("node-0")
            cluster.delay_syncs("node-0", 100)
            await_true(120, is_ready, lambda: "it is not ready", every=0.05)
            self.assertGreater(cluster.appended_bytes("node-0"), table.items * ITEM_BYTES)

    def test_a_node_with_a_slow_disk_is_named_and_leads_nothing(self):
        with VolumeCluster("256MiB") as cluster:
            table = Table(cluster, "bench", 10_000)
            node = max(cluster.leaders_by_node().items(), key=lambda each: each[1])[0]
            name = next(each for each in cluster.node_addresses if cluster.node_id(each) == node)
            with table.requests("put", 20):
                cluster.delay_syncs(name, 500)
                alarm = f"{cluster.node_addresses[name]}: its disk is slow"
                await_true(120, lambda: alarm in cluster.ringctl("health", check=False).stdout, cluster.status)
                await_true(120, lambda: cluster.leaders_by_node()[node] == 0, cluster.leaders_by_node)
                cluster.delay_syncs(name, 0)
                cluster.await_health(120)
