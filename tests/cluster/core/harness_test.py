"""Protects the harness: a crashed server or a missing fault fails the test, and suites can run side by side."""

import contextlib
import os
import resource
import signal
import subprocess
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import patch

from cluster import BIN, ROOT, Cluster, SharedCluster
from suite import conda_package

MADE_TESTS = """
import unittest
import cluster

class MadeTest(unittest.TestCase):
    shared = cluster.SharedCluster(lambda: cluster.Cluster(nodes=1, replicas=1, partitions=1))
    def test_fails(self): self.assertIsNone(self.shared)
    def test_fails_not(self): pass
    def test_long(self): pass
    test_long.is_in_depth = True
"""


class HarnessTest(unittest.TestCase):
    def test_an_aborted_server_fails_the_test_even_if_it_is_restarted(self):
        for restarts in (False, True):
            with self.assertRaisesRegex(AssertionError, "node-0 crashed"), Cluster(nodes=1, replicas=1) as cluster:
                node = cluster.processes["node-0"]
                resource.prlimit(node.pid, resource.RLIMIT_CORE, (0, 0))
                node.send_signal(signal.SIGABRT)
                node.wait()
                if restarts:
                    cluster.start("node-0")

    def test_a_missing_preloaded_library_fails_the_test(self):
        cluster = Cluster(nodes=1, replicas=1)
        cluster.launcher = lambda _: ["env", f"LD_PRELOAD={BIN}/libmissing.so"]
        with self.assertRaisesRegex(AssertionError, "cannot preload .*libmissing.so"), cluster:
            pass

    def test_suites_that_start_together_install_a_package_once(self):
        def install(words, **_):
            os.makedirs(words[words.index("-p") + 1], exist_ok=True)
            time.sleep(0.5)

        folder = self.enterContext(tempfile.TemporaryDirectory())
        with (patch("suite.BIN", f"{folder}/bin"), patch("shutil.which"),
              patch("subprocess.run", side_effect=install) as run, ThreadPoolExecutor(3) as pool):
            self.assertEqual(set(pool.map(conda_package, ["made=1"] * 3)), {f"{folder}/made-1"})
        run.assert_called_once()

    def test_threads_that_first_use_a_shared_cluster_together_get_the_same_one(self):
        def create():
            time.sleep(0.1)
            return contextlib.nullcontext(object())

        holder = type("Holder", (), {"cluster": SharedCluster(create)})
        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(len(set(pool.map(lambda _: holder.cluster, range(4)))), 1)

    def test_a_failure_shows_the_logs_and_the_command_that_repeats_only_it(self):
        module = Path(self.enterContext(tempfile.TemporaryDirectory()), "made_test.py")
        module.write_text(MADE_TESTS)

        def run(*words):
            return subprocess.run(words, cwd=ROOT, capture_output=True, text=True).stdout.splitlines()

        *_, repetition, count = printed = run("tests/one", module, "--part", "main")
        self.assertEqual(count, "1 passed, 1 failed")
        self.assertIn("--- coordinator-0: the end of its log", printed)
        self.assertEqual(run("sh", "-c", repetition.removeprefix("To repeat: "))[-1], "0 passed, 1 failed")
        self.assertEqual(run("tests/one", module, "--part", "depth")[-1], "1 passed, 0 failed")
