"""Installs the Debian packages in a clean root and uses them. The tests run in order, on one root."""

import os
import re
import subprocess
import unittest
from pathlib import Path

from clean_root import CleanRoot
from cluster import in_depth
from readme_test import example

ROOT = Path(__file__).resolve().parents[2]
UNITS = ("ring-coordinator.service", "ring-node.service", "ring-gateway.service")
PROJECT = """cmake_minimum_required(VERSION 3.25)
project(app LANGUAGES CXX)
find_package(ringleader 0.1 REQUIRED)
add_executable(app main.cc)
target_link_libraries(app PRIVATE ringleader::client)
"""


class PackagesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.root = CleanRoot(ROOT / "build" / "clean-root")
        cls.addClassCleanup(cls.root.close)
        subprocess.run([ROOT / "deploy/build-packages", "--no-build", "--fast", "--output", cls.root.path / "debs"],
                       check=True)
        cls.root.run("apt-get update -q", online=True)
        # The library comes later, because its dependencies would hide a missing dependency of the programs.
        cls.root.install("/debs/ringleader_*.deb /debs/ringctl_*.deb")

    def start_unit(self, unit: str) -> None:
        """Runs the unit's command as the unit's user. The unit's sandbox is not applied."""
        settings = dict(re.findall(r"^(\w+)=(.*)$", self.root.run(f"cat /usr/lib/systemd/system/{unit}"), re.M))
        if "StateDirectory" in settings:
            self.root.run(f"install -d -o {settings['User']} -g {settings['Group']} "
                          f"-m {settings['StateDirectoryMode']} /var/lib/{settings['StateDirectory']}")
        self.root.start(settings["ExecStart"], settings["User"])

    def test_1_the_units_are_valid_and_not_enabled(self) -> None:
        for unit in UNITS:
            self.assertEqual(self.root.run(f"systemctl is-enabled {unit} || true"), "disabled\n")
            self.assertNotIn(unit, self.root.run(f"systemd-analyze verify --man=no {unit}"))
            self.root.run(f"systemctl enable {unit}")
        for name in ("README.md", "LICENSE.leveldb", "docs/architecture.svg"):
            self.root.run(f"test -s /usr/share/doc/ringleader/{name}")

    def test_2_ringctl_has_completion_and_a_manual_page(self) -> None:
        completed = self.root.run(". /usr/share/bash-completion/completions/ringctl\n"
                                  "COMP_WORDS=(ringctl backup res) COMP_CWORD=2; _ringctl; echo ${COMPREPLY[*]}")
        self.assertEqual(completed, "restore\n")
        self.root.install("man-db")
        page = self.root.run("man --warnings ringctl")
        self.assertNotIn("warning:", page)
        for words in ("ringctl table create", "--coordinators VALUE", "ringctl backup restore"):
            self.assertIn(words, page)

    def test_3_the_tour_of_the_readme_runs(self) -> None:
        self.root.run("sed -i 's/^replicas = 3/replicas = 1/' /etc/ringleader/coordinator.conf")
        for unit in UNITS:
            self.start_unit(unit)
        self.root.run("timeout 120 sh -c 'until ringctl health; do sleep 1; done'")
        self.root.run("timeout 120 sh -c 'until ringctl status | grep \":7200 *ready\"; do sleep 1; done'")
        printed = self.root.run(example("docs/first-table.md", "ringctl"))
        self.assertIn("healthy: 1 partition,", printed)
        self.assertEqual(printed.count("Sinnerman"), 3, "get, query and sql each print the item")
        aws = example("docs/first-table.md", "aws")
        self.assertIn("--endpoint-url http://127.0.0.1:8000", aws)
        environment = {"PATH": os.environ["PATH"], "AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.devnull,
                       "AWS_SHARED_CREDENTIALS_FILE": os.devnull}
        self.assertIn("Sinnerman", subprocess.check_output([*self.root.in_network, "bash", "-e", "-c", aws],
                                                           env=environment, text=True, timeout=300))

    @in_depth
    def test_4_the_program_of_the_readme_builds_with_cmake_and_pkg_config(self) -> None:
        self.root.install("/debs/libringleader-dev_*.deb g++ cmake make pkg-config")
        page = (ROOT / "docs/cpp-service.md").read_text(encoding="utf-8")
        body = re.findall(r"^```cpp\n(.*?)^```", page, re.M | re.S)[0]
        app = self.root.path / "app"
        app.mkdir()
        (app / "CMakeLists.txt").write_text(PROJECT)
        (app / "main.cc").write_text("#include <ringleader/bucket.h>\n#include <iostream>\nabsl::Status Run() {\n"
                                     f"{body}"
                                     "return absl::OkStatus();\n}\nint main() { return Run().ok() ? 0 : 1; }\n")
        self.root.run("cmake -S /app -B /app/build && cmake --build /app/build && /app/build/app")
        self.root.run("g++ -std=c++20 /app/main.cc $(pkg-config --cflags --libs ringleader) -o /app/app && /app/app")

    def test_5_a_reinstallation_keeps_the_configuration(self) -> None:
        self.root.install("--reinstall /debs/ringleader_*.deb")
        self.root.run("grep -x 'replicas = 1' /etc/ringleader/coordinator.conf")

    def test_6_a_purge_keeps_only_the_data(self) -> None:
        self.root.run("dpkg --purge ringleader")
        self.assertEqual(self.root.run("find /etc /usr/bin /usr/lib/systemd -name 'ring-*' -o -name ringleader"), "")
        self.assertEqual(self.root.run("stat -c %U /var/lib/ringleader/node/* | sort -u"), "ringleader\n")
