"""Protects the wheel outside the checkout: its stubs, its optional extra, the manual's examples and gunicorn."""

import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path

import bucket_pages
from python_client import PACKAGE, REQUIREMENTS, ROOT, WAIT_S, until

from one_process import OneProcess

APPLICATION = """
import os, ringleader
kv = ringleader.connect(timeout=120, cache=True)
bucket = kv.bucket("web")
watch, lock, kept = bucket.watch("visits"), kv.lock("master", term=60), bucket.keep("master", "up", term=60)

def application(environ, start_response):
    with kv.lock("request"):
        visits = bucket.increment("visits")
    seen = next(state for state in bucket.watch("visits") if state and int(state.value) == visits)
    hits = kv.cache_statistics().hits
    while kv.cache_statistics().hits == hits:
        assert int(bucket.get("visits").value) == visits
    start_response("200 OK", [])
    return [f"{os.getpid()} {int(seen.value)} {lock.is_held()} {bucket.get('master') is not None}".encode()]
"""


class InstalledTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.environment = {**os.environ, "PYTHONPATH": f"{cls.folder}/site:{REQUIREMENTS}"}
        shutil.copytree(PACKAGE, cls.folder / "source", ignore=shutil.ignore_patterns("build", "*.egg-info"))
        cls.call(sys.executable, "-m", "pip", "install", "--no-build-isolation", "--no-index", "--no-deps",
                 "--target", "site", "./source")
        shutil.rmtree(cls.folder / "source")
        shutil.copytree(PACKAGE, cls.folder / "clone/client/python",
                        ignore=shutil.ignore_patterns("build", "*.egg-info"))
        for words in (["init"], ["add", "."],
                      ["-c", "user.name=t", "-c", "user.email=t@invalid", "commit", "-m."]):
            cls.call("git", "-C", "clone", *words)
        cls.call(sys.executable, "-m", "pip", "install", "--no-build-isolation", "--no-index", "--no-deps",
                 "--target", "from-git", f"git+{(cls.folder / 'clone').as_uri()}#subdirectory=client/python")

    @classmethod
    def call(cls, *words, **variables):
        ended = subprocess.run(words, cwd=cls.folder, env={**cls.environment, **variables}, capture_output=True,
                               text=True, timeout=2 * WAIT_S)
        assert ended.returncode == 0, f"{words}:\n{ended.stdout}{ended.stderr}"
        return ended.stdout

    def start_server(self):
        self.server = self.enterContext(OneProcess())
        return {"RING_COORDINATORS": self.server.printed["gRPC"], "AWS_ENDPOINT_URL": self.server.printed["DynamoDB"]}

    def test_the_stubs_match_the_contract(self):
        (self.folder / "fresh").mkdir()
        self.call(PACKAGE / "generate-stubs", "fresh")
        for name in ("kv_pb2.py", "kv_pb2.pyi"):
            fresh, shipped = (self.folder / place / "ringleader/kv/v1" / name for place in ("fresh", "site"))
            self.assertTrue(fresh.read_text() == shipped.read_text(), "run client/python/generate-stubs")

    def test_only_connect_needs_the_extra(self):
        printed = self.call(sys.executable, "-S", "-c", """if True:
            from ringleader import *
            try:
                connect()
            except ImportError as error:
                print(cache.__name__, error)""", PYTHONPATH="site")
        self.assertRegex(printed, r"^cache .*ringleader\[kv\]")

    def test_stubs_of_the_other_contracts_import_beside_the_wheel(self):
        (self.folder / "generated").mkdir()
        contracts = Path(ROOT, "proto")
        self.call("protoc", f"--proto_path={contracts}", "--python_out=generated", *contracts.rglob("*.proto"))
        for order in ("site:generated", "generated:site"):
            printed = self.call(sys.executable, "-c", "import ringleader.aio, ringleader.data.v1.data_pb2 as data;"
                                "print(data.DESCRIPTOR.package)", PYTHONPATH=f"{order}:{REQUIREMENTS}")
            self.assertEqual(printed, "ringleader.data.v1\n")

    def test_the_examples_of_the_manual_run(self):
        pages = [f"exec({page!r}, {{'kv': kv, 'ringleader': ringleader}})" for page in bucket_pages.examples("python")]
        self.assertGreater(len(pages), 5)
        blocks = [bucket_pages.connection("python"), *pages]
        # Debian's boto3 is older than the variable.
        endpoint = ("import boto3, functools, os\n"
                    "boto3.client = functools.partial(boto3.client, endpoint_url=os.environ['AWS_ENDPOINT_URL'])")
        (self.folder / "manual.py").write_text("\n".join([endpoint, *blocks, "print(ringleader.__file__)"]))
        for site in ("site", "from-git"):
            printed = self.call(sys.executable, "manual.py", PYTHONPATH=f"{site}:{REQUIREMENTS}", **self.start_server())
            self.assertEqual(printed.splitlines()[-1], f"{self.folder}/{site}/ringleader/__init__.py")

    def test_the_program_of_the_readme_runs(self):
        program = "".join(re.findall(r"^```python\n(.*?)^```", Path(ROOT, "README.md").read_text(), re.M | re.S))
        program = program.replace("127.0.0.1:7000", self.start_server()["RING_COORDINATORS"])
        self.assertRegex(self.call(sys.executable, "-c", program), r"^b'dark'\n\d+\n$")

    def test_workers_of_gunicorn_use_the_client_of_their_master(self):
        self.check_gunicorn("sync")

    def test_gevent_workers_do_so_although_they_patch_after_the_fork(self):
        self.check_gunicorn("gevent")

    def check_gunicorn(self, kind):
        (self.folder / "web.py").write_text(APPLICATION)
        variables = self.start_server()
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        words = [sys.executable, "-m", "gunicorn", "--preload", "--workers=2", "--max-requests=2",
                 f"--worker-class={kind}", "--log-level=warning",
                 f"--timeout={WAIT_S}", f"--bind=fd://{listener.fileno()}", "web"]
        master = self.enterContext(subprocess.Popen(words, cwd=self.folder, pass_fds=[listener.fileno()],
                                                    env={**self.environment, **variables, "HOME": str(self.folder)}))
        self.addCleanup(master.terminate)
        workers = set()
        for number in range(1, 13):
            with urllib.request.urlopen(f"http://127.0.0.1:{listener.getsockname()[1]}", timeout=WAIT_S) as response:
                worker, *answer = response.read().decode().split()
            self.assertEqual(answer, [str(number), "False", "True"])
            workers.add(worker)
        self.assertGreaterEqual(len(workers), 6 if kind == "sync" else 1)

        def is_held():
            return "holder" in self.server.call("GetItem", TableName="ringleader-locks", ConsistentRead=True,
                                                Key={"name": {"S": "master"}})["Item"]

        self.assertTrue(is_held())
        master.terminate()
        until(lambda: not is_held())
