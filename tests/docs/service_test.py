"""Runs the test files that the manual shows in Python and JavaScript. go_client_test.py runs the one in Go."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from bucket_pages import files
from cluster import BIN
from python_client import PACKAGE, REQUIREMENTS


class ServiceTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_files(self, page: str, language: str, *command: str) -> str:
        for name, text in files(page, language).items():
            (self.folder / name).write_text(text)
        environment = {**os.environ, "PYTHONPATH": f"{PACKAGE}:{REQUIREMENTS}", "RINGLEADER_BIN": str(BIN),
                       "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONDONTWRITEBYTECODE": "1"}
        result = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True, text=True, timeout=300)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def pytest(self, page: str) -> str:
        """An exception in a worker's thread is only a warning by default."""
        return self.run_files(page, "python", sys.executable, "-m", "pytest", "-p", "ringleader.pytest_plugin",
                              "-W", "error::pytest.PytestUnhandledThreadExceptionWarning")

    def test_the_first_service_passes_its_test(self) -> None:
        self.assertIn("1 passed", self.pytest("first-service.md"))

    def test_the_python_test_passes(self) -> None:
        self.assertIn("1 passed", self.pytest("buckets/tests.md"))

    def test_the_javascript_test_passes(self) -> None:
        (self.folder / "node_modules").mkdir()
        (self.folder / "node_modules/ringleader").symlink_to(PACKAGE.parent / "javascript")
        self.assertRegex(self.run_files("buckets/tests.md", "js", "node", "settings.test.mjs"), r"(?m) pass 1$")
