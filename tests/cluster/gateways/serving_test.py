"""Protects a gateway's start, readiness and stop, and its answers while it has no metadata leader or an old map."""

import concurrent.futures
import contextlib
import http.client
import json
import socket
import subprocess
import unittest
import urllib.request

from botocore.exceptions import ClientError

from cluster import BIN, Cluster, await_true
from endpoint import GatewayCluster, strings, target
from gateway_process import Gateway, await_readiness, aws_client, create_table, listed
from redis_cluster import Wire, encode
from sdk import streaming


def is_closed(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) != 0


class ServingTest(unittest.TestCase):
    def wire(self, gateway: Gateway) -> Wire:
        return self.enterContext(contextlib.closing(Wire(gateway.redis_port)))

    def test_bad_options_are_refused_by_name(self) -> None:
        for options, text in ((["--redis-listen", "0.0.0.0:1"], "--insecure"), (["--name", "a b"], "--name"),
                              (["--secrets", "/nonexistent"], "--secrets"), (["--data", "folder"], "--data")):
            result = subprocess.run([f"{BIN}/ring-gateway", *options], capture_output=True, text=True, timeout=60)
            self.assertEqual(result.returncode, 2, result.stderr)
            self.assertIn(text, result.stderr.splitlines()[-1])

    def test_a_stop_finishes_the_requests_and_releases_the_leases(self) -> None:
        with Cluster(nodes=1, partitions=2, replicas=1) as cluster:
            gateway = Gateway(cluster, "gateway-0", "--stop-delay-s", "1").start()
            database, wire, idle = aws_client(gateway.dynamodb_port), self.wire(gateway), self.wire(gateway)
            create_table(database, "things")
            self.assertEqual(wire.call("SET", "visits", 1), ("+", b"OK"))
            await_true(60, lambda: listed(cluster) == {"gateway-0": "STATE_READY"}, lambda: listed(cluster))
            self.assertRegex(cluster.ringctl("status").stdout, r"gateway-0 +ready +dynamodb,redis")
            with urllib.request.urlopen(f"http://127.0.0.1:{gateway.dynamodb_port}/console/cluster", b"") as page:
                shown = json.load(page)
            self.assertEqual(([each["name"] for each in shown["gateways"]], len(shown["partitions"])),
                             (["gateway-0"], 2))

            cluster.pause("node-0")
            put = self.enterContext(contextlib.closing(http.client.HTTPConnection("127.0.0.1", gateway.dynamodb_port)))
            put.request("POST", "/", json.dumps({"TableName": "things", "Item": strings(id="a")}), target("PutItem"))
            wire.socket.sendall(encode("INCR", "orders") * 2)
            cluster.processes["gateway-0"].terminate()
            await_true(60, lambda: is_closed(gateway.dynamodb_port), lambda: "the port is open", every=0.05)
            self.assertEqual(cluster.page("gateway-0", "/readyz"), (503, "The process is stopping.\n"))
            self.assertRaises(EOFError, idle.read)
            cluster.resume("node-0")
            self.assertEqual((put.getresponse().status, wire.read(), wire.read()), (200, (":", b"1"), (":", b"2")))
            self.assertEqual(cluster.processes["gateway-0"].wait(60), 0)
            self.assertEqual(listed(cluster), {})
            self.assertIn('"a"', cluster.ringctl("scan", "things").stdout)

            wire = self.wire(gateway.start())
            await_true(60, lambda: wire.call("GET", "visits") == ("$", b"1")
                       and cluster.metric("gateway-0", "ringleader_gateway_cache_items") > 0, lambda: "no lease")
            self.assertEqual(cluster.terminate("gateway-0"), 0)
            await_true(60, lambda: cluster.metric("node-0", "ringleader_cache_releases_total") > 0,
                       lambda: "no lease was released")

    def test_data_is_served_without_a_metadata_leader_and_nothing_is_called_missing(self) -> None:
        with GatewayCluster(partitions=2) as cluster:
            gateway = Gateway(cluster, "gateway-0").start()
            create_table(aws_client(gateway.dynamodb_port), "things")
            self.assertEqual(self.wire(gateway).call("INCR", "visits"), (":", b"1"))
            cluster.kill("coordinator-1")
            cluster.kill("coordinator-2")
            await_readiness(cluster, "coordinator-0", 503, "No coordinator leads")
            await_readiness(cluster, "coordinator-0", 200, "ready", "/readyz/data")
            late = Gateway(cluster, "gateway-1").start()
            self.assertEqual(self.wire(late).call("INCR", "visits"), (":", b"2"))
            for port in (int(cluster.gateways[0].split(":")[1]), gateway.dynamodb_port, late.dynamodb_port):
                self.assertEqual(urllib.request.urlopen(f"http://127.0.0.1:{port}/").status, 200)
                aws_client(port).put_item(TableName="things", Item=strings(id=str(port)))
            database = aws_client(gateway.dynamodb_port)
            self.assertEqual(database.scan(TableName="things", ConsistentRead=True)["Count"], 3)
            described = database.describe_table(TableName="things")["Table"]
            self.assertEqual(described["TableStatus"], "ACTIVE")
            self.assertFalse({"ItemCount", "TableSizeBytes"} & described.keys())
            with concurrent.futures.ThreadPoolExecutor() as pool:
                for refused in (pool.submit(database.scan, TableName="missing", ConsistentRead=True),
                                pool.submit(database.scan, TableName="things", IndexName="missing")):
                    self.assertIn("ServiceUnavailable", str(refused.exception()))

    def test_a_coordinator_that_missed_a_split_does_not_deny_the_child_shard(self) -> None:
        with GatewayCluster(partitions=1) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
            leader = int(cluster.metadata_leader()[-1])
            ports = [int(address.split(":")[1]) for address in cluster.gateways]
            arn = create_table(aws_client(ports[leader]), "things", **streaming())["LatestStreamArn"]
            streams, behind = aws_client(ports[leader], "dynamodbstreams"), (leader + 1) % 3
            lagging = aws_client(ports[behind], "dynamodbstreams")
            lagging.describe_stream(StreamArn=arn)
            cluster.pause(f"coordinator-{behind}")
            cluster.ringctl("--coordinators", cluster.coordinator_addresses[leader], "partition", "split", "1")
            child = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"][-1]
            self.assertIn("ParentShardId", child)
            position = streams.get_shard_iterator(StreamArn=arn, ShardId=child["ShardId"], ShardIteratorType="LATEST")
            read = pool.submit(lagging.get_records, ShardIterator=position["ShardIterator"])
            concurrent.futures.wait([read], timeout=0.5)  # lets the request reach the paused process
            cluster.resume(f"coordinator-{behind}")
            try:
                self.assertEqual(read.result()["Records"], [])
            except ClientError as error:
                self.assertEqual(error.response["Error"]["Code"], "ServiceUnavailable")
            with self.assertRaisesRegex(ClientError, "ResourceNotFound"):
                streams.get_shard_iterator(StreamArn=arn, ShardId="shardId-" + "9" * 20 + "-00000000",
                                           ShardIteratorType="LATEST")

    def test_a_gateway_ends_when_its_cluster_is_replaced(self) -> None:
        cluster = Cluster(nodes=1, partitions=1, replicas=1)
        current = cluster.commands["coordinator-0"]
        with cluster:
            Gateway(cluster, "gateway-0").start()
            await_true(120, lambda: listed(cluster) == {"gateway-0": "STATE_READY"}, lambda: listed(cluster))
            cluster.kill("coordinator-0")
            current[current.index("--data") + 1] += "-new"
            cluster.start("coordinator-0")
            cluster.add_node("node-new")  # without partitions, it might still restore the gateway's cluster
            self.assertEqual(cluster.processes["gateway-0"].wait(120), 2)
            self.assertIn("another cluster", cluster.log("gateway-0"))
