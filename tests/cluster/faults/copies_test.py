"""Protects a cluster from copies of its directories: those that run beside it, and old ones that take their place."""

import contextlib
import http.client
import http.server
import json
import os
import shutil
import sys
import threading
import time
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cluster import BIN, Cluster, await_true, free_port

WAIT_S = 180
SECOND_CLUSTER = "ringctl backup restore --all"


def put(cluster: Cluster, key: str, check: bool = True) -> None:
    cluster.ringctl("--timeout-ms", "60000" if check else "2000", "put", "things", json.dumps({"id": key}), check=check)


def keys_of(cluster: Cluster) -> set[str]:
    return {item["id"] for item in cluster.exported("things")}


def start_all(cluster: Cluster, prefix: str = "") -> None:
    for name in cluster.commands:
        if name.startswith(prefix):
            cluster.start(name)


def kill_all(cluster: Cluster, prefix: str = "") -> None:
    for name in cluster.commands:
        if name.startswith(prefix):
            cluster.kill(name)


def await_log(cluster: Cluster, name: str, *texts: str) -> None:
    await_true(WAIT_S, lambda: any(text in cluster.log(name, 1000) for text in texts), lambda: cluster.log(name))


@contextlib.contextmanager
def copy_of(original: Cluster, **shape: Any) -> Iterator[Cluster]:
    """Kills the original, and yields a stopped cluster with its directories and secrets, at other addresses."""
    kill_all(original)
    copy = Cluster(**shape)
    shutil.copytree(original.directory, copy.directory, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.log"))
    try:
        yield copy
    finally:
        copy.__exit__(*sys.exc_info())


class CopyTest(unittest.TestCase):
    def start(self, **shape: Any) -> tuple[Cluster, Cluster]:
        original = self.enterContext(Cluster(**shape))
        original.ringctl("table", "create", "things", "--key", "id", "--stream", "keys-only")
        put(original, "shared")
        self.prepare(original)
        return original, self.enterContext(copy_of(original, **shape))

    def prepare(self, original: Cluster) -> None:
        """Changes the original before it is copied."""

    def check_refused(self, cluster: Cluster, name: str) -> None:
        await_true(60, lambda: cluster.processes[name].poll() is not None, lambda: cluster.log(name))
        self.assertEqual(cluster.processes[name].returncode, 2)
        self.assertIn("is a copy of", cluster.log(name))
        self.assertIn(SECOND_CLUSTER, cluster.log(name))

    def check_apart(self, original: Cluster, copy: Cluster) -> None:
        for cluster, key in ((original, "original"), (copy, "copy")):
            cluster.await_health(WAIT_S)
            put(cluster, key)
        self.assertEqual(keys_of(original), {"shared", "original"})
        self.assertEqual(keys_of(copy) - {"early"}, {"shared", "copy"})


class ClusterCopyTest(CopyTest):
    def test_a_copy_beside_its_running_original_is_refused(self) -> None:
        original, copy = self.start(partitions=2, secure=True)
        start_all(original)
        original.await_health(WAIT_S)
        start_all(copy, "coordinator")
        put(copy, "copy", check=False)
        start_all(copy, "node")
        copy.ringctl("--timeout-ms", "2000", "delete", "things", '{"id": "shared"}', check=False)
        self.assertEqual(keys_of(original), {"shared"})
        self.check_refused(copy, "coordinator-0")
        self.assertNotEqual(copy.ringctl("--timeout-ms", "2000", "health", check=False).returncode, 0)

    def test_a_copy_that_starts_first_becomes_a_cluster_of_its_own(self) -> None:
        original, copy = self.start(partitions=2)
        start_all(copy, "coordinator")
        copy.start("node-0")
        await_true(WAIT_S, lambda: copy.ringctl("table", "list", check=False).returncode == 0, lambda: "no leader")
        start_all(original)
        original.await_health(WAIT_S)
        put(copy, "early", check=False)
        copy.start("node-1")
        copy.start("node-2")
        self.check_apart(original, copy)

    def test_copied_nodes_neither_call_their_stored_coordinators_nor_displace_their_originals(self) -> None:
        original, copy = self.start(partitions=2)
        start_all(original)
        original.await_health(WAIT_S)
        copy.start("node-0")
        await_log(copy, "node-0", "no coordinator has confirmed", "registered as")
        self.assertNotIn(original.coordinators, copy.log("node-0", 1000))
        copy.commands["node-1"][2] = original.coordinators
        copy.start("node-1")
        self.check_refused(copy, "node-1")
        self.assertCountEqual([node["address"] for node in original.status()["nodes"]],
                              original.node_addresses.values())
        original.await_health(WAIT_S)


class RosterCopyTest(CopyTest):
    def prepare(self, original: Cluster) -> None:
        """Moves a coordinator, after which each of them stores the addresses of the others."""
        original.kill("coordinator-2")
        original.commands["coordinator-2"] += ["--advertise", address := original.new_address("moved")]
        original.start("coordinator-2")
        await_true(WAIT_S, lambda: all(address.encode() in Path(original.directory, f"coordinator-{number}",
                                                                "coordinator.identity").read_bytes()
                                       for number in range(3)), original.status)
        original.await_health(WAIT_S)

    def test_copied_coordinators_do_not_join_the_members_that_they_have_stored(self) -> None:
        original, copy = self.start(nodes=1, replicas=1, partitions=1, coordinators=3)
        # The originals of the copy's first two servers are down, so neither of these can be refused.
        original.start("coordinator-2")
        for name in ("coordinator-0", "coordinator-1"):
            copy.start(name)
        copy.start("node-0")
        put(copy, "early")
        self.assertEqual(original.page("coordinator-2", "/readyz")[0], 503)
        original.kill("coordinator-2")
        copy.start("coordinator-2")
        copy.await_health(WAIT_S)
        start_all(original)
        self.check_apart(original, copy)


class TriggerCopyTest(CopyTest):
    def setUp(self) -> None:
        self.calls: list[bytes] = []
        calls = self.calls

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                calls.append(self.rfile.read(int(self.headers["Content-Length"])))
                self.send_response(200)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *words: Any) -> None:
                pass

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Handler))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.url = f"http://127.0.0.1:{server.server_port}/changes"
        self.original, self.copy = self.start(nodes=1, replicas=1, partitions=1,
                                              coordinator_options=["--trigger-targets", self.url])

    def prepare(self, original: Cluster) -> None:
        original.ringctl("trigger", "create", "changes", "--table", "things", "--url", self.url)

    def has_delivered(self, key: str) -> bool:
        return any(f'"{key}"'.encode() in body for body in self.calls)

    def await_delivery(self, cluster: Cluster, key: str) -> None:
        put(cluster, key)
        await_true(WAIT_S, lambda: self.has_delivered(key), lambda: self.calls)

    def test_a_copy_calls_no_trigger_until_its_move_is_confirmed(self) -> None:
        start_all(self.copy)
        put(self.copy, "staged")
        identity = Path(self.copy.directory, "coordinator-0", "coordinator.identity")
        await_true(WAIT_S, lambda: self.copy.coordinators.encode() in identity.read_bytes(), lambda: "not stored")
        start_all(self.original)
        self.await_delivery(self.original, "original")
        self.copy.kill("coordinator-0")
        self.copy.start("coordinator-0")
        put(self.copy, "restarted")
        self.await_delivery(self.original, "later")
        self.assertFalse(self.has_delivered("staged"))
        self.assertRegex(self.copy.ringctl("health", check=False).stdout, "alarm: .*confirm-move")
        self.assertIn("confirm-move", self.copy.ringctl("trigger", "list", check=False).stderr)
        self.assertIn(SECOND_CLUSTER, self.copy.ringctl("cluster", "confirm-move", check=False).stderr)

        kill_all(self.original)
        self.copy.ringctl("cluster", "confirm-move")
        await_true(WAIT_S, lambda: self.has_delivered("staged"), lambda: self.calls)
        self.copy.await_health(WAIT_S)

    def test_the_same_directories_on_new_ports_keep_their_jobs_in_the_worst_order(self) -> None:
        for words in self.copy.commands.values():
            at = words.index("--data") + 1
            words[at] = words[at].replace(self.copy.directory, self.original.directory)
        self.copy.start("node-0")
        await_log(self.copy, "node-0", "no coordinator has confirmed")
        self.copy.start("coordinator-0")
        self.await_delivery(self.copy, "moved")
        self.copy.await_health(WAIT_S)


class OldDirectoryTest(unittest.TestCase):
    def test_an_old_directory_does_not_vote_however_long_the_coordinators_are_away(self) -> None:
        cluster = self.enterContext(Cluster(partitions=1))
        endpoint = f"127.0.0.1:{free_port()}"
        cluster.commands["gateway"] = [f"{BIN}/ring-gateway", "--coordinators", cluster.coordinators,
                                       "--dynamodb-listen", endpoint, "--listen", cluster.new_address("gateway"),
                                       "--admin-listen", cluster.admin_address("gateway")]
        cluster.start("gateway")
        cluster.ringctl("table", "create", "things", "--key", "id")
        cluster.kill("node-0")
        shutil.copytree(f"{cluster.directory}/node-0", f"{cluster.directory}/old")
        cluster.start("node-0")
        cluster.await_health(WAIT_S)
        cluster.kill("node-2")
        # The coordinator logs the nodes' progress once a second.
        logged = cluster.metric("coordinator-0", "ringleader_log_entries_total")
        while cluster.metric("coordinator-0", "ringleader_log_entries_total") < logged + 6:
            put(cluster, "acknowledged")
        for name in ("coordinator-0", "node-0", "node-1"):
            cluster.kill(name)
        shutil.rmtree(f"{cluster.directory}/node-0")
        os.rename(f"{cluster.directory}/old", f"{cluster.directory}/node-0")
        for name in ("node-0", "node-2"):
            cluster.start(name)
        for name in ("node-0", "node-2"):
            await_log(cluster, name, "no coordinator has confirmed")

        answer = read_through(endpoint, "acknowledged")
        self.assertIn("waits for a coordinator", answer)
        self.assertIn("Start the coordinators", cluster.page("node-0", "/readyz")[1])
        for name in ("coordinator-0", "node-1"):
            cluster.start(name)
        cluster.await_health(WAIT_S)
        self.assertEqual(keys_of(cluster), {"acknowledged"})

    def test_a_suspended_node_is_checked_again(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, replicas=1, partitions=1))
        cluster.ringctl("table", "create", "things", "--key", "id")
        cluster.kill("coordinator-0")
        cluster.pause("node-0")
        time.sleep(6)
        cluster.resume("node-0")
        await_true(30, lambda: "neither vote nor lead" in cluster.page("node-0", "/readyz")[1],
                   lambda: cluster.page("node-0", "/readyz"))
        cluster.start("coordinator-0")
        put(cluster, "later")


def read_through(endpoint: str, key: str) -> str:
    """Returns the body of a gateway's answer to a consistent read, which may be an error."""
    host, port = endpoint.split(":")
    with contextlib.closing(http.client.HTTPConnection(host, int(port), timeout=WAIT_S)) as connection:
        body = {"TableName": "things", "Key": {"id": {"S": key}}, "ConsistentRead": True}
        connection.request("POST", "/", json.dumps(body), {"X-Amz-Target": "DynamoDB_20120810.GetItem",
                                                           "Content-Type": "application/x-amz-json-1.0"})
        return connection.getresponse().read().decode()
