"""Protects a cluster from commands whose target state already holds: they succeed and change nothing."""

import json
import time
import unittest

from cluster import Cluster, await_true


class RepeatedCommandsTest(unittest.TestCase):
    def test_a_transfer_to_the_leader_and_other_repeated_commands_change_nothing(self) -> None:
        with Cluster(nodes=3, partitions=1) as cluster:
            def leaderships() -> int:
                return sum(cluster.log(name, 1000).count("leads in term") for name in cluster.node_addresses)

            await_true(60, lambda: cluster.partitions()[0]["leader"] != "-", cluster.partitions)
            (before,), elected = cluster.partitions(), leaderships()
            for command in (("partition", "transfer", "1", "--to", before["leader"]),
                            ("node", "undrain", before["leader"]), ("cluster", "replicas", "3"),
                            ("cluster", "version", "--raise"), ("coordinator", "add", cluster.coordinators),
                            ("recover", "--yes", "--discard-lost")):
                cluster.ringctl(*command)
            time.sleep(2)  # A transfer that its target refuses goes to another voter within a second.
            self.assertEqual(leaderships(), elected)
            self.assertEqual(cluster.partitions()[0]["epoch"], before["epoch"])

            # The new node is paused, so the move is still under way when it is asked for again.
            cluster.add_node("node-3")
            await_true(60, lambda: len(cluster.status()["nodes"]) == 4, lambda: json.dumps(cluster.status()))
            move = ("partition", "move", "1", "--from", before["leader"], "--to", str(cluster.node_id("node-3")))
            cluster.pause("node-3")
            cluster.ringctl(*move)
            cluster.ringctl(*move)
