"""A cluster with a DynamoDB port, a webhook and a backup location, and the meters that `ageing` and `width` share."""

import contextlib
import http.client
import http.server
import json
import re
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import harness_path  # noqa: F401
from cluster import Cluster, await_true, free_port
from dynamodb_servers import memory_mib, processor_s

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
ATTEMPTS_MAX = 10
TABLES_AT_ONCE = 100
WAIT_SECONDS_MAX = 600


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response_only(200)
        self.end_headers()


def key(name: object, number: int = 0) -> dict[str, Any]:
    return {"id": {"S": str(name)}, "n": {"N": str(number)}}


class MeteredCluster(Cluster):
    def __init__(self, nodes: int, partitions: int, replicas: int = 1, memory: str = "128MiB") -> None:
        super().__init__(nodes=nodes, partitions=partitions, replicas=replicas, node_options=("--memory", memory))
        self.port = free_port()
        self.local = threading.local()
        webhook = http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Webhook)
        threading.Thread(target=webhook.serve_forever, daemon=True).start()
        self.beneath.callback(webhook.shutdown)
        self.webhook = f"http://127.0.0.1:{webhook.server_port}/"
        self.commands["coordinator-0"] += ["--dynamodb-listen", f"127.0.0.1:{self.port}", "--trigger-targets",
                                           self.webhook, "--backup-location", f"{self.directory}/backups"]

    def await_health(self, seconds: float) -> None:
        """Waits longer, because thousands of partitions take minutes to start on a small machine."""
        super().await_health(max(seconds, WAIT_SECONDS_MAX))

    def call(self, operation: str, **request: Any) -> Any:
        """Sends a request on the calling thread's connection. Like an SDK, it repeats one that the server fails."""
        if not hasattr(self.local, "connection"):
            self.local.connection = http.client.HTTPConnection("127.0.0.1", self.port)
        for attempt in range(ATTEMPTS_MAX):
            with contextlib.suppress(ConnectionError):
                self.local.connection.request("POST", "/", json.dumps(request).encode(),
                                              {"X-Amz-Target": f"DynamoDB_20120810.{operation}"})
                response = self.local.connection.getresponse()
                answer = json.load(response)
                if response.status == 200 or (attempt > 0 and "ResourceInUse" in answer["__type"]):
                    return answer
                assert response.status >= 500, (operation, answer)
                print(f"{operation} is repeated: {answer['message']}", flush=True)
            self.local.connection.close()
        raise ConnectionError(f"{operation}: the DynamoDB port does not answer")

    def create(self, names: Sequence[str], **options: Any) -> None:
        def start(name: str) -> None:
            self.call("CreateTable", TableName=name, BillingMode="PAY_PER_REQUEST", **options,
                      KeySchema=[{"AttributeName": "id", "KeyType": "HASH"},
                                 {"AttributeName": "n", "KeyType": "RANGE"}],
                      AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"},
                                            {"AttributeName": "n", "AttributeType": "N"}])

        def finish(name: str) -> None:
            await_true(WAIT_SECONDS_MAX, lambda: self.describe(name)["TableStatus"] == "ACTIVE", lambda: name)

        with ThreadPoolExecutor(TABLES_AT_ONCE) as pool:
            for first in range(0, len(names), TABLES_AT_ONCE):
                for step in (start, finish):
                    list(pool.map(step, names[first:first + TABLES_AT_ONCE]))

    def describe(self, name: str) -> Any:
        return self.call("DescribeTable", TableName=name)["Table"]

    def drop(self, names: Sequence[str]) -> None:
        with ThreadPoolExecutor(TABLES_AT_ONCE) as pool:
            list(pool.map(lambda name: self.call("DeleteTable", TableName=name), names))
        await_true(WAIT_SECONDS_MAX, lambda: not set(names) & set(self.call("ListTables")["TableNames"]), lambda: names)

    def write(self, table: str, items: Sequence[dict[str, Any]], deletes: bool = False) -> None:
        requests = [{"DeleteRequest": {"Key": item}} if deletes else {"PutRequest": {"Item": item}} for item in items]
        for first in range(0, len(requests), 25):
            left = {table: requests[first:first + 25]}
            while left:
                left = self.call("BatchWriteItem", RequestItems=left).get("UnprocessedItems")

    def overwrite(self, table: str, name: str, times: int) -> None:
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda value: self.write(table, [{**key(name), "v": {"N": str(value)}}]), range(times)))

    def query(self, table: str, name: str, forward: bool = False) -> Any:
        """Reads one item. The bound differs each time, so that no cache can answer."""
        return self.call("Query", TableName=table, KeyConditionExpression="id = :id AND n < :n", Limit=1,
                         ExpressionAttributeValues={":id": {"S": name}, ":n": {"N": str(time.time_ns())}},
                         ScanIndexForward=forward, ConsistentRead=True)

    def processor_s(self, prefix: str = "") -> float:
        return sum(processor_s(process.pid) for name, process in self.processes.items() if name.startswith(prefix))

    def memory_mib(self, name: str) -> float:
        return memory_mib(self.processes[name].pid, "RssAnon")

    def cost_us(self, request: Callable[[], object], prefix: str = "", times: int = 60) -> float:
        """Returns the servers' processor time for one request, as the median of five rounds."""
        rounds = []
        for _ in range(5):
            before = self.processor_s(prefix)
            for _ in range(times):
                request()
            rounds.append((self.processor_s(prefix) - before) / times * 1e6)
        return statistics.median(rounds)

    def traffic_kb_s(self, field: str, meanwhile: Callable[[], object] = lambda: time.sleep(12)) -> float:
        """Returns the rate of `bytes_received` or `bytes_acked` on the connections to the coordinator's gRPC port."""
        def total() -> int:
            listing = subprocess.check_output(["ss", "-tin", "src", self.coordinators], text=True)
            return sum(map(int, re.findall(rf"{field}:(\d+)", listing)))

        before, start = total(), time.monotonic()
        meanwhile()
        return (total() - before) / (time.monotonic() - start) / 1000

    def restart(self, name: str) -> float:
        """Kills and starts a process, and returns its processor time in milliseconds until it is ready."""
        def is_ready() -> bool:
            with contextlib.suppress(OSError):
                return bool(self.page(name, "/readyz")[0] == 200)
            return False

        self.kill(name)
        self.start(name)
        await_true(WAIT_SECONDS_MAX, is_ready, lambda: self.log(name), every=0.1)
        self.await_health(WAIT_SECONDS_MAX)
        return self.processor_s(name) * 1000
