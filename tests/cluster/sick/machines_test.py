"""Protects an operator's work while the link between two whole machines is cut, in a secured cluster. Needs root."""

import json
import unittest

from cluster import await_true
from grown import Grown
from network import enter_clients_namespace
from sick_cluster import SickCluster

PATIENCE_SECONDS = 180


def insist(cluster, *words, is_right=lambda result: result.returncode == 0):
    results = []

    def attempt():
        results.append(cluster.ringctl(*words, check=False))
        return is_right(results[-1])

    await_true(PATIENCE_SECONDS, attempt, lambda: results[-1])
    return results[-1].stdout


class MachinesTest(unittest.TestCase):
    def test_an_operator_replaces_a_machine_at_one_end_of_a_cut_link(self):
        enter_clients_namespace()
        with SickCluster(secure=True, layout="machines") as cluster:
            everyone, leader = cluster.coordinators, int(cluster.metadata_leader()[-1])
            sick, third = (leader + 1) % 3, (leader + 2) % 3
            sick_node, third_node = (str(cluster.node_id(f"node-{number}")) for number in (sick, third))
            cluster.network.cut(f"node-{leader}", [f"node-{sick}"])
            for number in (third, leader, sick):
                cluster.coordinators = cluster.coordinator_addresses[number]
                self.check_reports(cluster, third_node)
                insist(cluster, "iam", "create-user", "--user-name", f"user-{number}",
                       is_right=lambda result: result.returncode == 0 or "exists" in result.stderr)
            self.assertIn("cannot stop now", cluster.ringctl("node", "stop-check", third_node, check=False).stderr)
            insist(cluster, "node", "stop-check", sick_node)

            cluster.coordinators = everyone
            cluster.add_node("node-3")
            insist(cluster, "node", "drain", sick_node)
            insist(cluster, "node", "remove", sick_node)
            for role in ("node", "coordinator"):
                self.assertEqual(cluster.terminate(f"{role}-{sick}"), 0)
            insist(cluster, "coordinator", "remove", str(sick))
            self.assertEqual(list(cluster.replicas_by_node().values()), [8, 8, 8])

    def check_reports(self, cluster, third_node):
        for command in ("health", "doctor"):
            insist(cluster, command, is_right=lambda result: result.returncode and "cannot be reached" in result.stdout)
        insist(cluster, "--output", "json", "partition", "list",
               is_right=lambda result: {row["leader"] for row in json.loads(result.stdout or "[]")} == {third_node})
        await_true(PATIENCE_SECONDS, lambda: all(node["alive"] for node in cluster.status()["nodes"]), cluster.status)

    def test_the_audit_trail_names_the_machine(self):
        with Grown() as cluster:
            cluster.secure = True
            cluster.serve("a", "--name", "db1", "--secrets", cluster.secrets)
            cluster.use("a")
            cluster.ringctl("table", "create", "things", "--key", "id")
            self.assertIn(f"coordinator db1 at {cluster.address('a')}", insist(cluster, "--output", "json", "audit"))
