"""The nemesis's load through the current AWS SDKs at their default retries, with and without the cache.

The drivers of ../sdk_cache/ reach the gateways through a balancer that also cuts connections and delays requests. Each
call is one operation of the checked history, however many attempts it takes. Each counter also collects the names of
its calls in a set, so it must equal the size of that set even if some calls have no known outcome.
"""

import collections
import contextlib
import itertools
import json
import random
import socket
import socketserver
import subprocess
import threading
import time
import traceback
from pathlib import Path
from typing import Any

from applications import DRIVERS, Application
from cluster import BIN, Cluster
from nemesis_gateways import Json, Ports, number

SDKS = ("python-current", "javascript-current", "go", "java")
TABLE = "sdks"
# The share of requests whose connection is cut, half of them before a gateway gets the request.
CUT_SHARE = 0.06
LATE_SECONDS_MAX = 2
CALLS_PER_COUNTER = 150
PADDING = "x" * 5000


def prepare_sdks() -> None:
    """Installs and builds the drivers, which needs the package registries."""
    for name in SDKS:
        DRIVERS[name].prepare()


def read_message(stream: Any) -> bytes:
    """Returns one HTTP message, or nothing at the end of the stream."""
    head = b"".join(itertools.takewhile(lambda line: line not in (b"\r\n", b"\n"), stream))
    length = sum(int(line[15:]) for line in head.lower().splitlines() if line.startswith(b"content-length:"))
    return head and head + b"\r\n" + stream.read(length)


class Balancer(socketserver.ThreadingTCPServer):
    daemon_threads = True

    class Handler(socketserver.StreamRequestHandler):
        server: "Balancer"

        def handle(self) -> None:
            with contextlib.suppress(OSError), self.server.connect() as gateway, gateway.makefile("rb") as responses:
                while request := read_message(self.rfile):
                    chance = random.random()
                    if chance < CUT_SHARE:
                        self.server.cuts += 1
                    if chance < CUT_SHARE / 2:
                        self.connection.shutdown(socket.SHUT_RDWR)
                        time.sleep(random.uniform(0, LATE_SECONDS_MAX))
                    gateway.sendall(request)
                    if not (response := read_message(responses)) or chance < CUT_SHARE:
                        return
                    self.connection.sendall(response)

    def __init__(self, gateways: list[str], host: str) -> None:
        super().__init__((host, 0), Balancer.Handler)
        self.gateways, self.cuts = gateways, 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def connect(self) -> socket.socket:
        for address in random.sample(self.gateways, len(self.gateways)):
            with contextlib.suppress(OSError):
                host, port = address.split(":")
                gateway = socket.create_connection((host, int(port)), 1)
                gateway.settimeout(15)
                return gateway
        raise ConnectionRefusedError


class SdkLoad:
    """Runs on threads of its own from its construction until finish()."""

    def __init__(self, cluster: Cluster, ports: Ports) -> None:
        self.cluster, self.ports, self.balancer = cluster, ports, Balancer(ports.dynamodb, "127.0.0.1")
        self.stopped = threading.Event()
        self.failures: list[str] = []
        self.events: list[Json] = []
        self.counts: collections.Counter[str] = collections.Counter()
        self.names = itertools.count()
        self.created: list[str] = []
        cluster.ringctl("table", "create", TABLE, "--key", "id:S")
        self.threads = [threading.Thread(target=self.run, args=(client, *kind), daemon=True)
                        for client, kind in enumerate(itertools.product(SDKS, (False, True)))]
        for thread in self.threads:
            thread.start()

    def run(self, client: int, sdk: str, caches: bool) -> None:
        try:
            with Application(sdk, f"http://127.0.0.1:{self.balancer.server_address[1]}",
                             coordinators=self.cluster.coordinators) as application:
                if not caches:
                    application.ask("close")
                while not self.stopped.wait(0.1):
                    self.step(application, {"client": client, "caches": caches})
                    self.counts[f"{sdk}{' with the cache' * caches}"] += 1
                self.counts["hits"] += application.statistics["hits"]
        except Exception:
            self.failures.append(traceback.format_exc())

    def step(self, application: Application, event: Json) -> None:
        def call(op: str, operation: str, member: str, **request: Any) -> None:
            called = time.monotonic_ns()
            result = application.ask("call", operation, {"TableName": TABLE, "Key": key, **request})
            is_known = isinstance(result, dict)
            self.events.append({**event, "op": op, "key": counter, "input": 1, "ok": is_known or None,
                                "output": number(result.get(member, {}), "n") if is_known else 0, "call_ns": called,
                                "return_ns": time.monotonic_ns()})

        name = next(self.names)
        counter = name // CALLS_PER_COUNTER
        key = {"id": {"S": str(counter)}}
        call("add", "UpdateItem", "Attributes", ReturnValues="ALL_NEW",
             UpdateExpression="ADD n :one, calls :name SET padding = :padding",
             ExpressionAttributeValues={":one": {"N": "1"}, ":name": {"SS": [str(name)]}, ":padding": {"S": PADDING}})
        call("read", "GetItem", "Item", **({} if event["caches"] else {"ConsistentRead": True}))
        new = {"id": {"S": f"new-{event['client']}"}}
        application.ask("call", "GetItem", {"TableName": TABLE, "Key": new})  # It never changes, and so has hits.
        result = application.ask("call", "PutItem", {"TableName": TABLE, "Item": {"id": {"S": f"new-{name}-item"}},
                                                     "ConditionExpression": "attribute_not_exists(id)"})
        assert result != "ConditionalCheckFailedException", f"client {event['client']} has lost against itself"
        if result == {}:
            self.created.append(f"new-{name}-item")

    def check(self) -> None:
        items = self.ports.scan(TABLE, ConsistentRead=True)
        wrong = {name: (number(item, "n"), len(item["calls"]["SS"])) for name, item in items.items()
                 if "calls" in item and number(item, "n") != len(item["calls"]["SS"])}
        assert not wrong, f"these counters differ from the number of their calls: {wrong}"
        assert items.keys() >= set(self.created), "acknowledged puts are lost"
        history = Path(self.cluster.directory, "sdks.history")
        events = [each for each in self.events if each["ok"] or each["op"] == "add"]
        history.write_text("".join(json.dumps(each) + "\n" for each in events))
        checked = subprocess.run([f"{BIN}/ring-history", "--check", history], capture_output=True, text=True)
        assert checked.returncode == 0, checked.stdout + checked.stderr
        assert len(+self.counts) > 2 * len(SDKS) and self.balancer.cuts, f"too little has happened: {self.counts}"

    def finish(self) -> list[str]:
        """Stops the load on a healed cluster, checks everything, and returns what was wrong."""
        self.stopped.set()
        for thread in self.threads:
            thread.join()
        time.sleep(LATE_SECONDS_MAX)
        self.balancer.shutdown()
        try:
            self.check()
        except Exception:
            self.failures.append(traceback.format_exc())
        print(f"SDKs: {len(self.events)} checked calls, {sum(not each['ok'] for each in self.events)} of them failed; "
              f"{self.balancer.cuts} connections cut; rounds and hits: {dict(self.counts)}", flush=True)
        return self.failures
