"""Protects the client protocols, a running gateway and the jobs across the loss of every coordinator."""

import shutil
import unittest

import boto3
import botocore.config
import botocore.exceptions
import redis
from cluster import BIN, Cluster, await_true, free_port
from endpoint import definitions, key_schema, strings


def dynamodb_at(port):
    return boto3.client("dynamodb", endpoint_url=f"http://127.0.0.1:{port}",
                        config=botocore.config.Config(retries={"total_max_attempts": 1}))


class LostMetadataTest(unittest.TestCase):
    def test_no_protocol_answers_as_if_empty_and_a_history_goes_on(self):
        own, cache, separate = free_port(), free_port(), free_port()
        cluster = Cluster(nodes=1, replicas=1, partitions=1)
        cluster.commands["coordinator-0"] += ["--dynamodb-listen", f"127.0.0.1:{own}", "--redis-listen",
                                              f"127.0.0.1:{cache}",
                                              "--backup-location", f"{cluster.directory}/backups"]
        cluster.commands["gateway"] = [f"{BIN}/ring-gateway", "--coordinators", cluster.coordinators,
                                       "--dynamodb-listen", f"127.0.0.1:{separate}", "--listen",
                                       cluster.new_address("gateway"),
                                       "--admin-listen", cluster.admin_address("gateway")]
        db, gateway, store = dynamodb_at(own), dynamodb_at(separate), redis.Redis(port=cache, host="127.0.0.1")
        with cluster:
            cluster.ringctl("table", "list")
            db.create_table(TableName="pets", KeySchema=key_schema("id"), AttributeDefinitions=definitions("id"),
                            BillingMode="PAY_PER_REQUEST")
            db.get_waiter("table_exists").wait(TableName="pets", WaiterConfig={"Delay": 1})
            db.update_continuous_backups(TableName="pets",
                                         PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
            db.put_item(TableName="pets", Item=strings(id="before"))
            store.set("visits", 1)  # creates a table, so the nodes' copy has the history's job
            await_true(60, lambda: cluster.page("gateway", "/readyz")[0] == 200, lambda: cluster.log("gateway"))

            cluster.kill("coordinator-0")
            shutil.rmtree(f"{cluster.directory}/coordinator-0")
            cluster.start("coordinator-0")
            await_true(60, lambda: "is restored from" in cluster.ringctl("recover", check=False).stdout,
                       lambda: cluster.log("coordinator-0"))
            for call in (db.list_tables, lambda: db.get_item(TableName="pets", Key=strings(id="before"))):
                with self.assertRaises(botocore.exceptions.ClientError) as refused:
                    call()
                self.assertGreaterEqual(refused.exception.response["ResponseMetadata"]["HTTPStatusCode"], 500)
            with self.assertRaises(redis.RedisError):
                redis.Redis(port=cache, host="127.0.0.1", socket_timeout=30).get("visits")
            gateway.put_item(TableName="pets", Item=strings(id="during"))

            cluster.ringctl("recover", "--yes")
            cluster.await_health(60)
            self.assertEqual(redis.Redis(port=cache, host="127.0.0.1").incr("visits"), 2)
            self.assertEqual(gateway.list_tables()["TableNames"], ["pets"])
            db.put_item(TableName="pets", Item=strings(id="after"))

            def restores():
                try:
                    return db.restore_table_to_point_in_time(SourceTableName="pets", TargetTableName="copy",
                                                             UseLatestRestorableTime=True)
                except botocore.exceptions.ClientError:
                    return None

            await_true(120, restores, lambda: cluster.log("coordinator-0"))
            db.get_waiter("table_exists").wait(TableName="copy", WaiterConfig={"Delay": 1, "MaxAttempts": 120})
            self.assertEqual(sorted(item["id"]["S"] for item in db.scan(TableName="copy")["Items"]),
                             ["after", "before", "during"])
