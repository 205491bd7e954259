"""Runs the linters on the Go and Java of the plug-ins, their drivers and the examples."""

import unittest
from pathlib import Path

from applications import HERE
from cluster import ROOT
from toolchains import DRIVER_SOURCES, go, go_root, java, java_driver, java_libraries, run

GO_MODULES = [Path(ROOT, "client/go"), Path(ROOT, "examples/go"), DRIVER_SOURCES / "go"]
OPEN_LOAD = Path(ROOT, "tests/bench/open_load")


class LintTest(unittest.TestCase):
    def test_go_format(self):
        self.assertEqual(run(go_root() / "bin/gofmt", "-l", *GO_MODULES, HERE / "services/go", OPEN_LOAD), "")

    def test_go_vet(self):
        # With -race, it uses the packages that were compiled for the driver.
        for folder in GO_MODULES[1:]:
            go("vet", "-race", ".", "ringleader.invalid/...", folder=folder)
        go("vet", "-race", ".", folder=OPEN_LOAD)

    def test_javac_has_no_warning(self):
        java_driver()

    def test_checkstyle(self):
        run(*java(java_libraries(HERE / "checkstyle/pom.xml")), "com.puppycrawl.tools.checkstyle.Main", "-c",
            "client/java/checkstyle.xml", "client/java/src", "examples/java/src", "examples/key-value-java/src",
            DRIVER_SOURCES / "java")
