"""The cluster and the shortcuts that the tests of ringctl's repair commands share."""

import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

from cluster import BIN, Cluster, SharedCluster, await_true, free_port

ENDPOINT = f"127.0.0.1:{free_port()}"


def one_node() -> Cluster:
    cluster = Cluster(nodes=1, replicas=1, partitions=2, coordinator_options=("--dynamodb-listen", ENDPOINT))
    backups = Path(cluster.directory, "backups")
    backups.mkdir()
    cluster.commands["coordinator-0"] += ["--backup-location", str(backups), "--name", "first"]
    return cluster


class RepairTest(unittest.TestCase):
    """Runs ringctl in an empty folder. `self.table` is a name that no other test uses."""

    cluster: Any = SharedCluster(one_node)

    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.table = self.id().rsplit(".", 1)[1]

    def start(self, *words: str, environment: dict[str, str] | None = None, **more: Any) -> "subprocess.Popen[str]":
        streams: dict[str, Any] = {name: subprocess.PIPE for name in ("stdin", "stdout", "stderr")}
        process = subprocess.Popen(
            [f"{BIN}/ringctl", "--coordinators", self.cluster.coordinators, *words], text=True,
            env={**os.environ, **self.cluster.client_environment(), **(environment or {})},
            cwd=more.pop("cwd", self.folder), **{**streams, **more})
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def run_to(self, code: int, *words: str, stdin: str = "", **more: Any) -> tuple[str, str]:
        """Checks the exit code, and returns standard output and standard error."""
        process = self.start(*words, **more)
        output, errors = process.communicate(stdin, timeout=300)
        self.assertEqual(process.returncode, code, f"{words}: {output}{errors}")
        return output, errors

    def ok(self, *words: str, **more: Any) -> str:
        return self.run_to(0, *words, **more)[0]

    def refused(self, *words: str, **more: Any) -> str:
        return self.run_to(1, *words, **more)[1]

    def rows(self, *words: str, **more: Any) -> list[Any]:
        return [json.loads(line) for line in self.ok("--output", "json", *words, **more).splitlines()]

    def create(self, items: list[Any], *options: str) -> None:
        """Creates the table with the number `id` as its partition key."""
        self.ok("table", "create", self.table, "--key", "id:N", *options)
        self.ok("import", self.table, stdin="\n".join(map(json.dumps, items)))

    def items(self, table: str = "") -> list[Any]:
        return sorted(self.rows("scan", table or self.table), key=lambda item: (item.get("id"), json.dumps(item)))

    def unfinished(self) -> list[dict[str, str]]:
        """Returns the table's unfinished bulk changes."""
        return [row for row in self.rows("bulk", "list")[0] if row["table"] == self.table]

    def start_changing(self, *words: str, **more: Any) -> "subprocess.Popen[str]":
        """Starts a slow bulk change, and returns once it has changed an item."""
        before = self.items()
        running = self.start(*words, "--yes", "--rate", "20", **more)
        await_true(120, lambda: self.items() != before or running.poll() is not None, lambda: "nothing has changed")
        self.assertIsNone(running.poll())
        return running

    def stop_midway(self, number: int, *words: str, **more: Any) -> str:
        """Ends a bulk change with this signal, and returns its standard error."""
        running = self.start_changing(*words, **more)
        running.send_signal(number)
        errors = running.communicate(timeout=60)[1]
        self.assertEqual(running.returncode, -number)
        return errors
