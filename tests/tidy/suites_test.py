"""Protects tests/run: every test file has a suite, each command runs once, and suites install only their packages."""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tests/cluster")]
import runner  # noqa: E402
from cluster import run_tests  # noqa: E402
from suites import QUICK, RUN, SUITES, Suite  # noqa: E402

# Debian does not package helm.
RUN_BY_HAND = {"tests/kubernetes/chart_test.py"}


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
        unused = {str(path) for path in map(Path, found.split())
                  if not re.search(rf"{path}|{RUN} {path.parent.name}( {path.stem})?\n", commands)}
        self.assertEqual(unused, RUN_BY_HAND)

    def test_a_whole_run_installs_the_packages_of_every_suite(self) -> None:
        self.assertEqual(packages_of(*{group for suite in SUITES for group in suite.groups()}), packages_of("test"))

    def test_small_suites_install_little(self) -> None:
        self.assertEqual(packages_of(*QUICK.groups()), packages_of())
        tidy = next(suite for suite in SUITES if suite.name == "tidy")
        self.assertEqual(packages_of(*tidy.groups()), {"clang-format", "git"})

    def test_each_command_runs_once_and_a_crash_counts(self) -> None:
        commands = [["echo", "1 passed, 0 failed"]] * 4 + [["false"]]
        counts = runner.Counts()
        runner.run_suites([Suite("made-up", "", commands, preset=None, waits=waits, exclusive=exclusive)
                           for waits, exclusive in ((False, False), (True, False), (True, True))], counts)
        self.assertEqual((counts.passed, counts.failed), (12, 3))


if __name__ == "__main__":
    run_tests()
