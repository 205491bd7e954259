"""Protects the signals of a broken network: health names the link, and a cut-off process is not ready. Needs root."""

import unittest

from cluster import await_true
from gateway_process import await_readiness
from network import NetworkCluster, enter_clients_namespace


class BrokenLinksTest(unittest.TestCase):
    def test_a_blocked_port_is_named_and_a_minority_is_not_ready(self) -> None:
        enter_clients_namespace()
        with NetworkCluster(partitions=2) as cluster:
            def doctor() -> str:
                return str(cluster.ringctl("doctor", check=False).stdout)

            await_readiness(cluster, "coordinator-0", 200, "ready", "/readyz/data")
            blocked = cluster.node_addresses["node-2"]
            cluster.network.filter("node-2", "-p", "tcp", "--dport", blocked.split(":")[1])
            finding = f"(id {cluster.node_id('node-2')}) at {blocked} is running, but cannot be reached"
            await_true(120, lambda: f"{finding} from node" in doctor(), doctor)
            await_true(120, lambda: f"cannot reach {blocked}" in cluster.log("node-0", lines=1000), doctor)
            self.assertEqual(cluster.status()["tolerance"]["nodes"], 0)
            needed = cluster.ringctl("node", "stop-check", cluster.node_addresses["node-1"], check=False)
            self.assertIn("cannot stop now", needed.stderr)
            cluster.ringctl("node", "stop-check", "--wait", blocked)

            cluster.network.block("coordinator-0", "node-1")
            await_readiness(cluster, "coordinator-0", 503, "Too few storage nodes", "/readyz/data")
            cluster.network.heal()
            await_readiness(cluster, "coordinator-0", 200, "ready", "/readyz/data")
            cluster.await_health(120)
