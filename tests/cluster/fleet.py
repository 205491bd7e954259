"""Runs processes of fleet-client (tests/bench/programs/fleet_client.cc) on one table, and collects their reports."""

import collections
import json
import os
import subprocess
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cluster import BIN, Cluster, await_true

KEYS_MAX = 100_000
WAIT_S = 300


class Member:
    def __init__(self, words: list[str], environment: dict[str, str], log: Path) -> None:
        self.log = log
        with log.open("a") as errors:
            self.process: Any = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors,
                                                 env={**os.environ, **environment}, text=True)
        self.totals: collections.Counter[str] = collections.Counter()
        self.write_ms: list[float] = []
        self.collector = threading.Thread(target=self.collect, daemon=True)
        self.collector.start()

    def collect(self) -> None:
        with self.process.stdout as lines:
            for line in lines:
                report = json.loads(line)
                self.write_ms += report.pop("write_ms")
                self.totals = collections.Counter(report)

    def set_rate(self, per_second: float) -> None:
        print(per_second, file=self.process.stdin, flush=True)

    def await_hits(self) -> None:
        before = self.totals["hits"]
        await_true(WAIT_S, lambda: self.totals["hits"] > before, lambda: str(self.totals))

    def end(self) -> int:
        """Makes the program exit normally, and returns its exit code."""
        self.process.stdin.close()
        self.collector.join(WAIT_S)
        return int(self.process.wait(WAIT_S))

    def kill(self) -> None:
        self.process.kill()
        self.end()


class Fleet:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.members: list[Member] = []
        self.versions = Path(cluster.directory, "versions")
        self.versions.write_bytes(bytes(8 * KEYS_MAX))
        cluster.ringctl("table", "create", "fleet", "--key", "id:S")

    def __enter__(self) -> "Fleet":
        return self

    def __exit__(self, *error: object) -> None:
        for member in self.members:
            member.kill()
        assert self.totals()["stale"] == 0, f"some reads were stale: {self.totals()}"

    def add(self, name: str, rate: float, keys: int, clients: int = 1, mode: str = "direct", through: str = "",
            under: Sequence[str] = ()) -> Member:
        """Returns when the clients have connected. `rate` is for all of them together."""
        words = [*under, f"{BIN}/fleet-client", through or self.cluster.coordinators, str(self.versions), str(clients),
                 str(keys), mode]
        member = Member(words, {"RINGLEADER_CLIENT_NAME": name}, Path(self.cluster.directory, f"fleet-{name}.log"))
        self.members.append(member)
        await_true(WAIT_S, lambda: member.totals or member.process.poll() is not None, member.log.read_text, 0.05)
        assert member.totals, member.log.read_text()
        member.set_rate(rate)
        return member

    def totals(self) -> collections.Counter[str]:
        return sum((member.totals for member in self.members), collections.Counter())
