"""Runs the type checker and the linter on the JavaScript of the npm package, of these tests and of the benchmark."""

import subprocess
import unittest

from applications import HERE
from cluster import ROOT


class SourcesTest(unittest.TestCase):
    def check(self, program, *words):
        ended = subprocess.run([HERE / "node_modules/.bin" / program, *words], cwd=ROOT, capture_output=True, text=True)
        self.assertEqual(ended.returncode, 0, ended.stdout + ended.stderr)

    def test_types(self):
        self.check("tsc", "--project", HERE)

    def test_lint(self):
        self.check("oxlint", "--deny-warnings", "client/javascript", "tests/bench/sdk_cache.mjs", *HERE.glob("*.mjs"),
                   HERE / "drivers", HERE / "shop", HERE.parent / "key_value/javascript")
