"""Protects the examples of a lock and a watch: with the npm package, and with generated stubs in Java."""

import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import BIN, ROOT, await_true
from one_process import OneProcess
from toolchains import LIST_LIBRARIES, java, maven

WAIT_S = 120


class StubsTest(unittest.TestCase):
    def check(self, *words):
        server = self.enterContext(OneProcess())
        environment = {**os.environ, "RING_COORDINATORS": server.printed["gRPC"]}

        def start(waiters, *command):
            process = self.enterContext(subprocess.Popen(command, cwd=ROOT, env=environment, text=True,
                                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            self.addCleanup(process.kill)
            await_true(WAIT_S, lambda: "holder" in (shown := server.ringctl("locks", "show", "nightly").stdout)
                       and shown.count("waiter") == waiters, lambda: f"{command} has not reached the lock")
            return process

        # The example must call again after the server has noticed the paused waiter before it.
        holder = start(0, f"{BIN}/ringctl", "lock", "nightly", "cat")
        start(1, *words).send_signal(signal.SIGSTOP)
        example = start(2, *words)
        holder.communicate(timeout=WAIT_S)
        printed = example.communicate(timeout=WAIT_S)[0]
        self.assertEqual(example.returncode, 0)
        self.assertRegex(printed, r"^got dark\nwatched dark\nwatched light\nlocked with the token [1-9]\d*\n$")
        self.assertEqual(server.ringctl("kv", "get", "settings", "report").stdout.strip(), "done")
        lock = server.call("GetItem", TableName="ringleader-locks", Key={"name": {"S": "nightly"}}, ConsistentRead=True)
        self.assertNotIn("holder", lock["Item"])

    def test_javascript(self):
        project = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (project / "node_modules").mkdir()
        (project / "node_modules/ringleader").symlink_to(f"{ROOT}/client/javascript")
        self.check("env", f"RINGLEADER_BIN={BIN}", "node",
                   shutil.copy(f"{ROOT}/examples/key-value-javascript/settings.mjs", project))

    def test_java(self):
        folder = Path(ROOT, "examples/key-value-java")
        listed = Path(self.enterContext(tempfile.TemporaryDirectory()), "libraries")
        maven("compile", LIST_LIBRARIES, f"-Dmdep.outputFile={listed}", folder=folder)
        self.check(*java(f"{folder}/target/classes:{listed.read_text()}"), "Settings")
