"""Runs the linters on the Go and Java of the plug-ins, their drivers and the examples."""

import unittest
from pathlib import Path

from applications import HERE
from cluster import ROOT
from toolchains import DRIVER_SOURCES, GO_IMPORT, go, go_root, java, java_driver, java_libraries, run

GO_MODULES = [Path(ROOT, "client/go"), Path(ROOT, "examples/go"), DRIVER_SOURCES / "go"]
# tests/cluster/key_value/go_client_test.py vets these, which need gRPC.
KEY_VALUE = [Path(ROOT, "examples/scheduler"), Path(ROOT, "tests/cluster/key_value/go")]
OPEN_LOAD = Path(ROOT, "tests/bench/open_load")


class LintTest(unittest.TestCase):
    def test_go_format(self):
        folders = [*GO_MODULES, *KEY_VALUE, HERE / "services/go", OPEN_LOAD]
        self.assertEqual(run(go_root() / "bin/gofmt", "-l", *folders), "")

    def test_go_vet(self):
        # With -race, it uses the packages that were compiled for the driver.
        for folder in GO_MODULES[1:]:
            go("vet", "-race", ".", GO_IMPORT, f"{GO_IMPORT}/internal/agent", folder=folder)
        go("vet", "-race", ".", folder=OPEN_LOAD)

    def test_javac_has_no_warning(self):
        java_driver()

    def test_checkstyle(self):
        run(*java(java_libraries(HERE / "checkstyle/pom.xml")), "com.puppycrawl.tools.checkstyle.Main", "-c",
            "client/java/checkstyle.xml", "client/java/src", "examples/java/src", "examples/key-value-java/src",
            DRIVER_SOURCES / "java")
