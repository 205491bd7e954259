"""Protects the Go module's builds without cgo, with its oldest SDK and for other systems, and runs staticcheck."""

import unittest

from go_java_lint_test import GO_MODULES, KEY_VALUE
from toolchains import go


class PortabilityTest(unittest.TestCase):
    def test_it_builds_for_other_systems(self):
        for system, architecture in (("linux", "arm64"), ("darwin", "arm64"), ("windows", "amd64")):
            go("build", "./...", folder=GO_MODULES[0], GOOS=system, GOARCH=architecture)

    def test_staticcheck(self):
        for folder in GO_MODULES + KEY_VALUE:
            go("run", "honnef.co/go/tools/cmd/staticcheck@v0.8.2", "./...", folder=folder)
