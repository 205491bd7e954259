"""Protects the defaults of the image: its data stays, its ports and context are closed, and its health check is right.

Needs root.
"""

import subprocess
import unittest
from pathlib import Path

from compose_cluster import ENGINE_FOLDER, ComposeCluster, await_that, enter_namespace
from docker_engine import Engine, output

IMAGE = "ringleader-defaults"


class ImageTest(unittest.TestCase):
    engine: Engine
    checkout: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.engine = cls.enterClassContext(Engine(ENGINE_FOLDER, has_bridge=True))
        cluster = cls.enterClassContext(ComposeCluster(cls.engine))
        cluster.copy_programs()
        cls.checkout = cluster.checkout
        cls.engine.build("-f", "deploy/docker/Dockerfile", "--target", "prebuilt", "-t", IMAGE, ".",
                         folder=cls.checkout)
        cls.addClassCleanup(cls.engine.docker, "rmi", "--force", "--no-prune", IMAGE)

    def setUp(self) -> None:
        self.addCleanup(self.engine.remove_everything)

    def is_healthy(self, container: str, *options: str) -> bool:
        return subprocess.run([self.engine.command, "exec", *options, container, "healthcheck"],
                              env=self.engine.environment).returncode == 0

    def start(self, *words: str) -> str:
        container: str = self.engine.docker("run", "--detach", *words).strip()
        await_that("it is ready", lambda: "is ready" in (log := self.engine.docker("logs", container)) or log)
        return container

    def test_data_stays_unless_the_user_asks_for_a_temporary_store(self) -> None:
        (self.checkout / "own.conf").write_text("data = /var/lib/ringleader/own\n")
        for volume, options, words, kept in (
                ("default", [], [], ["standalone"]), ("temporary", [], ["-inMemory"], []),
                ("variable", ["-eRING_DATA=own"], ["start"], ["own"]),
                ("file", [f"-v{self.checkout}/own.conf:/own.conf"], ["--config", "/own.conf"], ["own"])):
            command = (f"-v{volume}:/var/lib/ringleader", *options, IMAGE, *words)
            first = self.start(*command)
            self.engine.docker("exec", first, "ringctl", "table", "create", "pets", "--key", "id")
            self.engine.docker("stop", "--time", "600", first)
            second = self.start(*command)
            self.assertEqual("pets" in self.engine.docker("exec", second, "ringctl", "table", "list"), bool(kept))
            self.assertEqual(self.engine.docker("exec", second, "ls").split(), kept)
            self.engine.docker("rm", "--force", second)

    def test_on_the_hosts_network_every_port_is_on_loopback(self) -> None:
        self.start("--network=host", IMAGE)
        listeners = [line.split()[3] for line in output("ss", "-Hltnp").splitlines() if '"ringleader"' in line]
        self.assertIn("127.0.0.1:8000", listeners)
        self.assertEqual([each for each in listeners if "127.0.0.1" not in each], [])

    def test_the_health_check_understands_a_file_system_without_limits(self) -> None:
        stat = self.checkout / "stat"
        stat.write_text('#!/bin/sh\necho "$FIGURES"\n')
        stat.chmod(0o755)
        container = self.start(f"-v{stat}:/usr/local/bin/stat", IMAGE, "--data=/var/lib/ringleader/own")
        for figures in ("999 4096 -1 7", "999 4096 18446744073709551615 7", "-1 4096 0 0"):
            await_that(figures, lambda: self.is_healthy(container, f"-eFIGURES={figures}"))
        for figures in ("999 4096 0 7", "9 4096 -1 7", "0 4194304 -1 7"):
            self.assertFalse(self.is_healthy(container, f"-eFIGURES={figures}"), figures)

    def test_the_context_has_no_secrets(self) -> None:
        for folder in ("secrets", "examples/keys"):
            output(str(self.checkout / "build/bin/ringctl"), "security", "init", str(self.checkout / folder))
        (self.checkout / "context.Dockerfile").write_text("FROM debian:bookworm\nCOPY . /src\n")
        self.engine.build("-f", "context.Dockerfile", "-t", "ringleader-context", ".", folder=self.checkout)
        self.addCleanup(self.engine.docker, "rmi", "--force", "ringleader-context")
        copied = self.engine.docker("run", "--rm", "--workdir=/src", "ringleader-context", "find", "-type", "f").split()
        self.assertIn("./compose.yaml", copied)
        self.assertEqual([name for name in copied if name.startswith(("./secrets/", "./examples/keys/"))
                          and Path(name).name not in ("ca.pem", "hosts", ".gitignore")], [])


def setUpModule():
    enter_namespace()
