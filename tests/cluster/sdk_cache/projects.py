"""A new project with the applications of shop/, into which the packages of deploy/release are installed.

RING_TEST_ENDPOINT and RING_COORDINATORS select a running cluster, and RING_TEST_DIST finished packages.
"""

import contextlib
import http.client
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import boto3
from applications import HERE, WAIT_S, create_table
from one_process import OneProcess
from suite import released_files

TABLE = "sdk-cache"


class WebServer:
    def __init__(self, process: subprocess.Popen[bytes], port: int) -> None:
        self.process, self.port = process, port

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=WAIT_S)

    def request(self, method: str, path: str, kept: http.client.HTTPConnection | None = None) -> Any:
        connection = kept or self.connect()
        with contextlib.nullcontext() if kept else contextlib.closing(connection):
            connection.request(method, path)
            response = connection.getresponse()
            body = response.read()
        assert response.status == 200, body
        return json.loads(body)


@contextlib.contextmanager
def web_server(words: list[Any], folder: Path, environment: dict[str, Any]) -> Iterator[WebServer]:
    """`{fd}` in a word stands for the descriptor of the listening socket."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        port = listener.getsockname()[1]
        process = subprocess.Popen([str(word).replace("{fd}", str(listener.fileno())) for word in words], cwd=folder,
                                   env=environment, pass_fds=[listener.fileno()], stdin=subprocess.DEVNULL)
    with process:
        try:
            yield WebServer(process, port)
        finally:
            process.terminate()


def link_modules(folder: Path, *sources: Path) -> None:
    """Lets the programs below the folder import the npm packages of the sources."""
    (folder / "node_modules").mkdir(parents=True)
    for source in sources:
        for package in (source / "node_modules").iterdir():
            with contextlib.suppress(FileExistsError):
                (folder / "node_modules" / package.name).symlink_to(package)


class ProjectTest(unittest.TestCase):
    project: Path
    dist: Path
    environment: dict[str, Any]
    plain: Any

    @classmethod
    def setUpClass(cls) -> None:
        scratch = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.project = shutil.copytree(HERE / "shop", scratch / "my shop")
        cls.environment = {**os.environ, "ENDPOINT": os.environ.get("RING_TEST_ENDPOINT"), "TABLE": TABLE,
                           "RINGLEADER_BIN": "", "RING_ROUTE": ""}
        if not cls.environment["ENDPOINT"]:
            printed = cls.enterClassContext(OneProcess()).printed
            cls.environment.update(ENDPOINT=printed["DynamoDB"], RING_COORDINATORS=printed["gRPC"])
        cls.plain = boto3.client("dynamodb", endpoint_url=cls.environment["ENDPOINT"])
        cls.addClassCleanup(cls.plain.delete_table, TableName=create_table(cls.plain, TABLE))
        cls.dist = released_files("wheel")
        cls.call(sys.executable, "-m", "venv", "--system-site-packages", "--without-pip", "venv")
        cls.call("venv/bin/python", "-m", "pip", "install", "--no-index", *cls.dist.glob("ringleader-*.whl"))
        (cls.project / "package.json").write_text("{}")
        cls.call("npm", "install", "--offline", "--no-audit", *released_files("npm").glob("ringleader-*-npm-*.tgz"))

    @classmethod
    def call(cls, *words: Any, **variables: str) -> subprocess.CompletedProcess[str]:
        ended = subprocess.run(words, cwd=cls.project, env={**cls.environment, **variables}, capture_output=True,
                               text=True, timeout=5 * WAIT_S)
        assert ended.returncode == 0, f"{words}:\n{ended.stdout}{ended.stderr}"
        return ended

    def use_modules(self, *sources: Path) -> None:
        shutil.rmtree(self.project.parent / "node_modules", ignore_errors=True)
        link_modules(self.project.parent, *sources)
