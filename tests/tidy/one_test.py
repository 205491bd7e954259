"""Protects tests/one from counting a test as passed that has not shown anything."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import ROOT

MODULE = """
import unittest
import cluster

def crash():
    assert False, "node-0 crashed"

class Doubtful(unittest.TestCase):
    def test_passes(self):
        cluster.SHARED.callback(crash)

    @unittest.expectedFailure
    def test_expected(self):
        self.fail()

    @unittest.expectedFailure
    def test_unexpected(self):
        pass

    async def test_never_awaited(self):
        self.fail()
"""


class OneTest(unittest.TestCase):
    def test_doubtful_outcomes_fail_and_their_commands_keep_the_seed(self):
        module = Path(self.enterContext(tempfile.TemporaryDirectory()), "doubtful_test.py")
        module.write_text(MODULE)
        ended = subprocess.run([f"{ROOT}/tests/one", module], env={**os.environ, "SEED": "7"}, capture_output=True,
                               text=True)
        self.assertEqual((ended.returncode, ended.stdout.splitlines()[-1]), (1, "1 passed, 4 failed"), ended.stdout)
        self.assertEqual(ended.stdout.count("To repeat: env SEED=7 "), 4)
