"""Three members of etcd or of NATS on loopback, for comparisons. peers/go.mod has their versions."""

import functools
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

import harness_path  # noqa: F401
from cluster import ROOT, free_port
from toolchains import go

Own = TypeVar("Own", bound="Peer")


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

    def __enter__(self: Own) -> Own:
        program = peers_program()
        self.directory = tempfile.mkdtemp(prefix=f"{self.name}-bench-")
        self.ports = [free_port() for _ in range(3)]
        self.endpoints = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.processes = []
        for i, words in enumerate(self.member_arguments()):
            with open(f"{self.directory}/m{i}.log", "w") as log:
                self.processes.append(subprocess.Popen([program, self.name, *words], stdout=log, stderr=log,
                                                       stdin=subprocess.DEVNULL))
        self.pids = [process.pid for process in self.processes]
        time.sleep(3)
        return self

    def __exit__(self, *exception: object) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    def load_command(self, operation: str, keys: int, outstanding: int, seconds: int, value_bytes: int) -> list[str]:
        """Returns a closed loop through the store's usual client. With 0 seconds, it puts every key once."""
        return [peers_program(), "load", self.name, self.endpoints, operation,
                *map(str, (keys, outstanding, seconds, value_bytes))]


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
