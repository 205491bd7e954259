"""Protects vector search: DynamoDB's interface, large groups, faults, and its use with the other features."""

import json
import math
import os
import random
import subprocess
import time
import unittest
import uuid
from pathlib import Path
from typing import Any

from endpoint import HERE, ApiError, GatewayCluster, GatewayTest, Json, await_true, definitions, index, strings
from vectors import found_keys, numbers, vector_index, vector_item, vector_search, vector_table

NEAR = vector_index("near")
SHOPS = vector_index("shops", shop="HASH", kind="INLINE_FILTER")
BY_STRUCTURE = 'ringleader_vector_searches_total{method="structure"}'


def node_total(cluster: GatewayCluster, metric: str) -> float:
    return sum(cluster.metric(node, metric) for node in cluster.node_addresses)


class JavaScriptTest(GatewayTest):
    def test_scores_conditions_errors_and_capacity(self) -> None:
        for scenario in ("scores", "collection", "conditions", "errors", "capacity"):
            with self.subTest(scenario):
                result = subprocess.run(["node", "vectors_test.mjs", scenario], cwd=HERE, capture_output=True,
                                        env={**os.environ, "ENDPOINT": self.cluster.url}, text=True, timeout=600)
                self.assertEqual(result.returncode, 0, result.stderr)


class VectorTableTest(GatewayTest):
    def create(self, *indexes: Json, items: int = 3) -> str:
        table = f"vectors-{uuid.uuid4()}"
        self.cluster.call("CreateTable", **vector_table(table, *indexes))
        self.cluster.await_active(table)
        for n in range(items):
            self.cluster.call("PutItem", TableName=table, Item=vector_item(str(n), n, 0, shop="a"))
        return table

    def search(self, table: str, name: str, **more: Any) -> list[str]:
        request = vector_search(table, name, "a" if name == "shops" else "", **more)
        return found_keys(self.cluster.call("SearchVectors", **request))

    def await_found(self, table: str, name: str, keys: str) -> None:
        def outcome() -> str:
            try:
                return "".join(self.search(table, name))
            except ApiError as error:
                return str(error)
        await_true(120, lambda: outcome() == keys, outcome)

    def change(self, table: str, *updates: Json, **more: Any) -> Json:
        answer = self.cluster.call("UpdateTable", TableName=table, VectorIndexUpdates=updates, **more)
        return dict(answer["TableDescription"])

    def test_an_added_index_skips_invalid_items_and_is_never_partial(self) -> None:
        table = self.create()
        self.cluster.call("PutItem", TableName=table, Item=vector_item("old", 1, shop="a"))
        with self.refused("LimitExceededException", "Only 1 online index"):
            self.change(table, {"Create": NEAR}, {"Create": SHOPS})
        described = self.change(table, {"Create": SHOPS}, AttributeDefinitions=definitions("shop", "kind"))
        phases = [("UPDATING", "CREATING", False), ("ACTIVE", "CREATING", True), ("ACTIVE", "ACTIVE", None)]
        seen: list[int] = []

        def is_active() -> bool:
            now = self.cluster.describe(table) if seen else described
            (added,) = now["VectorIndexes"]
            seen.append(phases.index((now["TableStatus"], added["IndexStatus"], added.get("Backfilling"))))
            try:
                self.assertEqual(self.search(table, "shops"), ["0", "1", "2"])
            except ApiError as error:
                self.assertRegex(error.message, "(backfilling vector|specified) index: shops")
                return False
            return seen[-1] == 2
        await_true(120, is_active, lambda: seen)
        self.assertEqual((seen[0], seen), (0, sorted(seen)))
        self.cluster.call("UpdateItem", TableName=table, Key=strings(id="old"), UpdateExpression="SET a = shop")

        self.cluster.ringctl("copy", table, f"{table}-copy", "--from", self.cluster.url)
        self.await_found(f"{table}-copy", "shops", "012")
        self.assertEqual(self.cluster.call("Scan", TableName=f"{table}-copy")["Count"], 4)
        self.change(table, {"Delete": {"IndexName": "shops"}})
        await_true(120, lambda: "VectorIndexes" not in self.cluster.describe(table), lambda: "the index is deleted")

    def test_null_members_and_other_indexes_are_refused(self) -> None:
        table = self.cluster.create_table("id", GlobalSecondaryIndexes=[index("plain", "kind")])
        for member, kind in (("TableName", "a string"), ("IndexName", "a string"), ("SearchVector", "a sequence"),
                             ("TopK", "i32")):
            request = {**vector_search(table, "plain"), member: None}
            column = json.dumps(request).index("null") + 4
            with self.refused("SerializationException", f"null, expected {kind} at line 1 column {column}"):
                self.cluster.call("SearchVectors", **request)
        with self.refused("ValidationException", "not supported on this index type"):
            self.search(table, "plain")
        with self.refused("ResourceNotFoundException"):
            self.change(table, {"Delete": {"IndexName": "plain"}})

    def test_expired_items_leave_the_index(self) -> None:
        table = self.create(NEAR, SHOPS)
        self.cluster.call("UpdateTimeToLive", TableName=table,
                          TimeToLiveSpecification={"Enabled": True, "AttributeName": "ends"})
        self.cluster.call("UpdateItem", TableName=table, Key=strings(id="1"), UpdateExpression="SET ends = :t",
                          ExpressionAttributeValues={":t": {"N": str(int(time.time()) - 60)}})
        self.await_found(table, "near", "02")
        self.await_found(table, "shops", "02")

    def test_a_restore_rebuilds_the_indexes_that_it_keeps(self) -> None:
        table = self.create(NEAR, SHOPS)
        arn = self.cluster.call("CreateBackup", TableName=table, BackupName="first")["BackupDetails"]["BackupArn"]
        await_true(120, lambda: "AVAILABLE" in str(self.cluster.call("DescribeBackup", BackupArn=arn)), lambda: arn)
        described = self.cluster.call("DescribeBackup", BackupArn=arn)["BackupDescription"]
        self.assertEqual(described["SourceTableFeatureDetails"], {"VectorIndexes": [NEAR, SHOPS]})

        def restore(suffix: str, **more: Any) -> None:
            self.cluster.call("RestoreTableFromBackup", BackupArn=arn, TargetTableName=table + suffix, **more)
        with self.refused("ValidationException", "does not match"):
            restore("-other", VectorIndexOverride=[vector_index("near", 3)])
        restore("-both", GlobalSecondaryIndexOverride=[])
        restore("-one", VectorIndexOverride=[SHOPS])
        for suffix, name in (("-both", "near"), ("-both", "shops"), ("-one", "shops")):
            self.await_found(table + suffix, name, "012")
        self.assertEqual(len(self.cluster.describe(f"{table}-one")["VectorIndexes"]), 1)

    def test_a_point_in_time_restore_rebuilds_the_indexes(self) -> None:
        table = self.create(NEAR, SHOPS)
        self.cluster.call("UpdateContinuousBackups", TableName=table,
                          PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})

        def await_restorable(moment: float) -> None:
            def latest() -> float:
                backups = self.cluster.call("DescribeContinuousBackups", TableName=table)
                history = backups["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
                return float(history.get("LatestRestorableDateTime", 0))
            await_true(180, lambda: latest() > moment, latest)
        await_restorable(0)
        self.cluster.call("PutItem", TableName=table, Item=vector_item("0", 9, 0, shop="a"))
        self.cluster.call("DeleteItem", TableName=table, Key=strings(id="1"))
        await_restorable(time.time())
        self.cluster.call("RestoreTableToPointInTime", SourceTableName=table, TargetTableName=f"{table}-then",
                          UseLatestRestorableTime=True)
        self.await_found(f"{table}-then", "near", "20")
        self.await_found(f"{table}-then", "shops", "20")

    def test_a_template_adds_its_indexes(self) -> None:
        table, path = self.create(), Path(self.cluster.directory, "vectors.json")
        resource = {"Type": "AWS::DynamoDB::Table", "Properties": vector_table(table, NEAR, SHOPS)}
        path.write_text(json.dumps({"Resources": {"Table": resource}}))
        self.cluster.ringctl("table", "apply", str(path))
        self.await_found(table, "near", "012")
        self.await_found(table, "shops", "012")

    def test_results_over_16_megabytes_are_refused(self) -> None:
        table = self.create(NEAR, items=0)
        for n in range(42):
            self.cluster.call("PutItem", TableName=table, Item=vector_item(str(n), n, 0, text="x" * 400_000))
        self.assertEqual(self.search(table, "near", TopK=39), [str(n) for n in range(39)])
        with self.refused("ValidationException", "exceed 16 MB"):
            self.search(table, "near", TopK=42)
        self.cluster.call("DeleteTable", TableName=table)

    def test_a_large_group_has_high_recall_with_any_filter_and_frees_its_memory(self) -> None:
        table = self.create(vector_index("near", 24, kind="INLINE_FILTER"), items=0)
        draw = random.Random(1)
        points = [[draw.randint(-99, 99) for _ in range(24)] for _ in range(4000)]
        self.cluster.ringctl("import", table, stdin="".join(
            json.dumps({"id": str(n), "v": point, "kind": str(n % 50)}) + "\n" for n, point in enumerate(points)))

        def uses_structures() -> bool:
            before = node_total(self.cluster, BY_STRUCTURE)
            self.assertEqual(self.search(table, "near", SearchVector=numbers(*points[7]))[0], "7")
            return node_total(self.cluster, BY_STRUCTURE) - before >= 4
        await_true(120, uses_structures, lambda: "all partitions have a structure")
        for condition, kinds in (("kind <> :k", range(1, 50)), ("kind = :k", [0]), ("kind IN (:k)", [0])):
            hits = 0
            for _ in range(20):
                query = [draw.randint(-99, 99) for _ in range(24)]
                best = sorted((math.dist(query, point), str(n)) for n, point in enumerate(points) if n % 50 in kinds)
                found = self.search(table, "near", SearchVector=numbers(*query), SearchConditionExpression=condition,
                                    ExpressionAttributeValues={":k": {"S": "0"}})
                hits += len(set(found) & {key for _, key in best[:10]})
            self.assertGreaterEqual(hits, 190, condition)
        self.assertGreater(node_total(self.cluster, "ringleader_vector_memory_bytes"), 0)
        self.cluster.call("DeleteTable", TableName=table)
        await_true(120, lambda: node_total(self.cluster, "ringleader_vector_memory_bytes") == 0, lambda: "no memory")


class VectorFaultTest(unittest.TestCase):
    def test_searches_stay_complete_through_splits_and_kills(self) -> None:
        cluster = self.enterContext(GatewayCluster(coordinators=1, partitions=1))
        rounds = Path(cluster.directory, "rounds")
        with rounds.open("w") as output, subprocess.Popen(
                ["node", "vectors_test.mjs", "failover"], cwd=HERE, stdin=subprocess.PIPE, stdout=output,
                env={**os.environ, "ENDPOINT": cluster.url}) as client:
            def await_rounds() -> None:
                goal = rounds.read_text().count("\n") + 3
                await_true(180, lambda: client.poll() is not None or rounds.read_text().count("\n") >= goal,
                           lambda: "the client goes on", every=0.05)
            for number, node in enumerate(cluster.node_addresses, 1):
                await_rounds()
                cluster.ringctl("partition", "split", str(number))
                await_rounds()
                cluster.kill(node)
                await_rounds()
                cluster.start(node)
                cluster.await_health(180)
            self.assertIsNone(client.poll())
            await_true(120, lambda: node_total(cluster, BY_STRUCTURE) > 0, lambda: "a structure is used")
        self.assertEqual(client.returncode, 0)

    def test_an_unfinished_index_blocks_other_changes(self) -> None:
        """Without a quorum, the index stays in its first phase."""
        cluster = self.enterContext(GatewayCluster(coordinators=1, partitions=1))
        table = cluster.create_table("id")
        for node in cluster.node_addresses:
            cluster.kill(node)
        cluster.call("UpdateTable", TableName=table, VectorIndexUpdates=[{"Create": NEAR}])
        with self.assertRaisesRegex(ApiError, "ResourceInUse.*resource allocation phase"):
            cluster.call("UpdateTable", TableName=table, VectorIndexUpdates=[{"Delete": {"IndexName": "near"}}])
        with self.assertRaisesRegex(ApiError, "LimitExceeded.*Only 1 online index"):
            cluster.call("UpdateTable", TableName=table, VectorIndexUpdates=[{"Create": vector_index("other")}])
        with self.assertRaisesRegex(ApiError, "ResourceInUse.*Cannot delete table while indexes are being created"):
            cluster.call("DeleteTable", TableName=table)
        with self.assertRaisesRegex(ApiError, "Cannot search backfilling vector index: near"):
            cluster.call("SearchVectors", **vector_search(table, "near"))
