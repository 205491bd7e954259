"""Protects that clients lose no acknowledged write when nodes are killed, and get no false success without a quorum."""

import concurrent.futures
import gzip
import json
import os
import subprocess
import threading
import unittest

import boto3
from boto3.dynamodb.conditions import Key
from botocore.config import Config
from botocore.exceptions import ClientError

from cluster import in_depth
from endpoint import HERE, ApiError, GatewayCluster, await_true, index, strings, target


class Writer:
    """Puts items under one partition key and increments a counter, with boto3's own retries turned off."""

    def __init__(self, cluster: GatewayCluster, table: str, name: str) -> None:
        self.table = boto3.Session().resource("dynamodb", endpoint_url=cluster.url,
                                              config=Config(retries={"max_attempts": 0})).Table(table)
        self.name = name
        self.acknowledged: list[dict[str, str]] = []
        self.increments = 0
        self.unknown = 0

    def run(self, stop: threading.Event) -> None:
        number = 0
        while not stop.is_set():
            number += 1
            item = {"pk": "python", "sk": f"{self.name}-{number}", "team": "all", "text": self.name * number}
            try:
                self.table.put_item(Item=item)
                self.acknowledged.append(item)
                self.table.update_item(Key={"pk": "counter", "sk": self.name}, UpdateExpression="ADD n :one",
                                       ExpressionAttributeValues={":one": 1})
                self.increments += 1
            except ClientError as error:
                code = error.response["Error"]["Code"]
                if code not in ("InternalServerError", "ServiceUnavailable", "ThrottlingException"):
                    raise
                self.unknown += code == "InternalServerError"


class FaultTest(unittest.TestCase):
    def kill_each_node(self, cluster: GatewayCluster, table: str, writers: list[Writer]) -> None:
        """Every partition changes its leader at least once."""
        def await_progress() -> None:
            goals = [len(writer.acknowledged) + 10 for writer in writers]
            await_true(180, lambda: all(len(each.acknowledged) >= goal for each, goal in zip(writers, goals)),
                       lambda: "the writers go on")
        for node in cluster.node_addresses:
            await_progress()
            cluster.kill(node)
            await_progress()
            subprocess.run(["aws", "dynamodb", "put-item", "--endpoint-url", cluster.url, "--table-name", table,
                            "--item", f'{{"pk": {{"S": "cli"}}, "sk": {{"S": "{node}"}}}}'], check=True, timeout=300)
            cluster.start(node)
            cluster.await_health(180)

    @in_depth
    def test_acknowledged_writes_survive_the_loss_of_each_node(self) -> None:
        with GatewayCluster(coordinators=1) as cluster, concurrent.futures.ThreadPoolExecutor(4) as pool:
            table = cluster.create_table("pk", "sk", GlobalSecondaryIndexes=[index("by-team", "team", "sk")])
            writers, stop = [Writer(cluster, table, name) for name in "abcd"], threading.Event()
            with subprocess.Popen(["node", "sdk_test.mjs", "failover", table], cwd=HERE, stdin=subprocess.PIPE,
                                  env={**os.environ, "ENDPOINT": cluster.url}) as javascript:
                running = [pool.submit(writer.run, stop) for writer in writers]
                try:
                    self.kill_each_node(cluster, table, writers)
                finally:
                    stop.set()
            for each in running:
                each.result()
            self.assertEqual(javascript.returncode, 0)

            def query(**request: object) -> dict[str, dict[str, str]]:
                pages = writers[0].table.meta.client.get_paginator("query").paginate(TableName=table, **request)
                return {item["sk"]: item for page in pages for item in page["Items"]}
            stored = query(KeyConditionExpression=Key("pk").eq("python"), ConsistentRead=True)
            counters = query(KeyConditionExpression=Key("pk").eq("counter"), ConsistentRead=True)
            for writer in writers:
                self.assertEqual([stored.get(item["sk"]) for item in writer.acknowledged], writer.acknowledged)
                self.assertIn(int(counters[writer.name]["n"]) - writer.increments, range(writer.unknown + 1))
            self.assertEqual(set(query(KeyConditionExpression=Key("pk").eq("cli"))), set(cluster.node_addresses))
            await_true(120, lambda: query(IndexName="by-team", KeyConditionExpression=Key("team").eq("all")) == stored,
                       lambda: "the index equals the table")

    def test_without_a_quorum_writes_fail_and_eventual_reads_go_on(self) -> None:
        with GatewayCluster(coordinators=1) as cluster:
            table = cluster.create_table("id")
            cluster.kill("node-0")
            # Both writes need node-2, and the second tells it that the table and the first are committed.
            for _ in range(2):
                cluster.call("PutItem", TableName=table, Item=strings(id="a", state="old"))
            cluster.kill("node-1")
            with self.assertRaises(ApiError) as raised:
                cluster.call("PutItem", TableName=table, Item=strings(id="a"))
            self.assertIn((raised.exception.status, raised.exception.type),
                          [(500, "InternalServerError"), (503, "ServiceUnavailable")])
            with self.assertRaises(ApiError) as raised:
                cluster.call("BatchWriteItem", RequestItems={table: [{"PutRequest": {"Item": strings(id="a")}}]})
            self.assertGreaterEqual(raised.exception.status, 500)
            self.assertEqual(cluster.call("GetItem", TableName=table, Key=strings(id="a")),
                             {"Item": strings(id="a", state="old")})

    def test_compressed_requests_count_with_their_decompressed_size_until_the_response(self) -> None:
        small = GatewayCluster(coordinators=1, coordinator_options=["--memory", "256MiB"])
        with small as cluster, concurrent.futures.ThreadPoolExecutor(3) as pool:
            request = json.dumps({"TableName": cluster.create_table("id"), "Item": strings(id="a")})
            body = gzip.compress(request.ljust(15 << 20).encode())

            def put() -> bytes:
                return cluster.http("POST", body, {**target("PutItem"), "Content-Encoding": "gzip"})[1]
            for node in cluster.node_addresses:
                cluster.pause(node)
            first = next(concurrent.futures.as_completed([pool.submit(put) for _ in range(3)]))
            self.assertIn(b"ThrottlingException", first.result())
            for node in cluster.node_addresses:
                cluster.resume(node)
            await_true(120, lambda: put() == b"{}", put)
