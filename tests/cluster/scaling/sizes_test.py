"""Protects the changes of replicas and coordinators in docs/operations/scaling.md, and the splits for new nodes.
Closing line: `N passed, N failed`."""

import json
import shutil
import unittest

from cluster import BIN, Cluster, await_true
from history import History


def start_coordinator(cluster, name, *options):
    """Starts a coordinator that is not in --coordinators, and returns its address."""
    address = cluster.new_address(name)
    cluster.commands[name] = [f"{BIN}/ring-coordinator", "--coordinators", cluster.coordinators, "--advertise", address,
                              "--data", f"{cluster.directory}/{name}", "--admin-listen", cluster.admin_address(name),
                              *cluster.security_options("coordinator"), *options]
    cluster.start(name)
    return address


def roles(cluster):
    rows = json.loads(cluster.ringctl("--output", "json", "coordinator", "list").stdout)
    return sorted(row["role"] for row in rows)


def refusal(cluster, *words):
    result = cluster.ringctl(*words, check=False)
    assert result.returncode == 1, result
    return result.stderr


class SizesTest(unittest.TestCase):
    def test_replicas_grow_and_shrink_under_checked_load(self):
        with Cluster(nodes=3, replicas=1, partitions=4) as cluster, History(cluster, "--timeout-ms",
                                                                            "60000") as history:
            self.assertIn("5 replicas need as many nodes", refusal(cluster, "cluster", "replicas", "5"))
            self.assertIn("tolerated now: 0 of the nodes", cluster.ringctl("status").stdout)
            cluster.ringctl("cluster", "replicas", "3", "--wait")
            self.assertEqual([each["voters"] for each in cluster.status()["partitions"]], [3] * 4)
            await_true(60, lambda: "tolerated now: 1 of the nodes" in cluster.ringctl("status").stdout, cluster.status)
            cluster.kill("node-0")
            cluster.ringctl("cluster", "replicas", "1", "--wait")
            self.assertEqual([each["voters"] for each in cluster.status()["partitions"]], [1] * 4)
            self.assertEqual(history.stop()["refused"], 0)

    def test_every_coordinator_of_a_secured_cluster_is_replaced(self):
        with Cluster(nodes=1, replicas=1, partitions=1, secure=True,
                     node_options=("--access-stale-max-s", "5")) as cluster:
            cluster.ringctl("table", "create", "things", "--key", "id")
            self.assertIn("last voting", refusal(cluster, "coordinator", "remove", "0"))
            self.assertIn("no coordinator answers", refusal(cluster, "--timeout-ms", "3000", "coordinator", "add",
                                                            cluster.new_address("absent")))
            second = start_coordinator(cluster, "second")
            await_true(60, lambda: "ringctl coordinator add" in cluster.log("second"), lambda: cluster.log("second"))
            cluster.ringctl("coordinator", "add", second)
            third = start_coordinator(cluster, "third", "--join")
            await_true(60, lambda: cluster.status()["tolerance"].get("coordinators") == 1, cluster.status)

            cluster.kill("third")
            self.assertIn("no quorum", refusal(cluster, "coordinator", "remove", second))
            cluster.start("third")
            await_true(120, lambda: cluster.ringctl("coordinator", "remove", "0", check=False).returncode == 0,
                       cluster.status)
            for _ in range(2):  # it exits, and it does not start again
                self.assertEqual(cluster.processes["coordinator-0"].wait(120), 2)
                self.assertIn("was removed", cluster.log("coordinator-0", 1))
                cluster.start("coordinator-0")

            # The node's options name only the removed coordinator.
            cluster.coordinators = f"{second},{third}"
            for name in ("second", "third", "node-0"):
                cluster.kill(name)
            for name in ("second", "third", "node-0"):
                cluster.start(name)
            cluster.await_health(120)
            cluster.ringctl("iam", "create-user", "--user-name", "ada")
            cluster.ringctl("table", "create", "others", "--key", "id")
            cluster.ringctl("put", "others", '{"id": "one"}')
            self.assertEqual(roles(cluster), ["follower", "leader"])

    def test_a_coordinator_with_other_data_is_not_added(self):
        with Cluster(nodes=1, replicas=1, partitions=1) as cluster, Cluster(nodes=1, replicas=1, partitions=1) as other:
            self.assertIn("Empty its directory", refusal(cluster, "coordinator", "add", other.coordinators))

    def test_a_longer_list_adds_coordinators_and_a_lost_one_rejoins(self):
        """This is what the Helm chart does when coordinator.count is raised."""
        with Cluster(nodes=1, replicas=1, partitions=1) as cluster:
            listed = ",".join([cluster.coordinators, cluster.new_address("a"), cluster.new_address("b")])
            cluster.coordinators = listed
            for number in (1, 2, 0):
                name = f"coordinator-{number}"
                cluster.commands[name] = [f"{BIN}/ring-coordinator", "--id", str(number), "--coordinators", listed,
                                          "--join",
                                          "--data", f"{cluster.directory}/{name}", "--admin-listen",
                                          cluster.admin_address(name)]
                if number == 0:
                    await_true(60, lambda: cluster.status()["tolerance"].get("coordinators") == 1, cluster.status)
                    cluster.kill(name)
                    shutil.rmtree(f"{cluster.directory}/{name}")
                cluster.start(name)
            cluster.await_health(120)
            await_true(60, lambda: cluster.status()["tolerance"].get("coordinators") == 1, cluster.status)
            self.assertEqual(roles(cluster), ["follower", "follower", "leader"])

    def test_partitions_split_as_nodes_join_unless_their_number_was_given(self):
        with Cluster(nodes=1, replicas=1, partitions=0) as growing, Cluster(nodes=1, replicas=1, partitions=1) as fixed:
            self.assertEqual(len(growing.partitions()), 1)
            for cluster in (fixed, growing):
                cluster.add_node("node-1")
            await_true(120, lambda: sorted(growing.replicas_by_node().values()) == [2, 2], growing.partitions)
            self.assertEqual({row["split for"] for row in growing.partitions()}, {"nodes"})
            self.assertEqual((len(fixed.status()["nodes"]), len(fixed.partitions())), (2, 1))

    def test_status_shows_the_commit_of_each_process(self):
        with Cluster(nodes=1, replicas=1, partitions=1) as cluster:
            commit = cluster.ringctl("--version").stdout.split("(")[1].strip(")\n")
            await_true(60, lambda: cluster.ringctl("status").stdout.count(f" {commit}") == 2, cluster.status)
