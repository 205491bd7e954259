"""Checks what ringctl and the servers tell a user who makes a common mistake."""

import json
import os
import subprocess
import unittest

from cluster import BIN, Cluster, await_true, free_port


def run(program: str, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([f"{BIN}/{program}", *words], capture_output=True, text=True, timeout=60)


class CommandLineTest(unittest.TestCase):
    def usage_error(self, *words: str) -> str:
        result = run("ringctl", *words)
        self.assertEqual(result.returncode, 2, result.stderr)
        return result.stderr

    def test_a_wrong_command_gets_the_nearest_one_or_the_list(self) -> None:
        self.assertIn("Did you mean `ringctl status`?", self.usage_error("stauts"))
        self.assertIn("Did you mean `ringctl table list`?", self.usage_error("table", "lsit"))
        self.assertRegex(self.usage_error("table"), "`ringctl table` needs a command. Commands: .*describe")
        self.assertRegex(self.usage_error("frobnicate"), "unknown command 'frobnicate'. Commands: .*status")

    def test_a_url_is_refused_as_an_address(self) -> None:
        url = f"http://127.0.0.1:{free_port()}"
        self.assertIn("leave out 'http://'", self.usage_error("--coordinators", url, "status"))
        node = run("ring-node", "--data", os.devnull, "--coordinators", url)
        self.assertEqual(node.returncode, 2)
        self.assertIn("leave out 'http://'", node.stderr)

    def test_a_refused_connection_is_one_sentence(self) -> None:
        address = f"127.0.0.1:{free_port()}"
        for command in (("status",), ("scan", "things")):
            result = run("ringctl", "--coordinators", address, "--timeout-ms", "3000", *command)
            self.assertIn(f"cannot connect to {address}: connection refused", result.stderr)
            self.assertNotRegex(result.stderr, "UNAVAILABLE|UNKNOWN|{")

    def test_help_is_wrapped_grouped_and_free_of_parser_notation(self) -> None:
        for words, heading in ((("ring-node",), "Storage:"), (("ring-coordinator",), "Required:"),
                               (("ringctl",), "Data commands:"), (("ringctl", "import"), "Arguments:")):
            text = run(*words, "--help").stdout
            self.assertIn(f"\n{heading}\n", text)
            self.assertLessEqual(max(map(len, text.splitlines())), 80, text)
            self.assertNotRegex(text, r"\.\.|=true|\bU?INT\b|TEXT")

    def test_a_low_limit_of_open_files_is_reported_at_the_start(self) -> None:
        result = subprocess.run(["sh", "-c", 'ulimit -n 256 && exec "$0" --version', f"{BIN}/ring-node"],
                                capture_output=True, text=True, timeout=60)
        self.assertIn("the limit of open files is only 256", result.stderr)


class RunningClusterTest(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=2))
        cls.cluster.ringctl("table", "create", "things", "--key", "id:S", "--sort", "n:N")

    def error(self, *words: str, stdin: str = "") -> str:
        result = self.cluster.ringctl(*words, check=False, stdin=stdin)
        self.assertEqual(result.returncode, 1, result.stderr)
        return str(result.stderr)

    def test_removing_a_node_with_replicas_does_not_mention_tables(self) -> None:
        message = self.error("node", "remove", "1")
        self.assertIn("drain it", message)
        self.assertNotIn("table", message)

    def test_an_import_into_a_missing_table_is_one_error(self) -> None:
        message = self.error("import", "nowhere", "-", stdin='{"id": "a"}\n{"id": "b"}\n')
        self.assertEqual(len(message.splitlines()), 1, message)
        self.assertIn("Nothing was imported", message)

    def test_a_wrong_key_gets_the_tables_key(self) -> None:
        for words in (("get", "things", '{"name": "a"}'), ("put", "things", '{"id": 1, "n": 1}'),
                      ("query", "things", "v = :v", "--values", '{":v": 1}')):
            self.assertIn('partition key "id" (string) and the sort key "n" (number)', self.error(*words))

    def test_a_wrong_expression_gets_the_option_that_it_needs(self) -> None:
        update = ("update", "things", '{"id": "a", "n": 1}')
        self.assertIn("--name '#name=name'", self.error(*update, "SET name = :v", "--values", '{":v": 1}'))
        for value in ("1", '"text"', "'text'", ":undefined"):
            self.assertIn("--values", self.error(*update, f"SET v = {value}"))

    def test_a_space_after_the_comma_is_trimmed(self) -> None:
        listed = run("ringctl", "--coordinators", f"127.0.0.1:{free_port()}, {self.cluster.coordinators}", "status")
        self.assertEqual(listed.returncode, 0, listed.stderr)

    def test_status_explains_its_labels_and_keeps_its_json_keys(self) -> None:
        text = self.cluster.ringctl("status").stdout
        self.assertIn("SUPPORTS CLUSTER VERSIONS", text)
        self.assertIn(f"cluster id {self.cluster.status()['formation']}", text)
        self.assertNotRegex(text, "RUNS|formation")
        nodes = json.loads(self.cluster.ringctl("--output", "json", "node", "list").stdout)
        self.assertEqual(list(nodes[0]), ["node", "address", "zone", "state", "version", "runs"])

    def test_errors_are_json_on_request(self) -> None:
        missing = json.loads(self.error("--output", "json", "scan", "nowhere"))
        self.assertEqual(missing["error"], "table not found")
        self.assertIn("nowhere", missing["message"])
        self.assertEqual(json.loads(run("ringctl", "get", "--output=json").stderr)["error"], "usage")
        lines = self.error("--output", "json", "import", "things", stdin="nonsense\n").splitlines()
        self.assertEqual([json.loads(line)["error"] for line in lines], ["import", "validation"])

    def test_a_node_takes_the_clusters_name(self) -> None:
        other = run("ring-node", "--data", f"{self.cluster.directory}/stranger", "--cluster", "prod",
                    "--coordinators", self.cluster.coordinators, "--listen", f"127.0.0.1:{free_port()}",
                    "--admin-listen", f"127.0.0.1:{free_port()}")
        self.assertEqual(other.returncode, 2)
        self.assertIn("belong to the cluster 'ringleader', not 'prod'", other.stderr)
        self.assertEqual(len(self.cluster.status()["nodes"]), 1)
        name = ("--cluster", "prod")
        with Cluster(nodes=1, replicas=1, partitions=1, node_options=name, coordinator_options=name) as prod:
            prod.kill("coordinator-0")
            prod.kill("node-0")
            prod.start("node-0")  # a registered node does not wait for a coordinator
            await_true(60, lambda: prod.log("node-0", 1000).count("listening on") == 2, lambda: prod.log("node-0"))

    def test_a_port_in_use_is_one_sentence(self) -> None:
        taken = self.cluster.coordinators
        result = run("ring-node", "--data", f"{self.cluster.directory}/late", "--coordinators", taken,
                     "--listen", taken, "--admin-listen", f"127.0.0.1:{free_port()}")
        self.assertIn(f"can't listen on {taken}: address already in use", result.stderr)
        self.assertNotIn("{", result.stderr)


class NewClusterTest(unittest.TestCase):
    def test_a_directory_with_a_keep_file_is_new_and_health_counts_partitions_once(self) -> None:
        cluster = Cluster(nodes=3, partitions=2)
        for name in cluster.commands:
            os.mkdir(f"{cluster.directory}/{name}")
            open(f"{cluster.directory}/{name}/.keep", "w").close()
        with cluster:
            cluster.kill("node-0")

            def health() -> str:
                return str(cluster.ringctl("health", check=False).stdout)

            await_true(60, lambda: "2 partitions are under-replicated" in health(), health)
            self.assertEqual(health().splitlines()[0], "NOT healthy: 2 partitions, 0 moving")

    def test_a_lost_majority_of_coordinators_is_named(self) -> None:
        with Cluster(nodes=1, replicas=1, partitions=1, coordinators=3) as cluster:
            cluster.kill("coordinator-1")
            cluster.kill("coordinator-2")

            def error() -> str:
                return str(cluster.ringctl("--timeout-ms", "3000", "health", check=False).stderr)

            await_true(60, lambda: "a majority of the coordinators is running" in error(), error)

    def test_draining_a_removed_node_says_that_it_is_removed(self) -> None:
        with Cluster(nodes=1, replicas=1, partitions=1) as cluster:
            cluster.add_node("spare")
            await_true(60, lambda: len(cluster.status()["nodes"]) == 2, cluster.status)
            cluster.ringctl("node", "drain", "2")
            await_true(60, lambda: cluster.ringctl("node", "remove", "2", check=False).returncode == 0,
                       cluster.partitions)
            self.assertIn("node 2 has been removed", cluster.ringctl("node", "drain", "2", check=False).stderr)
