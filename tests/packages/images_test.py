"""Runs the image ringleader-local of deploy/release from a compose file for DynamoDB Local. It needs root."""

import json
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from compose_cluster import COMPOSE, await_that
from docker_engine import Engine

ROOT = Path(__file__).resolve().parents[2]

HEALTH = {"test": ["CMD-SHELL", "[ $$(curl -sI -o /dev/null -w %{http_code} localhost:8000) == 400 ]"],
          "interval": "1s", "retries": 600}
JAR = "-jar DynamoDBLocal.jar -sharedDb"
DURABLE = {
    "new-folder": {"command": f"-Xmx1g -Djava.library.path=./DynamoDBLocal_lib {JAR} -dbPath ./data",
                   "volumes": ["./new:/home/dynamodblocal/data"]},
    "own-folder": {"entrypoint": f"java {JAR} -dbPath /db", "volumes": ["./own:/db"], "user": "root"},
    "volume": {"command": JAR, "volumes": ["kept:/home/dynamodblocal"], "user": "dynamodblocal"},
    "only-a-volume": {"volumes": ["./alone:/home/dynamodblocal/data"]},
    "declared-volume": {"volumes": ["declared:/var/lib/ringleader"]},
}


class ImagesTest(unittest.TestCase):
    def compose(self, *words):
        return subprocess.check_output([COMPOSE, *words], cwd=self.folder, env=self.engine.environment, text=True)

    def up(self):
        self.compose("up", "-d")
        await_that("all are healthy", lambda: self.engine.docker("ps").count("(healthy)") == len(DURABLE) + 1
                   or self.compose("logs"))

    def test_volumes_java_options_and_health_checks_work_unchanged(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.engine = self.enterContext(Engine(str(ROOT / "build/compose")))
        subprocess.run([ROOT / "deploy/release", "--built", ROOT / "build", "--fast", "--output", self.folder, "image"],
                       env={**self.engine.environment, "PATH": "/usr/bin"}, check=True)
        loaded = self.engine.docker("load", "--input", str(next(self.folder.glob("*-images-*"))))
        shared = {"image": re.search(r"ringleader-local:\S+", loaded)[0], "healthcheck": HEALTH, "network_mode": "none"}
        services = {name: {**shared, **own} for name, own in {**DURABLE, "no-command": {}}.items()}
        volumes = {"kept": {}, "declared": {}}
        (self.folder / "docker-compose.yml").write_text(json.dumps({"services": services, "volumes": volumes}))
        (self.folder / "own").mkdir()
        os.chown(self.folder / "own", 1234, 1234)
        self.up()
        for name in services:
            self.compose("exec", "-T", name, "ringctl", "table", "create", "pets", "--key", "id")
        self.compose("down")
        self.up()
        for name in services:
            self.assertEqual("pets" in self.compose("exec", "-T", name, "ringctl", "table", "list"), name in DURABLE)
        self.assertEqual([(self.folder / name / "node").stat().st_uid for name in ("new", "own")], [1000, 1234])
