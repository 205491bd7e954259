"""What generic tools and machines expect of the servers: gRPC health and reflection, and a usable listening address."""

import socket
import subprocess
import unittest
from pathlib import Path

from cluster import BIN, Cluster, await_true, free_port
from rude_client import (DATA, END_HEADERS, HEADERS, PREFACE, SETTINGS, connect, field, header,
                         http2_frame, numbers_of, send_message)

SERVING, NOT_SERVING = 1, 2
REFLECTION = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo"


def first_answer(address: str, method: str, request: bytes) -> bytes:
    """Returns the start of the first response message, or nothing if the call ends without one."""
    headers = b"".join(header(name, value) for name, value in (
        (":method", "POST"), (":scheme", "http"), (":path", method), (":authority", address),
        ("content-type", "application/grpc"), ("te", "trailers")))
    with connect(address) as client, client.makefile("rb") as stream:
        client.sendall(PREFACE + http2_frame(SETTINGS, 0, 0) + http2_frame(HEADERS, END_HEADERS, 1, headers))
        send_message(client, request)
        while True:
            head = stream.read(9)
            payload = stream.read(int.from_bytes(head[:3], "big"))
            if head[3] == DATA:
                return bytes(payload[5:])
            if head[3] == HEADERS and head[4] & 1:  # the end of the stream
                return b""


def health(address: str, service: str = "") -> int | None:
    answer = first_answer(address, "/grpc.health.v1.Health/Check", field(1, service.encode()))
    status: int | None = numbers_of(answer).get(1)
    return status


def is_listened_on(host: str, port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


class StandardServicesTest(unittest.TestCase):
    def test_health_follows_readiness_and_reflection_describes_the_services(self) -> None:
        with Cluster(nodes=1, replicas=1, partitions=1) as cluster:
            node = cluster.node_addresses["node-0"]
            for address in (node, cluster.coordinators):
                await_true(120, lambda: health(address, "ringleader.data.v1.Data") == SERVING, lambda: address)
                self.assertIsNone(health(address, "no.such.Service"))
                self.assertIn(b"ringleader.data.v1.Data", first_answer(address, REFLECTION, field(7, b"")))
                self.assertIn(b"RequestFrame", first_answer(address, REFLECTION, field(4, b"ringleader.data.v1.Data")))
                self.assertIn(b"no such file", first_answer(address, REFLECTION, field(3, b"\xff.proto")))
            cluster.kill("coordinator-0")
            cluster.add_node("node-1")
            host, port = cluster.node_addresses["node-1"].split(":")
            await_true(120, lambda: is_listened_on(host, int(port)), lambda: cluster.log("node-1"))
            self.assertEqual(health(f"{host}:{port}"), NOT_SERVING)

    def test_a_host_name_at_127_0_1_1_is_reachable_at_other_addresses(self) -> None:
        """Needs root: the coordinator gets a mount namespace with its own /etc/hosts, and a network namespace."""
        cluster = Cluster(nodes=0)
        self.addCleanup(cluster.__exit__, None, None, None)
        Path(cluster.directory, "hosts").write_text("127.0.1.1 own-name\n")
        port = free_port()
        cluster.commands["coordinator-0"] = [
            "unshare", "--mount", "--net", "sh", "-c",
            f"ip link set lo up && mount --bind {cluster.directory}/hosts /etc/hosts && exec {BIN}/ring-coordinator "
            f"--data {cluster.directory}/data --coordinators own-name:{port} --insecure"]
        cluster.start("coordinator-0")
        await_true(120, lambda: "admin pages on" in cluster.log("coordinator-0"), lambda: cluster.log("coordinator-0"))
        reached = subprocess.run(["nsenter", "--net", "--target", str(cluster.processes["coordinator-0"].pid),
                                  "bash", "-c", f"exec 3<>/dev/tcp/127.0.0.9/{port}"])
        self.assertEqual(reached.returncode, 0)
