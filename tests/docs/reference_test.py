"""Checks that the reference pages match the programs."""

import re
import runpy
import unittest
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]


class ReferenceTest(unittest.TestCase):
    def test_the_generated_pages_are_current(self) -> None:
        pages = runpy.run_path(str(ROOT / "docs" / "generate"))["pages"]()
        self.assertIn("## ringctl table create", pages[ROOT / "docs" / "reference" / "ringctl.md"])
        for path, text in pages.items():
            self.assertEqual(path.read_text(encoding="utf-8"), text, f"{path} is out of date: run docs/generate")

    def test_the_error_kinds_are_those_of_the_library(self) -> None:
        kinds = re.findall(r"^  (k\w+)", (ROOT / "client/include/ringleader/error.h").read_text(), re.M)
        names = re.findall(r'\{"(.*)", absl::StatusCode', (ROOT / "client/calls/error.cc").read_text())
        listed = re.findall(r"^\| `(k\w+)` \| (.*?) \|", (ROOT / "docs/reference/errors.md").read_text(), re.M)
        self.assertIn(("kThrottled", "throttled"), listed)
        self.assertCountEqual(listed, [row for row in zip(kinds, names, strict=True) if row[0] != "kNone"])
