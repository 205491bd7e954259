"""Protects the GitHub workflows: actionlint accepts them, and they run CI and every group of the slow suites."""

import re
import subprocess
import unittest
from pathlib import Path

from suite import conda_package
from suites import GROUPS

ROOT = Path(__file__).resolve().parents[2]


class WorkflowsTest(unittest.TestCase):
    def test_actionlint_finds_nothing(self):
        result = subprocess.run([conda_package("actionlint") + "/bin/actionlint"], cwd=ROOT, capture_output=True,
                                text=True)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_every_group_runs_weekly(self):
        self.assertEqual(re.findall(r"- --group (\S+)", (ROOT / ".github/workflows/tests.yml").read_text()), GROUPS)
