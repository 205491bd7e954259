"""Checks that docs/generate-packages writes each package's reference, at the place that the manual names."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# One call of each package.
CALLS = {"python": "watch_prefix", "go": "WatchPrefix", "javascript": "watchPrefix", "cpp": "WatchPrefix",
         "java": "skipInterceptors"}


class PackagesReferenceTest(unittest.TestCase):
    def test_each_reference_has_its_calls(self) -> None:
        output = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run([ROOT / "docs/generate-packages", "--output", output], check=True, timeout=900)
        entries = re.findall(r"\| `(\w+/[\w.]+)` \|", (ROOT / "docs/reference/packages.md").read_text())
        self.assertEqual([Path(entry).parts[0] for entry in entries], list(CALLS))
        for entry, (package, call) in zip(entries, CALLS.items(), strict=True):
            with self.subTest(package):
                self.assertTrue((output / entry).is_file(), entry)
                pages = [page for page in (output / package).rglob("*") if page.suffix in (".html", ".txt")]
                self.assertTrue(any(call in page.read_text(encoding="utf-8") for page in pages), call)
