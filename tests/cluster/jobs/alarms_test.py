"""Protects the rule that a history which cannot be restored says so, with its cause, and loses nothing it can keep."""

import glob
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from backup_cluster import BackupCluster
from endpoint import BIN, await_true
from s3_server import BUCKET, Fault, faulty_s3_server


class LocationTest(unittest.TestCase):
    def setUp(self):
        self.location = f"{self.enterContext(tempfile.TemporaryDirectory())}/backups"

    def test_an_empty_mount_point_gets_no_file_and_costs_no_write(self):
        with BackupCluster(self.location) as cluster:
            cluster.record_orders(1)
            os.rename(self.location, f"{self.location}-real")
            os.mkdir(self.location)
            cluster.put_orders(2)
            cluster.restart("coordinator-0")
            cluster.await_warning("point-in-time recovery of table orders is not advancing")
            self.assertIn("Check that it is mounted", cluster.job("history")["alarm"])
            self.assertEqual(cluster.ringctl("health").returncode, 0)
            self.assertEqual(cluster.page("coordinator-0", "/readyz")[0], 200)
            self.assertGreater(cluster.metric("coordinator-0", "ringleader_warnings"), 0)
            self.assertIn("is mounted", cluster.page("coordinator-0", "/metrics")[1])
            self.assertEqual(os.listdir(self.location), [])
            os.rename(f"{self.location}-real", self.location)
            self.assertEqual(cluster.restored("copy"), [1, 2])
            cluster.await_no_warning()
            self.assertEqual(len(cluster.json("backup", "list")), 1)

            shutil.rmtree(self.location)
            cluster.ringctl("backup", "accept-location")
            cluster.put_orders(3)
            self.assertEqual(cluster.restored("rescanned"), [1, 2, 3])
            self.assertIn("has a gap", cluster.warnings())

    def test_a_lost_file_is_noticed_and_a_new_scan_starts(self):
        with BackupCluster(self.location) as cluster:
            cluster.record_orders(1)
            cluster.put_orders(2)
            cluster.ringctl("backup", "continuous", "orders")
            (path,) = glob.glob(f"{self.location}/*/changes-*")
            os.remove(path)
            cluster.restart("coordinator-0")  # a new leader verifies at once
            cluster.await_warning(f"{os.path.basename(path)} is missing")
            self.assertEqual(cluster.restored("latest"), [1, 2])
            broken, _ = cluster.json("backup", "list")
            self.assertIn("is missing", broken["problem"])
            self.assertEqual(cluster.restored("earlier", broken["until"]), [1])
            cluster.ringctl("backup", "delete", broken["arn"])
            self.assertNotIn("cannot be restored", cluster.warnings())

    def test_another_clusters_history_is_deleted_only_by_force(self):
        with BackupCluster(self.location) as first, BackupCluster(self.location) as second:
            first.record_orders(1)
            (own,), (foreign,) = first.json("backup", "list"), second.json("backup", "list")
            self.assertEqual((own["cluster"], foreign["cluster"]), ("this", first.status()["formation"]))
            self.assertIn("--force", second.ringctl("backup", "delete", foreign["arn"], check=False).stderr)
            self.assertEqual(first.restored("before"), [1])
            second.ringctl("backup", "delete", foreign["arn"], "--force")
            first.put_orders(2)
            self.assertEqual(first.restored("after"), [1, 2])
            self.assertIn("has a gap", first.warnings())

    def test_refused_keys_and_a_bucket_that_hangs_are_named(self):
        with faulty_s3_server() as s3, BackupCluster(f"s3://{BUCKET}/b", "--s3-endpoint", s3.url) as cluster:
            cluster.record_orders(1)
            s3.secrets["local"] = "another"
            cluster.restart("coordinator-0")
            cluster.put_orders(2)
            cluster.await_warning("SignatureDoesNotMatch")
            self.assertGreater(cluster.metric("coordinator-0", "ringleader_backup_lag_seconds"), 10)
            self.assertIn("will try again", cluster.log("coordinator-0", 1000))
            s3.secrets["local"] = "local"
            self.assertEqual(cluster.restored("copy"), [1, 2])
            s3.faults.append(Fault(count=1000, stalls=True))
            refused = cluster.ringctl("backup", "list", check=False).stderr
            self.assertIn(f"s3://{BUCKET}/b has not answered", refused)
            self.assertNotIn("no coordinator answered", refused)
            self.assertEqual(cluster.job("history")["state"], "running")

    def test_retired_and_foreign_master_keys_open_backups(self):
        retired = Path(self.location).with_name("retired.keys")
        with BackupCluster(self.location, secure=True) as cluster:
            keys = Path(cluster.secrets, "master.keys")
            cluster.record_orders(1)
            arn = cluster.json("backup", "create", "orders")[0]["arn"]
            retired.write_text(keys.read_text())
            subprocess.run([f"{BIN}/ringctl", "security", "add-key", keys], check=True, capture_output=True)
            for name in cluster.commands:
                await_true(60, lambda: cluster.metric(name, "ringleader_master_key_number") == 2, lambda: name)
            self.assertEqual([each["keys"] for each in cluster.json("backup", "list")], ["1", "1"])
            keys.write_text(keys.read_text().splitlines()[-1] + "\n")
            self.assertEqual({each["state"] for each in cluster.json("backup", "list")}, {"failed"})
            cluster.restart("coordinator-0")
            cluster.await_warning("master key 1")
            self.assertEqual(cluster.restored("rescanned"), [1])
            cluster.commands["coordinator-0"] += ["--backup-keys", str(retired)]
            cluster.restart("coordinator-0")
            await_true(60, lambda: "cannot be restored" not in cluster.warnings(), cluster.warnings)
            cluster.ringctl("backup", "restore", arn, "old")
            self.assertEqual(cluster.orders("old"), [1])
        # The other cluster has a key 1 of its own.
        with BackupCluster(self.location, "--backup-keys", str(retired), secure=True) as cluster:
            cluster.ringctl("backup", "restore", arn, "moved")
            cluster.restart("coordinator-0")
            self.assertEqual(cluster.orders("moved"), [1])
