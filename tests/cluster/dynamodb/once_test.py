"""Protects the promise that one call of an SDK applies once and returns its first outcome.

The tests send the attempts of a call themselves, with an SDK's headers. `tests/cluster/nemesis --sdks` runs real SDKs.
"""

import json
import os
import unittest
import uuid

import sdk
from endpoint import GatewayCluster, GatewayTest, await_true, definitions, index, key_schema, strings, target
from throttled_cluster import KEYS, ThrottledCluster, units

ONE = {"ExpressionAttributeValues": {":one": {"N": "1"}}}


class Call:
    def __init__(self, cluster, operation, **request):
        self.cluster, self.operation, self.body = cluster, operation, json.dumps(request).encode()
        self.id = str(uuid.uuid4())

    def headers(self, number):
        return {"amz-sdk-invocation-id": self.id, "amz-sdk-request": f"ttl=20300101T000000Z; attempt={number}; max=9"}

    def attempt(self, number):
        """Returns the response, or the name of the error. Each attempt takes another gateway."""
        response, body = self.cluster.http("POST", self.body, {**target(self.operation), **self.headers(number)},
                                           number % len(self.cluster.gateways))
        answer = json.loads(body or "{}")
        return answer if response.status == 200 else answer["__type"].split("#")[1]

    def retry(self):
        answers = []

        def is_answered():
            answers.append(self.attempt(2 + len(answers)))
            return answers[-1] not in ("ServiceUnavailable", "InternalServerError")

        await_true(120, is_answered, lambda: answers)
        return answers[-1]


class PhpCall(Call):
    def headers(self, number):
        return {"aws-sdk-invocation-id": self.id, "aws-sdk-retry": f"{number - 1}/25"}


def addition(cluster, table, key="a", kind=Call, **more):
    return kind(cluster, "UpdateItem", TableName=table, Key=strings(id=key), UpdateExpression="ADD n :one", **ONE,
                **more)


def item_of(cluster, table, key="a"):
    return cluster.call("GetItem", TableName=table, Key=strings(id=key), ConsistentRead=True).get("Item")


def repeats(cluster):
    return sum(cluster.metric(name, "ringleader_receipt_repeats_total") for name in cluster.node_addresses)


class AttemptsTest(GatewayTest):
    def setUp(self):
        self.table = self.cluster.create_table("id", **sdk.streaming())

    def changes(self):
        streams, arn = sdk.client(self.cluster, "dynamodbstreams"), self.cluster.describe(self.table)["LatestStreamArn"]
        sdk.await_stream(streams, arn)
        return len(sdk.all_records(streams, arn))

    def test_each_kind_of_write_applies_once_in_either_order_of_its_attempts(self):
        def calls(key):
            keyed, absent = {"TableName": self.table}, {"ConditionExpression": "attribute_not_exists(id)"}
            add = f"""UPDATE "{self.table}" SET n = n + 1 WHERE id = '{key}'"""
            insert = f"""INSERT INTO "{self.table}" VALUE {{'id': '{key}-inserted'}}"""
            return [
                Call(self.cluster, "PutItem", **keyed, Item=strings(id=key), **absent, ReturnConsumedCapacity="TOTAL"),
                addition(self.cluster, self.table, key, ReturnValues="ALL_NEW"),
                addition(self.cluster, self.table, key, PhpCall, ReturnValues="UPDATED_OLD"),
                Call(self.cluster, "ExecuteStatement", Statement=f"{add} RETURNING ALL NEW *"),
                Call(self.cluster, "BatchExecuteStatement", Statements=[{"Statement": add}, {"Statement": insert}]),
                Call(self.cluster, "DeleteItem", **keyed, Key=strings(id=key), ReturnValues="ALL_OLD"),
                Call(self.cluster, "BatchWriteItem", RequestItems={self.table: [
                    {"PutRequest": {"Item": strings(id=key)}},
                    {"DeleteRequest": {"Key": strings(id=f"{key}-inserted")}}]}),
                Call(self.cluster, "DeleteItem", **keyed, Key=strings(id=key))]

        before = repeats(self.cluster)
        for key, (early, late) in {"a": (1, 2), "b": (2, 1)}.items():
            outcomes = [(call, call.attempt(early)) for call in calls(key)]
            self.assertEqual(outcomes[5][1]["Attributes"]["n"], {"N": "4"})
            for call, outcome in outcomes:
                self.assertEqual((call.attempt(late), call.attempt(3)), (outcome, outcome), call.operation)
            self.assertIsNone(item_of(self.cluster, self.table, key))
        self.assertEqual(self.changes(), 20)
        self.assertGreaterEqual(repeats(self.cluster) - before, 40)

    def test_a_first_attempt_does_not_apply_after_its_retry_has_failed(self):
        put = {"TableName": self.table, "Item": strings(id="a"), "ConditionExpression": "attribute_not_exists(id)"}
        for call, error in ((Call(self.cluster, "PutItem", **put), "ConditionalCheckFailedException"),
                            (Call(self.cluster, "TransactWriteItems", TransactItems=[{"Put": put}],
                                  ClientRequestToken="token"), "TransactionCanceledException")):
            self.cluster.call("PutItem", **put)
            self.assertEqual(call.attempt(2), error)
            self.cluster.call("DeleteItem", TableName=self.table, Key=strings(id="a"))
            self.assertEqual(call.attempt(1), error)
            self.assertIsNone(item_of(self.cluster, self.table))

    def test_one_id_drops_no_write_of_another_body(self):
        call, other = addition(self.cluster, self.table), addition(self.cluster, self.table, ReturnValues="NONE")
        other.id = call.id
        self.assertEqual([call.attempt(1), other.attempt(2)], [{}] * 2)
        self.assertEqual(item_of(self.cluster, self.table)["n"], {"N": "2"})

    def test_a_repeated_creation_or_deletion_gets_its_first_answer_and_spares_a_successor(self):
        definition = {"TableName": f"{self.table}-again", "KeySchema": key_schema("id"),
                      "AttributeDefinitions": definitions("id"), "BillingMode": "PAY_PER_REQUEST"}
        create = Call(self.cluster, "CreateTable", **definition)
        created = create.attempt(1)
        self.cluster.await_active(definition["TableName"])
        self.assertEqual(create.attempt(2)["TableDescription"]["TableId"], created["TableDescription"]["TableId"])
        self.assertEqual(Call(self.cluster, "CreateTable", **definition).attempt(2), "ResourceInUseException")
        delete = Call(self.cluster, "DeleteTable", TableName=definition["TableName"])
        deleted = delete.attempt(1)
        for size in ("ItemCount", "TableSizeBytes"):  # these are unknown once the table is gone
            deleted["TableDescription"].pop(size, None)
        await_true(120, lambda: isinstance(Call(self.cluster, "CreateTable", **definition).attempt(1), dict), str)
        self.cluster.await_active(definition["TableName"])
        self.assertEqual((delete.attempt(2), deleted["TableDescription"]["TableStatus"]), (deleted, "DELETING"))
        self.assertEqual(self.cluster.describe(definition["TableName"])["TableStatus"], "ACTIVE")


class FaultsTest(unittest.TestCase):
    def test_a_large_outcome_survives_an_election_a_split_and_a_restart(self):
        with GatewayCluster(coordinators=1, partitions=1) as cluster:
            table = cluster.create_table("id")
            cluster.call("PutItem", TableName=table, Item=strings(id="a", text=os.urandom(190_000).hex()))
            call = addition(cluster, table, ReturnValues="ALL_NEW")
            outcome = call.attempt(1)
            addition(cluster, table).attempt(1)
            for name in cluster.node_addresses:
                cluster.kill(name)
                self.assertEqual(call.retry(), outcome)
                cluster.start(name)
                cluster.await_health(120)
            cluster.ringctl("partition", "split", "1", "--at", "8000000000000000")
            await_true(120, lambda: len(cluster.partitions()) == 2, cluster.partitions)
            self.assertEqual(call.retry(), outcome)
            self.assertEqual(item_of(cluster, table)["n"], {"N": "2"})

    def test_a_write_that_was_reported_as_throttled_is_not_applied_by_a_late_first_attempt(self):
        with ThrottledCluster(partitions=1) as cluster:
            full, free = cluster.create_provisioned(**units(writes=1)), cluster.create_table("id")
            cluster.use_up_writes(full)
            put = [{"PutRequest": {"Item": strings(id="a")}}]
            call = Call(cluster, "BatchWriteItem", RequestItems={full: put, free: put})
            self.assertEqual(call.attempt(2)["UnprocessedItems"], {full: put})
            resent = Call(cluster, "BatchWriteItem", RequestItems={full: put, free: put})
            self.assertEqual(resent.attempt(1)["UnprocessedItems"], {full: put})
            canceled = Call(cluster, "TransactWriteItems",
                            TransactItems=[{"Put": {"TableName": full, "Item": strings(id="a")}}])
            self.assertEqual(canceled.attempt(1), "TransactionCanceledException")
            cluster.call("UpdateTable", TableName=full, BillingMode="PAY_PER_REQUEST")
            cluster.repeat_until("", "PutItem", TableName=full, Item=strings(id=KEYS[0]))
            for late in (call, resent, canceled):
                late.attempt(1)
            self.assertIsNone(item_of(cluster, full))
            self.assertEqual(call.attempt(3)["UnprocessedItems"], {})

    def test_without_a_leader_a_caching_client_reads_only_a_global_index(self):
        def read(operation, headers, **request):
            body = json.dumps({"TableName": table, **request}).encode()
            return cluster.http("POST", body, {**target(operation), **headers})[0].status

        with GatewayCluster(coordinators=1, partitions=1, coordinator_options=("--cache-bytes", "0")) as cluster:
            table = cluster.create_table("id", "at", LocalSecondaryIndexes=[index("local", "id", "by")],
                                         GlobalSecondaryIndexes=[index("global", "by")])
            cluster.kill("node-0")
            # These writes need the last node, which thereby learns that the table's creation is committed.
            for at in "bc":
                await_true(120, lambda: read("PutItem", {}, Item=strings(id="b", at=at)) == 200, str)
            cluster.kill("node-1")
            caching, key = {"x-ringleader-cluster": "?"}, {"Key": strings(id="a", at="a")}
            await_true(120, lambda: read("GetItem", {}, **key, ConsistentRead=True) == 503, str)
            self.assertEqual([read("GetItem", {}, **key), read("Scan", caching, IndexName="global")], [200, 200])
            self.assertEqual([read("GetItem", caching, **key), read("Scan", caching, IndexName="local")], [503, 503])
