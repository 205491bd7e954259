"""Every path of the DynamoDB API reports a throttled step at once, as DynamoDB does, and releases the other items."""

import re
import unittest
import uuid

from endpoint import ApiError, await_true, index, strings
from throttled_cluster import EXCEEDED, KEYS, ThrottledCluster, units

REASON = "ProvisionedThroughputExceeded"
REFUSALS = re.compile(r'(?m)^ringleader_requests_total{.*"(?:resource_exhausted|transaction_canceled)".*} (\S+)$')
# A check has up to five throttled steps. A step that is repeated until its deadline is refused far more often.
REFUSALS_PER_CHECK_MAX = 7


def put(table, key):
    return {"Put": {"TableName": table, "Item": strings(id=key, group="small")}}


def get(table, key):
    return {"Get": {"TableName": table, "Key": strings(id=key)}}


def update_statement(table, key):
    return {"Statement": f"""UPDATE "{table}" SET changed = true WHERE id = '{key}'"""}


def insert_statement(table, key):
    return {"Statement": f"""INSERT INTO "{table}" VALUE {{'id': '{key}'}}"""}


def select_statement(table, key):
    return {"Statement": f"""SELECT * FROM "{table}" WHERE id = '{key}'"""}


class Paths:
    partitions: int

    @classmethod
    def setUpClass(cls):
        cls.cluster = cluster = cls.enterClassContext(ThrottledCluster(cls.partitions))
        cls.free = cluster.create_table("id")

        def create_indexed(table_units, index_units):
            return cluster.create_provisioned(**table_units,
                                              GlobalSecondaryIndexes=[{**index("by-group", "group"), **index_units}])

        cls.no_writes = create_indexed(units(writes=1), units())
        cls.no_index_writes = create_indexed(units(), units(writes=1))
        cls.no_reads = cluster.create_provisioned(**units(reads=1))
        cls.capped = cluster.create_table("id", OnDemandThroughput={"MaxWriteRequestUnits": 1})
        cluster.use_up_writes(cls.no_writes)
        cluster.use_up_writes(cls.no_index_writes)
        cluster.use_up_writes(cls.capped, "ThrottlingException")
        cluster.use_up_reads(cls.no_reads)
        cls.write_reasons = {cls.no_writes: REASON, cls.no_index_writes: REASON, cls.capped: "ThrottlingError"}

    def check_promptly(self, check):
        """Calls `check` with each key and a new id. A step that is repeated instead of refused shows at the nodes."""
        def refusals():
            return sum(float(count) for name in self.cluster.node_addresses
                       for count in REFUSALS.findall(self.cluster.page(name, "/metrics")[1]))

        before = refusals()
        for key in KEYS:
            check(key, str(uuid.uuid4()))
        self.assertIn(refusals() - before, range(len(KEYS), REFUSALS_PER_CHECK_MAX * len(KEYS)))

    def refusal(self, error_type, operation, **request):
        with self.assertRaises(ApiError) as raised:
            self.cluster.call(operation, **request)
        self.assertEqual((raised.exception.type, raised.exception.status), (error_type, 400), raised.exception)
        return raised.exception.body

    def assert_cancelled(self, reasons, operation, **request):
        body = self.refusal("TransactionCanceledException", operation, **request)
        self.assertEqual([each["Code"] for each in body["CancellationReasons"]], reasons, body)

    def assert_released_and_absent(self, key):
        self.cluster.call("PutItem", TableName=self.free, Item=strings(id=key),
                          ConditionExpression="attribute_not_exists(id)")

    def test_a_write_transaction_is_cancelled(self):
        def check(key, other):
            for table, reason in self.write_reasons.items():
                self.assert_cancelled(["None", reason, "None"], "TransactWriteItems", ClientRequestToken=other,
                                      TransactItems=[put(self.free, other), put(table, key), put(self.free, key)])
                self.assert_released_and_absent(other)
                other = str(uuid.uuid4())

        self.check_promptly(check)
        self.assertFalse(set(KEYS) & set(self.cluster.items(self.free)))

    def test_a_cancelled_transaction_can_be_repeated_with_its_token(self):
        table = self.cluster.create_provisioned(**units(writes=1))
        self.cluster.use_up_writes(table)
        requests = [{"ClientRequestToken": str(uuid.uuid4()), "TransactItems": [
            {"Update": {"TableName": name, "Key": strings(id=f"counter-{key}"), "UpdateExpression": "ADD n :one",
                        "ExpressionAttributeValues": {":one": {"N": "1"}}}} for name in (self.free, table)]}
            for key in KEYS]
        for request in requests:
            self.assert_cancelled(["None", REASON], "TransactWriteItems", **request)
        self.cluster.call("UpdateTable", TableName=table, BillingMode="PAY_PER_REQUEST")
        for request in 2 * requests:
            self.cluster.repeat_until("", "TransactWriteItems", **request)
        for items in map(self.cluster.items, (self.free, table)):
            self.assertEqual([items[f"counter-{key}"]["n"] for key in KEYS], [{"N": "1"}] * len(KEYS))

    def test_the_tables_metrics_count_each_path_as_throttled(self):
        def counts(table):
            series = 'ringleader_table_requests_total{{table="{}",result="{}"}}'
            return [self.cluster.metric("coordinator-0", series.format(table, result))
                    for result in ("ok", "client_error", "throttled")]

        table, key, other = self.no_writes, KEYS[0], str(uuid.uuid4())
        batch = {name: [{"PutRequest": {"Item": strings(id=id)}}] for name, id in ((self.free, other), (table, key))}
        for operation, request, of_free in (
                ("TransactWriteItems", {"TransactItems": [put(self.free, other), put(table, key)]}, [0, 0, 1]),
                ("ExecuteTransaction", {"TransactStatements": [update_statement(table, key)]}, [0, 0, 0]),
                ("BatchExecuteStatement",
                 {"Statements": [insert_statement(self.free, other), update_statement(table, key)]}, [1, 0, 0]),
                ("BatchWriteItem", {"RequestItems": batch}, [1, 0, 0])):
            before = counts(table) + counts(self.free)
            self.cluster.error_of(operation, **request)
            after = counts(table) + counts(self.free)
            self.assertEqual([now - then for then, now in zip(before, after)], [0, 0, 1, *of_free], operation)

    def test_a_read_transaction_is_cancelled(self):
        def check(key, other):
            self.assert_cancelled(["None", REASON], "TransactGetItems",
                                  TransactItems=[get(self.free, other), get(self.no_reads, key)])
            self.assert_released_and_absent(other)

        self.check_promptly(check)

    def test_a_write_batch_returns_the_throttled_entries(self):
        def check(key, other):
            throttled = {table: [{"PutRequest": {"Item": strings(id=key)}}] for table in self.write_reasons}
            answer = self.cluster.call("BatchWriteItem", RequestItems={
                **throttled, self.free: [{"PutRequest": {"Item": strings(id=other)}}]})
            self.assertEqual(answer["UnprocessedItems"], throttled)
            self.assertIn("Item", self.cluster.call("GetItem", **get(self.free, other)["Get"], ConsistentRead=True))
            self.refusal(EXCEEDED, "BatchWriteItem", RequestItems={self.no_writes: throttled[self.no_writes]})

        self.check_promptly(check)

    def test_a_read_batch_returns_the_throttled_keys(self):
        def check(key, other):
            self.cluster.call("PutItem", TableName=self.free, Item=strings(id=other))
            throttled = {self.no_reads: {"Keys": [strings(id=key)], "ConsistentRead": True}}
            answer = self.cluster.call("BatchGetItem", RequestItems={
                **throttled, self.free: {"Keys": [strings(id=other)], "ConsistentRead": True}})
            self.assertEqual((answer["UnprocessedKeys"], answer["Responses"][self.free]),
                             (throttled, [strings(id=other)]))
            self.refusal(EXCEEDED, "BatchGetItem", RequestItems=throttled)

        self.check_promptly(check)

    def test_a_statement_is_refused(self):
        def check(key, other):
            for statement in (insert_statement(self.no_writes, other), update_statement(self.no_index_writes, key),
                              select_statement(self.no_reads, key), {"Statement": f'SELECT * FROM "{self.no_reads}"'}):
                self.refusal(EXCEEDED, "ExecuteStatement", **statement)
            self.refusal("ThrottlingException", "ExecuteStatement", **insert_statement(self.capped, other))

        self.check_promptly(check)

    def test_a_batch_of_statements_names_the_throttled_ones(self):
        def errors_of(*statements):
            answer = self.cluster.call("BatchExecuteStatement", Statements=statements)
            return [each.get("Error", {}).get("Code") for each in answer["Responses"]]

        def check(key, other):
            self.assertEqual(errors_of(*(insert_statement(table, other) for table in (self.free, *self.write_reasons))),
                             [None, *self.write_reasons.values()])
            self.assertEqual(errors_of(select_statement(self.free, other), select_statement(self.no_reads, key)),
                             [None, REASON])

        self.check_promptly(check)

    def test_a_transaction_of_statements_is_cancelled(self):
        def check(key, other):
            for table, reason in self.write_reasons.items():
                self.assert_cancelled(["None", reason], "ExecuteTransaction", TransactStatements=[
                    insert_statement(self.free, other), update_statement(table, key)])
            self.assert_cancelled(["None", REASON], "ExecuteTransaction", TransactStatements=[
                select_statement(self.free, other), select_statement(self.no_reads, key)])
            self.assert_released_and_absent(other)

        self.check_promptly(check)

    def test_acknowledged_writes_reach_the_index_of_a_throttled_table_and_a_throttled_index(self):
        for table, limit in ((self.no_writes, "Table"), (self.no_index_writes, "Index")):
            body = self.refusal(EXCEEDED, "PutItem", **put(table, "refused")["Put"])
            self.assertEqual([each["reason"] for each in body["ThrottlingReasons"]], [f"{limit}Write{REASON}"])
            items = self.cluster.items(table)
            self.assertTrue(items)
            await_true(120, lambda: self.cluster.items(table, IndexName="by-group") == items,
                       lambda: list(self.cluster.items(table, IndexName="by-group")))


class OnePartitionTest(Paths, unittest.TestCase):
    partitions = 1


class EightPartitionsTest(Paths, unittest.TestCase):
    partitions = 8
