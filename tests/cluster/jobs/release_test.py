"""Protects the data, secrets and backups of earlier releases, before and after the cluster version is raised.

Those releases wrote the archives in ../compat/ and were then killed, so some data is only in the log. Each has an
expected.json. The keys in the secured archives were made for this test only.
"""

import contextlib
import datetime
import glob
import http.server
import json
import subprocess
import threading
import time
import unittest
import urllib.request
from pathlib import Path

import boto3
import redis
from endpoint import Cluster, await_true
from sdk import await_boundary, is_closed, list_shards, shard_records
from cluster import BIN, free_port
from secured import Keys, allow, error_of, policy, totp
from web_identity_test import FILE_ISSUER, key_set, token_of

HERE = Path(__file__).resolve().parent

REDIS_READS = {"string": ["GET"], "hash": ["HGETALL"], "set": ["SMEMBERS"], "list": ["LRANGE", 0, -1],
               "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "stream": ["XRANGE", "-", "+"]}


def unpack(cluster, archive):
    subprocess.run(["tar", "-xf", HERE.parent / "compat" / archive, "--no-same-owner", "-C", cluster.directory],
                   check=True)
    port = free_port()
    cluster.commands["coordinator-0"] += ["--backup-location", f"{cluster.directory}/backups",
                                          "--dynamodb-listen", f"127.0.0.1:{port}"]
    return json.loads(Path(cluster.directory, "expected.json").read_text()), port


def scan(db, table, **more):
    items = [item for page in db.get_paginator("scan").paginate(TableName=table, **more) for item in page["Items"]]
    return sorted(items, key=lambda item: json.dumps(item, sort_keys=True))


def newest_version(cluster: Cluster) -> int:
    """Returns the newest cluster version that the programs support."""
    return int(json.loads(cluster.ringctl("--output", "json", "node", "list").stdout)[0]["runs"].split()[-1])


def nearest(port, search):
    request = urllib.request.Request(f"http://127.0.0.1:{port}", json.dumps(search).encode(),
                                     {"X-Amz-Target": "DynamoDB_20120810.SearchVectors",
                                      "Content-Type": "application/x-amz-json-1.0"})
    with urllib.request.urlopen(request, timeout=60) as response:
        return [match["Item"]["pk"]["S"] for match in json.load(response)["SearchResults"]]


@contextlib.contextmanager
def webhook(port):
    """Yields the list of the records that triggers have delivered."""
    records = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def log_message(self, *_):
            pass

        def do_POST(self):
            records.extend(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["Records"])
            self.send_response(200)
            self.end_headers()

    with http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield records
        finally:
            server.shutdown()


class StoredRegion(Cluster):
    """One region of an archive, at the address that the other has stored."""

    def __init__(self, archive, folder, region, address, clock_offset_s=0, **shape):
        self.address, self.clock_offset_s = address, clock_offset_s
        super().__init__(coordinator_options=("--region", region), **shape)
        self.expected, self.port = unpack(self, archive)
        for name in self.commands:
            Path(self.directory, folder, name).rename(Path(self.directory, name))
        self.db = boto3.client("dynamodb", endpoint_url=f"http://127.0.0.1:{self.port}", region_name=region)

    def new_address(self, name):
        address, self.address = self.address, None
        return address or super().new_address(name)

    def launcher(self, name: str) -> list[str]:
        if not self.clock_offset_s:
            return []
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        return ["env", f"LD_PRELOAD={library}", f"FAKETIME={self.clock_offset_s:+}", "FAKETIME_DONT_FAKE_MONOTONIC=1"]


def unpack_secured(archive):
    """Returns the cluster, its expected.json, and a function that makes a client of a service."""
    cluster = Cluster(nodes=1, replicas=1, partitions=2, secure=True)
    subprocess.run(["rm", "-r", cluster.secrets], check=True)
    expected, port = unpack(cluster, archive)
    subprocess.run([f"{BIN}/ringctl", "security", "renew", cluster.secrets], check=True, capture_output=True)

    def client(service, keys):
        return boto3.client(service, endpoint_url=f"https://127.0.0.1:{port}", aws_access_key_id=keys.key_id,
                            aws_secret_access_key=keys.secret, aws_session_token=keys.token or None,
                            verify=f"{cluster.secrets}/client/ca.pem")

    return cluster, expected, client


class ReleaseTest(unittest.TestCase):
    def assert_items(self, db, table, expected, **more):
        wanted = sorted(expected, key=lambda item: json.dumps(item, sort_keys=True))
        found = scan(db, table, **more)
        self.assertTrue(found == wanted, f"{table} {more} has {len(found)} of {len(wanted)} items, or others")

    def at_each_stage(self, cluster, check):
        """Calls check once the cluster has opened, after the raise, and after every process was killed."""
        self.assertEqual(cluster.status()["cluster_version"], newest_version(cluster) - 1)
        check("old")
        cluster.ringctl("cluster", "version", "--raise")
        self.assertEqual(cluster.status()["cluster_version"], newest_version(cluster))
        check("raised")
        for name in cluster.commands:
            cluster.kill(name)
        for name in cluster.commands:
            cluster.start(name)
        cluster.await_health(60)
        check("restarted")

    def assert_stream(self, streams, arn, expected):
        shards = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
        found = [[shard["ShardId"], each["dynamodb"]["SequenceNumber"], each["eventName"], each["dynamodb"]["Keys"]]
                 for shard in shards for each in shard_records(streams, arn, shard["ShardId"])]
        # A shard that has split is listed for a day after the split, by the time of day.
        listed = {shard["ShardId"] for shard in shards}
        self.assertTrue(found)
        self.assertCountEqual(found, [record for record in expected if record[0] in listed])

    def assert_redis(self, port, expected):
        for database, keys in expected["redis"].items():
            with redis.Redis(port=port, db=int(database), encoding="latin-1", decode_responses=True) as store:
                store.set_response_callback("XRANGE", list)
                self.assertCountEqual(store.keys(), keys)
                for key, wanted in keys.items():
                    command, *arguments = REDIS_READS[wanted["type"]]
                    value = store.execute_command(command, key, *arguments)
                    self.assertEqual(sorted(value) if wanted["type"] == "set" else value, wanted["value"], key)
                    self.assertEqual(store.execute_command("PEXPIRETIME", key), wanted["pexpiretime"])
        with redis.Redis(port=port) as store:
            self.assertEqual(store.evalsha(expected["script"], 1, "scripted"), 1)
            store.delete("scripted")

    def assert_orders(self, db, port, expected):
        streams = boto3.client("dynamodbstreams", endpoint_url=f"http://127.0.0.1:{port}")
        table = db.describe_table(TableName="orders")["Table"]
        self.assert_items(db, "orders", expected["items"])
        self.assert_items(db, "orders", expected["by_state"],
                          IndexName=table["GlobalSecondaryIndexes"][0]["IndexName"])
        self.assert_items(db, "orders", expected["by_total"],
                          IndexName=table["LocalSecondaryIndexes"][0]["IndexName"])
        self.assertEqual(db.list_tags_of_resource(ResourceArn=table["TableArn"])["Tags"], expected["tags"])
        self.assertEqual(db.describe_time_to_live(TableName="orders")["TimeToLiveDescription"], expected["ttl"])
        self.assert_stream(streams, table["LatestStreamArn"], expected["stream"])

    def test_an_open_cluster_is_whole(self):
        cluster = Cluster(nodes=3, partitions=4)
        expected, port = unpack(cluster, "cluster-ab4f869.tar.xz")
        redis_port = free_port()
        cluster.commands["coordinator-0"] += ["--redis-listen", f"127.0.0.1:{redis_port}"]
        db = boto3.client("dynamodb", endpoint_url=f"http://127.0.0.1:{port}")

        def check(stage):
            self.assert_orders(db, port, expected)
            self.assert_redis(redis_port, expected)
            cluster.ringctl("backup", "restore", expected["backups"][0], f"backup-{stage}")
            self.assert_items(db, f"backup-{stage}", expected["backup_items"])
            cluster.ringctl("backup", "restore", "orders", f"latest-{stage}", "--time", "latest")
            self.assert_items(db, f"latest-{stage}", expected["items"])

        with cluster:
            self.at_each_stage(cluster, check)
            self.assertEqual(cluster.status()["warnings"], [])

    def test_a_secured_cluster_is_whole(self):
        cluster, expected, client = unpack_secured("secured-ab4f869.tar.xz")
        key = {"id": {"S": "pet-1"}}
        ada = Keys(**expected["user"])
        step = 0

        def check(stage):
            nonlocal step
            db, own = client("dynamodb", Keys(*cluster.root_keys())), client("dynamodb", ada)
            await_true(60, lambda: error_of(own.get_item, TableName="pets", Key=key) == "ok", lambda: "no access")
            self.assertEqual(error_of(own.get_item, TableName="salaries", Key=key), "AccessDeniedException")
            self.assert_items(db, "pets", expected["items"])
            role = {"RoleArn": expected["role"], "RoleSessionName": stage}
            self.assertEqual(error_of(client("sts", ada).assume_role, **role), "AccessDenied")
            if stage != "raised":  # each code works once, and only those of the present do
                step = max(step + 1, int(time.time()) // 30)
                code = totp(expected["mfa"]["seed"].encode(), step)
                session = client("sts", ada).assume_role(**role, SerialNumber=expected["mfa"]["serial"], TokenCode=code)
                payroll = client("dynamodb", Keys.of(session["Credentials"]))
                self.assertEqual(error_of(payroll.get_item, TableName="salaries", Key=key), "ok")
            for name, source in (("backup_items", [expected["backup"]]), ("items", ["pets", "--time", "latest"]),
                                 ("until_items", ["pets", "--time", expected["until"]])):
                cluster.ringctl("backup", "restore", source[0], f"{name}-{stage}", *source[1:])
                self.assert_items(db, f"{name}-{stage}", expected[name])

        with cluster:
            self.at_each_stage(cluster, check)
            self.assertEqual(cluster.status()["warnings"], [])

    def test_two_regions_of_version_7_are_whole(self):
        self.assert_regions("cluster-53747ac.tar.xz", 7)

    def test_two_regions_of_version_8_are_whole(self):
        self.assert_regions("cluster-4e226fa.tar.xz", 8)

    def test_two_regions_of_version_9_are_whole(self):
        self.assert_regions("cluster-93e9c44.tar.xz", 9)

    def test_two_regions_of_version_10_are_whole(self) -> None:
        """The servers' clocks show the day of the archive, because its closed shards expire a day later."""
        written = datetime.datetime(2027, 1, 1, 12, 40, tzinfo=datetime.timezone.utc)
        self.assert_regions("cluster-1fff971.tar.xz", 10, round(written.timestamp() - time.time()))

    def assert_features_of_version_10(self, east: StoredRegion, redis_port: int) -> None:
        streams = boto3.client("dynamodbstreams", endpoint_url=f"http://127.0.0.1:{east.port}")
        arn = east.db.describe_table(TableName="orders")["Table"]["LatestStreamArn"]
        shards = {shard["ShardId"]: shard for shard in list_shards(streams, arn)}
        self.assertLessEqual({record[0] for record in east.expected["stream"]}, set(shards))
        parents = {shard.get("ParentShardId") for shard in shards.values()} & set(shards)
        self.assertTrue(parents)
        self.assertEqual({name for name, shard in shards.items() if is_closed(shard)}, parents)
        self.assertEqual(east.db.list_tags_of_resource(ResourceArn=arn)["Tags"], [{"Key": "team", "Value": "ten"}])
        with redis.Redis(port=redis_port, db=5) as store:
            self.assertEqual([store.getbit("sparse", 7), store.getbit("sparse", 200_000_000), store.bitcount("sparse")],
                             [1, 1, 2])

    def test_the_shards_and_checkpoints_of_version_9_lead_to_new_shards(self):
        east = StoredRegion("cluster-93e9c44.tar.xz", "east", "us-east-1", "127.0.0.1:18000", nodes=3, partitions=4)
        east.commands["coordinator-0"] += ["--shard-period-s", "2"]
        streams = boto3.client("dynamodbstreams", endpoint_url=f"http://127.0.0.1:{east.port}")

        def write(stage):
            for number in range(20):
                east.db.put_item(TableName="orders", Item={"pk": {"S": f"{stage}-{number}"}, "sk": {"N": "0"}})
            return [f"{stage}-{number}" for number in range(20)]

        with east:
            arn = east.db.describe_table(TableName="orders")["Table"]["LatestStreamArn"]
            shards = [shard for shard in list_shards(streams, arn) if len(shard["ShardId"]) == 45]
            old = {shard["ShardId"] for shard in shards} - {shard.get("ParentShardId") for shard in shards}
            checkpoints = {shard: sequence for shard, sequence, *_ in east.expected["stream"] if shard in old}
            self.assertEqual(set(checkpoints), old)
            written = write("old")
            east.ringctl("cluster", "version", "--raise")
            written += write("raised")
            await_boundary(streams, arn)
            written += write("closed")
            records = [record for shard, sequence in checkpoints.items() for record in
                       shard_records(streams, arn, shard, "AFTER_SEQUENCE_NUMBER", SequenceNumber=sequence)]
            for shard in list_shards(streams, arn):
                if shard.get("ParentShardId") in old:
                    self.assertRegex(shard["ShardId"], r"^shardId-0{7}[1-9]\d{12}-[0-9a-f]{32}$")
                    old.add(shard["ShardId"])
                    records += shard_records(streams, arn, shard["ShardId"])
            self.assertCountEqual([record["dynamodb"]["Keys"]["pk"]["S"] for record in records], written)

    def assert_regions(self, archive, version, clock_offset_s=0):
        east = StoredRegion(archive, "east", "us-east-1", "127.0.0.1:18000", clock_offset_s, nodes=3, partitions=4)
        west = StoredRegion(archive, "west", "eu-west-1", "127.0.0.1:18100", clock_offset_s, nodes=1, replicas=1,
                            partitions=2)
        expected, redis_port = east.expected, free_port()
        east.commands["coordinator-0"] += ["--redis-listen", f"127.0.0.1:{redis_port}",
                                           "--trigger-targets", "http://127.0.0.1:18060/changes"]

        def check(stage):
            self.assert_orders(east.db, east.port, expected)
            self.assert_redis(redis_port, expected)
            self.assert_items(east.db, "shared", expected["shared"])
            await_true(120, lambda: scan(west.db, "shared") == scan(east.db, "shared"), lambda: "the regions differ")
            east.ringctl("backup", "restore", expected["backup"], f"backup-{stage}")
            self.assert_items(east.db, f"backup-{stage}", expected["backup_items"])
            east.ringctl("backup", "restore", "orders", f"latest-{stage}", "--time", "latest")
            self.assert_items(east.db, f"latest-{stage}", expected["items"])
            self.assertIn("paused", east.ringctl("trigger", "list").stdout)
            self.assertIn("schedule", east.ringctl("job", "list").stdout)
            if "search" in expected:
                self.assertEqual(nearest(east.port, expected["search"]), expected["nearest"])
                with redis.Redis(port=redis_port) as store:
                    self.assertIn("twice", str(store.execute_command("FUNCTION", "LIST")))
            if version >= 10:
                self.assert_features_of_version_10(east, redis_port)

        with east, west, webhook(18060) as records:
            self.at_each_stage(east, check)
            self.assertEqual(records, [])
            trigger = east.ringctl("trigger", "list").stdout.splitlines()[1].split()[0]
            east.ringctl("trigger", "resume", trigger)
            east.db.put_item(TableName="orders", Item={"pk": {"S": "late"}, "sk": {"N": "0"}})
            await_true(120, lambda: "late" in json.dumps(records), lambda: east.ringctl("trigger", "list").stdout)

    def test_a_secured_cluster_of_version_7_is_whole(self):
        """ada may do everything, except for a Deny on `salaries`. Her trigger has delivered nothing yet."""
        cluster, expected, client = unpack_secured("secured-53747ac.tar.xz")
        Path(cluster.directory, "keys.json").write_text(json.dumps(key_set()))
        cluster.commands["coordinator-0"] += ["--oidc-key-files", f"{FILE_ISSUER}={cluster.directory}/keys.json",
                                              "--trigger-targets", "http://127.0.0.1:18061/hook"]
        root, key = Keys(*cluster.root_keys()), {"id": {"S": "item-1"}}

        def check(stage):
            db, own = client("dynamodb", root), client("dynamodb", Keys(**expected["user"]))
            await_true(60, lambda: error_of(own.get_item, TableName="shop", Key=key) == "ok", lambda: "no access")
            self.assertEqual(error_of(own.get_item, TableName="salaries", Key=key), "AccessDeniedException")
            session = client("sts", Keys("unused", "unused")).assume_role_with_web_identity(
                RoleArn=expected["role"], RoleSessionName=stage, WebIdentityToken=token_of(FILE_ISSUER))
            self.assert_items(client("dynamodb", Keys.of(session["Credentials"])), "shop", expected["items"])
            cluster.ringctl("backup", "restore", expected["backup"], f"backup-{stage}")
            self.assert_items(db, f"backup-{stage}", expected["backup_items"])
            expected["items"].append({"id": {"S": stage}})
            db.put_item(TableName="shop", Item=expected["items"][-1])
            await_true(120, lambda: all(item in [each["dynamodb"]["NewImage"] for each in records]
                                        for item in expected["items"]), lambda: f"{len(records)} records")

        with webhook(18061) as records, cluster:
            self.at_each_stage(cluster, check)
            client("iam", root).put_user_policy(UserName="ada", PolicyName="own", PolicyDocument=policy(allow("sts:*")))
            await_true(60, lambda: "denied" in cluster.ringctl("trigger", "list").stdout, lambda: "it has no owner")
