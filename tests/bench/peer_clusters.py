"""Three members of etcd, NATS or Oxia on loopback, for comparisons. peers/go.mod has the versions of the first two."""

import functools
import json
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple, TypeVar

import harness_path  # noqa: F401
from cluster import ROOT, free_port
from toolchains import go

Own = TypeVar("Own", bound="Peer")


class Load(NamedTuple):
    operation: str
    keys: int
    outstanding: int
    seconds: int  # 0: it puts every key once
    value_bytes: int


@functools.cache
def peers_program(subfolder: str = "") -> str:
    """Builds the program in peers/, or in a folder below it."""
    folder = Path(__file__).with_name("peers") / subfolder
    program = f"{ROOT}/build/{folder.name}"
    go("build", "-o", program, ".", folder=folder)
    return program


class Peer:
    name = ""

    def member_arguments(self) -> list[list[str]]:
        raise NotImplementedError

    def program(self) -> list[str]:
        return [peers_program(), self.name]

    def __enter__(self: Own) -> Own:
        program = self.program()
        self.directory = tempfile.mkdtemp(prefix=f"{self.name}-bench-")
        self.ports = [free_port() for _ in range(3)]
        self.endpoints = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.processes = []
        for i, words in enumerate(self.member_arguments()):
            with open(f"{self.directory}/m{i}.log", "w") as log:
                self.processes.append(subprocess.Popen([*program, *words], stdout=log, stderr=log, cwd=self.directory,
                                                       stdin=subprocess.DEVNULL))
        self.pids = [process.pid for process in self.processes]
        time.sleep(3)
        return self

    def __exit__(self, *exception: object) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    def load_commands(self, load: Load) -> list[list[str]]:
        """Returns closed loops through the store's usual client, of which the fastest counts."""
        return [[peers_program(), "load", self.name, self.endpoints, *map(str, load)]]


class Etcd(Peer):
    name = "etcd"

    def __init__(self, reach: Callable[[int], int] = lambda port: port) -> None:
        """`reach` returns the port at which the other members reach a member's port."""
        self.reach = reach

    def member_arguments(self) -> list[list[str]]:
        peers = [free_port() for _ in self.ports]
        advertised = [f"http://127.0.0.1:{self.reach(peer)}" for peer in peers]
        members = ",".join(f"m{i}={url}" for i, url in enumerate(advertised))
        return [["--name", f"m{i}", "--data-dir", f"{self.directory}/m{i}",
                 "--listen-client-urls", f"http://127.0.0.1:{port}",
                 "--advertise-client-urls", f"http://127.0.0.1:{port}",
                 "--listen-peer-urls", f"http://127.0.0.1:{peers[i]}", "--initial-advertise-peer-urls", advertised[i],
                 "--initial-cluster", members, "--quota-backend-bytes", str(8 << 30)]
                for i, port in enumerate(self.ports)]

    def target(self) -> list[str]:
        return ["--target", "etcd", "--endpoints", self.endpoints]


class Nats(Peer):
    """Its bucket has three replicas, each of which syncs every write."""

    name = "nats"

    def member_arguments(self) -> list[list[str]]:
        peers = [free_port() for _ in self.ports]
        routes = ", ".join(f'"nats://127.0.0.1:{peer}"' for peer in peers)
        for i, port in enumerate(self.ports):
            Path(f"{self.directory}/m{i}.conf").write_text(
                f'server_name: m{i}\nlisten: "127.0.0.1:{port}"\n'
                f'jetstream {{store_dir: "{self.directory}/m{i}", sync_interval: always}}\n'
                f'cluster {{name: bench, listen: "127.0.0.1:{peers[i]}", routes: [{routes}]}}\n')
        return [[f"{self.directory}/m{i}.conf"] for i in range(len(self.ports))]


class Oxia(Peer):
    """Three data servers and a coordinator of release 0.18. README.md describes the two programs."""

    name = "oxia"
    # Its client batches only with a delay, and the best one depends on the load.
    DELAYS_US = (0, 50, 1000)

    def __init__(self, server: str, load: str, shards: int) -> None:
        self.server, self.load, self.shards = server, load, shards

    def program(self) -> list[str]:
        return [self.server]

    def member_arguments(self) -> list[list[str]]:
        def address() -> str:
            return f"127.0.0.1:{free_port()}"

        servers = [{"public": public, "internal": address()} for public in self.endpoints.split(",")]
        Path(f"{self.directory}/cluster.yaml").write_text(json.dumps({"servers": servers, "namespaces": [
            {"name": "default", "initialShardCount": self.shards, "replicationFactor": 3}]}))
        Path(f"{self.directory}/coordinator.yaml").write_text(json.dumps({
            "server": {"public": {"bindAddress": address()}, "internal": {"bindAddress": address()}},
            "metadata": {"providerName": "file", "file": {"dir": self.directory, "configName": "cluster.yaml"}},
            "observability": {"metric": {"bindAddress": address()}}}))
        return [*(["server", "-p", each["public"], "-i", each["internal"], "-m", address(), "--wal-dir", f"wal{i}",
                   "--data-dir", f"data{i}"] for i, each in enumerate(servers)),
                ["coordinator", "--sconfig", "coordinator.yaml"]]

    def load_commands(self, load: Load) -> list[list[str]]:
        # That program chooses its keys at random, so a few seconds fill nearly all of the default number.
        loads = [(load, delay) for delay in self.DELAYS_US] if load.seconds else [(load._replace(seconds=5), 1000)]
        return [[self.load, self.endpoints.split(",")[0], *map(str, each), str(delay)] for each, delay in loads]
