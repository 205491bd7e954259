"""A cluster with the table `photos`, and the Node.js handler of trigger_handler.js as the target of its triggers."""

import json
import subprocess
import tempfile
import unittest
import urllib.request
from pathlib import Path
from typing import Any

from cluster import Cluster, await_true, free_port

INVOKE = "/2015-03-31/functions/mirror/invocations"


class TriggerTest(unittest.TestCase):
    def start(self, *more_options: str, **shape: Any) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.log, self.secret = folder / "log", folder / "secret"
        self.log.touch()
        self.secret.write_text("sesame\r\n", encoding="utf-8-sig")  # as Notepad saves it
        port = free_port()
        self.url = f"http://127.0.0.1:{port}"
        script = Path(__file__).parent / "trigger_handler.js"
        handler = subprocess.Popen(["node", str(script), str(port), str(self.log), "sesame"])
        self.addCleanup(handler.wait)
        self.addCleanup(handler.kill)
        options = ["--trigger-targets", f"{self.url}/hooks", "--lambda-endpoint", self.url, *more_options]
        self.cluster = self.enterContext(Cluster(**shape, coordinator_options=options))
        self.ringctl = self.cluster.ringctl
        self.ringctl("table", "create", "photos", "--key", "id:S", "--stream", "new-and-old-images")

    def create(self, name: str, *options: Any, check: bool = True) -> Any:
        target = ["--function", name] if name == "mirror" else ["--url", f"{self.url}/hooks/{name}"]
        return self.ringctl("trigger", "create", name, "--table", "photos", *target, *options, check=check)

    def put(self, **item: Any) -> None:
        self.ringctl("--timeout-ms", "60000", "put", "photos", json.dumps(item))

    def entries(self, path: str) -> list[dict[str, Any]]:
        """Returns each record that the handler has accepted at the path, with the headers and body of its call."""
        lines = [json.loads(line) for line in self.log.read_bytes().split(b"\n")[:-1]]
        return [line for line in lines if line["path"] == path]

    def records(self, path: str) -> list[dict[str, Any]]:
        return [entry["record"] for entry in self.entries(path)]

    def versions(self, path: str) -> list[tuple[str, int]]:
        images = [record["dynamodb"]["NewImage"] for record in self.records(path)]
        return [(image["id"]["S"], int(image["version"]["N"])) for image in images]

    def trigger(self, name: str) -> dict[str, str]:
        rows = json.loads(self.ringctl("--output", "json", "trigger", "list").stdout)
        return dict(next(row for row in rows if row["trigger"] == name))

    def await_versions(self, path: str, expected: list[tuple[str, int]]) -> None:
        await_true(120, lambda: set(self.versions(path)) >= set(expected), lambda: self.ringctl("trigger", "list"))

    def release_held_calls(self) -> None:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{self.url}/release", timeout=60).close()
