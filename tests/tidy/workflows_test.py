"""Protects the GitHub workflows: actionlint accepts them, and they run CI and every group of the slow suites."""

import re
import subprocess
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tests/cluster")]
from cluster import run_tests  # noqa: E402
from suite import conda_package  # noqa: E402
from suites import GROUPS  # noqa: E402


class WorkflowsTest(unittest.TestCase):
    def test_actionlint_finds_nothing(self):
        result = subprocess.run([conda_package("actionlint") + "/bin/actionlint"], cwd=ROOT, capture_output=True,
                                text=True)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_every_group_runs_weekly(self):
        self.assertEqual(re.findall(r"- --group (\S+)", (ROOT / ".github/workflows/tests.yml").read_text()), GROUPS)


if __name__ == "__main__":
    run_tests()
