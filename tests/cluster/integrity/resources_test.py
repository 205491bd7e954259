"""Protects a node's disk from a stream, its descriptors from idle clients, and its leases from a fast clock.

Needs root."""

import contextlib
import os
import socket
import unittest

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError
from cluster import BIN, await_true, free_port
from damage import KnownCluster
from small_disk import SmallDisk


def with_sdk(*node_options, **shape):
    """Returns a cluster of one node, and clients for its tables and streams."""
    address = f"127.0.0.1:{free_port()}"
    cluster = KnownCluster(*node_options, nodes=1, replicas=1, coordinator_options=("--dynamodb-listen", address),
                           **shape)
    return cluster, *(boto3.client(service, endpoint_url=f"http://{address}",
                                   config=Config(retries={"total_max_attempts": 1}))
                      for service in ("dynamodb", "dynamodbstreams"))


def put(db, table, number):
    with contextlib.suppress(ClientError):
        return db.put_item(TableName=table, Item={"id": {"S": str(number % 20)}, "v": {"B": os.urandom(100_000)}})


class ResourcesTest(unittest.TestCase):
    def test_the_stream_of_a_deleted_table_is_named_and_discarded_on_a_full_disk(self):
        cluster, db, streams = with_sdk("--free-min-bytes", str(64 << 20), partitions=2)
        cluster.beneath.enter_context(SmallDisk(f"{cluster.directory}/node-0", 290))
        with cluster:
            cluster.load(1)
            cluster.ringctl("table", "create", "busy", "--key", "id", "--stream", "new-and-old-images")
            arn = db.describe_table(TableName="busy")["Table"]["LatestStreamArn"]
            shard = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"][0]["ShardId"]
            position = streams.get_shard_iterator(StreamArn=arn, ShardId=shard, ShardIteratorType="LATEST")
            await_true(300, lambda: not all(put(db, "busy", n) for n in range(20)) and "is full" in cluster.health(),
                       cluster.health, every=0)
            await_true(60, lambda: cluster.status()["streams"], cluster.health)
            stream = str(cluster.status()["streams"][0]["id"])
            self.assertIn("disable it first", cluster.output("stream", "discard", stream))
            cluster.ringctl("table", "delete", "busy")
            self.assertRegex(cluster.output("status"), rf"{stream} +busy +disabled +[\d.]+ MiB")
            cluster.await_output(f"ringctl stream discard {stream}", "doctor")
            cluster.ringctl("stream", "discard", stream)
            await_true(180, lambda: cluster.metric("node-0", 'ringleader_node_disk_used_bytes{kind="streams"}') < 1e6,
                       lambda: cluster.output("status"))
            await_true(180, lambda: put(db, "things", 0), lambda: cluster.output("status"))
            with self.assertRaises(streams.exceptions.TrimmedDataAccessException):
                streams.get_records(ShardIterator=position["ShardIterator"])

    def test_idle_connections_leave_descriptors_to_storage(self):
        cluster, db, _ = with_sdk(flushes=True)
        cluster.commands["node-0"][:0] = ["prlimit", "--nofile=512"]
        with cluster, contextlib.ExitStack() as stack:
            cluster.load(1)
            self.assertTrue(all(put(db, "things", n) for n in range(20)))
            host, port = cluster.node_addresses["node-0"].split(":")
            for _ in range(520):
                stack.enter_context(socket.create_connection((host, int(port))))
            cluster.await_output("file descriptors", "health")
            # These fill more than a segment of the log.
            self.assertTrue(all(put(db, "things", n) for n in range(400)))
            self.assertNotIn("disk is full", cluster.log("node-0", 1000))

    def test_a_fast_clock_raises_an_alarm(self):
        cluster = KnownCluster(nodes=1, replicas=1)
        cluster.commands["node-0"][:0] = ["env", f"LD_PRELOAD={BIN}/libfast_clock.so"]
        with contextlib.ExitStack() as stack:
            stack.push(cluster)
            cluster.start_all(cluster.commands)
            cluster.await_output("The clock of node 1 runs at least", "health")
