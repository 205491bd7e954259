"""Protects the properties of shards on which Flink and the KCL rely: their ids, their ends and their children.

tests/unit/cluster/shards_test.cc has the cases that need expired records or days of time.
"""

import time

from endpoint import GatewayCluster, Json, await_true, definitions, index, strings
from sdk import (SdkTest, all_records, await_boundary, await_stream, client, is_closed, list_shards, shard_records,
                 streaming)


def created_at(shard: str) -> float:
    return int(shard.split("-")[1]) / 1000


def keys_of(records: list[Json]) -> list[str]:
    return [record["dynamodb"]["Keys"]["id"]["S"] for record in records]


class ShardTest(SdkTest):
    """Uses a cluster of its own, whose shards close every two seconds."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(GatewayCluster(coordinators=2, partitions=2,
                                                           coordinator_options=("--shard-period-s", "2")))

    def setUp(self) -> None:
        super().setUp()
        self.table = self.cluster.create_table("id", **streaming())
        self.arn = self.cluster.describe(self.table)["LatestStreamArn"]

    def write(self, prefix: str) -> list[str]:
        keys = [f"{prefix}-{number}" for number in range(20)]
        for key in keys:
            self.db.put_item(TableName=self.table, Item=strings(id=key))
        return keys

    def descendants(self, ancestors: set[str]) -> list[str]:
        found: list[str] = []
        for shard in list_shards(self.streams, self.arn):
            if shard.get("ParentShardId") in {*ancestors, *found}:
                found.append(shard["ShardId"])
        return found

    def keys_in(self, shards: list[str]) -> list[str]:
        return [key for shard in shards for key in keys_of(shard_records(self.streams, self.arn, shard))]

    def test_the_children_of_a_split_have_its_time(self) -> None:
        """Flink, started at LATEST, reads a shard from its start only if its id is later than the job's start."""
        started = time.time()
        for partition in ("1", "2"):
            self.cluster.ringctl("partition", "split", partition)
        written = self.write("split")
        shards = list_shards(self.streams, self.arn)
        later = [shard["ShardId"] for shard in shards if created_at(shard["ShardId"]) > started]
        self.assertCountEqual(self.keys_in(later), written)
        for shard in shards:
            self.assertLess(created_at(shard["ShardId"]), time.time() + 1)
            if "ParentShardId" in shard:
                self.assertLess(created_at(shard["ParentShardId"]), created_at(shard["ShardId"]))

    def test_no_id_repeats_in_another_stream_table_or_cluster(self) -> None:
        """The KCL takes a shard for finished if a finished lease has its id."""
        arns = [self.arn, self.cluster.describe(self.cluster.create_table("id", **streaming()))["LatestStreamArn"]]
        self.db.update_table(TableName=self.table, StreamSpecification={"StreamEnabled": False})
        await_stream(self.streams, self.arn, "DISABLED")
        arns.append(self.db.update_table(TableName=self.table, **streaming())["TableDescription"]["LatestStreamArn"])
        await_boundary(self.streams, arns[-1])
        ids = [shard["ShardId"] for arn in arns for shard in list_shards(self.streams, arn)]
        other = SdkTest.cluster
        arn = other.describe(other.create_table("id", **streaming()))["LatestStreamArn"]
        foreign = [shard["ShardId"] for shard in list_shards(client(other, "dynamodbstreams"), arn)]
        self.assertEqual(len({*ids, *foreign}), len(ids) + len(foreign))
        self.assertEqual(len({each[-16:] for each in ids + foreign}), 4)
        self.assertRegex(ids[0], r"^shardId-\d{20}-[0-9a-f]{32}$")
        with self.fails("ResourceNotFoundException", "Shard"):
            shard_records(self.streams, arns[1], ids[0])

    def test_an_idle_shard_closes_and_its_child_has_the_later_records(self) -> None:
        """KCL 1 resumes a lease without a checkpoint at LATEST, and reads the children from their start."""
        leased = {shard["ShardId"] for shard in list_shards(self.streams, self.arn) if not is_closed(shard)}
        await_boundary(self.streams, self.arn)
        written = self.write("later")
        for shard in leased:
            end = self.streams.get_shard_iterator(StreamArn=self.arn, ShardId=shard, ShardIteratorType="LATEST")
            page = self.streams.get_records(ShardIterator=end["ShardIterator"])
            self.assertEqual((page["Records"], page.get("NextShardIterator")), ([], None))
        self.assertCountEqual(self.keys_in(self.descendants(leased)), written)

    def test_each_record_is_in_the_range_of_one_shard_and_a_disabled_stream_gets_no_more_shards(self) -> None:
        written = self.write("first")
        await_boundary(self.streams, self.arn)
        written += self.write("second")
        self.db.update_table(TableName=self.table, StreamSpecification={"StreamEnabled": False})
        await_stream(self.streams, self.arn, "DISABLED")
        shards = list_shards(self.streams, self.arn)
        newer = self.db.update_table(TableName=self.table, **streaming())["TableDescription"]["LatestStreamArn"]
        await_boundary(self.streams, newer)
        self.assertEqual(list_shards(self.streams, self.arn), shards)
        self.assertCountEqual(keys_of(all_records(self.streams, self.arn)), written)
        for shard in shards:
            first, last = (shard["SequenceNumberRange"][f"{end}SequenceNumber"] for end in ("Starting", "Ending"))
            records = shard_records(self.streams, self.arn, shard["ShardId"])
            self.assertTrue(all(first < record["dynamodb"]["SequenceNumber"] <= last for record in records))
            for start in ("AT_SEQUENCE_NUMBER", "AFTER_SEQUENCE_NUMBER"):
                self.assertEqual(shard_records(self.streams, self.arn, shard["ShardId"], start, SequenceNumber=first),
                                 records)
            children = self.cluster.call("DescribeStream", StreamArn=self.arn,
                                         ShardFilter={"Type": "CHILD_SHARDS", "ShardId": shard["ShardId"]})
            self.assertEqual(children["StreamDescription"]["Shards"],
                             [each for each in shards if each.get("ParentShardId") == shard["ShardId"]])

    def test_a_stream_stays_enabled_while_its_table_changes(self) -> None:
        """KCL 1 cannot list the shards of a stream that is ENABLING."""
        self.addCleanup(self.cluster.await_health, 120)
        for node in ("node-0", "node-1"):
            self.cluster.pause(node)
            self.addCleanup(self.cluster.resume, node)
        self.db.update_table(TableName=self.table, AttributeDefinitions=definitions("kind"),
                             GlobalSecondaryIndexUpdates=[{"Create": index("by-kind", "kind")}])
        described = self.streams.describe_stream(StreamArn=self.arn)["StreamDescription"]
        self.assertEqual(described["StreamStatus"], "ENABLED")

    def test_an_iterator_starts_at_a_time(self) -> None:
        def keys_from(timestamp: float) -> list[str]:
            keys: list[str] = []
            for shard in list_shards(self.streams, self.arn):
                start = self.cluster.call("GetShardIterator", StreamArn=self.arn, ShardId=shard["ShardId"],
                                          ShardIteratorType="AT_TIMESTAMP", Timestamp=timestamp)
                keys += keys_of(self.streams.get_records(ShardIterator=start["ShardIterator"])["Records"])
            return keys

        earlier = self.write("earlier")
        between = time.time() + 0.05
        await_true(120, lambda: time.time() > between + 0.05, time.time, every=0.02)
        later = self.write("later")
        self.assertCountEqual(keys_from(between), later)
        self.assertCountEqual(keys_from(between - 3 * 86400), earlier + later)
        self.assertEqual(keys_from(time.time() + 0.05), [])
        with self.refused("ValidationException", "future"):
            keys_from(time.time() + 3600)
        shard = list_shards(self.streams, self.arn)[0]["ShardId"]
        for more in ({"ShardIteratorType": "AT_TIMESTAMP"}, {"ShardIteratorType": "LATEST", "Timestamp": between}):
            with self.refused("ValidationException", "Timestamp must"):
                self.cluster.call("GetShardIterator", StreamArn=self.arn, ShardId=shard, **more)


class DeletedTableShardTest(SdkTest):
    """Each partition has one replica, so a paused node holds up a deletion while other shards keep closing."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(GatewayCluster(coordinators=2, replicas=1,
                                                           coordinator_options=("--shard-period-s", "1")))

    def test_a_boundary_during_the_deletion_starts_no_shard(self) -> None:
        """No listing has such a shard, so consumers would miss the records in it."""
        tables = [self.cluster.create_table("id", **streaming()) for _ in range(2)]
        deleted, other = (self.cluster.describe(table)["LatestStreamArn"] for table in tables)
        tag = list_shards(self.streams, deleted)[0]["ShardId"][-16:]
        await_true(120, lambda: sum(map(bool, self.cluster.leaders_by_node().values())) == 3, self.cluster.partitions)
        self.cluster.pause("node-0")
        self.addCleanup(self.cluster.resume, "node-0")
        self.db.delete_table(TableName=tables[0])

        def newest() -> str:
            return list_shards(self.streams, other)[-1]["ShardId"]

        before = newest()
        await_true(120, lambda: newest() != before, newest)
        with self.fails("ResourceNotFoundException", "Shard"):
            self.streams.get_shard_iterator(StreamArn=deleted, ShardId=newest()[:-16] + tag,
                                            ShardIteratorType="TRIM_HORIZON")
        self.assertEqual(self.cluster.describe(tables[0])["TableStatus"], "DELETING")
