"""Keeps the threads of the gateways and the jobs busy at once. `tests/run tsan-server` adds the thread sanitizer."""

import http.server
import json
import os
import tempfile
import threading
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import redis
from applications import create_table
from cluster import BIN, await_true, free_port
from endpoint import Json, target
from one_process import OneProcess
from vectors import found_keys, vector_index, vector_item, vector_search, vector_table

WRITERS = 3
WRITES = 60


class Function(http.server.BaseHTTPRequestHandler):
    keys: set[str] = set()

    def do_POST(self) -> None:
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.keys.update([record["dynamodb"]["Keys"]["id"]["S"] for record in event["Records"]])
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_: Any) -> None:
        pass


class ThreadsTest(unittest.TestCase):
    def setUp(self) -> None:
        function = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Function))
        threading.Thread(target=function.serve_forever, daemon=True).start()
        self.addCleanup(function.shutdown)
        redis_port, self.admin = free_port(), f"127.0.0.1:{free_port()}"
        self.server = self.enterContext(OneProcess(
            "--redis-listen", f"127.0.0.1:{redis_port}", "--admin-listen", self.admin, "--partitions", "4",
            "--lambda-endpoint", f"http://127.0.0.1:{function.server_port}",
            LD_PRELOAD=f"{BIN}/libmany_cores.so", REPORTED_CORES="16"))
        self.db, self.redis = self.server.client(), redis.Redis("127.0.0.1", redis_port)
        self.addCleanup(self.redis.connection_pool.disconnect)

    def await_active(self, table: str) -> None:
        self.db.get_waiter("table_exists").wait(TableName=table, WaiterConfig={"Delay": 0.2, "MaxAttempts": 1500})

    def write(self, writer: int) -> None:
        for number in range(WRITES):
            key = {"id": {"S": f"{writer}-{number}"}}
            self.db.put_item(TableName="orders", Item=key)
            self.assertEqual(self.db.get_item(TableName="orders", Key=key)["Item"], key)
            self.redis.pipeline().incr("count").rpush("queue", number).publish("news", number).execute()

    def consume(self) -> None:
        for _ in range(WRITERS * WRITES):
            self.assertIsNotNone(self.redis.blpop("queue", 300))

    def restore(self, table: str) -> int:
        """Restores the latest time, and returns the number of items."""
        self.db.restore_table_to_point_in_time(SourceTableName="orders", TargetTableName=table,
                                               UseLatestRestorableTime=True)
        with urllib.request.urlopen(f"http://{self.admin}/metrics", timeout=120) as page:
            self.assertIn(b"ringleader_backup_failures_total 0", page.read())
        self.await_active(table)
        return self.db.scan(TableName=table, Select="COUNT")["Count"]

    def test_requests_restores_and_a_trigger_run_side_by_side(self) -> None:
        table = self.db.create_table(
            TableName="orders", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})["TableDescription"]
        self.await_active("orders")
        self.server.client("lambda").create_event_source_mapping(
            EventSourceArn=table["LatestStreamArn"], FunctionName="collect", StartingPosition="TRIM_HORIZON")
        self.db.update_continuous_backups(TableName="orders",
                                          PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
        await_true(300, lambda: "LatestRestorableDateTime" in str(self.db.describe_continuous_backups(
            TableName="orders")), lambda: "no time can be restored")
        with ThreadPoolExecutor(WRITERS + 2) as pool:
            runs = [pool.submit(self.write, writer) for writer in range(WRITERS)]
            for run in [*runs, pool.submit(self.consume), pool.submit(self.restore, "during")]:
                run.result()
        self.assertEqual(self.restore("after"), WRITERS * WRITES)
        self.assertEqual(int(self.redis.get("count")), WRITERS * WRITES)
        await_true(300, lambda: len(Function.keys) == WRITERS * WRITES, lambda: f"{len(Function.keys)} records")
        self.server.process.terminate()
        self.assertEqual(self.server.process.wait(120), 0)

    def test_cached_queries_scans_and_evictions_run_side_by_side(self) -> None:
        table = create_table(self.db)
        self.redis.config_set("maxmemory-policy", "allkeys-lru")
        self.redis.config_set("maxmemory", 1 << 20)

        def write_and_read(writer: int) -> None:
            key = {"S": str(writer)}
            for number in range(WRITES):
                item = {"id": key, "number": {"N": str(number)}}
                self.db.put_item(TableName=table, Item=item)
                for _ in range(5):
                    self.assertEqual(self.db.query(TableName=table, KeyConditionExpression="id = :id",
                                                   ExpressionAttributeValues={":id": key})["Items"], [item])
                pages = self.db.get_paginator("scan").paginate(TableName=table)
                self.assertIn(item, pages.build_full_result()["Items"])
                self.assertTrue(self.redis.set(f"{writer}-{number}", bytes(20_000)))
        with ThreadPoolExecutor(WRITERS) as pool:
            list(pool.map(write_and_read, range(WRITERS)))
        await_true(300, lambda: self.redis.info("stats")["evicted_keys"] > 0, self.redis.info)

    def test_searches_of_one_structure_run_beside_writes(self) -> None:
        def call(operation: str, request: Json) -> Json:
            body = json.dumps(request).encode()
            sent = urllib.request.Request(self.server.printed["DynamoDB"], body, target(operation))
            with urllib.request.urlopen(sent, timeout=120) as response:
                return dict(json.load(response))

        def write_and_search(first: int) -> None:
            points = [{"PutRequest": {"Item": vector_item(str(n), n, n % 7)}} for n in range(first, first + 10)]
            self.assertFalse(self.db.batch_write_item(RequestItems={"points": points})["UnprocessedItems"])
            for _ in range(4):
                self.assertEqual(len(found_keys(call("SearchVectors", vector_search("points", "near")))), 10)
        call("CreateTable", vector_table("points", vector_index("near")))
        self.await_active("points")
        with ThreadPoolExecutor(WRITERS + 2) as pool:
            list(pool.map(write_and_search, range(0, 1000, 10)))


class ReadPoolTest(unittest.TestCase):
    def test_parked_requests_run_beside_writes(self) -> None:
        port, admin = free_port(), f"127.0.0.1:{free_port()}"
        db = self.enterContext(OneProcess(
            "--data", self.enterContext(tempfile.TemporaryDirectory()), "--partitions", "2", "--memory", "512MiB",
            "--redis-listen", f"127.0.0.1:{port}", "--node-admin-listen", admin, "--cache-bytes", "0",
            LD_PRELOAD=f"{BIN}/libmany_cores.so:{BIN}/libnetwork_disk.so", REPORTED_CORES="16", DISK_CACHE_MIB="1",
            DISK_READ_US="5000", DISK_LACKS_NOWAIT="1")).client()
        keys = redis.Redis("127.0.0.1", port)
        self.addCleanup(keys.connection_pool.disconnect)
        table = create_table(db)
        items: list[Json] = [{"id": {"S": str(number)}, "value": {"B": os.urandom(4000)}} for number in range(300)]
        for item in items:
            db.put_item(TableName=table, Item=item)
            keys.set(item["id"]["S"], item["value"]["B"])

        def use(item: Json) -> None:
            found = db.query(TableName=table, KeyConditionExpression="id = :id",
                             ExpressionAttributeValues={":id": item["id"]})
            self.assertEqual(found["Items"], [item])
            self.assertEqual(db.put_item(TableName=table, Item=item, ReturnValues="ALL_OLD")["Attributes"], item)
            self.assertEqual(keys.get(item["id"]["S"]), item["value"]["B"])
            self.assertEqual(db.scan(TableName=table, Limit=5)["Count"], 5)

        with ThreadPoolExecutor(6) as pool:
            def has_parked() -> bool:
                for number in range(300):  # These push the items out of the memtables.
                    keys.set(f"large-{number}", os.urandom(200_000))
                list(pool.map(use, items))
                with urllib.request.urlopen(f"http://{admin}/metrics", timeout=120) as page:
                    return int(page.read().split(b"\nringleader_storage_parked_requests_total")[1].split()[0]) > 100
            await_true(300, has_parked, lambda: "no request was parked")
