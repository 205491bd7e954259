"""Protects the name of a release: it follows the cluster version, and every package and the manual have it."""

import re
import unittest
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]
PLACES = {"client/python/pyproject.toml": r'(?m)^version = "(.*)"',
          "client/javascript/package.json": r'"version": "(.*)"',
          "deploy/helm/ringleader/Chart.yaml": r"(?m)^(?:version|appVersion): (.*)",
          "CHANGELOG.md": r"\A# Changelog\s+## (.*)",
          "docs/dynamodb-local.md": r"ringleader-local:([\d.]+)",
          "docs/operations/kubernetes.md": r"/ringleader:([\d.]+)"}


def found_in(path, pattern):
    return re.findall(pattern, (ROOT / path).read_text())


class VersionsTest(unittest.TestCase):
    (version,) = found_in("CMakeLists.txt", r"project\(ringleader VERSION (\S+)")

    def test_the_minor_version_is_the_newest_cluster_version(self):
        header = "lib/common/process/cluster_version.h"
        (newest,) = found_in(header, r"uint32_t newest = (\w+);")
        self.assertEqual([self.version.split(".")[1]], found_in(header, rf"{newest} = (\d+);"))

    def test_the_packages_and_the_manual_have_that_version(self):
        for path, pattern in PLACES.items():
            self.assertEqual(set(found_in(path, pattern)), {self.version}, path)
        self.assertIn(self.version, found_in("docs/operations/upgrading.md", r"(?m)^\| `([\d.]+)"))
