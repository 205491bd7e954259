"""Two regions on loopback, used through boto3 and ringctl."""

import functools
import itertools
import json
import tempfile
import unittest
import urllib.error
import urllib.request

from botocore.exceptions import ClientError
from cluster import Cluster, await_true, free_port
from endpoint import Json, target
from region import Region, await_equal, introduce
from vectors import found_keys, vector_index, vector_item, vector_search, vector_table


def call(region: Region, operation: str, request: Json) -> Json:
    """Sends a plain request, because Debian's boto3 drops the members that it does not know."""
    sent = urllib.request.Request(region.url, json.dumps(request).encode(), target(operation))
    try:
        with urllib.request.urlopen(sent, timeout=120) as response:
            return dict(json.load(response))
    except urllib.error.HTTPError as error:
        return {**json.load(error), "SearchResults": []}


class ReplicasTest(unittest.TestCase):
    def setUp(self):
        self.east = Region("us-east-1", Cluster(nodes=1, replicas=1, partitions=2))
        self.west = Region("eu-west-1", Cluster(nodes=3, partitions=4))
        for region in (self.east, self.west):
            self.enterContext(region.cluster)
        introduce(self.east, self.west)
        self.east.create_table("orders", Tags=[{"Key": "team", "Value": "east"}],
                               StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})

    def refusal(self, region, **request):
        with self.assertRaises(ClientError) as raised:
            region.dynamodb.update_table(TableName="orders", **request)
        self.assertEqual(raised.exception.response["Error"]["Code"], "ValidationException")
        return raised.exception.response["Error"]["Message"]

    def streamed_keys(self, region):
        streams = region.client("dynamodbstreams", "local", "local")
        arn = region.describe("orders")["LatestStreamArn"]
        iterators = [streams.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"],
                                                ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
                     for shard in streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]]
        return [record["dynamodb"]["Keys"]["id"]["S"]
                for iterator in iterators for record in streams.get_records(ShardIterator=iterator)["Records"]]

    def test_a_global_table_holds_no_locks(self):
        lock = ("lock", "nightly", "--table", "locks", "--", "echo", "ran")
        self.assertEqual(self.east.cluster.ringctl(*lock).stdout, "ran\n")
        self.east.add_replica("locks", self.west)
        for region in (self.east, self.west):
            refused = region.cluster.ringctl(*lock, check=False)
            self.assertEqual((refused.returncode, refused.stdout), (1, ""))
            self.assertIn("a global table cannot hold locks", refused.stderr)

    def test_each_replica_builds_the_vector_indexes(self) -> None:
        call(self.east, "CreateTable", vector_table("vectors", vector_index("first")))
        self.east.await_active("vectors")
        self.east.dynamodb.put_item(TableName="vectors", Item=vector_item("east", 1, 0))
        self.east.add_replica("vectors", self.west)
        self.west.dynamodb.put_item(TableName="vectors", Item=vector_item("west", 2, 0))
        self.assertIn("TableDescription", call(self.west, "UpdateTable", {
            "TableName": "vectors", "VectorIndexUpdates": [{"Create": vector_index("later")}]}))
        for region, name in itertools.product((self.east, self.west), ("first", "later")):
            search = functools.partial(call, region, "SearchVectors", vector_search("vectors", name))
            await_true(120, lambda: found_keys(search()) == ["east", "west"], search)

    def test_a_live_table_gets_a_replica_that_follows_it_and_leaves(self):
        east, west = self.east, self.west
        east.cluster.ringctl("import", "orders", "-", stdin="".join(
            json.dumps({"id": f"old-{number}", "text": "x" * 500}) + "\n" for number in range(5000)))
        east.add_replica("orders", west)
        self.assertEqual(len(west.items("orders")), 5000)
        self.assertEqual(west.replicas("orders"), {east.name: "ACTIVE"})
        arn = west.describe("orders")["TableArn"]
        self.assertEqual(west.dynamodb.list_tags_of_resource(ResourceArn=arn)["Tags"], [])

        west.put("orders", "from-west", team="a")
        east.put("orders", "from-east", team="a")
        west.dynamodb.delete_item(TableName="orders", Key={"id": {"S": "old-0"}})
        items = await_equal("orders", east, west)
        self.assertEqual((len(items), items["from-west"]), (5001, {"id": {"S": "from-west"}, "team": {"S": "a"}}))
        self.assertEqual([row["different"] for row in east.rows("region", "verify", "orders")], ["-", "0 of 256"])
        self.assertIn('ringleader_replication_lag_seconds{table="orders",from="us-east-1",to="eu-west-1"}',
                      east.cluster.page("coordinator-0", "/metrics")[1])

        west.dynamodb.update_time_to_live(TableName="orders",
                                          TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
        west.dynamodb.update_table(
            TableName="orders", AttributeDefinitions=[{"AttributeName": "team", "AttributeType": "S"}],
            GlobalSecondaryIndexUpdates=[{"Create": {"IndexName": "by-team", "Projection": {"ProjectionType": "ALL"},
                                                     "KeySchema": [{"AttributeName": "team", "KeyType": "HASH"}]}}])
        await_true(120, lambda: [index["IndexStatus"] for index in east.describe("orders").get(
            "GlobalSecondaryIndexes", [])] == ["ACTIVE"], lambda: east.describe("orders"))
        self.assertEqual(set(east.items("orders", IndexName="by-team")), {"from-east", "from-west"})
        self.assertEqual(east.dynamodb.describe_time_to_live(TableName="orders")["TimeToLiveDescription"],
                         {"TimeToLiveStatus": "ENABLED", "AttributeName": "until"})

        self.assertIn("is a global table", east.cluster.ringctl("table", "delete", "orders", check=False).stderr)
        self.assertIn("has a replica", east.cluster.ringctl("region", "remove", west.name, check=False).stderr)
        west.put("orders", "last")
        east.dynamodb.update_table(TableName="orders", ReplicaUpdates=[{"Delete": {"RegionName": west.name}}])
        await_true(120, lambda: not west.describe("orders") and not east.replicas("orders"),
                   lambda: west.rows("replica", "list"))
        self.assertIn("last", east.items("orders"))
        east.cluster.ringctl("region", "remove", west.name)
        east.dynamodb.delete_table(TableName="orders")

    def test_a_replicated_write_has_one_stream_record_in_each_region(self):
        self.east.add_replica("orders", self.west)
        self.east.put("orders", "a")
        self.west.put("orders", "b")
        await_true(60, lambda: len(await_equal("orders", self.east, self.west)) == 2, lambda: "a write is missing")
        for region in (self.east, self.west):
            self.assertEqual(sorted(self.streamed_keys(region)), ["a", "b"])

    def test_only_tables_with_replicas_are_listed_as_global(self):
        listed = self.east.dynamodb.list_global_tables
        self.assertEqual(listed()["GlobalTables"], [])
        self.east.add_replica("orders", self.west)
        group = [{"RegionName": name} for name in sorted((self.east.name, self.west.name))]
        self.assertEqual(listed(RegionName=self.west.name)["GlobalTables"],
                         [{"GlobalTableName": "orders", "ReplicationGroup": group}])
        for query in ({"RegionName": "sa-east-1"}, {"ExclusiveStartGlobalTableName": "orders"}):
            self.assertEqual(listed(**query)["GlobalTables"], [])

    def test_verify_takes_no_capacity(self):
        east = self.east
        east.cluster.terminate("coordinator-0")
        east.cluster.commands["coordinator-0"].append("--enforce-throughput")
        east.cluster.start("coordinator-0")
        east.cluster.await_health(60)
        east.add_replica("orders", self.west)
        for key in "abc":
            east.put("orders", key, text="x" * 350_000)
        await_equal("orders", east, self.west)
        east.dynamodb.update_table(TableName="orders", BillingMode="PROVISIONED",
                                   ProvisionedThroughput={"ReadCapacityUnits": 1, "WriteCapacityUnits": 1})
        with self.assertRaisesRegex(ClientError, "ProvisionedThroughputExceededException"):
            await_true(120, lambda: not east.items("orders"), lambda: "scans are not throttled")
        self.assertEqual([row["items"] for row in east.rows("region", "verify", "orders")], ["3", "3"])

    def test_mistakes_are_refused_with_their_cause(self):
        east, west = self.east, self.west

        def create(name):
            return [{"Create": {"RegionName": name}}]
        # Debian's boto3 is older than this member.
        strong = json.dumps({"TableName": "orders", "ReplicaUpdates": create(west.name),
                             "MultiRegionConsistency": "STRONG"})
        with self.assertRaises(urllib.error.HTTPError) as raised:
            urllib.request.urlopen(urllib.request.Request(east.url, strong.encode(), target("UpdateTable")), timeout=60)
        self.assertIn(b"does not support MultiRegionConsistency STRONG", raised.exception.read())
        self.assertIn("ringctl region add", self.refusal(east, ReplicaUpdates=create("mars-1")))
        self.assertIn("already has a replica", self.refusal(east, ReplicaUpdates=create(east.name)))
        self.assertIn("no replica", self.refusal(east, ReplicaUpdates=[{"Delete": {"RegionName": west.name}}]))
        self.assertIn("combined", self.refusal(east, ReplicaUpdates=create(west.name), BillingMode="PAY_PER_REQUEST"))
        east.cluster.ringctl("region", "add", "mars-1", "--peer", west.cluster.coordinators)
        self.assertIn("is the region eu-west-1", self.refusal(east, ReplicaUpdates=create("mars-1")))
        east.cluster.ringctl("region", "add", "mars-1", "--peer", f"127.0.0.1:{free_port()}")
        unreachable = east.cluster.ringctl("--timeout-ms", "3000", "replica", "add", "orders", "mars-1", check=False)
        self.assertIn("Cannot add a replica in mars-1", unreachable.stderr)
        west.create_table("orders")
        self.assertIn("already has a table", self.refusal(east, ReplicaUpdates=create(west.name)))
        self.assertEqual(east.replicas("orders"), {})

    def test_a_recovered_region_is_repaired_and_keeps_the_writes_of_both_sides(self):
        east, west = self.east, self.west
        east.add_replica("orders", west)
        east.put("orders", "shared")
        await_equal("orders", east, west)
        west.cluster.kill("node-1")
        west.cluster.kill("node-2")
        await_true(120, lambda: "serve again" in west.cluster.ringctl("recover", "--yes", check=False).stdout,
                   lambda: west.cluster.ringctl("recover", check=False))
        east.put("orders", "from-east")
        west.cluster.ringctl("--timeout-ms", "60000", "put", "orders", '{"id": "from-west"}')
        west.await_repair("orders")
        self.assertEqual(set(await_equal("orders", east, west)), {"shared", "from-east", "from-west"})
        await_true(60, lambda: "orders" not in east.warnings() + west.warnings(), west.warnings)

    def test_a_request_for_the_other_replica_changes_nothing_here(self):
        east, west = self.east, self.west
        east.add_replica("orders", west)
        misled = east.client("dynamodb", "local", "local", signed_for=west.name)
        with self.assertRaisesRegex(ClientError, "signed for eu-west-1"):
            misled.tag_resource(ResourceArn=east.describe("orders")["TableArn"], Tags=[{"Key": "a", "Value": "b"}])
        with self.assertRaisesRegex(ClientError, "signed for eu-west-1"):
            misled.update_continuous_backups(TableName="orders",
                                             PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})

        # Debian's boto3 predates deletion protection.
        def protect(signed_for: Region, wanted: bool, sent_to: Region = east) -> bool:
            scope = f"Credential=local/20260101/{signed_for.name}/dynamodb/aws4_request"
            request = urllib.request.Request(
                sent_to.url, json.dumps({"TableName": "orders", "DeletionProtectionEnabled": wanted}).encode(),
                {**target("UpdateTable"), "Authorization": f"AWS4-HMAC-SHA256 {scope}"})
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
                return bool(json.load(response)["TableDescription"]["DeletionProtectionEnabled"])

        self.assertRaises(urllib.error.HTTPError, protect, west, True)
        self.assertTrue(protect(east, True))
        self.assertFalse(protect(west, False))  # OpenTofu's call for a new replica
        self.assertRaises(urllib.error.HTTPError, protect, east, False, sent_to=west)
        self.assertFalse(protect(east, False))
        self.assertFalse(protect(east, False, sent_to=west))

    def test_recovery_of_the_other_replica_is_reported_off_only_if_it_is(self):
        backups = self.enterContext(tempfile.TemporaryDirectory())
        north = Region("north", Cluster(nodes=1, replicas=1, partitions=1,
                                        coordinator_options=("--backup-location", backups)))
        self.enterContext(north.cluster)
        introduce(self.east, north)
        self.east.add_replica("orders", north)
        misled = self.east.client("dynamodb", "local", "local", signed_for=north.name)
        described = call(self.east, "DescribeTable", {"TableName": "orders"})["Table"]
        self.assertEqual(described["MultiRegionConsistency"], "EVENTUAL")
        self.assertIn("arn:aws:dynamodb:north:123456789012:table/orders",
                      [each["ReplicaArn"] for each in described["Replicas"]])

        def recover(client, wanted):
            return client.update_continuous_backups(
                TableName="orders", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": wanted}
            )["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"]

        self.assertEqual(recover(misled, False), "DISABLED")
        self.assertEqual(recover(north.dynamodb, True), "ENABLED")
        self.assertRaisesRegex(ClientError, "signed for north", recover, misled, False)

    def test_a_new_leader_keeps_replicating_while_a_partition_misses_a_change_of_the_table(self):
        east = self.east
        north = Region("north", Cluster(nodes=2, replicas=1, partitions=4))
        self.enterContext(north.cluster)
        north.cluster.await_even(2, 4)  # The first node to register begins with every partition.
        introduce(east, north)
        east.add_replica("orders", north)
        north.put("orders", "before")
        await_equal("orders", east, north)
        with self.assertRaisesRegex(ClientError, "eu-west-1 does not know the region north"):
            east.add_replica("orders", self.west)
        north.cluster.kill("node-1")
        north.dynamodb.update_time_to_live(TableName="orders",
                                           TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
        north.cluster.kill("coordinator-0")
        north.cluster.start("coordinator-0")
        keys = (f"after-{number}" for number in itertools.count())
        await_true(120, lambda: north.cluster.ringctl("--timeout-ms", "1000", "put", "orders",
                                                      json.dumps({"id": next(keys)}), check=False).returncode == 0,
                   lambda: "no write succeeds")
        await_true(120, lambda: len(east.items("orders")) > 1, lambda: north.rows("replica", "list"))

    def test_a_replica_does_not_begin_to_leave_while_a_region_is_away(self):
        self.east.add_replica("orders", self.west)
        self.west.cluster.kill("coordinator-0")
        await_true(60, lambda: self.east.rows("replica", "list")[0]["error"], lambda: "no error is shown")
        self.assertEqual(self.east.rows("replica", "list")[0]["state"], "unreachable")
        refused = self.east.cluster.ringctl("--timeout-ms", "2000", "replica", "remove", "orders", self.east.name,
                                            check=False)
        self.assertIn("Only a forced removal is possible", refused.stderr)
        self.east.put("orders", "still-writable")

    def test_the_name_of_a_region_is_stored(self):
        command = self.east.cluster.commands["coordinator-0"]
        command[command.index("--region") + 1] = "other"
        self.east.cluster.kill("coordinator-0")
        self.east.cluster.start("coordinator-0")
        await_true(60, lambda: "keeps its stored name us-east-1" in self.east.warnings(), self.east.warnings)
        self.assertEqual([row["region"] for row in self.east.rows("region", "list")], ["us-east-1", "eu-west-1"])
