"""Protects the promise that no hit is stale: the drivers' reads pass the checker under faults."""

import contextlib
import itertools
import json
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import botocore.exceptions
import sdk
from applications import Application, paused, put, reads_of, value_of
from cluster import BIN
from endpoint import GatewayCluster

from .scenario import Mixin

KEYS = 3


class History(Mixin):
    """Records and checks the reads of several drivers."""

    drivers: tuple[str, ...]
    cluster: Any
    writer: Any

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(GatewayCluster(coordinators=1))
        cls.writer = sdk.client(cls.cluster)

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.table = self.cluster.create_table("id")
        # A caching client's reads are linearizable although they do not ask for it.
        self.reads = json.loads(json.dumps([read for key in range(KEYS) for read in reads_of(self.table, str(key))])
                                .replace('"ConsistentRead": true', '"ConsistentRead": false'))
        self.values = itertools.count(1)
        self.events: list[dict[str, Any]] = []

    def start_readers(self, programs: str | Path = BIN) -> None:
        self.readers = [self.enterContext(Application(driver, self.cluster.url, {"RINGLEADER_BIN": str(programs)},
                                                      coordinators=self.cluster.coordinators, bytesMax=1 << 20))
                        for driver in self.drivers]

    def note(self, client: int, operation: str, key: int, value: Any, called: int, returned: int,
             ok: bool | None = True) -> None:
        self.events.append({"client": client, "caches": operation == "read", "op": operation, "key": key, "ok": ok,
                            "input": value, "output": value, "call_ns": int(called), "return_ns": int(returned)})

    def write_keys(self, rounds: int = 3) -> None:
        for key in list(range(KEYS)) * rounds:
            value, called, ok = next(self.values), time.monotonic_ns(), None
            with contextlib.suppress(botocore.exceptions.ClientError):
                put(self.writer, self.table, value, str(key))
                ok = True
            self.note(len(self.drivers), "write", key, value, called, time.monotonic_ns(), ok)
            time.sleep(0.05)

    @contextlib.contextmanager
    def recording(self) -> Iterator[int]:
        """Yields the agent's pid once every read has had a hit, so that the block has results to make stale."""
        for reader in self.readers:
            for read in self.reads:
                reader.await_hit(read)
        agent = self.readers[0].agent_pid()
        for reader in self.readers:
            reader.ask("record", self.reads)
        yield agent
        self.write_keys()
        for client, reader in enumerate(self.readers):
            for number, called, result, returned in reader.exchange(""):
                if not isinstance(result, str):
                    self.note(client, "read", number // 3, value_of(result), called, returned)

    def check(self, client: int | None) -> subprocess.CompletedProcess[str]:
        """Runs the checker on the writes and on the reads of one client, or of all."""
        events = [each for each in self.events if each["op"] == "write" or client in (None, each["client"])]
        (self.folder / "history").write_text("".join(json.dumps(event) + "\n" for event in events))
        return subprocess.run([f"{BIN}/ring-history", "--check", self.folder / "history"], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def overfill_the_agent(self) -> None:
        """Passes more keys through the readers' agent than its board has slots."""
        with Application("python", self.cluster.url, coordinators=self.cluster.coordinators, bytesMax=1 << 20) as other:
            for batch in range(2000):
                keys = [{"id": {"S": f"{batch}-{number}"}} for number in range(100)]
                for _ in range(3):
                    other.read(("BatchGetItem", {"RequestItems": {self.table: {"Keys": keys}}}))
                if batch % 10 == 9:
                    self.write_keys(rounds=1)
                    if other.agent_metric("evicted_total") > 8192:
                        return
        self.fail("the agent evicts too little")


class Linearizable(History):
    def test_reads_are_linearizable_under_faults(self) -> None:
        self.start_readers()
        with self.recording():
            self.overfill_the_agent()
        with self.recording() as agent, paused(agent):
            self.write_keys()
        with self.recording() as agent:
            os.kill(agent, signal.SIGKILL)
        with self.recording(), contextlib.ExitStack() as stack:
            for reader in self.readers:
                stack.enter_context(paused(reader.process.pid))
            self.write_keys()
        for node in ("node-0", "node-1"):
            with self.recording():
                self.cluster.kill(node)
                self.write_keys()
                self.cluster.start(node)
            self.cluster.await_health(120)
        # The other two have just lost their leaderships.
        with self.recording(), paused(self.cluster.processes["node-2"].pid):
            self.write_keys()
        checked = self.check(None)
        self.assertEqual(checked.returncode, 0, checked.stdout)
        print(f"{len(self.events)} operations, hits: {[reader.statistics['hits'] for reader in self.readers]}", end=" ")
