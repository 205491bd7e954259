"""Protects the runbooks of docs/operations/recovery.md: it causes each disaster and runs the page's commands.
Closing line: `N passed, N failed`."""

import json
import os
import re
import shutil
import unittest

from cluster import BIN, ROOT, Cluster, await_true


def runbook(heading):
    """Returns the arguments of the ringctl commands under a heading of the page."""
    with open(os.path.join(ROOT, "docs/operations/recovery.md")) as page:
        section = page.read().split(f"## {heading}\n")[1].split("\n## ")[0]
    return [command.split() for command in re.findall(r"(?:```sh\n|\$ )ringctl (.*)\n", section)]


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


def refusal(cluster, *words):
    result = cluster.ringctl("--timeout-ms", "2000", *words, check=False)
    return result.stderr if result.returncode != 0 else ""


def start_without_metadata(cluster, names):
    """Waits for a leader. Before that, `ringctl recover` would plan for the coordinators that are not up yet."""
    for name in names:
        cluster.start(name)
    await_true(120, lambda: "another cluster" in refusal(cluster, "table", "list"), lambda: cluster.log(names[0]))


class LostMetadataTest(unittest.TestCase):
    def test_all_coordinators_of_a_secured_cluster_are_restored_from_the_nodes(self):
        show, execute, _ = runbook("All coordinators are lost")
        names = [f"coordinator-{number}" for number in range(3)]
        with Cluster(coordinators=3, partitions=2, secure=True) as cluster:
            create(cluster, 300)
            cluster.ringctl("iam", "create-user", "--user-name", "ada")
            cluster.ringctl("table", "create", "dropped", "--key", "id")
            cluster.ringctl("table", "delete", "dropped")
            cluster.ringctl("table", "create", "indexed", "--key", "id", "--global-index", "by-color,key=color:S")
            cluster.ringctl("put", "indexed", '{"id": "one", "color": "red"}')
            cluster.ringctl("partition", "split", "1")
            await_true(60, lambda: len(cluster.partitions()) == 3 and cluster.is_settled(), cluster.partitions)
            before = cluster.status()
            with open(f"{cluster.directory}/node-0/metadata-copy", "rb") as copy:
                self.assertNotIn(b"indexed", copy.read())
            for name in names:
                cluster.kill(name)
                shutil.rmtree(f"{cluster.directory}/{name}")

            # Coordinators with other access.keys must not take the copy.
            keys = f"{cluster.secrets}/coordinator/access.keys"
            shutil.copy(keys, f"{keys}.own")
            cluster.ringctl("security", "init", f"{cluster.directory}/other")
            shutil.copy(f"{cluster.directory}/other/coordinator/access.keys", keys)
            start_without_metadata(cluster, names)
            await_plan(cluster, execute, "access.keys does not open it")
            for name in names:
                cluster.kill(name)
            shutil.copy(f"{keys}.own", keys)
            start_without_metadata(cluster, names)

            self.assertIn("2 tables, 3 partitions", await_plan(cluster, show, "Nothing was changed"))
            for words in (("table", "list"), ("health",), ("iam", "list-users")):
                self.assertIn("ringctl recover", refusal(cluster, *words))
            self.assertIn("unavailable", refusal(cluster, "get", "things", '{"id": "item-1"}'))
            await_plan(cluster, execute, "The metadata is restored")
            cluster.await_health(120)
            self.assertEqual(cluster.status()["formation"], before["formation"])
            self.assertEqual(len(cluster.exported("things")), 300)
            self.assertIn("ada", cluster.ringctl("iam", "list-users").stdout)
            self.assertIn("one", cluster.ringctl("scan", "indexed", "--index", "by-color").stdout)
            cluster.ringctl("table", "create", "dropped", "--key", "id")
            self.assertEqual(cluster.ringctl("--route", "coordinators", "get", "things", '{"id": "item-1"}').returncode,
                             0)

    def test_an_old_copy_of_the_only_coordinator_is_recognized_and_restored(self):
        _, execute, _ = runbook("All coordinators are lost")
        with Cluster(nodes=1, replicas=1, partitions=1) as cluster:
            directory = f"{cluster.directory}/coordinator-0"
            cluster.kill("coordinator-0")
            shutil.copytree(directory, f"{directory}.old")
            cluster.start("coordinator-0")
            create(cluster, 50)
            cluster.kill("coordinator-0")
            shutil.rmtree(directory)
            shutil.move(f"{directory}.old", directory)
            cluster.start("coordinator-0")
            await_true(60, lambda: "old copy" in refusal(cluster, "table", "list"),
                       lambda: cluster.log("coordinator-0"))
            self.assertEqual(cluster.page("coordinator-0", "/readyz")[0], 503)
            await_plan(cluster, execute, "The metadata is restored")
            cluster.await_health(60)
            self.assertEqual(len(cluster.exported("things")), 50)

    def test_a_former_coordinator_blocks_a_restore_while_it_serves_and_stops_after_one(self):
        _, execute, _ = runbook("All coordinators are lost")
        with Cluster(nodes=1, replicas=1, partitions=1) as cluster:
            create(cluster, 1)
            former, node = cluster.commands["coordinator-0"], cluster.commands["node-0"]
            address = cluster.new_address("coordinator-1")
            cluster.commands["coordinator-1"] = [former[0], "--coordinators", address,
                                                 "--data", f"{cluster.directory}/new",
                                                 "--admin-listen", cluster.admin_address("coordinator-1")]
            cluster.kill("coordinator-0")
            cluster.kill("node-0")
            node[2] = cluster.coordinators = address
            cluster.start("coordinator-1")
            cluster.start("node-0")
            await_plan(cluster, ["recover"], "Nothing was changed")
            cluster.pause("node-0")
            cluster.start("coordinator-0")
            await_plan(cluster, ["recover"], "still serves")
            cluster.kill("coordinator-0")
            cluster.resume("node-0")
            await_plan(cluster, execute, "The metadata is restored")
            cluster.ringctl("table", "create", "newer", "--key", "id")

            cluster.kill("node-0")
            node[2] = cluster.coordinators = cluster.coordinator_addresses[0]
            cluster.kill("coordinator-1")
            cluster.start("coordinator-0")
            cluster.start("node-0")
            await_true(60, lambda: "old copy" in refusal(cluster, "table", "list"),
                       lambda: cluster.log("coordinator-0"))

    def test_a_restore_keeps_the_cluster_version(self):
        _, execute, _ = runbook("All coordinators are lost")
        cluster = Cluster(nodes=1, replicas=1, partitions=1)
        newest = cluster.commands["coordinator-0"]
        cluster.commands["coordinator-0"] = ["env", "RINGLEADER_CLAIMED_VERSIONS=13-13",
                                             f"{BIN}/claimed/ring-coordinator", *newest[1:]]
        with cluster:
            create(cluster, 1)
            older, cluster.commands["coordinator-0"] = cluster.commands["coordinator-0"], newest
            cluster.kill("coordinator-0")
            shutil.rmtree(f"{cluster.directory}/coordinator-0")
            start_without_metadata(cluster, ["coordinator-0"])
            await_plan(cluster, execute, "The metadata is restored")
            self.assertEqual(cluster.status()["cluster_version"], 13)
            # The older build can still take over.
            cluster.kill("coordinator-0")
            cluster.commands["coordinator-0"] = older
            cluster.start("coordinator-0")
            cluster.await_health(60)
            self.assertEqual(len(cluster.exported("things")), 1)

    def test_a_node_of_another_cluster_does_not_stop_a_healthy_one(self):
        with Cluster(nodes=1, replicas=1, partitions=1) as cluster, Cluster(nodes=1, replicas=1, partitions=1) as other:
            create(cluster, 1)
            other.kill("coordinator-0")
            other.kill("node-0")
            other.commands["node-0"][2] = cluster.coordinators
            other.start("node-0")
            await_true(60, lambda: "another cluster" in other.log("node-0"), lambda: other.log("node-0"))
            cluster.ringctl("health")
            self.assertEqual(cluster.ringctl("recover").stdout, "No partition needs recovery.\n")


class RecoveryTest(unittest.TestCase):
    def test_a_lone_survivor_serves_its_data_and_becomes_a_cluster_again(self):
        show, execute, _, _ = runbook("A majority of the nodes is lost")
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
            cluster.start("node-0")
            load(cluster, 10, 90)
            # The restart and its elections cause commands too, so the count begins after them.
            recorded = self.progress_commands(cluster)
            await_true(
                60, lambda: self.progress_commands(cluster) > recorded + 4 or load(cluster, 10, 1), lambda: "idle"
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
        _, execute, _ = runbook("A majority of the coordinators is lost")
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
        show, execute, _, discard = runbook("A majority of the nodes is lost")
        with Cluster(nodes=2, replicas=1, partitions=2) as cluster:
            create(cluster, 100)
            # Both partitions may start on one node, until the balancer has moved one.
            await_true(120, lambda: cluster.is_settled() and list(cluster.replicas_by_node().values()) == [1, 1],
                       cluster.partitions)
            cluster.kill("node-1")
            await_plan(cluster, show, "all of its data")
            left = cluster.ringctl(*execute, check=False)
            self.assertNotIn("serve again", left.stdout)
            self.assertEqual((left.returncode, "stays unreachable" in left.stderr), (1, True))
            cluster.ringctl(*discard)
            cluster.ringctl("table", "create", "later", "--key", "id")
            self.assertTrue(0 < len(cluster.exported("things")) < 100)
            load(cluster, 0, 100)
            self.assertEqual(len(cluster.exported("things")), 100)

    def await_copy_on(self, cluster, name, count):
        """Makes `name` lead every partition, so that it has applied all items."""
        cluster.lead(name)
        self.assertEqual(len(cluster.exported("things")), count)

    def progress_commands(self, cluster):
        """Returns a number that rises whenever the coordinator logs a command."""
        return cluster.metric("coordinator-0", "ringleader_log_entries_total")
