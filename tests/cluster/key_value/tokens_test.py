"""Protects fencing tokens: they rise through a prune, a restore and a recovery that loses writes."""

import json
import shutil
import tempfile
import unittest

from cluster import Cluster, await_true

WAIT_S = 180


def take(cluster: Cluster, name: str, route: str = "direct") -> int:
    """Takes and releases a lock, and returns its token."""
    return int(cluster.ringctl("--route", route, "lock", name, "--", "sh", "-c", "echo $RINGLEADER_LOCK_TOKEN").stdout)


class TokensTest(unittest.TestCase):
    def test_tokens_rise_through_a_prune_and_a_restore(self) -> None:
        location = self.enterContext(tempfile.TemporaryDirectory())
        options = ["--backup-location", location]
        with Cluster(nodes=1, replicas=1, partitions=1, coordinator_options=options) as old:
            last = {"pruned": max(take(old, "pruned") for _ in range(20))}
            old.ringctl("locks", "prune", "--unused-s", "0")
            self.assertEqual(old.exported("ringleader-locks"), [])
            self.assertGreater(token := take(old, "pruned"), last["pruned"])
            last["pruned"] = token
            old.ringctl("locks", "prune", "--unused-s", "0")
            take(old, "used")
            old.ringctl("backup", "create", "--all")
            last["used"] = max(take(old, "used") for _ in range(5))
        with Cluster(nodes=1, replicas=1, partitions=1, coordinator_options=options) as new:
            backups = json.loads(new.ringctl("--output", "json", "backup", "list").stdout)
            (arn,) = (backup["arn"] for backup in backups if backup["table"] == "all-tables")
            new.ringctl("backup", "restore", "--all", arn)
            for name, token in last.items():
                self.assertGreater(take(new, name), token, name)

    def test_tokens_rise_through_a_prune_on_both_routes(self) -> None:
        with Cluster(nodes=1, replicas=1, partitions=1) as cluster:
            tokens = []
            for route in ("direct", "coordinators") * 2:
                tokens.append(take(cluster, "shared", route))
                cluster.ringctl("--route", route, "locks", "prune", "--unused-s", "0")
                self.assertEqual(cluster.exported("ringleader-locks"), [])
            self.assertEqual(tokens, sorted(set(tokens)))

    def test_tokens_rise_through_a_recovery(self) -> None:
        with Cluster(partitions=1) as cluster:
            take(cluster, "used")
            cluster.kill("node-0")
            last = max(take(cluster, "used") for _ in range(5))
            for name in ("node-1", "node-2"):
                cluster.kill(name)
                shutil.rmtree(f"{cluster.directory}/{name}")
            cluster.start("node-0")
            await_true(WAIT_S, lambda: "serve again" in cluster.ringctl("recover", "--yes", check=False).stdout,
                       lambda: cluster.ringctl("recover", check=False))
            self.assertGreater(take(cluster, "used"), last)
