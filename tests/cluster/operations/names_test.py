"""Protects the names of servers in ringctl and the alarms, and the list of targets that Prometheus reads."""

import json
import unittest

from cluster import Cluster, await_true
from gateway_process import Gateway, await_readiness

WAIT_S = 120


def name_servers(cluster: Cluster) -> Cluster:
    for name, words in cluster.commands.items():
        words += ["--name", name]
    return cluster


def names(cluster: Cluster) -> set[str]:
    status = cluster.status()
    return {server["name"] for server in status["nodes"] + status["coordinators"]}


class NamesTest(unittest.TestCase):
    def await_targets(self, cluster: Cluster, expected: set[str], without: str = "") -> None:
        """Waits until every running coordinator lists exactly these servers, with their admin addresses."""
        wanted = {name: [cluster.admin_addresses[name], f"ringleader-{name.split('-')[0]}"] for name in expected}

        def listed(coordinator: str) -> object:
            status, text = cluster.page(coordinator, "/targets")
            return status != 200 or {group["labels"]["server"]: [*group["targets"], group["labels"]["job"]]
                                     for group in json.loads(text)}

        for name in {"coordinator-0", "coordinator-1", "coordinator-2"} & expected - {without}:
            await_true(WAIT_S, lambda: listed(name) == wanted, lambda: f"{name} lists {listed(name)}")

    def test_a_node_is_named_in_alarms_and_commands_and_stays_a_target_until_it_is_removed(self) -> None:
        with name_servers(Cluster(nodes=4, coordinators=3, partitions=2)) as cluster:
            servers = set(cluster.commands)
            self.await_targets(cluster, servers)
            label = f"node-3 (id {cluster.node_id('node-3')})"
            cluster.kill("node-3")
            await_true(WAIT_S, lambda: f"alarm: {label} at {cluster.node_addresses['node-3']} is unresponsive"
                       in cluster.ringctl("health", check=False).stdout, lambda: "no alarm names the node")
            self.await_targets(cluster, servers)
            cluster.start("node-3")
            self.assertIn(f"{label}: draining", cluster.ringctl("node", "drain", "node-3").stdout)
            await_true(WAIT_S, lambda: "node-3" not in cluster.ringctl("partition", "list").stdout
                       and cluster.ringctl("node", "remove", "node-3", check=False).returncode == 0,
                       lambda: cluster.ringctl("partition", "list").stdout)
            await_readiness(cluster, "node-3", 503, "was removed")
            self.assertRegex(cluster.ringctl("partition", "list").stdout, r"node-\d, node-\d, node-\d")
            self.assertRegex(cluster.partitions()[0]["nodes"], r"^\d, \d, \d$")
            self.assertIn("there is no node node-9", cluster.ringctl("node", "drain", "node-9", check=False).stderr)
            cluster.ringctl("coordinator", "remove", "coordinator-2")
            self.await_targets(cluster, servers - {"node-3", "coordinator-2"})
            self.assertEqual(cluster.processes.pop("coordinator-2").wait(WAIT_S), 2)

    def test_a_dead_gateway_stays_a_target_under_a_new_leader_until_it_is_replaced(self) -> None:
        with name_servers(Cluster(nodes=1, replicas=1, coordinators=3, partitions=1)) as cluster:
            servers = set(cluster.commands)
            for name in ("gateway-0", "gateway-1"):
                Gateway(cluster, name).start()
            self.await_targets(cluster, servers | {"gateway-0", "gateway-1"})
            cluster.kill("gateway-0")
            cluster.terminate("gateway-1")
            self.await_targets(cluster, servers | {"gateway-0"})
            leader = cluster.metadata_leader()
            cluster.kill(leader)
            await_true(WAIT_S, lambda: f"alarm: {leader} (id" in cluster.ringctl("health", check=False).stdout,
                       lambda: "no alarm names the coordinator")
            self.await_targets(cluster, servers | {"gateway-0"}, without=leader)
            Gateway(cluster, "gateway-2").start()
            self.await_targets(cluster, servers | {"gateway-2"}, without=leader)

    def test_a_shared_or_invalid_name_is_refused(self) -> None:
        with Cluster(nodes=2, replicas=1, partitions=1, node_options=("--name", "db")) as cluster:
            await_true(WAIT_S, lambda: len(cluster.status()["nodes"]) == 2, lambda: "a node is missing")
            self.assertIn("db names the nodes 1 and 2", cluster.ringctl("node", "drain", "db", check=False).stderr)
            self.assertIn("node db (id 2): draining", cluster.ringctl("node", "drain", "2").stdout)
            for name in ("7", "a b", "db:7100"):
                cluster.add_node("node-2", "--name", name)
                self.assertEqual(cluster.processes.pop("node-2").wait(WAIT_S), 2)
                self.assertIn("--name may have", cluster.log("node-2"))
