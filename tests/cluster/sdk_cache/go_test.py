"""Runs the conformance suite and the unit tests of the Go plug-in, under the race detector."""

import unittest

from conformance import suite_for
from toolchains import DRIVER_SOURCES, GO_IMPORT, go

globals().update(suite_for("go"))


class UnitTest(unittest.TestCase):
    def test_the_module(self):
        self.assertIn("--- PASS", go("test", "-race", "-v", GO_IMPORT, f"{GO_IMPORT}/internal/agent",
                                     folder=DRIVER_SOURCES / "go"))
