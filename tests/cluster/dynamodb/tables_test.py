"""Protects the table operations: descriptions, settings, indexes on a live table, expiry and tags."""

import concurrent.futures
import time

from endpoint import GatewayTest, await_true, definitions, index, strings

INVALID = "ValidationException"


class TableTest(GatewayTest):
    def test_a_table_and_its_indexes_report_warm_throughput(self) -> None:
        table = self.cluster.describe(self.cluster.create_table("id", GlobalSecondaryIndexes=[index("by-a", "a")]))
        for part in (table, *table["GlobalSecondaryIndexes"]):
            self.assertEqual(part["WarmThroughput"]["Status"], "ACTIVE")

    def test_missing_tables(self) -> None:
        for operation in ("DescribeTable", "DeleteTable", "DescribeTimeToLive"):
            with self.subTest(operation), self.refused("ResourceNotFoundException", "Table: missing not found"):
                self.cluster.call(operation, TableName="missing")
        with self.refused("TableNotFoundException"):
            self.cluster.call("DescribeContinuousBackups", TableName="missing")

    def test_a_native_table_is_the_same_table_and_an_arn_names_it(self) -> None:
        self.cluster.ringctl("table", "create", "native", "--key", "id:S")
        table = self.cluster.describe("native")
        self.assertEqual(table["BillingModeSummary"]["BillingMode"], "PAY_PER_REQUEST")
        self.cluster.call("PutItem", TableName=table["TableArn"], Item=strings(id="ada"))
        self.assertIn("ada", self.cluster.ringctl("export", "native").stdout)

    def test_settings_change_and_protection_prevents_deletion(self) -> None:
        table = self.cluster.create_table("id", DeletionProtectionEnabled=True)
        with self.refused(INVALID, "protected against deletion"):
            self.cluster.call("DeleteTable", TableName=table)
        units = {"ReadCapacityUnits": 3, "WriteCapacityUnits": 4}
        with self.refused(INVALID, "PAY_PER_REQUEST"):
            self.cluster.call("UpdateTable", TableName=table, ProvisionedThroughput=units)
        self.cluster.call("UpdateTable", TableName=table, BillingMode="PROVISIONED", ProvisionedThroughput=units,
                          TableClass="STANDARD_INFREQUENT_ACCESS", DeletionProtectionEnabled=False)
        described = self.cluster.describe(table)
        self.assertEqual(described["ProvisionedThroughput"], {**units, "NumberOfDecreasesToday": 0})
        self.assertEqual(described["TableClassSummary"]["TableClass"], "STANDARD_INFREQUENT_ACCESS")
        with self.refused(INVALID, "will not change"):
            self.cluster.call("UpdateTable", TableName=table, ProvisionedThroughput=units)
        self.assertEqual(self.cluster.call("DeleteTable", TableName=table)["TableDescription"]["TableStatus"],
                         "DELETING")

    def test_concurrent_tag_changes_are_all_kept(self) -> None:
        table = self.cluster.create_table("id", Tags=[{"Key": "first", "Value": ""}])
        arn = self.cluster.describe(table)["TableArn"]
        tags = [{"Key": f"key {number}", "Value": "é"} for number in range(8)]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda n: self.cluster.call("TagResource", n % 2, ResourceArn=arn, Tags=[tags[n]]), range(8)))
        self.cluster.call("UntagResource", ResourceArn=arn, TagKeys=["first"])
        self.assertCountEqual(self.cluster.call("ListTagsOfResource", ResourceArn=arn)["Tags"], tags)

    def test_an_index_with_a_composite_key_is_backfilled_and_dropped(self) -> None:
        table = self.cluster.create_table("id")
        for number in range(12):
            self.cluster.call("PutItem", TableName=table,
                              Item=strings(id=str(number), a="x", b=str(number % 2), c="y", d=f"{number:02}"))
        self.cluster.call("PutItem", TableName=table, Item=strings(id="sparse", a="x", b="1", c="y"))
        key = [{"AttributeName": name, "KeyType": "HASH" if name in "ab" else "RANGE"} for name in "abcd"]
        self.cluster.call("UpdateTable", TableName=table, AttributeDefinitions=definitions(*"abcd"),
                          GlobalSecondaryIndexUpdates=[{"Create": {**index("wide"), "KeySchema": key}}])
        self.cluster.await_active(table)
        self.assertEqual(self.cluster.describe(table)["GlobalSecondaryIndexes"][0]["KeySchema"], key)
        query = {"TableName": table, "IndexName": "wide", "KeyConditionExpression": "a=:a AND b=:b AND c=:c AND d>:d",
                 "ExpressionAttributeValues": strings(**{":a": "x", ":b": "1", ":c": "y", ":d": "05"})}
        self.assertEqual([item["id"]["S"] for item in self.cluster.call("Query", **query)["Items"]], ["7", "9", "11"])
        self.cluster.call("UpdateTable", TableName=table,
                          GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "wide"}}])
        self.cluster.await_active(table)
        self.assertEqual(self.cluster.describe(table)["AttributeDefinitions"], definitions("id"))
        with self.refused(INVALID, "does not have the specified index"):
            self.cluster.call("Query", **query)

    def test_a_new_index_ignores_the_definitions_that_it_does_not_use(self) -> None:
        table = self.cluster.create_table("id")
        change = {"TableName": table,
                  "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "N"}, *definitions("tag")]}
        with self.refused(INVALID, "cannot be redefined"):
            self.cluster.call("UpdateTable", 0, **change,
                              GlobalSecondaryIndexUpdates=[{"Create": index("by-tag", "tag", "id")}])
        self.cluster.call("UpdateTable", 0, **change, GlobalSecondaryIndexUpdates=[{"Create": index("by-tag", "tag")}])
        self.assertCountEqual(self.cluster.describe(table)["AttributeDefinitions"], definitions("id", "tag"))

    def test_expired_items_are_deleted_and_the_size_follows(self) -> None:
        table = self.cluster.create_table("id")
        self.cluster.call("UpdateTimeToLive", TableName=table,
                          TimeToLiveSpecification={"AttributeName": "until", "Enabled": True})
        self.assertEqual(self.cluster.call("DescribeTimeToLive", TableName=table)["TimeToLiveDescription"],
                         {"TimeToLiveStatus": "ENABLED", "AttributeName": "until"})
        now = int(time.time())
        for name, until in (("past", {"N": str(now - 1)}), ("future", {"N": str(now + 86400)}), ("text", {"S": "1"})):
            self.cluster.call("PutItem", TableName=table, Item={**strings(id=name), "until": until})

        def names() -> list[str]:
            return sorted(item["id"]["S"] for item in self.cluster.call("Scan", TableName=table)["Items"])
        await_true(120, lambda: "past" not in names(), names)
        self.assertEqual(names(), ["future", "text"])
        await_true(120, lambda: self.cluster.describe(table).get("ItemCount") == 2,
                   lambda: self.cluster.describe(table))
        self.assertGreater(self.cluster.describe(table)["TableSizeBytes"], 0)
