"""Protects the packages: installed into a new project, they get hits under gunicorn and through mappers.

RING_TEST_ENDPOINT and RING_COORDINATORS select a running cluster, and RING_TEST_DIST finished packages.
"""

import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path

import boto3
from applications import HERE, WAIT_S, create_table, ending, put
from cluster import BIN, ROOT, await_true
from one_process import OneProcess
from suite import conda_package


class InstalledTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.project = shutil.copytree(HERE / "shop", scratch / "my shop")
        cls.environment = {**os.environ, "ENDPOINT": os.environ.get("RING_TEST_ENDPOINT"), "TABLE": "sdk-cache",
                           "RINGLEADER_BIN": "", "RING_ROUTE": ""}
        if not cls.environment["ENDPOINT"]:
            printed = cls.enterClassContext(OneProcess()).printed
            cls.environment.update(ENDPOINT=printed["DynamoDB"], RING_COORDINATORS=printed["gRPC"])
        cls.plain = boto3.client("dynamodb", endpoint_url=cls.environment["ENDPOINT"])
        cls.addClassCleanup(cls.plain.delete_table, TableName=create_table(cls.plain, "sdk-cache"))
        cls.dist = Path(os.environ.get("RING_TEST_DIST", scratch / "dist"))
        if not cls.dist.exists():
            cls.call(f"{ROOT}/deploy/release", "--built", f"{BIN}/..", "--fast", "--output", cls.dist, "wheel", "npm")
        cls.call(sys.executable, "-m", "venv", "--system-site-packages", "--without-pip", "venv")
        cls.call("venv/bin/python", "-m", "pip", "install", "--no-index", *cls.dist.glob("ringleader-*.whl"))

    @classmethod
    def call(cls, *words):
        ended = subprocess.run(words, cwd=cls.project, env=cls.environment, capture_output=True, text=True,
                               timeout=5 * WAIT_S)
        assert ended.returncode == 0, f"{words}:\n{ended.stdout}{ended.stderr}"
        return ended

    def test_gunicorn_workers_share_the_agent_of_their_master(self):
        put(self.plain, "sdk-cache", 0)
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        master = self.enterContext(subprocess.Popen(
            ["venv/bin/python", "-m", "gunicorn", "--preload", "--workers=2", "--max-requests=20", "--timeout=0",
             "--log-level=warning", f"--bind=fd://{listener.fileno()}", "web"],
            cwd=self.project, env=self.environment, pass_fds=[listener.fileno()]))
        self.addCleanup(master.terminate)
        agents = {}

        def have_hits():
            with urllib.request.urlopen("http://%s:%d" % listener.getsockname(), timeout=WAIT_S) as response:
                answer = json.load(response)
            self.assertEqual(answer["value"], value)
            if answer["hits"] and answer["agent_pid"]:
                agents[answer["worker"]] = answer["agent_pid"]
            return len(agents) >= 2 * value

        for value in (1, 2, 3):
            put(self.plain, "sdk-cache", value)
            await_true(WAIT_S, have_hits, lambda: agents, every=0)
        self.assertEqual(len(set(agents.values())), 1)
        with ending(agents.popitem()[1]):
            master.terminate()

    def test_pynamodb(self):
        (package,) = Path(conda_package("pynamodb=6.0", "--no-deps")).rglob("pynamodb/models.py")
        (self.project / "pynamodb").symlink_to(package.parent)
        self.assertEqual(self.call("venv/bin/python", "pynamo.py").stdout, "3\n")

    def test_electrodb(self):
        (self.project.parent / "node_modules").symlink_to(HERE / "node_modules")
        (self.project / "package.json").write_text("{}")
        self.call("npm", "install", "--offline", "--no-audit", *self.dist.glob("ringleader-*-npm-*.tgz"))
        self.assertEqual(self.call("node", "electro.mjs").stdout, "3\n")

    def test_the_portable_wheel_installs_for_macos_and_reads_uncached(self):
        self.call("venv/bin/python", "-m", "pip", "install", "--no-index", "--platform=macosx_14_0_arm64", "--no-deps",
                  "--target=mac", "--find-links", self.dist, "--find-links", self.dist / "portable", "ringleader")
        ended = self.call(sys.executable, "-c", """if True:
            import sys; sys.path.insert(0, "mac")
            import boto3, os, ringleader
            table = boto3.resource("dynamodb", endpoint_url=os.environ["ENDPOINT"]).Table("sdk-cache")
            cache = ringleader.cache(table)
            print([table.get_item(Key={"id": "none"}).get("Item") for _ in "12"], cache.statistics().bypassed)""")
        self.assertEqual((ended.stdout, ended.stderr.count("has no program for")), ("[None, None] 2\n", 1))
