"""Protects the harness: a crashed server or a missing fault fails the test, and suites can run side by side."""

import os
import resource
import signal
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import patch

from cluster import BIN, Cluster
from suite import conda_package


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
