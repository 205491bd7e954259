"""An INCR that a current Redis client resends during an outage of the only node is executed once."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

from cluster import ROOT, Cluster, await_true, free_port
from redis_cluster import Wire
from suite import install_requirements
from toolchains import java, java_libraries

HERE = Path(__file__).resolve().parent
REDIS_PY = "import redis, sys; print(redis.Redis('127.0.0.1', int(sys.argv[1])).incr('counter'))"


class OutageTest(unittest.TestCase):
    def check_executed_once(self, *program, **variables):
        """The program takes the port, and prints the result of its INCR."""
        port = free_port()
        cluster = self.enterContext(Cluster(nodes=1, replicas=1, partitions=1,
                                            coordinator_options=("--redis-listen", f"127.0.0.1:{port}")))
        wire = Wire(port)
        self.addCleanup(wire.close)
        self.assertEqual(wire.call("SET", "counter", "0"), ("+", b"OK"))

        def connections():
            return int(wire.call("INFO", "stats")[1].split(b"total_connections_received:")[1].split()[0])

        cluster.kill("node-0")
        await_true(60, lambda: cluster.ringctl("health", check=False).returncode != 0, lambda: "it is healthy")
        before = connections()
        client = self.enterContext(subprocess.Popen([*program, str(port)], stdout=subprocess.PIPE, text=True,
                                                    env={**os.environ, **variables}))
        self.addCleanup(client.kill)
        await_true(120, lambda: connections() >= before + 3, lambda: "the client has not given up twice", every=0.05)
        cluster.start("node-0")
        self.assertEqual(client.communicate(timeout=120)[0], "1\n")
        self.assertEqual(wire.call("INCR", "counter"), (":", b"2"))

    def test_redis_py(self):
        packages = install_requirements(Path(ROOT, "tests/compose/requirements.txt"))
        self.check_executed_once(sys.executable, "-c", REDIS_PY, PYTHONPATH=packages)

    def test_jedis(self):
        self.check_executed_once(*java(java_libraries(HERE / "jedis/pom.xml")), HERE / "jedis/Increment.java")
