"""A cluster with Redis ports, a reference redis-server, and a client that keeps the wire types of replies."""

import contextlib
import os
import socket
import ssl
import subprocess
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import redis  # type: ignore[import]

from cluster import BIN, Cluster, SharedCluster, await_true, free_port
from suite import conda_package

HERE = os.path.dirname(os.path.abspath(__file__))
__all__ = ["BIN", "Cluster", "await_true"]
Reply = tuple[str, Any]


def encode(*words: Any) -> bytes:
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


class Wire:
    """One connection. A reply is its type character and its content."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=120)
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.input = self.socket.makefile("rb")

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def read(self) -> Reply:
        line = self.input.readline()
        if not line:
            raise EOFError("the server has closed the connection")
        kind, text = chr(line[0]), line[1:-2]
        if kind in "$=" and text != b"-1":
            return kind, self.input.read(int(text) + 2)[:-2]
        if kind in "*~%>" and text != b"-1":
            return kind, [self.read() for _ in range(int(text) * (2 if kind == "%" else 1))]
        return (kind, None) if kind in "$*_" else (kind, text)

    def pipeline(self, commands: list[list[Any]]) -> list[Reply]:
        self.socket.sendall(b"".join(encode(*command) for command in commands))
        return [self.read() for _ in commands]

    def call(self, *words: Any) -> Reply:
        return self.pipeline([list(words)])[0]


class RedisCluster(Cluster):
    def __init__(self, coordinators: int = 3, partitions: int = 4) -> None:
        super().__init__(nodes=3, coordinators=coordinators, partitions=partitions)
        self.ports = [free_port() for _ in range(coordinators)]
        for number, port in enumerate(self.ports):
            self.commands[f"coordinator-{number}"] += ["--redis-listen", f"127.0.0.1:{port}",
                                                       "--dynamodb-listen", "none"]


class SlowNode(Cluster):
    def __init__(self, port: int) -> None:
        super().__init__(nodes=1, replicas=1, partitions=2, coordinator_options=("--redis-listen", f"127.0.0.1:{port}"))
        self.faults = Path(self.directory, "faults")
        self.faults.write_bytes(bytes(4))

    def launcher(self, name: str) -> list[str]:
        preload = ["env", f"LD_PRELOAD={BIN}/libdisk_faults.so", f"RING_DISK_FAULTS={self.faults}"]
        return preload if name.startswith("node") else []

    def delay_syncs(self, milliseconds: int) -> None:
        with self.faults.open("r+b") as file:
            file.write(bytes((0, 0, 0, milliseconds // 10)))


class RedisTest(unittest.TestCase):
    """A test on the cluster that all tests share."""

    cluster = SharedCluster(RedisCluster)

    def client(self, gateway: int = 0, **options: Any) -> Any:
        client = redis.Redis("127.0.0.1", self.cluster.ports[gateway], **options)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def wire(self, gateway: int = 0) -> Wire:
        wire = Wire(self.cluster.ports[gateway])
        self.addCleanup(wire.close)
        return wire


def redis_7_4() -> str:
    """Returns the path of the Redis whose version the gateways report, which it installs if necessary."""
    return os.environ.get("REDIS_TEST_SERVER") or conda_package("redis-server=7.4") + "/bin/redis-server"


@contextlib.contextmanager
def reference_server(*options: str, program: str = "redis-server") -> Iterator[int]:
    """Runs a Redis, by default Debian's, on loopback, and yields its port."""
    port = free_port()

    def is_listening() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with tempfile.TemporaryDirectory() as folder:
        command = [program, "--bind", "127.0.0.1", "--port", str(port), "--dir", folder, "--save", "", *options]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, env={**os.environ, "LC_ALL": "C"}) as server:
            try:
                await_true(60, is_listening, lambda: "redis-server does not listen", every=0.05)
                yield port
            finally:
                server.kill()
