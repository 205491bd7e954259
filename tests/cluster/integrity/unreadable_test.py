"""Protects data that a server still has, but cannot open now, from `ringctl recover`. Needs root."""

import shutil
import unittest
from pathlib import Path

from cluster import await_true
from damage import KnownCluster
from small_disk import SmallDisk

DISCARD = ("recover", "--yes", "--discard-lost")


class UnreadableTest(unittest.TestCase):
    def assert_is_kept(self, cluster: KnownCluster, *phrases: str) -> None:
        cluster.await_output("PARTITION", "recover")
        self.assertNotIn("--discard-lost", cluster.output("recover"))
        refused = cluster.ringctl(*DISCARD, check=False)
        self.assertEqual(refused.returncode, 1)
        for phrase in ("node 1", "has data that it cannot open", *phrases):
            self.assertIn(phrase, refused.stdout)

    def test_inodes_are_watched_and_a_replica_without_any_returns_by_itself(self) -> None:
        cluster = KnownCluster(nodes=1, replicas=1)
        disk = cluster.beneath.enter_context(SmallDisk(f"{cluster.directory}/node-0", 2048, inodes=1000))
        with cluster:
            cluster.load(3)
            self.assertNotIn("inodes", cluster.output("doctor"))
            disk.fill_with_names()
            spare = [Path(disk.names, str(number)) for number in range(80)]
            for path in spare:
                path.unlink()
            await_true(120, lambda: "of its 1000 inodes free" in cluster.output("doctor"), cluster.health)
            cluster.ringctl("health")
            self.assertLess(cluster.metric("node-0", "ringleader_node_disk_free_inodes"), 100)
            for path in spare[:60]:
                path.touch()
            cluster.await_output("short of inodes", "health")
            self.assertIn("inodes are free", cluster.page("node-0", "/readyz")[1])
            cluster.await_items()

            cluster.kill("node-0")
            disk.empty_of_names()
            disk.fill_with_names()
            cluster.start("node-0")
            cluster.await_output("no free inodes", "health")
            self.assertIn("no free inodes", cluster.output("--timeout-ms", "1000", "get", "things", '{"id": "item-0"}'))
            self.assert_is_kept(cluster, "no free inodes", "opens by itself")
            disk.empty_of_names()
            cluster.await_items()
            cluster.await_health(60)

    def test_a_replica_that_restarts_on_a_full_disk_serves_reads(self) -> None:
        cluster = KnownCluster("--free-min-bytes", str(64 << 20), nodes=1, replicas=1)
        disk = cluster.beneath.enter_context(SmallDisk(f"{cluster.directory}/node-0", 200))
        with cluster:
            cluster.load(50)
            cluster.kill("node-0")
            disk.fill()
            cluster.start("node-0")
            await_true(120, lambda: cluster.scan() == cluster.items, cluster.health)
            self.assertIn("disk is full", cluster.output("--timeout-ms", "1000", "put", "things", '{"id": "a"}'))
            disk.empty()
            cluster.await_health(60)
            cluster.load(1)

    def test_a_replica_without_inodes_is_not_discarded(self) -> None:
        cluster = KnownCluster(nodes=1, replicas=1)
        disk = cluster.beneath.enter_context(SmallDisk(f"{cluster.directory}/node-0/groups", 2048, inodes=200))
        with cluster:
            cluster.load(3)
            cluster.kill("node-0")
            disk.fill_with_names()
            cluster.start("node-0")
            self.assert_is_kept(cluster, "no free inodes")
            disk.empty_of_names()
            cluster.await_items()

    def test_tables_are_given_up_only_when_the_operator_has_moved_them_away(self) -> None:
        with KnownCluster(nodes=1, replicas=1) as cluster:
            cluster.load(100)
            cluster.ringctl("partition", "split", "1")  # The logs of the children lack the items.
            cluster.await_health(60)
            cluster.await_items()
            (current,) = cluster.files("node-0", "groups/2.*/*/CURRENT")
            data, aside = Path(cluster.directory, "node-0"), Path(cluster.directory, "aside")
            for missing, cause in ((current, "CURRENT is missing"), (data / "log", "its log is missing")):
                cluster.kill("node-0")
                missing.rename(aside)
                cluster.start("node-0")
                await_true(120, lambda: cause in cluster.output("recover"),  # noqa: B023
                           lambda: cluster.output("recover"))
                self.assert_is_kept(cluster, cause, "groups/")
                cluster.kill("node-0")
                shutil.rmtree(missing, ignore_errors=True)
                aside.rename(missing)
                cluster.start("node-0")
                cluster.await_items()
            cluster.kill("node-0")
            current.parent.parent.rename(aside)
            cluster.start("node-0")
            cluster.await_output("serve again", *DISCARD)
