"""Protects the properties of the compose files that need no Docker engine."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

from compose_cluster import COMPOSE, parse_yaml
from docker_engine import ROOT


DERIVED = ("deploy/include.yml",)


class FilesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(f"{ROOT}/deploy", self.root / "deploy", symlinks=True,
                        ignore=shutil.ignore_patterns("backups", "secure", "secrets"))
        shutil.copy(f"{ROOT}/compose.yaml", self.root)
        (self.root / ".env").write_text("COMPOSE_PROJECT_NAME=ringleader\n")

    def output(self, *words: str, **settings: str) -> str:
        return subprocess.check_output(words, cwd=self.root, text=True, env={
            "PATH": os.environ["PATH"], **{f"RING_COMPOSE_{name}": value for name, value in settings.items()}})

    def services(self, file: str = "compose.yaml", **settings: str) -> Any:
        return parse_yaml(self.output(COMPOSE, "-f", file, "config", **settings))["services"]

    def test_the_derived_files_are_current(self) -> None:
        self.output("deploy/docker/derive-files")
        for name in DERIVED:
            self.assertEqual((self.root / name).read_text(), Path(ROOT, name).read_text(),
                             "run deploy/docker/derive-files")

    def test_no_setting_redefines_a_running_server(self) -> None:
        usual = self.services()
        changed = self.services(SECURE="ture", NODE_3="on", COORDINATOR_3="on", PARTITIONS="7", REDIS_CLUSTER="x")
        for name in ("coordinator-0", "node-2", "gateway", "balancer", "prometheus"):
            self.assertEqual(changed[name], usual[name])
            self.assertNotIn("depends_on", changed[name])

    def test_the_folders_are_relative_to_deploy(self) -> None:
        for settings, backups, keys in (
                ({}, f"{self.root}/deploy/backups", f"{self.root}/deploy/secure"),
                ({"BACKUPS": "../saved", "CLIENT_FOLDER": "/keys"}, f"{self.root}/saved", "/keys")):
            services = self.services(**settings)
            for service, folder in (("setup", backups), ("coordinator-1", backups), ("setup", keys)):
                self.assertIn(folder, [each.split(":")[0] if isinstance(each, str) else each["source"]
                                       for each in services[service]["volumes"]])

    def test_a_checkout_needs_no_symbolic_links_and_a_build_no_host_network(self) -> None:
        self.assertNotRegex(self.output("git", "-C", ROOT, "ls-files", "--stage"), r"(?m)^120000 ")
        for name in ("compose.yaml", *DERIVED, "deploy/docker-compose.regions.yml", "deploy/hosts/compose.yaml"):
            for service in parse_yaml((self.root / name).read_text())["services"].values():
                self.assertNotIn("network", service.get("build", {}), name)

    def test_both_balancers_have_the_same_defaults(self) -> None:
        first, second = (Path(ROOT, "deploy/haproxy", name).read_text().split("\nglobal\n")[1].split("\n\n")[:2]
                         for name in ("haproxy.cfg", "three-hosts.cfg"))
        self.assertEqual(first, second)

    def test_extends_has_one_level(self) -> None:
        for path in (self.root / name for name in ("compose.yaml", *DERIVED)):
            services = parse_yaml(path.read_text())["services"].values()
            for extended in {each["extends"]["file"] for each in services if "extends" in each}:
                self.assertNotIn("extends:", (path.parent / extended).read_text())

    def test_the_checksums_follow_each_folder_of_sources_but_not_the_manual(self) -> None:
        sources = self.output("git", "-C", ROOT, "ls-files", "*.cc", "*.proto").split()
        for folder in {name.split("/")[0] for name in sources} | {"docs"}:
            before = self.output("deploy/docker/checksums")
            (self.root / folder).mkdir(exist_ok=True)
            (self.root / folder / "new.cc").touch()
            self.assertEqual(self.output("deploy/docker/checksums") == before, folder in ("docs", "examples", "tests"),
                             folder)

    def test_podman_compose_accepts_the_file(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--root-user-action=ignore",
                        "--no-warn-conflicts", "--target", folder, "podman-compose==1.6.0"], check=True)
        printed = self.output(sys.executable, f"{folder}/podman_compose.py", "--dry-run", "config")
        self.assertIn("node-0", parse_yaml(printed)["services"])
