"""Protects what a restore chooses and keeps: the right one of two tables with one name, and a bucket's expiry."""

import json
import tempfile
import unittest

from backup_cluster import BackupCluster
from cluster import await_true


class RestoredTablesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(BackupCluster(cls.enterClassContext(tempfile.TemporaryDirectory())))

    def test_a_history_ends_with_its_table_and_before_its_successor(self):
        self.cluster.record_orders(1)
        self.assertEqual(self.cluster.restored("first"), [1])
        self.cluster.ringctl("table", "delete", "orders")
        self.cluster.ringctl("table", "create", "orders", "--key", "id")
        self.cluster.put_orders(2)
        (row,) = [row for row in self.cluster.json("backup", "list") if row["table"] == "orders"]
        self.cluster.ringctl("backup", "continuous", "orders", "on")
        self.assertEqual(self.cluster.restored("successor"), [2])
        self.assertEqual(self.cluster.restored("predecessor", row["until"]), [1])
        states = [job["state"] for job in self.cluster.json("job", "list") if job["kind"] == "history"]
        self.assertEqual(sorted(states), ["running", "succeeded"])

    def test_each_history_of_a_name_restores_its_own_table_after_quick_deletions(self) -> None:
        cluster = self.enterContext(BackupCluster(self.enterContext(tempfile.TemporaryDirectory())))
        for number in (1, 2):
            cluster.record_orders(number)
            self.assertEqual(cluster.restored(f"scanned-{number}"), [number])
            cluster.ringctl("table", "delete", "orders")
        await_true(180, lambda: all(job["state"] == "succeeded" for job in cluster.json("job", "list")
                                    if job["kind"] == "history"), lambda: cluster.json("job", "list"), every=1)
        rows = sorted(cluster.json("backup", "list"), key=lambda row: row["arn"])
        self.assertEqual([cluster.restored(f"row-{place}", row["until"]) for place, row in enumerate(rows)], [[1], [2]])

    def test_only_a_bucket_keeps_its_expiry_and_its_kept_keys_end(self):
        self.cluster.ringctl("kv", "put", "services", "lasting", "1")
        kept = {"key": "dead", "ringleader:kept": {"owner": 1, "term_ms": 6000}}
        self.cluster.ringctl("table", "create", "sessions", "--key", "id", "--expiry", "expires")
        self.cluster.ringctl("put", "services", json.dumps(kept))
        for table in ("services", "sessions"):
            backup = self.cluster.json("backup", "create", table)
            self.cluster.ringctl("backup", "restore", backup[0]["arn"], f"{table}-restored")
        self.assertNotIn("expires", self.cluster.ringctl("table", "describe", "sessions-restored").stdout)
        self.assertIn("expires", self.cluster.ringctl("table", "describe", "services-restored").stdout)
        await_true(120, lambda: [item["key"] for item in self.cluster.exported("services-restored")] == ["lasting"],
                   lambda: "the kept key stays")
