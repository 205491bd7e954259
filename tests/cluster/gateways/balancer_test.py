"""Protects that clients behind HAProxy read nothing stale and lose no write while gateways die, stop and start."""

import concurrent.futures
import contextlib
import re
import shutil
import socket
import subprocess
import threading
import unittest
from collections.abc import Callable, Iterator
from pathlib import Path

import botocore.exceptions
import redis  # type: ignore[import]

from cluster import ROOT, Cluster, await_true, free_port
from gateway_process import Gateway, aws_client, create_table

KEY = {"id": {"S": "counter"}}


@contextlib.contextmanager
def haproxy(cluster: Cluster, gateways: list[Gateway]) -> Iterator[tuple[int, int]]:
    """Runs the shipped configuration with these gateways on loopback. Yields its DynamoDB and Redis ports."""
    text = Path(ROOT, "deploy/haproxy/haproxy.cfg").read_text()
    text = re.sub(r"^resolvers .*?\n\n", "", text, flags=re.M | re.S).replace("maxconn 20000", "maxconn 200")
    ports = free_port(), free_port()
    checks = [cluster.admin_address(each.name).split(":")[1] for each in gateways]
    for port, protocol in zip(ports, ("dynamodb_port", "redis_port")):
        lines = [f"  bind 127.0.0.1:{port}\n"]
        lines += [f"  server {each.name} 127.0.0.1:{getattr(each, protocol)} port {check}\n"
                  for each, check in zip(gateways, checks)]
        text, found = re.subn(r"  bind :\d+\n  server-template .*\n", "".join(lines), text, count=1)
        assert found == 1, "haproxy.cfg has no further listener"
    Path(cluster.directory, "haproxy.cfg").write_text(text)
    shutil.copy(Path(ROOT, "deploy/haproxy/after-reload.lua"), cluster.directory)
    cluster.commands["haproxy"] = ["/usr/sbin/haproxy", "-db", "-f", f"{cluster.directory}/haproxy.cfg"]
    subprocess.run([*cluster.commands["haproxy"], "-c", "-q"], check=True)
    cluster.start("haproxy")
    yield ports


def is_explained(error: Exception) -> bool:
    """Returns whether a gateway's end or start can cause the error."""
    if isinstance(error, botocore.exceptions.ClientError):
        return bool(error.response["ResponseMetadata"]["HTTPStatusCode"] >= 500)
    if isinstance(error, redis.ResponseError):
        return str(error).startswith("TRYAGAIN") or "may or may not" in str(error)
    return isinstance(error, (botocore.exceptions.ConnectionError, botocore.exceptions.HTTPClientError,
                              redis.ConnectionError))


class Counter:
    """One writer increments a counter, and readers on connections of their own check every value that they get."""

    def __init__(self, connect: Callable[[], tuple[Callable[[], int], Callable[[], int]]]) -> None:
        self.connect = connect  # returns the functions that increment and read
        self.acknowledged = 0  # the highest value that an increment returned
        self.sent = self.writes = self.reads = 0

    def write(self, stop: threading.Event) -> None:
        increment, _ = self.connect()
        while not stop.wait(0.05):
            self.sent += 1
            with explained_errors():
                value = increment()
                assert self.acknowledged < value <= self.sent, f"{value} after {self.acknowledged} of {self.sent}"
                self.acknowledged = value
                self.writes += 1

    def read(self, stop: threading.Event) -> None:
        _, read = self.connect()
        last = 0
        while not stop.wait(0.01):
            least = max(last, self.acknowledged)
            with explained_errors():
                last = read()
                assert least <= last <= self.sent, f"read {last} after {least}, with {self.sent} increments sent"
                self.reads += 1


@contextlib.contextmanager
def explained_errors() -> Iterator[None]:
    try:
        yield
    except Exception as error:
        if not is_explained(error):
            raise


def dynamodb_counter(port: int) -> tuple[Callable[[], int], Callable[[], int]]:
    client = aws_client(port)
    return (lambda: int(client.update_item(TableName="things", Key=KEY, UpdateExpression="ADD n :one",
                                           ExpressionAttributeValues={":one": {"N": "1"}},
                                           ReturnValues="ALL_NEW")["Attributes"]["n"]["N"]),
            lambda: int(client.get_item(TableName="things", Key=KEY, ConsistentRead=True)
                        .get("Item", {"n": {"N": "0"}})["n"]["N"]))


def redis_counter(port: int) -> tuple[Callable[[], int], Callable[[], int]]:
    client = redis.Redis("127.0.0.1", port)
    return lambda: int(client.incr("counter")), lambda: int(client.get("counter") or 0)


class BalancerTest(unittest.TestCase):
    def test_gateways_die_stop_and_start_under_load(self) -> None:
        cluster = Cluster(nodes=1, partitions=2, replicas=1, node_options=["--client-lease-term-ms", "1000"])
        with cluster, concurrent.futures.ThreadPoolExecutor(8) as pool:
            first, second, third = gateways = [Gateway(cluster, f"gateway-{number}", "--stop-delay-s", "2")
                                               for number in range(3)]
            create_table(aws_client(first.start().dynamodb_port), "things")
            second.start()
            dynamodb_port, redis_port = self.enterContext(haproxy(cluster, gateways))
            counters = [Counter(lambda: dynamodb_counter(dynamodb_port)), Counter(lambda: redis_counter(redis_port))]
            stop = threading.Event()
            running = [pool.submit(job, stop) for each in counters for job in (each.write, *[each.read] * 3)]

            def await_progress() -> None:
                goals = [(each.writes + 10, each.reads + 50) for each in counters]
                await_true(120, lambda: any(job.done() for job in running) or all(
                    each.writes >= writes and each.reads >= reads for each, (writes, reads) in zip(counters, goals)),
                    lambda: "the clients make no progress", every=0.05)

            try:
                await_progress()
                for step in (lambda: cluster.kill(first.name), third.start, lambda: cluster.terminate(second.name),
                             first.start, lambda: cluster.kill(third.name)):
                    step()
                    await_progress()
                # Without cached reads, the test would not show that a dead gateway's leases are waited out.
                await_true(120, lambda: cluster.metric(first.name, 'ringleader_gateway_cache_reads_total{result="hit"')
                           > 0, lambda: "no read came from a cache")
            finally:
                stop.set()
            for job in running:
                job.result()
            for counter in counters:
                self.assertIn(counter.connect()[1](), range(counter.acknowledged, counter.sent + 1))

    def test_an_orderly_stop_keeps_its_connections_and_a_hang_closes_them(self) -> None:
        with Cluster(nodes=1, partitions=1, replicas=1) as cluster:
            stopping, other = gateways = [Gateway(cluster, f"gateway-{number}", "--stop-delay-s", "600")
                                          for number in range(2)]
            stopping.start()
            _, port = self.enterContext(haproxy(cluster, gateways))

            def await_log(text: str) -> None:
                await_true(120, lambda: text in cluster.log("haproxy", 100), lambda: cluster.log("haproxy"), every=0.05)

            await_log(f"redis/{other.name} is DOWN")
            with socket.create_connection(("127.0.0.1", port), timeout=120) as connection:
                connection.sendall(b"PING\r\n")
                self.assertEqual(connection.recv(100), b"+PONG\r\n")
                cluster.processes[stopping.name].terminate()
                await_log(f"redis/{stopping.name} is stopping")
                connection.sendall(b"PING\r\n")
                self.assertEqual(connection.recv(100), b"+PONG\r\n")
                self.assertEqual(cluster.page(stopping.name, "/readyz/data")[0], 503)
                cluster.pause(stopping.name)
                with contextlib.suppress(ConnectionResetError):
                    self.assertEqual(connection.recv(100), b"")
