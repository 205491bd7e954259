"""Protects an operator's work while the link between two whole machines is cut, in a secured cluster. Needs root."""

import json
import unittest

import boto3
from botocore.config import Config

from cluster import await_true
from grown import Grown
from network import enter_clients_namespace
from sick_cluster import SickCluster

PATIENCE_SECONDS = 180
API_PORT = 8001  # a gateway on the same machine has the usual one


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
        cluster = SickCluster(secure=True, layout="machines")
        hosts = [address.split(":")[0] for address in cluster.coordinator_addresses]
        for number, host in enumerate(hosts):
            cluster.commands[f"coordinator-{number}"] += ["--dynamodb-listen", f"{host}:{API_PORT}"]
        with cluster:
            assume_role = self.prepare_role(cluster, hosts[0])
            everyone, leader = cluster.coordinators, int(cluster.metadata_leader()[-1])
            sick, third = (leader + 1) % 3, (leader + 2) % 3
            sick_node, third_node = (str(cluster.node_id(f"node-{number}")) for number in (sick, third))
            cluster.network.cut(f"node-{leader}", [f"node-{sick}"])
            for number in (third, leader, sick):
                cluster.coordinators = cluster.coordinator_addresses[number]
                self.check_reports(cluster, third_node)
                insist(cluster, "iam", "create-user", "--user-name", f"user-{number}",
                       is_right=lambda result: result.returncode == 0 or "exists" in result.stderr)
                self.assertIn("SessionToken", assume_role(hosts[number]))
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

    def prepare_role(self, cluster, first_host):
        """Returns a function that assumes a new role at the coordinator of a host."""
        def client(service, host, *keys):
            return boto3.Session(*keys).client(service, endpoint_url=f"https://{host}:{API_PORT}",
                                               verify=f"{cluster.secrets}/client/ca.pem",
                                               config=Config(retries={"total_max_attempts": 9}))
        iam = client("iam", first_host, *cluster.root_keys())
        trust = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "sts:*"}]}
        role = iam.create_role(RoleName="app", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
        iam.create_user(UserName="ada")
        key = iam.create_access_key(UserName="ada")["AccessKey"]
        return lambda host: client("sts", host, key["AccessKeyId"], key["SecretAccessKey"]).assume_role(
            RoleArn=role, RoleSessionName="test")["Credentials"]

    def check_reports(self, cluster, third_node):
        for command in ("health", "doctor"):
            insist(cluster, command, is_right=lambda result: result.returncode and "cannot be reached" in result.stdout)
        insist(cluster, "--output", "json", "partition", "list",
               is_right=lambda result: {row["leader"] for row in json.loads(result.stdout or "[]")} == {third_node})
        await_true(PATIENCE_SECONDS, lambda: all(node["alive"] for node in cluster.status()["nodes"]), cluster.status)

    def test_a_drained_machine_may_not_stop_while_its_coordinator_is_needed(self):
        with Grown() as cluster:
            cluster.grow()
            cluster.serve("d", *cluster.join("a"))
            drained = cluster.node_addresses["c"]
            insist(cluster, "node", "drain", drained)
            await_true(PATIENCE_SECONDS, lambda: not cluster.replicas_by_node().get(cluster.node_id("c")),
                       cluster.state)
            insist(cluster, "node", "stop-check", drained)
            cluster.kill("b")
            insist(cluster, "node", "stop-check", drained,
                   is_right=lambda result: "only 1 of 3 coordinators" in result.stderr)

    def test_the_audit_trail_names_the_machine(self):
        with Grown() as cluster:
            cluster.secure = True
            cluster.serve("a", "--name", "db1", "--secrets", cluster.secrets)
            cluster.use("a")
            cluster.ringctl("table", "create", "things", "--key", "id")
            self.assertIn(f"coordinator db1 at {cluster.address('a')}", insist(cluster, "--output", "json", "audit"))
