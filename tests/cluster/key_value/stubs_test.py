"""Protects the examples that use kv.proto through generated stubs, in JavaScript and Java."""

import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("", "dynamodb", "sdk_cache", "standalone")]
from cluster import ROOT, run_tests  # noqa: E402
from one_process import OneProcess  # noqa: E402
from suite import install_packages  # noqa: E402
from toolchains import LIST_LIBRARIES, java, maven, run  # noqa: E402


class StubsTest(unittest.TestCase):
    def check(self, *words):
        server = self.enterContext(OneProcess())
        printed = run(*words, RING_COORDINATORS=server.printed["gRPC"])
        self.assertRegex(printed, r"^got dark\nwatched dark\nwatched light\nlocked with the token [1-9]\d*\n$")
        self.assertEqual(server.ringctl("kv", "get", "settings", "report").stdout.strip(), "done")
        lock = server.call("GetItem", TableName="ringleader-locks", Key={"name": {"S": "nightly"}}, ConsistentRead=True)
        self.assertNotIn("holder", lock["Item"])

    def test_javascript(self):
        install_packages(f"{ROOT}/examples/key-value-javascript")
        self.check("node", "examples/key-value-javascript/settings.mjs")

    def test_java(self):
        folder = Path(ROOT, "examples/key-value-java")
        listed = Path(self.enterContext(tempfile.TemporaryDirectory()), "libraries")
        maven("compile", LIST_LIBRARIES, f"-Dmdep.outputFile={listed}", folder=folder)
        self.check(*java(f"{folder}/target/classes:{listed.read_text()}"), "Settings")


if __name__ == "__main__":
    run_tests()
