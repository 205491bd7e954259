"""Protects streams, indexes and backups across splits, and --enforce-throughput, through boto3."""

import concurrent.futures
import contextlib
import itertools
import json
import threading
import time
import unittest

from botocore.exceptions import ClientError

from backups_test import await_backup, items_of
from cluster import in_depth
from endpoint import GatewayCluster, await_true, definitions, index, key_schema, strings
from sdk import await_stream, client, shard_records, streaming
from throttled_cluster import ThrottledCluster

KEYS = 16


class SplitTest(unittest.TestCase):
    def test_streams_indexes_and_backups_continue_in_the_children(self) -> None:
        with GatewayCluster(coordinators=1, partitions=1) as cluster:
            db, streams = client(cluster), client(cluster, "dynamodbstreams")
            table = cluster.create_table("id", GlobalSecondaryIndexes=[index("by-round", "round")], **streaming())
            arn = cluster.describe(table)["LatestStreamArn"]
            await_stream(streams, arn)
            db.update_continuous_backups(TableName=table,
                                         PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
            stop = threading.Event()

            def write() -> int:
                """Writes all items in one transaction per round, so a backup must hold a single round."""
                for number in itertools.count():
                    db.transact_write_items(TransactItems=[
                        {"Put": {"TableName": table, "Item": strings(id=f"{key:02}", round=str(number))}}
                        for key in range(KEYS)])
                    if stop.wait(0.02):
                        return number + 1
                return 0

            with concurrent.futures.ThreadPoolExecutor() as pool:
                writer = pool.submit(write)
                try:
                    cluster.ringctl("partition", "split", "1")
                    splitting = pool.submit(cluster.ringctl, "partition", "split", "2")
                    backup = db.create_backup(TableName=table, BackupName="during")["BackupDetails"]["BackupArn"]
                    splitting.result()
                    cluster.ringctl("partition", "split", "3")
                finally:
                    stop.set()
                rounds = writer.result()

            shards = await_stream(streams, arn)["Shards"]
            ids = [shard["ShardId"] for shard in shards]
            self.assertEqual([shard.get("ParentShardId") for shard in shards],
                             [None, ids[0], ids[0], ids[1], ids[1], ids[2], ids[2]])
            self.assertEqual(["EndingSequenceNumber" in shard["SequenceNumberRange"] for shard in shards],
                             [True] * 3 + [False] * 4)
            history: dict[str, list[int]] = {}
            for record in (record for shard in ids for record in shard_records(streams, arn, shard)):
                image = record["dynamodb"]["NewImage"]
                history.setdefault(image["id"]["S"], []).append(int(image["round"]["S"]))
            self.assertEqual(list(history.values()), [list(range(rounds))] * KEYS)
            items = items_of(db, table)
            await_true(120, lambda: items_of(db, table, IndexName="by-round") == items, lambda: "the index differs")

            await_backup(db, backup)
            db.restore_table_from_backup(TargetTableName="restored", BackupArn=backup)
            cluster.await_active("restored")
            restored = items_of(db, "restored")
            self.assertEqual((len(restored), len({item["round"]["S"] for item in restored})), (KEYS, 1))
            now = time.time()

            def restorable() -> float:
                described = db.describe_continuous_backups(TableName=table)["ContinuousBackupsDescription"]
                return described["PointInTimeRecoveryDescription"]["LatestRestorableDateTime"].timestamp()

            await_true(300, lambda: restorable() > now, restorable)
            db.restore_table_to_point_in_time(SourceTableName=table, TargetTableName="latest",
                                              UseLatestRestorableTime=True)
            cluster.await_active("latest")
            self.assertEqual(items_of(db, "latest"), items)


class ThroughputTest(unittest.TestCase):
    def check_throttled_transactions(self, db, unlimited: str, reasons: dict[str, str]) -> None:
        """The request tokens choose different homes, so most of these transactions send a step to another node."""
        for (table, reason), token in itertools.product(reasons.items(), "12345678"):
            free = strings(id=table + token)
            with self.assertRaises(ClientError) as raised:
                db.transact_write_items(ClientRequestToken=reason + token, TransactItems=[
                    {"Put": {"TableName": unlimited, "Item": free}},
                    {"Put": {"TableName": table, "Item": strings(id="a")}}])
            self.assertEqual([each["Code"] for each in raised.exception.response.get("CancellationReasons", [])],
                             ["None", reason], raised.exception)
            db.put_item(TableName=unlimited, Item=free, ConditionExpression="attribute_not_exists(id)")

    @in_depth
    def test_a_transaction_within_the_limit_passes_in_any_number_of_partitions(self) -> None:
        cluster = GatewayCluster(coordinators=1)
        cluster.commands["coordinator-0"].append("--enforce-throughput")
        with cluster:
            db = client(cluster)
            table = cluster.create_table("id", OnDemandThroughput={"MaxWriteRequestUnits": 100,
                                                                   "MaxReadRequestUnits": 100})
            keys = [strings(id=str(number)) for number in range(100)]
            for _ in range(3):
                time.sleep(7)  # Even a node with a third of the limit has then repaid the last one.
                db.transact_write_items(TransactItems=[{"Put": {"TableName": table, "Item": key}} for key in keys])
                answer = db.transact_get_items(TransactItems=[{"Get": {"TableName": table, "Key": key}}
                                                              for key in keys])
                self.assertEqual([each["Item"] for each in answer["Responses"]], keys)

    @in_depth
    def test_refused_transactions_do_not_use_up_the_capacity(self) -> None:
        """Each costs 200 units, so one in two seconds may pass."""
        cluster = GatewayCluster(coordinators=1)
        cluster.commands["coordinator-0"].append("--enforce-throughput")
        with cluster:
            db = client(cluster)
            table = cluster.create_table("id", OnDemandThroughput={"MaxWriteRequestUnits": 100,
                                                                   "MaxReadRequestUnits": 100})

            def attempts_for_successes(action: str) -> tuple[int, float]:
                operation = db.transact_write_items if action == "Put" else db.transact_get_items
                field = "Item" if action == "Put" else "Key"
                attempts, successes, began = 0, 0, time.monotonic()
                while successes < 10 and attempts < 600:
                    attempts += 1
                    with contextlib.suppress(db.exceptions.TransactionCanceledException):
                        operation(TransactItems=[
                            {action: {"TableName": table, field: strings(id=f"{action}-{attempts}-{number}")}}
                            for number in range(100)])
                        successes += 1
                    time.sleep(0.2)
                return attempts, time.monotonic() - began

            time.sleep(3)  # The nodes get their shares.
            with concurrent.futures.ThreadPoolExecutor(2) as pool:
                for attempts, seconds in pool.map(attempts_for_successes, ["Put", "Get"]):
                    self.assertLess(attempts, 160)
                    self.assertGreater(seconds, 9)

    def test_capacity_is_enforced_with_the_errors_of_dynamodb(self) -> None:
        with ThrottledCluster(partitions=4) as cluster:
            db = client(cluster)
            cluster.call("CreateTable", TableName="provisioned", KeySchema=key_schema("id"),
                         AttributeDefinitions=definitions("id"),
                         ProvisionedThroughput={"ReadCapacityUnits": 1, "WriteCapacityUnits": 1})
            cluster.await_active("provisioned")
            capped = cluster.create_table("id", OnDemandThroughput={"MaxWriteRequestUnits": 1})
            unlimited = cluster.create_table("id")
            large = strings(id="a", text="x" * 350_000)

            def error_of_put(table: str) -> str:
                try:
                    db.put_item(TableName=table, Item=large)
                except ClientError as error:
                    return error.response["Error"]["Code"]
                return ""

            for table, code in (("provisioned", "ProvisionedThroughputExceededException"),
                                (capped, "ThrottlingException")):
                cluster.refuse_on_each_node(lambda: error_of_put(table), code)
            imported = cluster.ringctl("--timeout-ms", "3000", "import", "provisioned", "--retry-s", "0", check=False,
                                       stdin=json.dumps({"id": "a", "text": "x" * 350_000}))
            self.assertRegex(imported.stderr, r"ringctl: (throttled|unknown.outcome): 0 items written.*capacity")
            self.assertEqual([error_of_put(unlimited) for _ in range(5)], [""] * 5)
            self.check_throttled_transactions(db, unlimited, {"provisioned": "ProvisionedThroughputExceeded",
                                                              capped: "ThrottlingError"})
            answer = db.batch_write_item(RequestItems={table: [{"PutRequest": {"Item": large}}]
                                                       for table in ("provisioned", unlimited)})
            self.assertEqual(list(answer["UnprocessedItems"]), ["provisioned"])
            with self.assertRaisesRegex(ClientError, "ProvisionedThroughputExceededException"):
                for number in range(5000):  # each misses the coordinator's cache
                    db.get_item(TableName="provisioned", Key=strings(id=str(number)))
            await_backup(db, db.create_backup(TableName="provisioned", BackupName="free")["BackupDetails"]["BackupArn"])
            db.update_table(TableName="provisioned", BillingMode="PAY_PER_REQUEST")
            await_true(120, lambda: error_of_put("provisioned") == "", lambda: "the table stays throttled")
