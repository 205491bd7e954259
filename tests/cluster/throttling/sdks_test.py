"""The current AWS SDKs retry throttled writes at their defaults, and each acknowledged write is applied once.

The drivers of ../sdk_cache/ run the SDKs, with their caches closed.
"""

import unittest
from concurrent.futures import ThreadPoolExecutor

from applications import Application
from endpoint import await_true, strings
from throttled_cluster import EXCEEDED, KEYS, ThrottledCluster, units

CANCELLED = "TransactionCanceledException"


def increment(table, key):
    return {"TableName": table, "Key": strings(id=key), "UpdateExpression": "ADD n :one",
            "ExpressionAttributeValues": {":one": {"N": "1"}}}


class Sdk:
    driver: str

    def setUp(self):
        self.cluster = cluster = self.enterContext(ThrottledCluster(partitions=8))
        self.application = self.enterContext(Application(self.driver, cluster.url, coordinators=cluster.coordinators))
        self.application.ask("close")

    def throttled_requests(self, table):
        return self.cluster.metric("coordinator-0",
                                   f'ringleader_table_requests_total{{table="{table}",result="throttled"}}')

    def counters(self, table):
        return {key: int(item["n"]["N"]) for key, item in self.cluster.items(table).items() if "n" in item}

    def test_a_lasting_limit_ends_in_the_throttling_error_after_retries(self):
        table = self.cluster.create_provisioned(**units(writes=1))
        self.cluster.use_up_writes(table)
        before = self.throttled_requests(table)
        self.assertEqual(self.application.ask("call", "UpdateItem", increment(table, "a")), EXCEEDED)
        self.assertGreater(self.throttled_requests(table), before + 1)
        self.assertEqual(self.application.ask("call", "TransactWriteItems", {
            "TransactItems": [{"Update": increment(table, key)} for key in "ab"]}), CANCELLED)
        self.assertEqual(self.counters(table), {})

    def test_each_acknowledged_write_is_applied_once_when_the_limit_ends_among_retries(self):
        table = self.cluster.create_table("id", OnDemandThroughput={"MaxWriteRequestUnits": 1})
        self.cluster.use_up_writes(table, "ThrottlingException")
        before = self.throttled_requests(table)
        calls = [["UpdateItem", increment(table, key)] if number % 2 else
                 ["TransactWriteItems", {"TransactItems": [{"Update": increment(table, key)}]}]
                 for number, key in enumerate(KEYS)]
        acknowledged = dict.fromkeys(KEYS, 0)

        def write_each_key_thrice():
            while min(acknowledged.values()) < 3:
                for key, result in zip(KEYS, self.application.ask("parallel", calls)):
                    self.assertIn(result, ({}, "ThrottlingException", CANCELLED))
                    acknowledged[key] += result == {}

        with ThreadPoolExecutor() as pool:
            writer = pool.submit(write_each_key_thrice)
            try:
                await_true(120, lambda: writer.done() or self.throttled_requests(table) > before + len(KEYS),
                           lambda: "nothing is throttled", every=0.05)
            finally:
                self.cluster.call("UpdateTable", TableName=table, OnDemandThroughput={"MaxWriteRequestUnits": -1})
            writer.result()
        self.assertEqual(self.counters(table), acknowledged)


class Boto3Test(Sdk, unittest.TestCase):
    driver = "python-current"


class JavaScriptTest(Sdk, unittest.TestCase):
    driver = "javascript-current"


class GoTest(Sdk, unittest.TestCase):
    driver = "go"


class JavaTest(Sdk, unittest.TestCase):
    driver = "java"
