"""Protects reads, removals and the ends of transactions while the disks of all nodes are full.

Needs root."""

import contextlib
import os
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import boto3
import redis
from botocore.config import Config
from botocore.exceptions import ClientError
from cluster import BIN, Cluster, await_true, free_port
from small_disk import SmallDisk

WAIT_S = 60
RESERVE_BYTES = 96 << 20
ACCOUNTS = 16


class FullDisksTest(unittest.TestCase):
    def setUp(self) -> None:
        address, redis_port = f"127.0.0.1:{free_port()}", free_port()
        self.cluster = Cluster(
            partitions=4, node_options=("--free-min-bytes", str(RESERVE_BYTES), "--memtables-bytes", str(16 << 20)),
            coordinator_options=("--dynamodb-listen", address, "--redis-listen", f"127.0.0.1:{redis_port}"))
        self.disks = [self.cluster.beneath.enter_context(SmallDisk(f"{self.cluster.directory}/{name}", 240))
                      for name in self.cluster.node_addresses]
        self.enterContext(self.cluster)
        self.db = boto3.client("dynamodb", endpoint_url=f"http://{address}",
                               config=Config(retries={"total_max_attempts": 1}))
        self.store = self.enterContext(redis.Redis(port=redis_port))

    def fill(self) -> None:
        """Leaves three quarters of the reserve on each disk. All nodes notice that at once."""
        for name in self.cluster.node_addresses:
            self.cluster.pause(name)
        for disk in self.disks:
            with open(disk.filler, "wb") as filler:
                os.posix_fallocate(filler.fileno(), 0, disk.free_bytes() - RESERVE_BYTES * 3 // 4)
        for name in self.cluster.node_addresses:
            self.cluster.resume(name)

    def await_full(self) -> None:
        def health() -> str:
            return str(self.cluster.ringctl("health", check=False).stdout)

        await_true(WAIT_S, lambda: health().count("its disk is full") == len(self.disks), health)

    def transfer_until_refused(self, lane: int, done: list[int]) -> None:
        updates = [{"Update": {"TableName": "bank", "Key": {"id": {"S": str(account)}},
                               "UpdateExpression": "ADD balance :n",
                               "ExpressionAttributeValues": {":n": {"N": amount}}}}
                   for account, amount in ((2 * lane, "1"), (2 * lane + 1, "-1"))]
        with contextlib.suppress(ClientError):
            while True:
                self.db.transact_write_items(TransactItems=updates)
                done[lane] += 1

    def scan(self, **more: Any) -> dict[str, int]:
        pages = self.db.get_paginator("scan").paginate(TableName="bank", ConsistentRead=not more, **more)
        return {item["id"]["S"]: int(item["balance"]["N"]) for page in pages for item in page["Items"]}

    def test_transactions_end_and_their_table_can_be_read_and_deleted(self) -> None:
        self.cluster.ringctl("table", "create", "bank", "--key", "id", "--global-index", "by_balance,key=balance:N")
        done = [0] * (ACCOUNTS // 2)
        with ThreadPoolExecutor(len(done)) as pool:
            lanes = [pool.submit(self.transfer_until_refused, lane, done) for lane in range(len(done))]
            try:
                await_true(WAIT_S, lambda: min(done) > 5, lambda: done)
            finally:
                self.fill()
        self.assertEqual([lane.exception() for lane in lanes], [None] * len(done))
        self.await_full()
        balances = self.scan()
        self.assertEqual((len(balances), sum(balances.values())), (ACCOUNTS, 0))
        self.db.transact_write_items(TransactItems=[{"Delete": {"TableName": "bank", "Key": {"id": {"S": str(each)}}}}
                                                    for each in range(1, ACCOUNTS)])
        await_true(WAIT_S, lambda: self.scan(IndexName="by_balance") == {"0": balances["0"]},
                   lambda: self.scan(IndexName="by_balance"))
        self.cluster.ringctl("table", "delete", "bank")
        self.assertEqual(self.db.list_tables()["TableNames"], [])

    def test_keys_elements_and_locks_are_removed_and_nothing_is_added(self) -> None:
        self.store.set("text", "v")
        self.store.hset("small", mapping={"a": 1, "b": 2})
        for name in ("deleted", "trimmed"):
            for _ in range(20):
                self.store.rpush(name, *[os.urandom(1000) for _ in range(200)])
        self.cluster.ringctl("kv", "create", "flags", "--ordered")
        for key in ("a/1", "a/2", "b"):
            self.cluster.ringctl("kv", "put", "flags", key, "v")
        holder = self.enterContext(subprocess.Popen(
            [f"{BIN}/ringctl", "--coordinators", self.cluster.coordinators, "lock", "--term-s", "3600", "job", "--",
             "sh", "-c", "echo held; cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.assertEqual(holder.stdout and holder.stdout.readline(), "held\n")
        self.fill()
        self.await_full()

        self.assertEqual(self.store.delete("text", "deleted"), 2)
        self.assertEqual(self.store.hdel("small", "a"), 1)
        self.store.lpop("trimmed")
        self.store.ltrim("trimmed", 0, 2099)
        self.assertEqual(self.store.llen("trimmed"), 2100)
        self.store.flushdb()
        self.assertEqual(self.store.dbsize(), 0)
        self.cluster.ringctl("kv", "delete", "flags", "a/", "--prefix")
        self.assertEqual(self.cluster.ringctl("kv", "list", "flags").stdout.split(), ["b"])
        holder.communicate(timeout=WAIT_S)
        self.assertNotIn("job", self.cluster.ringctl("locks", "list").stdout)
        for key in ("b", "new"):
            refused = self.cluster.ringctl("--timeout-ms", "1000", "kv", "put", "flags", key, "w", check=False)
            self.assertIn("disk is full", refused.stderr)
