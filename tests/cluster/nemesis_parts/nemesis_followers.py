"""A trigger and a second region that follow the nemesis's bank table.

The trigger must get every change, in order for each item. The other region, which no fault hits, also writes, and both
must end with the same items.
"""

import http.server
import itertools
import json
import threading
import traceback

from cluster import Cluster, await_true
from nemesis_gateways import HEAL_SECONDS, TABLE, Json, NoAnswer, Ports
from network import CLIENTS_ADDRESS

WEBHOOK_PORT = 8900
WEBHOOK = f"http://{CLIENTS_ADDRESS}:{WEBHOOK_PORT}/"
NEAR_OPTIONS = ("--region", "near", "--trigger-targets", WEBHOOK)


class Webhook(http.server.ThreadingHTTPServer):
    """Rebuilds the table from the calls. A record either continues its item or repeats an earlier one."""

    def __init__(self) -> None:
        super().__init__((CLIENTS_ADDRESS, WEBHOOK_PORT), WebhookHandler)
        self.items: dict[str, Json] = {}
        self.seen: set[str] = set()
        self.disorders: list[Json] = []
        self.lock = threading.Lock()

    def take(self, records: list[Json]) -> None:
        with self.lock:
            for record in (each for each in records if each["eventID"] not in self.seen):
                self.seen.add(record["eventID"])
                change = record["dynamodb"]
                key = change["Keys"]["id"]["S"]
                if change.get("OldImage") != self.items.get(key):
                    self.disorders.append(change)
                self.items[key] = change["NewImage"]

    def handle_error(self, request: object, client_address: object) -> None:
        """The faults cut calls off. A record that is lost that way shows in the final comparison."""


class WebhookHandler(http.server.BaseHTTPRequestHandler):
    server: Webhook

    def do_POST(self) -> None:
        self.server.take(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["Records"])
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


class FarRegion(Cluster):
    """Runs in the clients' namespace."""

    def __init__(self) -> None:
        self.ports = itertools.count(WEBHOOK_PORT + 1)
        super().__init__(nodes=1, replicas=1, partitions=2, node_options=["--insecure"],
                         coordinator_options=["--insecure", "--region", "far"])

    def new_address(self, name: str) -> str:
        return f"{CLIENTS_ADDRESS}:{next(self.ports)}"


class Followers:
    """Runs from its construction until `near` ends. `near` has NEAR_OPTIONS and the table."""

    def __init__(self, near: Cluster, ports: Ports) -> None:
        self.near, self.near_ports = near, ports
        self.webhook = near.beneath.enter_context(Webhook())
        threading.Thread(target=self.webhook.serve_forever, daemon=True).start()
        near.beneath.callback(self.webhook.shutdown)
        near.ringctl("trigger", "create", "follower", "--table", TABLE, "--url", WEBHOOK, "--from", "oldest")
        far = FarRegion()
        self.far_ports = Ports(far)
        near.beneath.enter_context(far)
        near.ringctl("region", "add", "far", "--peer", far.coordinators)
        far.ringctl("region", "add", "near", "--peer", near.coordinators)
        near.ringctl("replica", "add", TABLE, "far")
        await_true(HEAL_SECONDS, lambda: "active" in near.ringctl("replica", "list").stdout, self.describe)
        self.written: set[str] = set()
        self.stopped = threading.Event()
        near.beneath.callback(self.stopped.set)
        self.writer = threading.Thread(target=self.write_far, daemon=True)
        self.writer.start()

    def describe(self) -> str:
        return "".join(self.near.ringctl(group, "list", check=False).stdout for group in ("replica", "trigger"))

    def write_far(self) -> None:
        for number in itertools.takewhile(lambda _: not self.stopped.wait(0.2), itertools.count()):
            name = {"S": f"far-{number}"}
            try:
                self.far_ports.call("PutItem", TableName=TABLE, Item={"id": name, "transfer": name})
                self.written.add(name["S"])
            except NoAnswer:
                continue

    def near_items(self) -> dict[str, Json]:
        return self.near_ports.scan(TABLE, ConsistentRead=True)

    def stop(self) -> None:
        """Returns once the other region's writes have arrived in the healed cluster."""
        self.stopped.set()
        self.writer.join()
        keys = {key for key in self.far_ports.scan(TABLE, ConsistentRead=True) if key.startswith("far-")}
        assert self.written and self.written <= keys, "the other region lacks its own writes, or made none"
        await_true(HEAL_SECONDS, lambda: keys <= self.near_items().keys(), self.describe)

    def finish(self) -> list[str]:
        """Returns what was wrong. Nothing writes any more."""
        try:
            items = self.near_items()
            await_true(HEAL_SECONDS, lambda: self.far_ports.scan(TABLE, ConsistentRead=True) == items, self.describe)
            await_true(HEAL_SECONDS, lambda: self.webhook.items == items, self.describe)
            assert not self.webhook.disorders, f"the trigger skipped or reordered {self.webhook.disorders[:3]}"
        except AssertionError:
            return [traceback.format_exc()]
        print(f"followers: {len(self.webhook.seen)} records, {len(self.written)} remote writes", flush=True)
        return []
