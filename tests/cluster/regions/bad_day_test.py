"""Two regions with a wrong clock, a cut or thin link, and lost disks. No acknowledged item may vanish."""

import contextlib
import json
import re
import shutil
import socket
import socketserver
import tempfile
import threading
import time
import unittest
from pathlib import Path
from typing import Any

from clocks_test import FakeTimeCluster
from cluster import await_true, free_port, in_depth
from region import Region, await_equal, introduce


class ThinLink(socketserver.ThreadingTCPServer):
    """Forwards connections to a port on loopback, at 1 Mbit/s in all."""

    daemon_threads = True

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.wire = port, threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def copy(self, source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(8192):
                with self.wire:
                    time.sleep(len(data) / 125_000)
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)

    def finish_request(self, request: Any, client_address: Any) -> None:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.port)) as far:
            threading.Thread(target=self.copy, args=(far, request), daemon=True).start()
            self.copy(request, far)


def set_expiry(region: Region, is_on: bool) -> None:
    region.dynamodb.update_time_to_live(TableName="orders",
                                        TimeToLiveSpecification={"Enabled": is_on, "AttributeName": "until"})


def has_expiry(region: Region) -> bool:
    described = region.dynamodb.describe_time_to_live(TableName="orders")
    return bool(described["TimeToLiveDescription"]["TimeToLiveStatus"] == "ENABLED")


def put_expiring(region: Region, key: str, seconds: int) -> None:
    region.cluster.ringctl("put", "orders", json.dumps({"id": key, "until": int(time.time()) + seconds}))


def await_clock_ahead(region: Region, seconds: int) -> None:
    """A node follows a jump of its clock only when the metadata leader has confirmed it."""
    region.create_table("clock")
    region.dynamodb.update_time_to_live(TableName="clock",
                                        TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
    region.cluster.ringctl("put", "clock", json.dumps({"id": "due", "until": int(time.time()) + seconds}))
    await_true(120, lambda: not region.items("clock"), lambda: "nothing expires")


def active_indexes(region: Region) -> set[str]:
    indexes = region.describe("orders").get("GlobalSecondaryIndexes", [])
    return {index["IndexName"] for index in indexes if index["IndexStatus"] == "ACTIVE"}


def add_index(region: Region, name: str) -> None:
    region.await_active("orders")
    region.dynamodb.update_table(
        TableName="orders", AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"}],
        GlobalSecondaryIndexUpdates=[{"Create": {"IndexName": name, "Projection": {"ProjectionType": "ALL"},
                                                 "KeySchema": [{"AttributeName": name, "KeyType": "HASH"}]}}])
    await_true(120, lambda: name in active_indexes(region), lambda: region.describe("orders"))


class BadDayTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        clusters = [FakeTimeCluster(f"{self.folder}/backups") for _ in range(2)]
        self.east, self.west = Region("east", clusters[0]), Region("west", clusters[1])
        self.set_east_clocks, self.set_west_clocks = (cluster.set_clocks for cluster in clusters)
        for cluster in clusters:
            self.enterContext(cluster)
        introduce(self.east, self.west)
        self.east.create_table("orders")
        set_expiry(self.east, True)
        self.east.put("orders", "old")
        self.east.add_replica("orders", self.west)

    def cut(self) -> None:
        for region, other in ((self.east, self.west), (self.west, self.east)):
            region.cluster.ringctl("region", "add", other.name, "--peer", f"127.0.0.1:{free_port()}")

    def copy_disks(self, source: str, target: str) -> None:
        """Stops west, copies its data from one folder to another, and starts it."""
        cluster = self.west.cluster
        for name in cluster.commands:
            cluster.kill(name)
        for name in cluster.commands:
            # A directory that is made after the removal could get the same inode, and would not look like a copy.
            copy = shutil.copytree(f"{source}/{name}", f"{target}/{name}.copy")
            shutil.rmtree(f"{target}/{name}", ignore_errors=True)
            Path(copy).rename(f"{target}/{name}")
        for name in cluster.commands:
            cluster.start(name)
        if target != cluster.directory:
            return cluster.await_health(120)
        self.await_held_west()

    def await_held_west(self) -> None:
        """Replication waits, because copied files may be a second cluster."""
        cluster = self.west.cluster
        await_true(120, lambda: "confirm-move" in cluster.ringctl("health", check=False).stdout, cluster.status)
        await_true(120, lambda: "old" in cluster.ringctl("scan", "orders", check=False).stdout, cluster.status)
        self.west.items("orders")  # The coordinator connects to the node too.

    def test_a_region_whose_clocks_are_ahead_is_reported_and_expires_nothing_early(self) -> None:
        east, west = self.east, self.west
        put_expiring(east, "alive", 3600)
        await_equal("orders", east, west)
        self.set_west_clocks("+2h")
        await_true(120, lambda: "s ahead of this one's" in east.warnings(), east.warnings)
        await_true(120, lambda: "s behind this one's" in west.warnings(), west.warnings)
        put_expiring(west, "dead", 0)
        await_true(120, lambda: "dead" not in west.items("orders"), lambda: "nothing expires")
        self.assertEqual(set(await_equal("orders", east, west)), {"old", "alive"})

    def test_changes_of_different_settings_during_a_cut_all_hold(self) -> None:
        east, west = self.east, self.west
        self.cut()
        for name in ("first", "second", "third"):
            add_index(west, name)
        set_expiry(east, False)
        add_index(east, "eastern")
        put_expiring(east, "past", -60)
        introduce(east, west)
        for region in (east, west):
            await_true(120, lambda: len(active_indexes(region)) == 4, lambda: region.describe("orders"))
            self.assertFalse(has_expiry(region))
        self.assertEqual(set(await_equal("orders", east, west)), {"old", "past"})

    @in_depth
    def test_a_peer_that_answers_and_sends_nothing_is_shown_as_silent(self) -> None:
        east, west = self.east, self.west
        west.cluster.ringctl("region", "add", "east", "--peer", f"127.0.0.1:{free_port()}")
        west.put("orders", "held-up")
        await_true(180, lambda: "do not arrive here" in east.warnings(), east.warnings, every=2)
        self.assertEqual(east.rows("replica", "list")[0]["state"], "silent")
        refused = east.cluster.ringctl("--timeout-ms", "3000", "replica", "remove", "orders", "west", check=False)
        self.assertIn("Only a forced removal", refused.stderr)
        introduce(east, west)
        self.assertEqual(set(await_equal("orders", east, west)), {"old", "held-up"})
        await_true(60, lambda: not east.warnings() + west.warnings(), east.warnings)

    @in_depth
    def test_a_backlog_passes_a_thin_link(self) -> None:
        self.cut()
        for number in range(30):
            self.east.put("orders", str(number), text="x" * 50_000)
        link = self.enterContext(ThinLink(int(self.west.cluster.coordinators.rsplit(":", 1)[1])))
        self.addCleanup(link.shutdown)
        addresses = ",".join([f"127.0.0.1:{link.server_address[1]}"] * 3)
        self.east.cluster.ringctl("region", "add", "west", "--peer", addresses)
        await_true(180, lambda: len(self.west.items("orders", ProjectionExpression="id")) == 31,
                   lambda: self.east.rows("replica", "list"), every=1)

    def test_a_region_that_was_reset_to_a_snapshot_is_repaired(self) -> None:
        east, west = self.east, self.west
        west.put("orders", "last")
        self.copy_disks(west.cluster.directory, self.folder)
        west.put("orders", "lost-own")
        east.put("orders", "lost-other")
        for region, key in ((east, "old"), (west, "last")):
            region.dynamodb.delete_item(TableName="orders", Key={"id": {"S": key}})
        # Writes of a much later time let the regions drop the tombstones of those items.
        await_equal("orders", east, west)
        self.set_east_clocks("+7h")
        self.set_west_clocks("+7h")
        for number in range(20):
            put_expiring((east, west)[number % 2], str(number), 7 * 3600 + 2)
        # Items expire only after an exchange of reports, which carries west's checkpoint.
        await_true(120, lambda: len(east.items("orders")) == 2, lambda: "nothing expires")
        put_expiring(east, "witness", 7 * 3600 + 1)
        await_true(120, lambda: "witness" not in east.items("orders"), lambda: "nothing expires")
        await_equal("orders", east, west)
        # gRPC repeats no failed connection while libfaketime's clock is ahead of the kernel's.
        self.set_west_clocks("+0")
        self.copy_disks(self.folder, west.cluster.directory)
        # West dates these puts hours before east's complete time. Before it notices the reset, its coordinator
        # restarts and its clock steps. The repair therefore takes the first put for an old item.
        west.put("orders", "after")
        time.sleep(3)  # A repair also keeps the writes of the last 2 s before a start.
        west.cluster.kill("coordinator-0")
        west.cluster.start("coordinator-0")
        self.await_held_west()
        self.set_west_clocks("+1h")
        await_clock_ahead(west, 3600)
        west.cluster.ringctl("cluster", "confirm-move")
        west.put("orders", "confirmed")
        introduce(east, west)  # East replaces the connections that failed while west was down.
        west.await_repair("orders")
        west.put("orders", "repaired")
        self.assertEqual(set(await_equal("orders", east, west)), {"lost-own", "lost-other", "confirmed", "repaired"})
        (kept,) = re.findall(r"The table (\S+) has them", west.warnings())
        self.assertEqual(set(west.items(kept)), {"old", "last", "after"})
        west.cluster.ringctl("table", "delete", kept)
        self.set_west_clocks("+7h")
        await_true(60, lambda: east.rows("replica", "list")[0]["state"] == "active", east.warnings)
        await_true(60, lambda: not east.warnings() + west.warnings(), east.warnings)

    def test_a_peer_without_its_replica_is_shown_and_the_complete_one_cannot_leave(self) -> None:
        east, west = self.east, self.west
        self.cut()
        west.cluster.ringctl("replica", "remove", "orders", "west", "--force")
        await_true(60, lambda: "no longer replicated" in west.warnings(), west.warnings)
        introduce(east, west)
        await_true(120, lambda: east.replicas("orders") == {"west": "REGION_DISABLED"}, east.warnings)
        (row,) = east.rows("replica", "list")
        self.assertEqual((row["state"], row["lag"]), ("missing", "-"))
        refused = east.cluster.ringctl("--timeout-ms", "3000", "replica", "remove", "orders", "east", check=False)
        self.assertIn("Only a forced removal", refused.stderr)
        east.cluster.ringctl("replica", "remove", "orders", "west", "--force")
        west.cluster.ringctl("replica", "remove", "orders", "west")
        await_true(60, lambda: not east.warnings() + west.warnings(), west.warnings)

    def test_ringctl_shows_a_backup_under_the_arn_that_its_region_has_returned(self) -> None:
        arn = self.west.dynamodb.create_backup(TableName="orders", BackupName="daily")["BackupDetails"]["BackupArn"]
        self.assertIn(":west:", arn)
        self.assertEqual([row["arn"] for row in self.west.rows("backup", "list")], [arn])
