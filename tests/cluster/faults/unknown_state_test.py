"""Protects the reports of a cluster that does not know its state: none says 0, healthy or dead for unknown."""

import json
import shutil
import unittest
from pathlib import Path

from cluster import Cluster, await_true
from endpoint import strings
from small_cluster import SmallCluster

WAIT_S = 180


class UnknownStateTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(SmallCluster())

    def setUp(self):
        self.cluster.await_health(WAIT_S)

    def counted_table(self):
        table = self.cluster.create_table("id")
        self.cluster.call("BatchWriteItem", RequestItems={
            table: [{"PutRequest": {"Item": strings(id=str(number))}} for number in range(25)]})
        await_true(WAIT_S, lambda: self.cluster.describe(table).get("ItemCount") == 25, lambda: "not counted")
        return table

    def test_an_update_and_a_deletion_report_the_count(self):
        table = self.counted_table()
        updated = self.cluster.call("UpdateTable", TableName=table, DeletionProtectionEnabled=False)
        deleted = self.cluster.call("DeleteTable", TableName=table)
        self.assertEqual([each["TableDescription"]["ItemCount"] for each in (updated, deleted)], [25, 25])

    def test_a_coordinator_that_returns_alone_reports_no_count(self):
        table = self.counted_table()
        for name in self.cluster.commands:
            self.cluster.kill(name)
        self.cluster.start("coordinator-0")
        self.addCleanup(self.cluster.start, "node-0")
        await_true(WAIT_S, lambda: "partition" in self.cluster.ringctl("health", check=False).stdout, str, every=0.05)
        self.assertNotIn("ItemCount", self.cluster.describe(table))
        self.assertNotIn("ringleader_cluster_table_items{", self.cluster.page("coordinator-0", "/metrics")[1])

    def test_a_node_that_has_died_with_the_coordinator_is_never_reported_as_healthy(self):
        def is_declared_dead():
            health = cluster.ringctl("health", check=False)
            self.assertNotEqual(health.returncode, 0, health.stdout)
            return "is unresponsive" in health.stdout

        cluster = self.enterContext(Cluster(partitions=1))
        for name in ("coordinator-0", "node-2"):
            cluster.kill(name)
        cluster.start("coordinator-0")
        await_true(WAIT_S, is_declared_dead, lambda: "the node counts as alive")


class OldCopyTest(unittest.TestCase):
    def test_hosts_that_have_confirmed_each_other_stop_serving_once_they_know_that_they_are_old(self):
        def scan():
            return cluster.ringctl("--timeout-ms", "2000", "scan", "things", check=False)

        cluster = self.enterContext(Cluster(coordinators=3, partitions=1))
        cluster.ringctl("table", "create", "things", "--key", "id")
        old = [name for name in cluster.commands if not name.endswith("-2")]
        for name in old:
            cluster.kill(name)
        for name in old:
            shutil.copytree(f"{cluster.directory}/{name}", f"{cluster.directory}/snapshot-{name}")
            cluster.start(name)
        cluster.await_health(WAIT_S)
        cluster.ringctl("put", "things", json.dumps({"id": "new"}))

        def copy():
            return [path.read_bytes() for path in sorted(Path(cluster.directory, "node-2").glob("metadata-c*"))]

        before = copy()
        cluster.ringctl("table", "create", "newer-table", "--key", "id")
        await_true(WAIT_S, lambda: copy() != before, lambda: "the node has no new copy")
        for name in cluster.commands:
            cluster.kill(name)
        for name in old:
            shutil.rmtree(f"{cluster.directory}/{name}")
            shutil.move(f"{cluster.directory}/snapshot-{name}", f"{cluster.directory}/{name}")
            cluster.start(name)
        await_true(WAIT_S, lambda: scan().returncode == 0, scan)
        cluster.start("node-2")
        await_true(WAIT_S, lambda: scan().returncode != 0, lambda: "the old copy keeps serving")
        self.assertIn("old copy", "".join(cluster.log(name, 1000) for name in ("node-0", "node-1")))
