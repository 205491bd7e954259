"""Protects the semantics of TransactWriteItems and TransactGetItems, through boto3 and the client library."""

import concurrent.futures
import subprocess
import uuid

from botocore.exceptions import ClientError

from endpoint import BIN, Json, index, strings
from sdk import SdkTest

CANCELED = "TransactionCanceledException"


def put(table: str, name: str, **more: object) -> Json:
    return {"Put": {"TableName": table, "Item": strings(id=name), **more}}


def get(table: str, name: str, **more: object) -> Json:
    return {"Get": {"TableName": table, "Key": strings(id=name), **more}}


def increment(table: str, name: str) -> Json:
    return {"Update": {"TableName": table, "Key": strings(id=name), "UpdateExpression": "ADD n :one",
                       "ExpressionAttributeValues": {":one": {"N": "1"}}}}


def units(count: int, kind: str = "Write") -> Json:
    return {"CapacityUnits": count, f"{kind}CapacityUnits": count}


class TransactionTest(SdkTest):
    def test_a_hundred_actions_on_two_tables_apply_together(self) -> None:
        tables = [self.cluster.create_table("id") for _ in range(2)]
        items = [(tables[number % 2], str(number)) for number in range(100)]
        self.db.transact_write_items(TransactItems=[put(*item) for item in items])
        read = self.db.transact_get_items(TransactItems=[get(*item) for item in items])
        self.assertEqual(read["Responses"], [{"Item": strings(id=name)} for _, name in items])
        with self.fails("ValidationException", "less than or equal to 100"):
            self.db.transact_write_items(TransactItems=[put(tables[0], str(number)) for number in range(101)])

    def test_more_than_four_megabytes_are_refused(self) -> None:
        table = self.cluster.create_table("id")
        actions = [put(table, "", Item=strings(id=str(number), text="x" * 400_000)) for number in range(11)]
        with self.fails("ValidationException"):
            self.db.transact_write_items(TransactItems=actions)
        self.assertEqual(self.db.scan(TableName=table, Select="COUNT")["Count"], 0)
        self.db.transact_write_items(TransactItems=actions[:10])
        read = self.db.transact_get_items(TransactItems=[get(table, str(number)) for number in range(10)])
        self.assertEqual([each["Item"] for each in read["Responses"]], [each["Put"]["Item"] for each in actions[:10]])

    def test_reasons_are_in_request_order_and_none_has_no_message(self) -> None:
        table = self.cluster.create_table("id")
        check = {"TableName": table, "Key": strings(id="b"), "ConditionExpression": "attribute_exists(id)"}
        with self.fails(CANCELED, "[None, ConditionalCheckFailed]") as error:
            self.db.transact_write_items(TransactItems=[put(table, "a"), {"ConditionCheck": check}])
        self.assertEqual(error["CancellationReasons"], [
            {"Code": "None"}, {"Code": "ConditionalCheckFailed", "Message": "The conditional request failed"}])
        self.assertEqual(self.db.scan(TableName=table)["Items"], [])

    def test_an_empty_index_key_refuses_an_update_and_a_wrong_type_cancels_it(self) -> None:
        table = self.cluster.create_table("id", "at", LocalSecondaryIndexes=[index("near", "id", "city")],
                                          GlobalSecondaryIndexes=[index("wide", "city")])

        def move(value: Json) -> Json:
            return {"TableName": table, "Key": strings(id="a", at="1"), "UpdateExpression": "SET city = :c",
                    "ExpressionAttributeValues": {":c": value}}

        other = put(table, "", Item=strings(id="b", at="1"))
        empty = "attempted to update a secondary index key"
        with self.fails("ValidationException", empty):
            self.db.update_item(**move({"S": ""}))
        with self.fails("ValidationException", empty):
            self.db.transact_write_items(TransactItems=[other, {"Update": move({"S": ""})}])
        with self.fails(CANCELED, "[None, ValidationError]") as error:
            self.db.transact_write_items(TransactItems=[other, {"Update": move({"BOOL": True})}])
        self.assertRegex(error["CancellationReasons"][1]["Message"], "Actual: BOOL IndexName: wide$")
        self.assertEqual(self.db.scan(TableName=table)["Items"], [])

    def test_two_actions_on_one_item_are_refused(self) -> None:
        table = self.cluster.create_table("id")
        arn = self.cluster.describe(table)["TableArn"]
        with self.fails("ValidationException", "multiple operations on one item"):
            self.db.transact_write_items(TransactItems=[put(table, "a"), increment(arn, "a")])
        with self.fails("ValidationException", "multiple operations on one item"):
            self.db.transact_get_items(TransactItems=[get(table, "a"), get(table, "a")])

    def test_a_wrong_key_or_operand_cancels_with_a_validation_error(self) -> None:
        table = self.cluster.create_table("id")
        self.db.put_item(TableName=table, Item=strings(id="text", n="one"))
        for action in (increment(table, "text"), {"Delete": {"TableName": table, "Key": strings(other="a")}}):
            with self.fails(CANCELED, "[None, ValidationError]"):
                self.db.transact_write_items(TransactItems=[put(table, "a"), action])

    def test_a_projection_that_matches_nothing_returns_no_item(self) -> None:
        table = self.cluster.create_table("id")
        self.db.put_item(TableName=table, Item=strings(id="a"))
        read = self.cluster.call("TransactGetItems", TransactItems=[get(table, "a", ProjectionExpression="b")])
        self.assertEqual(read, {"Responses": [{}]})

    def test_a_token_applies_its_actions_once_through_any_gateway(self) -> None:
        table, token = self.cluster.create_table("id"), str(uuid.uuid4())
        actions = [increment(table, name) for name in "abcd"]
        for gateway in range(3):
            self.cluster.call("TransactWriteItems", gateway, TransactItems=actions, ClientRequestToken=token)
        self.assertEqual([item["n"] for item in self.db.scan(TableName=table)["Items"]], [{"N": "1"}] * 4)
        with self.fails("IdempotentParameterMismatchException"):
            self.db.transact_write_items(TransactItems=actions[1:], ClientRequestToken=token)

    def test_one_of_many_conditional_puts_wins_and_the_losers_get_its_item(self) -> None:
        table = self.cluster.create_table("id")

        def claim(number: int) -> Json:
            item = strings(id="one", owner=str(number))
            contested = put(table, "", Item=item, ConditionExpression="attribute_not_exists(id)",
                            ReturnValuesOnConditionCheckFailure="ALL_OLD")
            while True:
                try:
                    self.db.transact_write_items(TransactItems=[contested, put(table, f"by-{number}")])
                    return item
                except ClientError as error:
                    reason = error.response["CancellationReasons"][0]
                    if reason["Code"] != "TransactionConflict":
                        return reason["Item"]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            seen = list(pool.map(claim, range(8)))
        self.assertEqual(seen, seen[:1] * 8)
        self.assertCountEqual(self.db.scan(TableName=table)["Items"],
                              [seen[0], strings(id=f"by-{seen[0]['owner']['S']}")])

    def test_transactions_that_share_hot_items_in_any_order_each_apply_once(self) -> None:
        table = self.cluster.create_table("id")

        def count_commits(number: int) -> int:
            hot = [increment(table, name) for name in ("a", "b", "c")]
            commits = 0
            for _ in range(1000):
                try:
                    self.db.transact_write_items(TransactItems=[*hot[number % 3:], *hot[:number % 3],
                                                                put(table, f"by-{number}")])
                    commits += 1
                except ClientError as error:
                    self.assertIn("TransactionConflict", str(error))
                if commits == 15:
                    break
            return commits
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            commits = sum(pool.map(count_commits, range(6)))
        self.assertEqual(commits, 90)
        read = self.db.transact_get_items(TransactItems=[get(table, name) for name in ("a", "b", "c")])
        self.assertEqual([each["Item"]["n"]["N"] for each in read["Responses"]], [str(commits)] * 3)

    def test_the_capacity_of_the_table_is_doubled_and_collections_are_reported(self) -> None:
        table = self.cluster.create_table("id", "at", LocalSecondaryIndexes=[index("by-tag", "id", "tag")])
        items = [strings(id="a", at="1", tag="t"), strings(id="a", at="2", text="x" * 5000)]
        written = self.db.transact_write_items(TransactItems=[put(table, "", Item=item) for item in items],
                                               ReturnConsumedCapacity="INDEXES", ReturnItemCollectionMetrics="SIZE")
        self.assertEqual(written["ConsumedCapacity"], [{
            "TableName": table, **units(13), "Table": units(12), "LocalSecondaryIndexes": {"by-tag": units(1)}}])
        self.assertEqual([each["ItemCollectionKey"] for each in written["ItemCollectionMetrics"][table]],
                         [strings(id="a")])
        read = self.db.transact_get_items(ReturnConsumedCapacity="INDEXES", TransactItems=[
            get(table, "", Key=strings(id="a", at="2"), ProjectionExpression="id")])
        self.assertEqual(read["ConsumedCapacity"],
                         [{"TableName": table, **units(4, "Read"), "Table": units(4, "Read")}])

    def test_a_value_that_is_nested_too_deeply_cancels(self) -> None:
        table = self.cluster.create_table("id")
        value: Json = {"S": "leaf"}
        for _ in range(32):
            value = {"M": {"a": value}}
        deep = {"Update": {"TableName": table, "Key": strings(id="b"), "UpdateExpression": "SET a = :deep",
                           "ExpressionAttributeValues": {":deep": value}}}
        with self.fails(CANCELED, "[None, ValidationError]"):
            self.db.transact_write_items(TransactItems=[put(table, "a"), deep])
        self.assertEqual(self.db.scan(TableName=table)["Items"], [])

    def test_the_client_library_with_its_cache_and_stream_reader(self) -> None:
        subprocess.run([f"{BIN}/transaction-client", self.cluster.coordinators, f"table-{uuid.uuid4()}"],
                       check=True, timeout=300)
