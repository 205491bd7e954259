"""Protects a node's way to the metadata leader when only the third coordinator is one. Needs root."""

import unittest

from cluster import await_true
from machines_test import PATIENCE_SECONDS, insist
from network import enter_clients_namespace
from sick_cluster import SickCluster


class RelayTest(unittest.TestCase):
    def test_a_node_registers_behind_a_cut_link_while_its_own_coordinator_is_down(self):
        enter_clients_namespace()
        with SickCluster(layout="machines") as cluster:
            leader = int(cluster.metadata_leader()[-1])
            sick = (leader + 1) % 3
            for role in ("node", "coordinator"):
                cluster.kill(f"{role}-{sick}")
            insist(cluster, "health", is_right=lambda result: "has disconnected" in result.stdout)
            cluster.network.cut(f"node-{leader}", [f"node-{sick}"])
            cluster.start(f"node-{sick}")
            await_true(PATIENCE_SECONDS, lambda: cluster.log(f"node-{sick}", lines=10_000).count("registered as") == 2,
                       lambda: cluster.log(f"node-{sick}"))
