"""Uses one real cluster through the library, the cache, boto3 and redis-py, kills a leader, and scrapes the servers.

It belongs to the default tier, so it needs no root, and only packages of the system.
"""

import unittest

import boto3
import redis

from cluster import Cluster, await_true, free_port
from endpoint import definitions, key_schema
from history import History

NODES = ("node-0", "node-1", "node-2")
KEYS = [f"key-{number}" for number in range(20)]


class SmokeTest(unittest.TestCase):
    def setUp(self):
        http_port, redis_port = free_port(), free_port()
        self.url = f"http://127.0.0.1:{http_port}"
        self.cluster = Cluster(partitions=4, coordinator_options=(
            "--dynamodb-listen", f"127.0.0.1:{http_port}", "--redis-listen", f"127.0.0.1:{redis_port}"))
        self.prepare(self.cluster)
        self.enterContext(self.cluster)
        self.redis = redis.Redis("127.0.0.1", redis_port)
        self.addCleanup(self.redis.connection_pool.disconnect)
        self.table = boto3.resource("dynamodb", endpoint_url=self.url).create_table(
            TableName="counters", KeySchema=key_schema("id"), AttributeDefinitions=definitions("id"),
            BillingMode="PAY_PER_REQUEST")

    def prepare(self, cluster):
        """Lets a subclass change the cluster before it starts."""

    def count_to(self, expected):
        for key in KEYS:
            self.table.update_item(Key={"id": key}, UpdateExpression="ADD n :n", ExpressionAttributeValues={":n": 1})
            self.assertEqual(self.table.get_item(Key={"id": key}, ConsistentRead=True)["Item"]["n"], expected)
            self.assertEqual(self.redis.incr(key), expected)

    def await_invalidations(self, nodes):
        def count():
            return sum(self.cluster.metric(name, "ringleader_cache_invalidations_total") for name in nodes)
        before = count()
        await_true(120, lambda: count() >= before + 50, lambda: f"{count() - before} invalidations")

    def test_every_interface_keeps_its_writes_when_a_leader_dies(self):
        with History(self.cluster, "--clients", "4", "--caching", "2", "--reads-percent", "90") as history:
            self.count_to(1)
            self.await_invalidations(NODES)
            leaders = self.cluster.leaders_by_node()
            victim = max(NODES, key=lambda name: leaders.get(self.cluster.node_id(name), 0))
            self.cluster.kill(victim)
            self.count_to(2)
            self.await_invalidations(set(NODES) - {victim})
            await_true(120, lambda: self.cluster.ringctl("health", check=False).returncode != 0,
                       lambda: "health passes without a node")
            self.cluster.start(victim)
            self.cluster.await_health(120)
            self.count_to(3)
            self.assertGreater(history.stop()["cache_hits"], 0)  # `stop` checks that the history is linearizable
        for metric in ("ringleader_dynamodb_requests_total", "ringleader_redis_commands_total"):
            self.assertGreaterEqual(self.cluster.metric("coordinator-0", metric), 3 * len(KEYS))
