"""Protects acknowledged writes from a log that has lost its end."""

import json
import unittest
from pathlib import Path

from cluster import await_true
from damage import KnownCluster


def remember_log(cluster, name):
    """Returns a function that cuts the process's log back to where it ends now."""
    segment = cluster.files(name, "log/*.segment")[-1]
    content = segment.read_bytes().rstrip(b"\0")
    return lambda: segment.write_bytes(content + bytes(-len(content) % 4096))


def shorten_one_of_a_majority(cluster, leader="node-0"):
    """Leaves node-0 with 300 items and the others with 100. All are down."""
    cluster.lead(leader)
    cluster.load(100)
    cut = remember_log(cluster, "node-1")
    cluster.kill("node-2")
    cluster.lead("node-0")
    cluster.load(200)
    # The second record of progress from now on has the last commit.
    progress, seen = Path(cluster.directory, "node-0/progress"), set()

    def is_recorded():
        cluster.load(1)
        seen.add(progress.read_bytes())
        return len(seen) > 2

    await_true(60, is_recorded, lambda: "no progress")
    cluster.kill_all(["node-0", "node-1"])
    cut()


def serves(cluster, key):
    """Unlike a scan, a get adds no log entry. A fork goes unnoticed if the new history outgrows the old in its term."""
    result = cluster.ringctl("--timeout-ms", "3000", "get", "things", json.dumps({"id": key}), check=False)
    return result.returncode == 0


class ShortLogTest(unittest.TestCase):
    def test_the_partition_waits_for_the_whole_log(self):
        with KnownCluster() as cluster:
            shorten_one_of_a_majority(cluster)
            cluster.start_all(["node-1", "node-2"])
            cluster.await_output("its log has lost its end", "health")
            self.assertIsNone(cluster.scan())
            cluster.start("node-0")
            cluster.await_items()
            cluster.await_health(180)
            cluster.kill_all(["node-0", "node-1"])
            cluster.start("node-1")
            cluster.await_items()

    def test_a_fork_is_named_and_the_correct_replica_can_be_chosen(self):
        self.fork_and_recover(leader="node-0")

    def test_a_fork_within_one_term_is_named_too(self):
        self.fork_and_recover(leader="node-2")

    def fork_and_recover(self, leader):
        self.assertTrue(any(self.try_fork(leader, elections) for elections in range(1, 11)))

    def try_fork(self, leader, elections):
        """Returns False if further elections have left node-0 with a higher term, so that its history wins anyway."""
        with KnownCluster() as cluster:
            shorten_one_of_a_majority(cluster, leader)
            Path(cluster.directory, "node-1/log-witness").unlink()
            for _ in range(elections):
                cluster.kill_all(["node-1", "node-2"])
                cluster.start_all(["node-1", "node-2"])
                await_true(120, lambda: serves(cluster, "item-0"), cluster.health)
            cluster.start("node-0")
            correct = cluster.node_id("node-0")
            alarm = f"forked. Node {correct} holds"
            await_true(180, lambda: alarm in cluster.health() or serves(cluster, "item-299"), cluster.health)
            if alarm not in cluster.health():
                cluster.await_items()
                return False
            self.assertIn("--keep-node", cluster.ringctl("recover", "--yes", check=False).stderr)
            self.assertIn("cannot stop", cluster.output("node", "stop-check", str(correct)))
            cluster.await_output("serve again", "recover", "--yes", "--keep-node", str(correct))
            cluster.await_health(180)
            cluster.await_items()
            return True

    def test_a_sole_voter_is_recovered_with_the_state_that_is_ahead_of_its_log(self):
        with KnownCluster(nodes=1, replicas=1, flushes=True) as cluster:
            cluster.load(1)
            cut = remember_log(cluster, "node-0")
            cluster.load(200)
            cluster.find_item("node-0", 1)
            await_true(60, lambda: cluster.metric("node-0", "ringleader_storage_table_bytes") > 0, cluster.health)
            cluster.terminate("node-0")
            cut()
            cluster.start("node-0")
            cluster.await_output("its log has lost its end", "health")
            cluster.await_output("serve again", "recover", "--yes")
            cluster.await_health(120)
            self.assertEqual(cluster.scan()["item-1"], cluster.items["item-1"])

    def test_a_sole_coordinator_is_recovered(self):
        with KnownCluster(nodes=1, replicas=1) as cluster:
            cluster.load(10)
            cut = remember_log(cluster, "coordinator-0")
            cluster.ringctl("table", "create", "later", "--key", "id")
            cluster.kill("coordinator-0")
            cut()
            cluster.start("coordinator-0")
            cluster.await_output("its log has lost its end", "recover")
            cluster.ringctl("recover", "--yes")
            cluster.await_health(120)
            cluster.await_items()
