"""The operations of the DynamoDB API that tests/bench/calls times."""

import base64
import gzip
import http.client
import json
import random
import uuid
from collections.abc import Callable
from typing import Any

import harness_path  # noqa: F401
from cluster import await_true
from dynamodb_servers import call_headers, distinct_text

Timer = Callable[[str, Callable[[], Any]], Any]  # runs a call, and records its times in the named row
BATCH_ITEMS = 10
ITEMS: dict[str, Callable[[], dict[str, Any]]] = {
    "100 bytes": lambda: {"text": {"S": distinct_text(100)}},
    "100 KB of text": lambda: {"text": {"S": distinct_text(100_000)}},
    "100 KB of binary": lambda: {"bytes": {"B": base64.b64encode(random.randbytes(100_000)).decode()}},
    "2,000 attributes": lambda: {f"field{n}": {"N": str(random.randrange(10**9))} if n % 2 else {"S": distinct_text(20)}
                                 for n in random.sample(range(2000), 2000)}}
STREAM_OPERATIONS = ("ListStreams", "DescribeStream", "GetShardIterator", "GetRecords")
SCHEMA = {"BillingMode": "PAY_PER_REQUEST",
          "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": "at", "KeyType": "RANGE"}],
          "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"},
                                   {"AttributeName": "at", "AttributeType": "N"}]}
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}


class Caller:
    """One connection. The times leave out the caller's own work on JSON."""

    def __init__(self, port: int, watch: Timer) -> None:
        self.connection, self.watch = http.client.HTTPConnection("127.0.0.1", port, timeout=60), watch

    def __call__(self, row: str, is_timed: bool = True, /, **request: Any) -> Any:
        """Calls the operation that the row's first word names."""
        operation, body = row.split(",")[0], json.dumps(request).encode()
        headers = call_headers(operation)
        if operation in STREAM_OPERATIONS:
            headers["X-Amz-Target"] = f"DynamoDBStreams_20120810.{operation}"
        if row.endswith("gzip"):
            headers["Accept-Encoding"] = "gzip"

        def exchange() -> bytes:
            self.connection.request("POST", "/", body, headers)
            response = self.connection.getresponse()
            assert response.status == 200, f"{row}: {response.read()!r}"
            return response.read()

        answer = self.watch(row, exchange) if is_timed else exchange()
        return json.loads(gzip.decompress(answer) if answer.startswith(b"\x1f\x8b") else answer or "{}")

    def await_active(self, operation: str, field: str, status: str, **request: Any) -> None:
        await_true(60, lambda: f'"{field}": "{status}"' in json.dumps(self(operation, False, **request)),
                   lambda: f"{request} is {status}", every=0.05)

    def await_table(self, name: str) -> None:
        self.await_active("DescribeTable", "TableStatus", "ACTIVE", TableName=name)


def time_single_items(call: Caller, table: str, name: str, content: Callable[[], dict[str, Any]]) -> None:
    key = {"id": {"S": name}, "at": {"N": "0"}}
    keyed = {"TableName": table, "Key": key}
    count = {"UpdateExpression": "ADD visits :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
    where = {"Parameters": list(key.values())}
    call("PutItem", TableName=table, Item=key | content())
    call("PutItem, with a condition", TableName=table, Item=key | content(), ConditionExpression="attribute_exists(id)")
    call("UpdateItem", **keyed, **count)
    call("UpdateItem, ALL_NEW", **keyed, **count, ReturnValues="ALL_NEW")
    call("ExecuteStatement, UPDATE", Statement=f'UPDATE "{table}" SET visits = 0 WHERE id = ? AND "at" = ?', **where)
    assert call("GetItem", **keyed, ConsistentRead=True)["Item"]
    call("GetItem, again", **keyed, ConsistentRead=True)
    call("GetItem, again with gzip", **keyed, ConsistentRead=True)
    call("GetItem, one attribute", **keyed, ConsistentRead=True, ProjectionExpression="visits")
    call("ExecuteStatement, SELECT", Statement=f'SELECT * FROM "{table}" WHERE id = ? AND "at" = ?', **where)
    call("DeleteItem", **keyed)
    call("ExecuteStatement, INSERT", Parameters=[*key.values(), {"M": content()}],
         Statement=f"INSERT INTO \"{table}\" VALUE {{'id': ?, 'at': ?, 'content': ?}}")
    call("ExecuteStatement, DELETE", Statement=f'DELETE FROM "{table}" WHERE id = ? AND "at" = ?', **where)


def time_batches(call: Caller, table: str, name: str, content: Callable[[], dict[str, Any]]) -> None:
    keys = [{"id": {"S": name}, "at": {"N": str(n)}} for n in range(BATCH_ITEMS)]

    def statements(start: str) -> list[dict[str, Any]]:
        return [{"Statement": f'{start} WHERE id = ? AND "at" = ?', "Parameters": list(key.values())} for key in keys]

    query = {"TableName": table, "KeyConditionExpression": "id = :id",
             "ExpressionAttributeValues": {":id": {"S": name}}}
    call("BatchWriteItem", RequestItems={table: [{"PutRequest": {"Item": key | content()}} for key in keys]})
    call("TransactWriteItems", ClientRequestToken=str(uuid.uuid4()),
         TransactItems=[{"Put": {"TableName": table, "Item": key | content()}} for key in keys])
    call("BatchExecuteStatement, UPDATE", Statements=statements(f'UPDATE "{table}" SET visits = 1'))
    call("ExecuteTransaction, UPDATE", ClientRequestToken=str(uuid.uuid4()),
         TransactStatements=statements(f'UPDATE "{table}" SET visits = 2'))
    call("TransactGetItems", TransactItems=[{"Get": {"TableName": table, "Key": key}} for key in keys])
    call("ExecuteTransaction, SELECT", TransactStatements=statements(f'SELECT * FROM "{table}"'))
    call("BatchGetItem", RequestItems={table: {"Keys": keys}})
    call("BatchExecuteStatement, SELECT, cached", Statements=statements(f'SELECT * FROM "{table}"'))
    assert call("Query", **query)["Count"] == BATCH_ITEMS
    call("Query, again", **query)
    call("Query, again with gzip", **query)
    call("Query, COUNT", **query, Select="COUNT")
    call("ExecuteStatement, SELECT of ten", Statement=f'SELECT * FROM "{table}" WHERE id = ?',
         Parameters=[{"S": name}])
    call("Scan", TableName=table, Limit=BATCH_ITEMS)
    call("BatchWriteItem, deletes", RequestItems={table: [{"DeleteRequest": {"Key": key}} for key in keys]})


def time_records_and_searches(call: Caller, table: str, content: Callable[[], dict[str, Any]], rounds: int) -> None:
    def vector() -> list[dict[str, str]]:
        return [{"N": f"{random.random():.4f}"} for _ in range(256)]

    stream = call("CreateTable", False, TableName=table, **SCHEMA, StreamSpecification=STREAM, VectorIndexes=[
        {"IndexName": "near", "VectorAttribute": {"AttributeName": "embedding"}, "Dimensions": 256,
         "DistanceFunction": "COSINE", "Projection": {"ProjectionType": "ALL"}}])["TableDescription"]["LatestStreamArn"]
    call.await_table(table)
    for n in range(BATCH_ITEMS):
        call("PutItem", False, TableName=table,
             Item={"id": {"S": "one"}, "at": {"N": str(n)}, "embedding": {"L": vector()}, **content()})
    for _ in range(rounds):
        call("ListStreams", TableName=table)
        (shard,) = call("DescribeStream", StreamArn=stream)["StreamDescription"]["Shards"]
        start = call("GetShardIterator", StreamArn=stream, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")
        assert call("GetRecords", ShardIterator=start["ShardIterator"])["Records"]
        assert call("SearchVectors", TableName=table, IndexName="near", SearchVector=vector(),
                    TopK=BATCH_ITEMS)["SearchResults"]


def time_items(call: Caller, kind: str, rounds: int) -> None:
    table = f"items-{list(ITEMS).index(kind)}"
    call("CreateTable", False, TableName=table, **SCHEMA)
    call.await_table(table)
    for number in range(rounds):
        time_single_items(call, table, f"one-{number}", ITEMS[kind])
        time_batches(call, table, f"many-{number}", ITEMS[kind])
    time_records_and_searches(call, f"{table}-stream", ITEMS[kind], rounds)


def time_tables(call: Caller, name: str) -> None:
    table = {"TableName": name}
    resource = {"ResourceArn": call("CreateTable", **table, **SCHEMA)["TableDescription"]["TableArn"]}
    call.await_table(name)
    for operation in ("DescribeTable", "DescribeTimeToLive", "DescribeContinuousBackups",
                      "DescribeKinesisStreamingDestination", "DescribeContributorInsights"):
        call(operation, **table)
    for operation in ("ListTables", "DescribeLimits", "DescribeEndpoints", "ListBackups", "ListExports", "ListImports",
                      "ListContributorInsights", "ListGlobalTables"):
        call(operation)
    call("TagResource", **resource, Tags=[{"Key": "team", "Value": "shop"}])
    call("ListTagsOfResource", **resource)
    call("UntagResource", **resource, TagKeys=["team"])
    call("PutResourcePolicy", **resource, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:Scan", "Resource": resource["ResourceArn"]}]}))
    call("GetResourcePolicy", **resource)
    call("DeleteResourcePolicy", **resource)
    call("UpdateContributorInsights", **table, ContributorInsightsAction="ENABLE")
    call("UpdateTimeToLive", **table, TimeToLiveSpecification={"Enabled": True, "AttributeName": "expires"})
    call("UpdateTable", **table, DeletionProtectionEnabled=False)
    call("UpdateContinuousBackups", **table, PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
    backup = {"BackupArn": call("CreateBackup", **table, BackupName=name)["BackupDetails"]["BackupArn"]}
    call.await_active("DescribeBackup", "BackupStatus", "AVAILABLE", **backup)
    call("DescribeBackup", **backup)
    call("RestoreTableFromBackup", **backup, TargetTableName=f"{name}-restored")
    call.await_table(f"{name}-restored")
    call("RestoreTableToPointInTime", SourceTableName=name, TargetTableName=f"{name}-past",
         UseLatestRestorableTime=True)
    call.await_table(f"{name}-past")
    call("DeleteBackup", **backup)
    call("DeleteTable", **table)
