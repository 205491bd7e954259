"""Protects the data, secrets and backups of release ab4f869, before and after the cluster version is raised.

That release wrote the archives in ../compat/ and was then killed, so some data is only in the log. Each has an
expected.json. The keys in secured-ab4f869.tar.xz were made for this test only.
"""

import json
import subprocess
import sys
import time
import unittest
from pathlib import Path

import boto3
import redis
from endpoint import Cluster, await_true
from sdk import shard_records

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "access"))
from cluster import BIN, free_port  # noqa: E402
from secured import Keys, error_of, totp  # noqa: E402

REDIS_READS = {"string": ["GET"], "hash": ["HGETALL"], "set": ["SMEMBERS"], "list": ["LRANGE", 0, -1],
               "zset": ["ZRANGE", 0, -1, "WITHSCORES"]}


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


class ReleaseTest(unittest.TestCase):
    def assert_items(self, db, table, expected, **more):
        wanted = sorted(expected, key=lambda item: json.dumps(item, sort_keys=True))
        found = scan(db, table, **more)
        self.assertTrue(found == wanted, f"{table} {more} has {len(found)} of {len(wanted)} items, or others")

    def at_each_stage(self, cluster, check):
        """Calls check at version 6, after the raise, and after every process was killed."""
        self.assertEqual(cluster.status()["cluster_version"], 6)
        check("old")
        cluster.ringctl("cluster", "version", "--raise")
        self.assertGreater(cluster.status()["cluster_version"], 6)
        check("raised")
        for name in cluster.commands:
            cluster.kill(name)
        for name in cluster.commands:
            cluster.start(name)
        cluster.await_health(60)
        check("restarted")
        self.assertEqual(cluster.status()["warnings"], [])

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
                self.assertCountEqual(store.keys(), keys)
                for key, wanted in keys.items():
                    command, *arguments = REDIS_READS[wanted["type"]]
                    value = store.execute_command(command, key, *arguments)
                    self.assertEqual(sorted(value) if wanted["type"] == "set" else value, wanted["value"], key)
                    self.assertEqual(store.execute_command("PEXPIRETIME", key), wanted["pexpiretime"])
        with redis.Redis(port=port) as store:
            self.assertEqual(store.evalsha(expected["script"], 1, "scripted"), 1)
            store.delete("scripted")

    def test_an_open_cluster_is_whole(self):
        cluster = Cluster(nodes=3, partitions=4)
        expected, port = unpack(cluster, "cluster-ab4f869.tar.xz")
        redis_port = free_port()
        cluster.commands["coordinator-0"] += ["--redis-listen", f"127.0.0.1:{redis_port}"]
        db, streams = (boto3.client(service, endpoint_url=f"http://127.0.0.1:{port}")
                       for service in ("dynamodb", "dynamodbstreams"))

        def check(stage):
            table = db.describe_table(TableName="orders")["Table"]
            self.assert_items(db, "orders", expected["items"])
            self.assert_items(db, "orders", expected["by_state"],
                              IndexName=table["GlobalSecondaryIndexes"][0]["IndexName"])
            self.assert_items(db, "orders", expected["by_total"],
                              IndexName=table["LocalSecondaryIndexes"][0]["IndexName"])
            self.assertEqual(db.list_tags_of_resource(ResourceArn=table["TableArn"])["Tags"], expected["tags"])
            self.assertEqual(db.describe_time_to_live(TableName="orders")["TimeToLiveDescription"], expected["ttl"])
            self.assert_stream(streams, table["LatestStreamArn"], expected["stream"])
            self.assert_redis(redis_port, expected)
            cluster.ringctl("backup", "restore", expected["backups"][0], f"backup-{stage}")
            self.assert_items(db, f"backup-{stage}", expected["backup_items"])
            cluster.ringctl("backup", "restore", "orders", f"latest-{stage}", "--time", "latest")
            self.assert_items(db, f"latest-{stage}", expected["items"])
            # Until the raise, the location must stay readable for the old release.
            new_names = list(Path(cluster.directory, "backups").glob("*/manifests"))
            self.assertEqual(bool(new_names), stage != "old")

        with cluster:
            self.at_each_stage(cluster, check)

    def test_a_secured_cluster_is_whole(self):
        cluster = Cluster(nodes=1, replicas=1, partitions=2, secure=True)
        subprocess.run(["rm", "-r", cluster.secrets], check=True)
        expected, port = unpack(cluster, "secured-ab4f869.tar.xz")
        subprocess.run([f"{BIN}/ringctl", "security", "renew", cluster.secrets], check=True, capture_output=True)
        key = {"id": {"S": "pet-1"}}

        def client(service, keys):
            return boto3.client(service, endpoint_url=f"https://127.0.0.1:{port}", aws_access_key_id=keys.key_id,
                                aws_secret_access_key=keys.secret, aws_session_token=keys.token or None,
                                verify=f"{cluster.secrets}/client/ca.pem")

        ada = Keys(**expected["user"])
        steps = iter(range(int(time.time()) // 30, sys.maxsize))

        def check(stage):
            db, own = client("dynamodb", Keys(*cluster.root_keys())), client("dynamodb", ada)
            await_true(60, lambda: error_of(own.get_item, TableName="pets", Key=key) == "ok", lambda: "no access")
            self.assertEqual(error_of(own.get_item, TableName="salaries", Key=key), "AccessDeniedException")
            self.assert_items(db, "pets", expected["items"])
            role = {"RoleArn": expected["role"], "RoleSessionName": stage}
            self.assertEqual(error_of(client("sts", ada).assume_role, **role), "AccessDenied")
            if stage != "raised":  # each code works once, and only those of the present do
                code = totp(expected["mfa"]["seed"].encode(), max(next(steps), int(time.time()) // 30))
                session = client("sts", ada).assume_role(**role, SerialNumber=expected["mfa"]["serial"], TokenCode=code)
                payroll = client("dynamodb", Keys.of(session["Credentials"]))
                self.assertEqual(error_of(payroll.get_item, TableName="salaries", Key=key), "ok")
            for name, source in (("backup_items", [expected["backup"]]), ("items", ["pets", "--time", "latest"]),
                                 ("until_items", ["pets", "--time", expected["until"]])):
                cluster.ringctl("backup", "restore", source[0], f"{name}-{stage}", *source[1:])
                self.assert_items(db, f"{name}-{stage}", expected[name])

        with cluster:
            self.at_each_stage(cluster, check)
