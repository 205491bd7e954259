"""Protects the runbooks of docs/operations/recovery.md: it causes each disaster and runs the page's commands.
Closing line: `N passed, N failed`."""

import json
import os
import re
import shutil
import sys
import unittest

sys.dont_write_bytecode = True
from cluster import ROOT, Cluster, await_true, run_tests  # noqa: E402  (beside this file)


def runbook(heading):
    """Returns the arguments of the ringctl commands under a heading of the page."""
    with open(os.path.join(ROOT, "docs/operations/recovery.md")) as page:
        section = page.read().split(f"## {heading}\n")[1].split("\n## ")[0]
    return [command.split() for command in re.findall(r"```sh\nringctl (.*)\n```", section)]


def load(cluster, first, count):
    lines = "".join(json.dumps({"id": f"item-{n}"}) + "\n" for n in range(first, first + count))
    path = f"{cluster.directory}/items.jsonl"
    with open(path, "w") as file:
        file.write(lines)
    cluster.ringctl("import", "things", path)


def create(cluster, count):
    cluster.ringctl("table", "create", "things", "--key", "id")
    load(cluster, 0, count)


def eventual_count(cluster):
    result = cluster.ringctl("--output", "json", "scan", "things", "--eventual", check=False)
    return result.stdout.count('"item-')


def await_plan(cluster, command, expected):
    """Returns the output of `ringctl recover` once the cluster has noticed the loss."""
    outputs = [""]

    def is_planned():
        result = cluster.ringctl(*command, check=False)
        outputs.append(result.stdout + result.stderr)
        return expected in outputs[-1]

    await_true(120, is_planned, lambda: outputs[-1])
    return outputs[-1]


class RecoveryTest(unittest.TestCase):
    def test_a_lone_survivor_serves_its_data_and_becomes_a_cluster_again(self):
        show, execute, _ = runbook("A majority of the nodes is lost")
        with Cluster(partitions=2) as cluster:
            create(cluster, 300)
            self.assertEqual(cluster.ringctl(*show).stdout, "No partition needs recovery.\n")
            self.await_copy_on(cluster, "node-0", 300)
            cluster.kill("node-1")
            cluster.kill("node-2")
            self.assertIn("writes after entry", await_plan(cluster, show, "Declared lost: node"))

            cluster.kill("node-0")
            cluster.start("node-0")
            await_true(60, lambda: "serves 2 replicas" in cluster.log("node-0", 8), lambda: cluster.log("node-0"))
            self.assertEqual(cluster.page("node-0", "/readyz")[0], 503)
            self.assertEqual(eventual_count(cluster), 300)
            self.assertIn("ringctl recover", cluster.page("node-0", "/readyz")[1])
            self.assertIn("ringctl recover", cluster.ringctl("health", check=False).stdout)

            await_plan(cluster, execute, "serve again")
            load(cluster, 300, 20)
            for name in ("node-1", "node-2"):
                cluster.start(name)
                await_true(60, lambda name=name: "declared lost" in cluster.log(name, 100), lambda: "it serves")
            self.assertEqual(len(cluster.exported("things")), 320)
            for name in ("node-1", "node-2"):
                cluster.kill(name)
                shutil.rmtree(f"{cluster.directory}/{name}")
                cluster.start(name)
            cluster.await_health(180)
            cluster.kill("node-0")
            self.assertEqual(len(cluster.exported("things")), 320)

    def test_an_older_copy_does_not_outvote_the_holder_of_newer_writes(self):
        (health,) = runbook("A node starts from an older copy of its directory")
        with Cluster(partitions=2) as cluster:
            create(cluster, 10)
            cluster.kill("node-1")
            cluster.kill("node-0")
            shutil.copytree(f"{cluster.directory}/node-0", f"{cluster.directory}/copy")
            recorded = self.progress_commands(cluster)
            cluster.start("node-0")
            load(cluster, 10, 90)
            await_true(
                60, lambda: self.progress_commands(cluster) > recorded + 1 or load(cluster, 10, 1), lambda: "idle"
            )
            cluster.kill("node-0")
            cluster.kill("node-2")
            shutil.rmtree(f"{cluster.directory}/node-0")
            os.rename(f"{cluster.directory}/copy", f"{cluster.directory}/node-0")
            cluster.start("node-0")
            cluster.start("node-1")
            await_true(
                60, lambda: "older copy" in cluster.ringctl(*health, check=False).stdout, lambda: cluster.log("node-0")
            )
            refused = cluster.ringctl("--timeout-ms", "4000", "get", "things", '{"id":"item-50"}', check=False)
            self.assertIn("deadline", refused.stderr)
            cluster.start("node-2")
            cluster.await_health(180)
            self.assertEqual(len(cluster.exported("things")), 100)

    def test_one_coordinator_of_three_leads_again_and_refuses_the_old_ones(self):
        (execute,) = runbook("A majority of the coordinators is lost")
        with Cluster(nodes=1, replicas=1, partitions=1, coordinators=3) as cluster:
            create(cluster, 10)
            survivor = cluster.metadata_leader()
            others = [name for name in cluster.commands if name.startswith("coordinator") and name != survivor]
            for name in others:
                cluster.kill(name)
            await_plan(cluster, execute, "has a leader again")
            cluster.ringctl("table", "create", "later", "--key", "id")
            for name in others:
                cluster.start(name)
                self.assertNotEqual(cluster.processes[name].wait(timeout=60), 0)
                self.assertIn("declared this coordinator lost", cluster.log(name))
            for name in others:
                shutil.rmtree(f"{cluster.directory}/{name}")
                cluster.start(name)
            cluster.await_health(120)
            self.assertEqual(len(cluster.exported("things")), 10)

    def test_partitions_without_a_survivor_are_recreated_only_on_request(self):
        show, execute, discard = runbook("A majority of the nodes is lost")
        with Cluster(nodes=2, replicas=1, partitions=2) as cluster:
            create(cluster, 100)
            # Both partitions may start on one node, until the balancer has moved one.
            await_true(120, lambda: cluster.is_settled() and list(cluster.replicas_by_node().values()) == [1, 1],
                       cluster.partitions)
            cluster.kill("node-1")
            await_plan(cluster, show, "all of its data")
            self.assertNotIn("serve again", cluster.ringctl(*execute).stdout)
            cluster.ringctl(*discard)
            cluster.ringctl("table", "create", "later", "--key", "id")
            self.assertTrue(0 < len(cluster.exported("things")) < 100)
            load(cluster, 0, 100)
            self.assertEqual(len(cluster.exported("things")), 100)

    def await_copy_on(self, cluster, name, count):
        """Makes `name` lead every partition, so that it has applied all items."""
        node = str(cluster.node_id(name))
        for row in cluster.partitions():

            def leads(partition=row["partition"]):
                cluster.ringctl("partition", "transfer", partition, "--to", node, check=False)
                return any(one["partition"] == partition and one["leader"] == node for one in cluster.partitions())

            await_true(60, leads, lambda: str(cluster.partitions()))
        self.assertEqual(len(cluster.exported("things")), count)

    def progress_commands(self, cluster):
        """Returns a number that rises whenever the coordinator logs a command."""
        return cluster.metric("coordinator-0", "ringleader_log_entries_total")


if __name__ == "__main__":
    run_tests()
