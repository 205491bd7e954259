"""Checks that the reference pages match the programs."""

import re
import runpy
import subprocess
import unittest
from pathlib import Path

from cluster import BIN

ROOT = Path(__file__).resolve().parents[2]


class ReferenceTest(unittest.TestCase):
    def test_the_generated_pages_are_current(self) -> None:
        pages = runpy.run_path(str(ROOT / "docs" / "generate"))["pages"]()
        self.assertIn("## ringctl table create", pages[ROOT / "docs" / "reference" / "ringctl.md"])
        for path, text in pages.items():
            self.assertEqual(path.read_text(encoding="utf-8"), text, f"{path} is out of date: run docs/generate")

    def test_the_standalone_program_takes_the_folder_above_those_of_the_roles(self) -> None:
        shown = subprocess.run([f"{BIN}/ringleader", "start", "--help"], capture_output=True, text=True, check=True)
        self.assertIn("The folder DIR of `ringctl security init DIR`", " ".join(shown.stdout.split()))

    def test_no_example_has_a_password_among_its_arguments(self) -> None:
        for page in (ROOT / "docs").rglob("*.md"):
            self.assertNotRegex(page.read_text(encoding="utf-8"), r"--(from|gateway) rediss?://\S*:\S*@", page)

    def test_the_error_kinds_are_those_of_the_library(self) -> None:
        kinds = re.findall(r"^  (k\w+)", (ROOT / "client/include/ringleader/error.h").read_text(), re.M)
        names = re.findall(r'\{"(.*)", absl::StatusCode', (ROOT / "client/calls/error.cc").read_text())
        listed = re.findall(r"^\| `(k\w+)` \| (.*?) \|", (ROOT / "docs/reference/errors.md").read_text(), re.M)
        self.assertIn(("kThrottled", "throttled"), listed)
        self.assertCountEqual(listed, [row for row in zip(kinds, names, strict=True) if row[0] != "kNone"])
