"""Protects deploy/build: it shows progress and the compiler's errors, and fails when the build fails."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]
PROJECT = """cmake_minimum_required(VERSION 3.25)
project(steps NONE)
foreach(step RANGE 1 20)
  add_custom_command(OUTPUT ${step}.done COMMAND touch ${step}.done)
  list(APPEND steps ${step}.done)
endforeach()
add_custom_target(many DEPENDS ${steps})
add_custom_target(broken COMMAND cat missing.cc)
"""


class BuildTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "deploy").mkdir()
        shutil.copy(ROOT / "deploy/build", self.root / "deploy")
        (self.root / "CMakeLists.txt").write_text(PROJECT)
        subprocess.run(["cmake", "-G", "Ninja", "-B", "build"], cwd=self.root, check=True, capture_output=True)

    def build(self, target):
        return subprocess.run([self.root / "deploy/build", target], capture_output=True, text=True)

    def test_progress_is_shown_until_there_is_nothing_to_do(self):
        first = self.build("many")
        self.assertEqual(first.returncode, 0)
        self.assertRegex(first.stdout, r"building: 10 of 20 steps after \d+ s, about \d+ min left\n")
        self.assertRegex(first.stdout, r"building: 20 of 20 steps after \d+ s\n\Z")
        again = self.build("many")
        self.assertEqual((again.returncode, again.stdout), (0, ""))

    def test_a_failed_step_shows_its_error_and_fails_the_build(self):
        result = self.build("broken")
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("cat: missing.cc", result.stdout)
