"""Protects the answers of an encrypted node whose reads wait for a modelled disk, and its reports of damage."""

import contextlib
import json
import random
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import boto3
import redis
from boto3.dynamodb.conditions import Key

from cluster import BIN, Cluster, await_true, free_port

LISTS, LENGTH = 3000, 10
PARKED = "ringleader_storage_parked_requests_total"


def row(number, at):
    return {"id": str(number), "at": at, "rank": -at, "value": random.Random(f"{number}/{at}").randbytes(500).hex()}


class SlowDiskTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        address, cls.redis_port = f"127.0.0.1:{free_port()}", free_port()
        ports = ("--dynamodb-listen", address, "--redis-listen", f"127.0.0.1:{cls.redis_port}")
        cluster = Cluster(nodes=1, replicas=1, partitions=2, coordinator_options=ports,
                          node_options=("--cache-bytes", str(1 << 20), "--memtables-bytes", str(16 << 20)))
        cluster.create_secrets()
        for words in cluster.commands.values():
            words += ["--master-keys", f"{cluster.secrets}/master.keys"]
        cls.cluster = cls.enterClassContext(cluster)
        cluster.ringctl("table", "create", "lists", "--key", "id:S", "--sort", "at:N",
                        "--local-index", "by_rank,sort=rank:N,keys-only")
        with redis.Redis("127.0.0.1", cls.redis_port).pipeline(transaction=False) as keys:
            for number in range(LISTS):
                keys.set(number, random.randbytes(2000))
            keys.execute()
        cluster.ringctl("import", "lists", seconds=600, stdin="".join(
            json.dumps(row(number, at)) + "\n" for number in range(LISTS) for at in range(LENGTH)))
        cls.table = boto3.resource("dynamodb", endpoint_url=f"http://{address}").Table("lists")

    def start(self, lacks_nowait):
        self.cluster.launcher = lambda _: ["env", f"LD_PRELOAD={BIN}/libnetwork_disk.so", "DISK_CACHE_MIB=4",
                                           "DISK_READ_US=10000", f"DISK_LACKS_NOWAIT={lacks_nowait}"]
        self.cluster.start("node-0")
        self.cluster.await_health(300)

    def get(self, number):
        self.assertEqual(self.table.get_item(Key={"id": str(number), "at": 3})["Item"], row(number, 3))

    def query(self, number):
        expected = [row(number, at) for at in reversed(range(LENGTH))]
        order = {"ScanIndexForward": False} if number % 2 else {"IndexName": "by_rank", "Select": "ALL_ATTRIBUTES"}
        self.assertEqual(self.table.query(KeyConditionExpression=Key("id").eq(str(number)), **order)["Items"], expected)

    def replace(self, number):
        self.assertEqual(self.table.put_item(Item=row(number, 5), ReturnValues="ALL_OLD")["Attributes"], row(number, 5))

    def transact(self, number):
        self.table.meta.client.transact_write_items(TransactItems=[{"ConditionCheck": {
            "TableName": "lists", "Key": {"id": str(each), "at": at}, "ConditionExpression": "attribute_exists(id)"}}
            for each, at in ((number, 0), (LISTS - 1 - number, 9))])

    def run_until_parked(self, request):
        before = self.cluster.metric("node-0", PARKED)
        with ThreadPoolExecutor(8) as pool:
            await_true(300, lambda: list(pool.map(request, random.sample(range(LISTS), 80)))
                       and self.cluster.metric("node-0", PARKED) >= before + 20, lambda: f"{request} is not parked")

    def test_each_kind_of_request_is_parked_and_answered_correctly(self):
        for lacks_nowait in (0, 1):
            self.cluster.kill("node-0")
            self.start(lacks_nowait)
            for request in (self.get, self.query, self.replace, self.transact):
                self.run_until_parked(request)
            self.assertEqual(self.cluster.metric("node-0", "ringleader_storage_failures_total"), 0)

    def test_a_redis_set_is_parked_once_the_keys_are_counted(self):
        self.cluster.kill("node-0")
        self.start(0)
        keys = redis.Redis("127.0.0.1", self.redis_port)
        self.addCleanup(keys.connection_pool.disconnect)
        self.assertEqual(keys.dbsize(), LISTS)
        self.run_until_parked(lambda number: keys.set(number, "new"))

    def test_doctor_names_the_disk(self):
        self.cluster.kill("node-0")
        self.start(0)

        def is_named():
            self.run_until_parked(self.get)
            return "Requests wait for the disk of node 1" in self.cluster.ringctl("doctor", check=False).stdout
        await_true(300, is_named, lambda: self.cluster.ringctl("doctor", check=False).stdout)

    def test_then_a_damaged_block_is_reported(self):
        self.cluster.kill("node-0")
        self.start(0)
        self.run_until_parked(self.query)
        for path in Path(self.cluster.directory, "node-0").rglob("*.ldb"):
            with contextlib.suppress(FileNotFoundError), path.open("r+b") as file:
                file.seek(path.stat().st_size // 2)
                file.write(bytes(8192))
        self.assertNotEqual(self.cluster.ringctl("export", "lists", check=False, seconds=600).returncode, 0)
        self.assertGreater(self.cluster.metric("node-0", "ringleader_storage_failures_total"), 0)
