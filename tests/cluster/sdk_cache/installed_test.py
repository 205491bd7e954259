"""Protects the packages: installed into a new project, they get hits under gunicorn and through mappers."""

import json
import socket
import subprocess
import sys
import urllib.request
from pathlib import Path

import projects
from applications import HERE, WAIT_S, ending, put
from cluster import await_true
from suite import conda_package


class InstalledTest(projects.ProjectTest):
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
        self.use_modules(HERE)
        self.assertEqual(self.call("node", "electro.mjs").stdout, "3\n")

    def test_the_first_call_does_not_wait_for_a_busy_worker_thread(self):
        self.use_modules(HERE)
        self.assertEqual(self.call("node", "threads.mjs").stdout, "hit\n")

    def test_the_portable_wheel_installs_for_macos_and_reads_uncached(self):
        self.call("venv/bin/python", "-m", "pip", "install", "--no-index", "--platform=macosx_14_0_arm64", "--no-deps",
                  "--target=mac", "--find-links", self.dist, "--find-links", self.dist / "portable", "ringleader")
        ended = self.call(sys.executable, "-c", """if True:
            import sys; sys.path.insert(0, "mac")
            import boto3, os, ringleader
            os.environ["PATH"] = ""  # a Mac has no Linux program there either
            table = boto3.resource("dynamodb", endpoint_url=os.environ["ENDPOINT"]).Table("sdk-cache")
            cache = ringleader.cache(table)
            print([table.get_item(Key={"id": "none"}).get("Item") for _ in "12"], cache.statistics().bypassed)""")
        self.assertEqual((ended.stdout, ended.stderr.count("has no program for")), ("[None, None] 2\n", 1))
