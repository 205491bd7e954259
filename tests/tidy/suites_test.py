"""Protects tests/run: every test file has a suite, the tiers keep their promises, and no service stays enabled."""

import itertools
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from suites import GROUPS, SUITES, Tier

ROOT = Path(__file__).resolve().parents[2]


def packages_of(*groups: str) -> set[str]:
    """Returns the packages that install-packages looks for. A stand-in for dpkg-query reports each as installed."""
    with tempfile.TemporaryDirectory() as folder:
        query = Path(folder, "dpkg-query")
        query.write_text(f'#!/bin/sh\necho "$4" >> {folder}/asked\nprintf installed\n')
        query.chmod(0o755)
        subprocess.run([ROOT / "deploy/install-packages", *groups], check=True,
                       env={"PATH": f"{folder}:{os.environ['PATH']}"})
        return set(Path(folder, "asked").read_text().split())


class SuitesTest(unittest.TestCase):
    def test_every_test_file_has_a_suite(self) -> None:
        commands = "".join(" ".join(words) + "\n" for suite in SUITES for words in suite.commands)
        found = subprocess.check_output(["git", "ls-files", "tests/*_test.py", "tests/*_test.sh"], cwd=ROOT, text=True)
        unused = {path for path in found.split() if path not in commands}
        self.assertEqual(unused, set())

    def test_a_whole_run_installs_the_packages_of_every_suite(self) -> None:
        self.assertEqual(packages_of(*{group for suite in SUITES for group in suite.groups()}), packages_of("test"))

    def test_small_suites_install_little(self) -> None:
        tidy = next(suite for suite in SUITES if suite.name == "tidy")
        self.assertEqual(packages_of(*tidy.groups()), {"acl", "clang-format", "git"})

    def test_the_default_tier_starts_with_unit_tests_and_needs_only_two_more_packages(self) -> None:
        default = [suite for suite in SUITES if suite.tier == Tier.DEFAULT]
        self.assertIsNotNone(default[0].units)
        self.assertEqual({suite.preset for suite in default}, {"release"})
        packages = packages_of(*{group for suite in default for group in suite.groups()})
        self.assertEqual(packages - packages_of(), {"python3-boto3", "python3-redis"})

    def test_every_unit_test_program_runs_once_in_each_build(self) -> None:
        declared = "".join(path.read_text() for path in ROOT.glob("tests/**/CMakeLists.txt"))
        programs = re.findall(r"ringleader_test\((\w+)(.*?)SOURCES", declared, re.S)
        self.assertEqual(len(programs), declared.count("ringleader_test("))
        for (name, words), (preset, tier) in itertools.product(programs, [("release", Tier.FULL), ("asan", Tier.ALL)]):
            labels = {"unit", *words.split()}
            chosen = [suite.name for suite in SUITES if suite.preset == preset and suite.tier <= tier and suite.units
                      and suite.units.label in labels and labels.isdisjoint(suite.units.without.split())]
            self.assertEqual(len(chosen), 1, f"{name} runs in {chosen}")

    def test_no_two_suites_share_a_name(self) -> None:
        self.assertEqual(len({suite.name for suite in SUITES}), len(SUITES))

    def test_every_slow_suite_has_a_group(self) -> None:
        self.assertEqual({suite.group for suite in SUITES if suite.tier == Tier.ALL or suite.group}, set(GROUPS))

    def test_nothing_is_built_beside_the_tests_that_build(self) -> None:
        targets = [target for suite in SUITES for words in suite.commands
                   for preset, target in suite.targets_of(words) if preset == "release"]
        first = targets.index("all")
        self.assertEqual(set(targets[first:]) - set(targets[:first]), {"all"})

    def test_another_system_is_pointed_to_compose(self) -> None:
        # One system has no apt. The stand-in for the other's apt-get cannot satisfy any request.
        script = 'mount -t tmpfs tmpfs /etc && echo PRETTY_NAME=Other > /etc/os-release && PATH=$1 exec "$0"'
        with tempfile.TemporaryDirectory() as folder:
            for name in ("bash", "sed", "tr", "cat", "sort"):
                Path(folder, name).symlink_to(f"/usr/bin/{name}")
            for cause in ("does not use Debian's packages", "lacks packages that the build needs"):
                ended = subprocess.run(["unshare", "--map-root-user", "--mount", "sh", "-c", script,
                                        ROOT / "deploy/install-packages", folder], capture_output=True, text=True)
                self.assertEqual(ended.returncode, 3, ended.stderr)
                self.assertRegex(ended.stderr, f"(?s)Other {cause}.*docker compose up -d")
                for name in ("apt-get", "dpkg-query"):
                    Path(folder, name).write_text('#!/bin/sh\n[ "$1" = update ]\n')
                    Path(folder, name).chmod(0o755)

    def test_only_the_services_of_new_packages_are_turned_off(self) -> None:
        # The stand-in for apt-get enables services as Debian's packages do, in a folder that only it sees.
        script = """mount -t tmpfs tmpfs /etc && mkdir -p "$WANTS" && ln -s unit "$WANTS/mine.service"
            "$0" "$1" >/dev/null && ls "$WANTS" """
        with tempfile.TemporaryDirectory() as folder:
            install = '[ "$1" != install ] || for new in redis-server docker; do ln -s unit "$WANTS/$new.service"; done'
            for name, body in (("dpkg-query", ""), ("systemctl", 'echo "$@" >> "${0%/*}/asked"'), ("apt-get", install)):
                Path(folder, name).write_text(f"#!/bin/sh\n{body}\n")
                Path(folder, name).chmod(0o755)
            environment = {"PATH": f"{folder}:/usr/bin:/bin", "WANTS": "/etc/systemd/system/multi-user.target.wants"}
            for group, left in (("test", ["mine.service"]), ("release", ["docker.service", "mine.service"])):
                listed = subprocess.check_output(["unshare", "--map-root-user", "--mount", "sh", "-c", script,
                                                  ROOT / "deploy/install-packages", group], env=environment, text=True)
                self.assertEqual(listed.split(), left)
            self.assertIn("stop redis-server.service", Path(folder, "asked").read_text())
            self.assertNotIn("mine", Path(folder, "asked").read_text())
