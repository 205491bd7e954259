"""Three members of Debian's etcd on loopback, for comparisons."""

import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

import harness_path  # noqa: F401
from cluster import free_port


class Etcd:
    def __init__(self, reach: Callable[[int], int] = lambda port: port) -> None:
        """`reach` returns the port at which the other members reach a member's port."""
        self.reach = reach

    def __enter__(self) -> "Etcd":
        binary = shutil.which("etcd")
        if binary is None:
            sys.exit("there is no etcd on this machine: apt-get install etcd-server")
        self.directory = tempfile.mkdtemp(prefix="etcd-bench-")
        self.ports = [free_port() for _ in range(3)]
        peers = [free_port() for _ in self.ports]
        advertised = [f"http://127.0.0.1:{self.reach(peer)}" for peer in peers]
        members = ",".join(f"m{i}={url}" for i, url in enumerate(advertised))
        self.endpoints = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.processes = []
        for i, port in enumerate(self.ports):
            with open(f"{self.directory}/m{i}.log", "w") as log:
                self.processes.append(subprocess.Popen(
                    [binary, "--name", f"m{i}", "--data-dir", f"{self.directory}/m{i}",
                     "--listen-client-urls", f"http://127.0.0.1:{port}",
                     "--advertise-client-urls", f"http://127.0.0.1:{port}",
                     "--listen-peer-urls", f"http://127.0.0.1:{peers[i]}",
                     "--initial-advertise-peer-urls", advertised[i],
                     "--initial-cluster", members, "--quota-backend-bytes", str(8 << 30)],
                    stdout=log, stderr=log, stdin=subprocess.DEVNULL))
        self.pids = [process.pid for process in self.processes]
        time.sleep(3)
        return self

    def __exit__(self, *exception: object) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    def target(self) -> list[str]:
        return ["--target", "etcd", "--endpoints", self.endpoints]
