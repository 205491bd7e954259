"""Protects the restore of a cluster from the tables that clients create while they wait for it."""

import json
import subprocess
import tempfile
import unittest

from backup_cluster import BackupCluster
from cluster import BIN, await_true


class WaitingClientsTest(unittest.TestCase):
    def setUp(self) -> None:
        location = self.enterContext(tempfile.TemporaryDirectory())
        with BackupCluster(location) as old:
            for table in ("ringleader-locks", "own-locks"):
                old.ringctl("lock", "--table", table, "job", "true")
            for bucket in ("flags", "services", "ringleader-config"):
                old.ringctl("kv", "create", bucket)
                old.ringctl("kv", "put", bucket, "old", "restored")
            self.arn = old.json("backup", "create", "--all")[0]["arn"]
        self.new = self.enterContext(BackupCluster(location))

    def start(self, *words: str) -> "subprocess.Popen[bytes]":
        command = [f"{BIN}/ringctl", "--coordinators", self.new.coordinators, *words]
        process = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(process.terminate)
        return process

    def test_opened_buckets_are_filled_and_held_locks_stay_held(self) -> None:
        new = self.new
        for table in ("ringleader-locks", "own-locks"):
            holder = self.start("lock", "--table", table, "--term-s", "3600", "job", "--", "sh", "-c", "echo; cat")
            self.assertEqual(holder.stdout and holder.stdout.readline(), b"\n")
        for bucket in ("flags", "services", "ringleader-config"):
            new.ringctl("kv", "create", bucket)
        self.start("kv", "keep", "services", "web", "address")
        await_true(60, lambda: new.exported("services"), lambda: "the key is not kept")

        notes = json.dumps(new.json("backup", "restore", "--all", self.arn)["notes"])
        for table in ("ringleader-locks", "own-locks"):
            self.assertIn(f"table {table} is not restored", notes)
            self.assertEqual(new.ringctl("lock", "--table", table, "--wait-s", "0", "--conflict-exit-code", "9", "job",
                                         "true", check=False).returncode, 9)
        for bucket in ("flags", "services", "ringleader-config"):
            self.assertEqual(new.ringctl("kv", "get", bucket, "old").stdout.strip(), "restored")
        await_true(60, lambda: "web" in new.ringctl("kv", "list", "services").stdout, lambda: "the kept key is gone")

    def test_a_table_with_values_or_other_keys_is_not_touched(self) -> None:
        new = self.new
        new.ringctl("kv", "create", "flags")
        new.ringctl("kv", "put", "flags", "old", "newer")
        self.assertIn("flags exists already, and has items",
                      new.ringctl("backup", "restore", "--all", self.arn, "--force", check=False).stderr)
        self.assertEqual(new.ringctl("kv", "get", "flags", "old").stdout.strip(), "newer")
        new.ringctl("table", "delete", "flags")
        new.ringctl("kv", "create", "flags", "--ordered")
        self.assertIn("has other keys", new.ringctl("backup", "restore", "--all", self.arn, check=False).stderr)
