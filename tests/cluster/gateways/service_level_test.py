"""Protects the metrics of one table and of Redis's errors: they count each request once, in few series."""

import concurrent.futures
import re
import subprocess
import unittest

import botocore.exceptions
import redis  # type: ignore[import]

from cluster import Cluster, await_true
from gateway_process import Gateway, aws_client, create_table

KEY = {"id": {"S": "a"}}
SHOWN_MAX = 200


class ServiceLevelTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(nodes=1, partitions=1, replicas=1))
        self.gateway = Gateway(self.cluster, "gateway-0").start()
        self.client = aws_client(self.gateway.dynamodb_port)

    def count(self, series: str) -> float:
        return sum(self.cluster.metric(name, f"ringleader_{series}") for name in self.cluster.admin_addresses)

    def requests(self, table: str, result: str) -> float:
        return self.count(f'table_requests_total{{table="{table}",result="{result}"}}')

    def tables_in(self, server: str, metric: str) -> set[str]:
        page = self.cluster.page(server, "/metrics")[1]
        return set(re.findall(rf'(?m)^ringleader_{metric}\w*{{table="([^"]*)"', page)) - {"redis/0"}

    def test_each_table_has_its_requests_errors_and_latency(self) -> None:
        for name in ("orders", "users.v-2"):
            create_table(self.client, name)
        self.client.put_item(TableName="orders", Item=KEY)
        self.client.batch_get_item(RequestItems={name: {"Keys": [KEY]} for name in ("orders", "users.v-2")})
        self.client.transact_write_items(TransactItems=[
            {"Put": {"TableName": name, "Item": {"id": {"S": key}}}}
            for name, key in (("orders", "b"), ("orders", "c"), ("users.v-2", "b"))])
        self.client.execute_statement(Statement="SELECT * FROM orders WHERE id = 'a'")
        for table in ("orders", "absent"):
            with self.assertRaises(botocore.exceptions.ClientError):
                self.client.put_item(TableName=table, Item=KEY, ConditionExpression="attribute_not_exists(id)")
        self.cluster.ringctl("put", "users.v-2", '{"id": "native"}')
        self.assertEqual([self.requests("orders", "ok"), self.requests("orders", "client_error"),
                          self.requests("users.v-2", "ok"), self.requests("users.v-2", "client_error")], [4, 1, 3, 0])
        self.assertEqual([self.count(f'table_request_duration_seconds_count{{table="orders",access="{access}"}}')
                          for access in ("read", "write")], [2, 3])
        self.assertEqual(self.tables_in("gateway-0", "table_"), {"orders", "users.v-2"})
        self.client.delete_table(TableName="orders")
        await_true(60, lambda: "orders" not in self.tables_in("gateway-0", "table_"), lambda: "a deleted table stays")

    def test_many_tables_have_a_bounded_number_of_series(self) -> None:
        names = [f"table-{number:03}" for number in range(SHOWN_MAX + 10)]
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            list(pool.map(lambda name: self.client.create_table(
                TableName=name, BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}]), names))
        for name in names:
            self.client.get_waiter("table_exists").wait(TableName=name, WaiterConfig={"Delay": 1, "MaxAttempts": 120})
        self.assertEqual(len(self.tables_in("gateway-0", "table_")), SHOWN_MAX)
        for name in names:
            self.client.get_item(TableName=name, Key=KEY)
        self.assertEqual(len(self.tables_in("coordinator-0", "cluster_table_")), SHOWN_MAX)
        shown = self.tables_in("gateway-0", "table_")
        self.assertEqual((len(shown), self.count("tables_omitted")), (SHOWN_MAX, 10))
        busy = max(set(names) - shown)
        for _ in range(20):
            self.client.get_item(TableName=busy, Key=KEY)
        self.assertEqual(self.requests(busy, "ok"), 21)
        self.assertEqual(len(self.tables_in("gateway-0", "table_")), SHOWN_MAX)

    def test_each_redis_database_has_its_commands_and_their_results(self) -> None:
        client = redis.Redis("127.0.0.1", self.gateway.redis_port, db=3)
        for is_transaction in (False, True):
            pipeline = client.pipeline(transaction=is_transaction)
            pipeline.set("text", "a").incr("text").get("text").ping().execute(raise_on_error=False)
        self.assertIsNone(client.blpop("list", 1))
        with self.assertRaises(redis.ResponseError):
            client.llen("text")
        self.assertEqual([self.requests("redis/3", "ok"), self.requests("redis/3", "client_error"),
                          self.requests("redis/0", "ok")], [5, 3, 0])
        self.assertEqual([self.count(f'table_request_duration_seconds_count{{table="redis/3",access="{access}"}}')
                          for access in ("read", "write")], [3, 5])

    def test_redis_errors_are_counted_and_invented_codes_stay_text(self) -> None:
        client = redis.Redis("127.0.0.1", self.gateway.redis_port)
        client.set("text", "a")
        for words in (("LPUSH", "text", "a"), ("INCR", "text"), ("GET",),
                      *(("EVAL", "return {err = ARGV[1]}", 0, code)
                        for code in (b'A"}\\\xff 1', *(f"CODE{number} a" for number in range(150))))):
            with self.assertRaises((redis.ResponseError, UnicodeDecodeError)):
                client.execute_command(*words)
        client.config_resetstat()
        self.assertEqual([self.count(series) for series in (
            'redis_errors_total{error="WRONGTYPE"}', 'redis_command_errors_total{command="lpush"}',
            'redis_command_errors_total{command="get"}', "redis_errors_total")], [1, 1, 1, 154])
        page = self.cluster.page("gateway-0", "/metrics")[1]
        self.assertLess(page.count("\nringleader_redis_errors_total"), 130)
        self.assertIn('ringleader_redis_errors_total{error="TRYAGAIN"} 0', page)
        with self.assertRaises(redis.exceptions.NoScriptError):
            client.evalsha("0" * 40, 0)
        self.assertEqual(self.count('redis_errors_total{error="NOSCRIPT"}'), 1)
        subprocess.run(["promtool", "check", "metrics"], input=page, text=True, check=True)
