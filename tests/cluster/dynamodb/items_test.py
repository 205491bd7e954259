"""Protects the semantics of the item operations, with the cases that other DynamoDB servers have got wrong."""

import concurrent.futures

from endpoint import ApiError, GatewayTest, Json, await_true, index, strings

INVALID = "ValidationException"


class WriteTest(GatewayTest):
    def test_one_of_many_conditional_puts_wins_and_the_losers_get_its_item(self) -> None:
        table = self.cluster.create_table("id")

        def put(number: int) -> tuple[bool, Json]:
            item = strings(id="one", owner=str(number))
            try:
                self.cluster.call("PutItem", gateway=number % 2, TableName=table, Item=item,
                                  ConditionExpression="attribute_not_exists(id)",
                                  ReturnValuesOnConditionCheckFailure="ALL_OLD")
                return True, item
            except ApiError as error:
                self.assertEqual(error.type, "ConditionalCheckFailedException")
                return False, error.body["Item"]
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            results = list(pool.map(put, range(16)))
        winners = [item for won, item in results if won]
        self.assertEqual(len(winners), 1)
        self.assertEqual([item for _, item in results], winners * 16)

    def test_a_cached_item_is_replaced_by_a_write_through_another_gateway(self) -> None:
        table = self.cluster.create_table("id")
        for version in range(5):
            item = strings(id="hot", version=str(version))
            self.cluster.call("PutItem", gateway=1, TableName=table, Item=item)
            for _ in range(20):
                self.assertEqual(self.cluster.call("GetItem", TableName=table, Key=strings(id="hot"))["Item"], item)

    def test_refusals_have_the_words_of_their_operation(self) -> None:
        table = self.cluster.create_table("id")
        refusals: list[tuple[str, Json, str]] = [
            ("UpdateItem", {"Key": strings(id="a"), "UpdateExpression": ""},
             "1 validation error detected: Invalid UpdateExpression: The expression can not be empty;"),
            ("Query", {"KeyConditionExpression": "id = :a", "ExpressionAttributeValues": {":a": {"S": "a"}},
                       "ExclusiveStartKey": strings(other="a")}, "The provided starting key is invalid")]
        for operation, request, message in refusals:
            with self.assertRaises(ApiError) as raised:
                self.cluster.call(operation, TableName=table, **request)
            self.assertEqual((raised.exception.type, raised.exception.message), (INVALID, message))

    def test_a_huge_exponent_has_the_error_of_its_operation(self) -> None:
        table = self.cluster.create_table("id")
        for exponent, of_put, of_statement in ((2 ** 31 - 1, "overflow", "underflow"),
                                               (2 ** 40, "overflow", "cannot be converted"),
                                               (2 ** 70, "cannot be converted", "cannot be converted")):
            number = {"N": f"2e{exponent}"}
            with self.refused(INVALID, of_put):
                self.cluster.call("PutItem", TableName=table, Item={**strings(id="a"), "n": number})
            with self.refused(INVALID, of_statement):
                self.cluster.call("ExecuteStatement", Statement=f'SELECT * FROM "{table}" WHERE n = ?',
                                  Parameters=[number])

    def test_the_values_of_an_update_count_even_if_they_are_not_stored(self) -> None:
        table = self.cluster.create_table("id")
        self.cluster.call("PutItem", TableName=table, Item=strings(id="a", b="kept", c="kept"))

        def update(size: int) -> Json:
            return self.cluster.call("UpdateItem", TableName=table, Key=strings(id="a"), ReturnValues="UPDATED_NEW",
                                     UpdateExpression="SET b = if_not_exists(b, :v), c = if_not_exists(c, :v)",
                                     ExpressionAttributeValues={":v": {"S": "x" * size}})

        self.assertEqual(update(204_778)["Attributes"], strings(b="kept", c="kept"))
        with self.refused(INVALID, "Item size to update has exceeded"):
            update(204_779)

    def test_each_action_of_an_update_takes_bytes_from_the_limit(self) -> None:
        table = self.cluster.create_table("i")
        stored = {**strings(i="k"), "m": {"M": {}}, "l": {"L": []}}
        one, tags = {":1": {"N": "1"}}, {":t": {"SS": ["tag"]}}
        # Each of these sizes leaves the item itself below the limit.
        for expression, values, fitting in (("SET text1 = :x", {}, 409_573), ("SET m.k = :x", {}, 409_572),
                                            ("SET l[0] = :x", {}, 409_572), ("SET a = :x REMOVE b, c", {}, 409_573),
                                            ("SET a = :x ADD n :1", one, 409_555),
                                            ("SET a = :x DELETE s :t", tags, 409_575)):
            def update(size: int) -> None:
                self.cluster.call("UpdateItem", TableName=table, Key=strings(i="k"), UpdateExpression=expression,
                                  ExpressionAttributeValues={":x": {"S": "x" * size}, **values})

            self.cluster.call("PutItem", TableName=table, Item=stored)
            with self.subTest(expression):
                with self.refused(INVALID, "Item size to update has exceeded"):
                    update(fitting + 1)
                update(fitting)

    def test_only_a_query_reports_a_missing_projection_as_a_validation_error(self) -> None:
        query = {"KeyConditionExpression": "id = :v", "ExpressionAttributeValues": {":v": {"S": "a"}}}
        for operation, more, start in (("Query", query, "1 validation error detected: Must"), ("Scan", {}, "Must")):
            with self.assertRaises(ApiError) as raised:
                self.cluster.call(operation, TableName="missing", Select="SPECIFIC_ATTRIBUTES", **more)
            self.assertRegex(raised.exception.message, f"^{start} specify the AttributesToGet")

    def test_numbers_out_of_range_are_refused_whether_given_or_computed(self) -> None:
        table = self.cluster.create_table("id")
        for number in ("1" * 39, "1e126", "1e-131", "0e126"):
            with self.subTest(number), self.refused(INVALID):
                self.cluster.call("PutItem", TableName=table, Item={**strings(id="a"), "a": {"N": number}})
        for stored, added in (("1" * 38, "0.1"), ("9e125", "1e125"), ("1.1e-130", "-1e-130")):
            self.cluster.call("PutItem", TableName=table, Item={**strings(id="a"), "a": {"N": stored}})
            with self.subTest(stored), self.refused(INVALID):
                self.cluster.call("UpdateItem", TableName=table, Key=strings(id="a"), UpdateExpression="SET a = a + :v",
                                  ExpressionAttributeValues={":v": {"N": added}})

    def test_duplicates_in_a_nested_number_set_are_refused(self) -> None:
        with self.refused(INVALID, "duplicates"):
            self.cluster.call("PutItem", TableName="missing", Item={"a": {"M": {"b": {"L": [{"NS": ["1", "1.0"]}]}}}})

    def test_limits_of_expressions(self) -> None:
        table = self.cluster.create_table("id")
        item = strings(id="a", a="x", b="y", c="z")
        self.cluster.call("PutItem", TableName=table, Item=item)
        for condition in ("a < b".ljust(4097), " OR ".join(["a<b"] * 151), "(((a < b)))"):
            with self.subTest(condition[:20]), self.refused(INVALID, "Invalid ConditionExpression"):
                self.cluster.call("PutItem", TableName=table, Item=item, ConditionExpression=condition)
        response = self.cluster.call("DeleteItem", TableName=table, Key=strings(id="a"), ReturnValues="ALL_OLD",
                                     ConditionExpression="((size(b)) = :b) AND c = :c",
                                     ExpressionAttributeValues={":b": {"N": "1"}, ":c": {"S": "z"}})
        self.assertEqual(response, {"Attributes": item})

    def test_errors_of_the_request_come_before_a_missing_table(self) -> None:
        request = {"TableName": "missing", "Key": strings(id="a")}
        for more, text in (({"UpdateExpression": ""}, "can not be empty"),
                           ({"UpdateExpression": "SET"}, "Syntax error"),
                           ({"ReturnValues": "X", "ReturnConsumedCapacity": "X"}, "1 validation error detected"),
                           ({"ReturnItemCollectionMetrics": "X", "ReturnConsumedCapacity": "X"}, "2 validation errors"),
                           ({"Key": {"id": {"SS": []}}, "ReturnValues": "X"}, "at 'returnValues'"),
                           ({"Key": {"id": {"X": "a"}}}, "Supplied AttributeValue is empty"),
                           ({"UpdateExpression": "REMOVE a", "Expected": {}}, "Can not use both"),
                           ({"Expected": {"a": {"ComparisonOperator": "NULL", "Exists": True}}}, "together")):
            with self.subTest(more), self.refused(INVALID, text):
                self.cluster.call("UpdateItem", **{**request, **more})
        with self.refused("ResourceNotFoundException", "Requested resource not found"):
            self.cluster.call("UpdateItem", **request)

    def test_legacy_updates_and_expectations(self) -> None:
        table = self.cluster.create_table("id")
        key = strings(id="a")
        self.cluster.call("PutItem", TableName=table, Item={
            **key, "a.b": {"N": "1"}, "list": {"L": [{"N": "1"}]}, "set": {"SS": ["x", "y"]}, "old": {"S": "x"}})
        request = {"TableName": table, "Key": key, "ReturnValues": "ALL_NEW", "AttributeUpdates": {
            "a.b": {"Action": "ADD", "Value": {"N": "2"}}, "list": {"Action": "ADD", "Value": {"L": [{"N": "2"}]}},
            "set": {"Action": "DELETE", "Value": {"SS": ["x"]}}, "old": {"Action": "DELETE"},
            "new": {"Value": {"S": "n"}}}, "Expected": {"old": {"Exists": False}, "a.b": {"Value": {"N": "1"}}}}
        with self.refused("ConditionalCheckFailedException"):
            self.cluster.call("UpdateItem", **request)
        self.assertEqual(self.cluster.call("UpdateItem", ConditionalOperator="OR", **request)["Attributes"], {
            **key, "a.b": {"N": "3"}, "list": {"L": [{"N": "1"}, {"N": "2"}]}, "set": {"SS": ["y"]}, "new": {"S": "n"}})

    def test_errors_of_nodes_name_the_legacy_parameters(self) -> None:
        table = self.cluster.create_table("id", "at")
        key = strings(id="a", at="b")
        self.cluster.call("PutItem", TableName=table, Item={**key, **strings(text="x")})
        with self.refused(INVALID, "Type mismatch for attribute to update"):
            self.cluster.call("UpdateItem", TableName=table, Key=key,
                              AttributeUpdates={"text": {"Action": "ADD", "Value": {"N": "1"}}})
        equals = {"ComparisonOperator": "EQ", "AttributeValueList": [{"S": "a"}]}
        with self.refused(INVALID, "QueryFilter can only contain non-primary key attributes"):
            self.cluster.call("Query", TableName=table, KeyConditions={"id": equals}, QueryFilter={"at": equals})

    def test_capacity_counts_whole_items_and_changed_indexes(self) -> None:
        table = self.cluster.create_table("id", "at", LocalSecondaryIndexes=[index("local", "id", "rank")],
                                          GlobalSecondaryIndexes=[index("global", "team", projection="KEYS_ONLY")])
        key = strings(id="a", at="1")
        written = self.cluster.call("PutItem", TableName=table, Item={**key, **strings(team="t", text="x" * 5000)},
                                    ReturnConsumedCapacity="INDEXES", ReturnItemCollectionMetrics="SIZE")
        self.assertEqual(written, {
            "ConsumedCapacity": {"TableName": table, "CapacityUnits": 6, "Table": {"CapacityUnits": 5},
                                 "GlobalSecondaryIndexes": {"global": {"CapacityUnits": 1}}},
            "ItemCollectionMetrics": {"ItemCollectionKey": strings(id="a"), "SizeEstimateRangeGB": [0, 1]}})
        for consistent, units in ((True, 2), (False, 1)):
            read = self.cluster.call("GetItem", TableName=table, Key=key, ProjectionExpression="team",
                                     ConsistentRead=consistent, ReturnConsumedCapacity="TOTAL")
            self.assertEqual(read, {"Item": strings(team="t"),
                                    "ConsumedCapacity": {"TableName": table, "CapacityUnits": units}})


class PageTest(GatewayTest):
    def test_no_filter_judges_by_an_attribute_that_its_index_lacks(self) -> None:
        some = {**index("some", "team"), "Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["note"]}}
        table = self.cluster.create_table(
            "id", "at", LocalSecondaryIndexes=[index("local", "id", "team", projection="KEYS_ONLY")],
            GlobalSecondaryIndexes=[index("keys", "team", projection="KEYS_ONLY"), some, index("whole", "team")])
        self.cluster.call("PutItem", TableName=table, Item=strings(id="a", at="1", team="t", note="n", deleted="yes"))

        def count(operation: str, name: str, condition: str) -> int:
            key = {"KeyConditionExpression": "id = :k" if name == "local" else "team = :k",
                   "ExpressionAttributeValues": {":k": {"S": "a" if name == "local" else "t"}}}
            return int(self.cluster.call(operation, TableName=table, IndexName=name, FilterExpression=condition,
                                         **(key if operation == "Query" else {}))["Count"])

        for operation in ("Query", "Scan"):
            for name in ("keys", "some"):
                with self.refused(INVALID, f"index {name} does not project one or more filter attributes: [deleted]"):
                    count(operation, name, "attribute_not_exists(deleted.since)")
            for name in ("local", "whole"):
                self.assertEqual(count(operation, name, "attribute_not_exists(deleted)"), 0)
            await_true(60, lambda: count(operation, "some", "attribute_exists(note)") == 1, lambda: "no entry")

    def test_pages_of_an_index_with_equal_keys_hold_each_item_once(self) -> None:
        table = self.cluster.create_table("id", GlobalSecondaryIndexes=[index("by-team", "team", "rank")])
        for number in range(10):
            self.cluster.call("PutItem", TableName=table, Item=strings(id=str(number), team="t", rank="r"))
        query = {"TableName": table, "IndexName": "by-team", "KeyConditionExpression": "team = :t",
                 "ExpressionAttributeValues": {":t": {"S": "t"}}}
        await_true(60, lambda: self.cluster.call("Query", **query)["Count"] == 10, lambda: "the index is complete")
        orders = []
        for forward in (True, False):
            first = self.cluster.call("Query", Limit=6, ScanIndexForward=forward, **query)
            self.assertEqual(first["LastEvaluatedKey"], first["Items"][-1])
            second = self.cluster.call("Query", Limit=6, ScanIndexForward=forward,
                                       ExclusiveStartKey=first["LastEvaluatedKey"], **query)
            self.assertEqual((first["Count"], second["Count"], "LastEvaluatedKey" in second), (6, 4, False))
            orders.append([item["id"]["S"] for item in first["Items"] + second["Items"]])
        self.assertEqual(sorted(orders[0]), [str(number) for number in range(10)])
        self.assertEqual(orders[0], orders[1][::-1])
        with self.refused(INVALID, "Consistent reads are not supported"):
            self.cluster.call("Query", ConsistentRead=True, **query)

    def test_limit_counts_scanned_items_and_start_keys_must_fit(self) -> None:
        table = self.cluster.create_table("id")
        for number in range(5):
            self.cluster.call("PutItem", TableName=table, Item=strings(id=str(number)))
        page = self.cluster.call("Scan", TableName=table, Limit=2, FilterExpression="attribute_exists(nothing)")
        self.assertEqual((page["Count"], page["ScannedCount"], list(page["LastEvaluatedKey"])), (0, 2, ["id"]))
        for start in (strings(other="1"), {"id": {"N": "1"}}, {}):
            with self.subTest(start), self.refused(INVALID, "starting key is invalid"):
                self.cluster.call("Scan", TableName=table, ExclusiveStartKey=start)

    def test_key_conditions_in_every_form(self) -> None:
        table = self.cluster.create_table("pk", "sk")
        for sort in "abcd":
            self.cluster.call("PutItem", TableName=table, Item=strings(pk="p", sk=sort, v=sort))
        mirrored = self.cluster.call("Query", TableName=table, KeyConditionExpression="pk = :p AND :low <= sk",
                                     ExpressionAttributeValues={":p": {"S": "p"}, ":low": {"S": "c"}})
        self.assertEqual([item["sk"]["S"] for item in mirrored["Items"]], ["c", "d"])
        # The placeholders are those that the gateway would choose for KeyConditions.
        legacy = self.cluster.call(
            "Query", TableName=table, FilterExpression="#0 <> :0", ExpressionAttributeNames={"#0": "v"},
            ExpressionAttributeValues={":0": {"S": "b"}}, KeyConditions={
                "pk": {"ComparisonOperator": "EQ", "AttributeValueList": [{"S": "p"}]},
                "sk": {"ComparisonOperator": "BETWEEN", "AttributeValueList": [{"S": "a"}, {"S": "c"}]}})
        self.assertEqual([item["sk"]["S"] for item in legacy["Items"]], ["a", "c"])


class BatchTest(GatewayTest):
    def test_a_bad_entry_fails_the_batch_before_anything_is_written(self) -> None:
        table = self.cluster.create_table("id", GlobalSecondaryIndexes=[index("by-team", "team")])
        good = {"PutRequest": {"Item": strings(id="a")}}
        for bad in ({"DeleteRequest": {"Key": strings(id="a")}}, {"PutRequest": {"Item": strings(other="b")}},
                    {"PutRequest": {"Item": {**strings(id="b"), "team": {"N": "1"}}}}, {}):
            with self.subTest(bad), self.refused(INVALID):
                self.cluster.call("BatchWriteItem", RequestItems={table: [good, bad]})
        with self.refused("ResourceNotFoundException"):
            self.cluster.call("BatchWriteItem", RequestItems={table: [good], "missing": [good]})
        self.assertEqual(self.cluster.call("Scan", TableName=table, ConsistentRead=True)["Count"], 0)

    def test_the_tables_of_a_batch_cannot_mix_kinds_of_projection(self) -> None:
        keys = {"Keys": [strings(id="a")]}
        with self.refused(INVALID, "both expression and non-expression"):
            self.cluster.call("BatchGetItem", RequestItems={"first": {**keys, "AttributesToGet": ["id"]},
                                                            "second": {**keys, "ProjectionExpression": "id"}})

    def test_keys_beyond_16_mb_come_back_as_the_next_request(self) -> None:
        table = self.cluster.create_table("id")
        names = [f"{number:02}" for number in range(45)]
        for name in names:
            self.cluster.call("PutItem", TableName=table, Item=strings(id=name, text="x" * 400_000, hidden="h"))
        first = self.cluster.call("BatchGetItem", RequestItems={table: {
            "Keys": [strings(id=name) for name in names], "ConsistentRead": True,
            "ProjectionExpression": "id, #t", "ExpressionAttributeNames": {"#t": "text"}}})
        self.assertEqual(len(first["Responses"][table]), 41)
        second = self.cluster.call("BatchGetItem", RequestItems=first["UnprocessedKeys"])
        self.assertEqual(second["UnprocessedKeys"], {})
        items = first["Responses"][table] + second["Responses"][table]
        self.assertEqual(sorted(item["id"]["S"] for item in items), names)
        self.assertEqual({tuple(item) for item in items}, {("id", "text")})
        self.cluster.call("DeleteTable", TableName=table)
