"""Follows the README and the tutorial: compose starts, a C++ program on the host gets hits, and Prometheus shows them.

The commands run unchanged, in a network namespace. Needs root.
"""

import contextlib
import json
import os
import re
import signal
import subprocess
import unittest
from pathlib import Path

from compose_cluster import (COMPOSE, ENGINE_FOLDER, ComposeCluster, await_that, documented,
                             parse_yaml, enter_namespace)
from docker_engine import ROOT, Engine

from monitoring.metrics_test import dashboard_expressions

TUTORIAL = "docs/tutorial.md"


class EntranceTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = cluster = ComposeCluster(self.enterContext(Engine(ENGINE_FOLDER, has_bridge=True)))
        cluster.use_default_ports()
        cluster.copy_programs()

    def follow(self, page: str, text: str) -> str:
        """Runs the page's block that contains `text`, and compares the output with the one below it, if any."""
        script = documented(page, text)
        output = self.cluster.checkout / "output"
        with output.open("w") as file:
            shell = subprocess.Popen(["bash", "-e", "-c", script.replace("docker compose", COMPOSE)], stdout=file,
                                     stdin=subprocess.DEVNULL, cwd=self.cluster.checkout, env=self.cluster.environment,
                                     start_new_session=True)
        if " &\n" in script:
            self.addCleanup(self.end_group, shell.pid)
        self.assertEqual(shell.wait(900), 0, script + output.read_text())
        if shown := re.search(re.escape(script) + r"```\n\n```text\n(.*?)```", Path(ROOT, page).read_text(), re.S):
            self.assertEqual(output.read_text(), shown[1], script)
        return output.read_text()

    @staticmethod
    def end_group(leader: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(leader, signal.SIGKILL)

    def await_hits(self, page: str, is_on_host: bool) -> None:
        def state() -> object:
            rows = json.loads(self.follow(page, "api/v1/query"))["data"]["result"]
            return any(float(row["value"][1]) > 0 and row["metric"]["instance"].startswith("host.") == is_on_host
                       for row in rows) or rows

        self.cluster.await_metric("up")
        await_that(f"the query of {page} shows hits", state)

    def test_the_first_five_minutes(self) -> None:
        with self.cluster:
            for step in (self.readme, self.tutorial, self.grafana, self.secure, self.stop):
                step()
                self.cluster.report(step.__name__)

    def readme(self) -> None:
        self.follow("README.md", "docker compose up")
        self.follow("docs/cpp-service.md", "cmake --install")
        self.follow("docs/cpp-service.md", "build/examples/chat &")
        self.await_hits("docs/cpp-service.md", is_on_host=True)
        self.assertEqual(self.follow("docs/first-table.md", "ringctl table create").count("Sinnerman"), 3)
        self.assertIn("Sinnerman", self.follow("docs/first-table.md", "aws dynamodb"))

    def tutorial(self) -> None:
        self.follow(TUTORIAL, "--profile example up")
        self.follow(TUTORIAL, "rooms/tutorial")
        self.await_hits(TUTORIAL, is_on_host=False)
        self.follow(TUTORIAL, "kill node-1")
        self.assertNotIn("node-1", self.cluster.servers())
        self.cluster.await_metric("ringleader_cluster_node_alive == 0")
        self.follow(TUTORIAL, "start node-1")
        self.cluster.await_health()
        self.assertNotIn("stale", self.cluster.compose("--profile", "example", "logs", "chat-load"))

    def grafana(self) -> None:
        """Its image needs a registry, so this checks its files and sends its queries."""
        services = parse_yaml((self.cluster.checkout / "compose.yaml").read_text())["services"]
        mounts = {target: self.cluster.checkout / source
                  for source, target, _ in (volume.split(":") for volume in services["grafana"]["volumes"])}
        sources, dashboards = (parse_yaml(next(mounts[f"/etc/grafana/provisioning/{kind}"].glob("*.yml")).read_text())
                               for kind in ("datasources", "dashboards"))
        home = services["grafana"]["environment"]["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"]
        self.assertEqual(os.path.dirname(home), dashboards["providers"][0]["options"]["path"])
        self.assertEqual(json.loads(mounts[home].read_text())["uid"], "ringleader")
        self.cluster.engine.docker("run", "--rm", "--network", f"ringleader_{services['grafana']['networks'][0]}",
                                   "ringleader-chat", "curl", "--fail", sources["datasources"][0]["url"] + "/-/ready")
        pages = Path(ROOT, "docs/operations/monitoring.md").read_text()
        for query in dashboard_expressions() + re.findall(r"(?ms)^```promql\n(.*?)^```", pages):
            # A query that selects errors or activity must be valid, but may find nothing.
            if re.search(r"!=|>", query):
                query = f"({query}) or vector(0)"
            self.cluster.await_metric(query.replace("$__rate_interval", "1h"))

    def secure(self) -> None:
        get = ("ringctl", "get", "music", '{"artist": "Nina Simone", "song": "Sinnerman"}')
        stranger = dict(self.cluster.environment)
        self.follow("docs/operations/compose.md", "echo RING_COMPOSE_SECURE=true")
        self.cluster.source_root_env()
        self.cluster.await_health()
        self.assertIn("1965", self.cluster.run(*get).stdout)
        self.cluster.environment = stranger
        self.assertNotEqual(self.cluster.run(*get, check=False).returncode, 0)

    def stop(self) -> None:
        # No node is left to take over leadership, so a longer wait shows nothing more.
        self.cluster.shell(documented(TUTORIAL, " down").strip() + " --timeout 1")
        self.assertEqual(self.cluster.engine.docker("ps", "--all", "--quiet"), "")


def setUpModule():
    enter_namespace()
