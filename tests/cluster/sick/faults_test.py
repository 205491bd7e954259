"""Protects the guarantee for sick machines on real servers: during a fault, boto3 and Redis work again, and health
names the cause. Needs root. The faults last until the checks pass, so no check depends on the machine's speed."""

import itertools
import re
import ssl
import unittest
import urllib.request
from collections.abc import Callable
from typing import Any

import boto3
import botocore.exceptions
import redis  # type: ignore[import]
from botocore.config import Config

from cluster import await_true
from gateway_process import create_table
from network import enter_clients_namespace, run
from sick_cluster import DYNAMODB_PORT, GATEWAYS, REDIS_PORT, SickCluster, frozen

KEYS = [f"key-{number}" for number in range(40)]  # nearly every partition has one
LARGE_TEXT = "x" * 4000
PATIENCE_SECONDS = 180
FAILURES = (botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError, redis.RedisError)
NAMES = (f"table-{number}" for number in itertools.count())


def insist(action: Callable[[], Any]) -> tuple[Any, int]:
    """Repeats the action until it succeeds. Returns its result and the number of attempts."""
    outcomes: list[Any] = []

    def succeeds() -> bool:
        try:
            outcomes.append(action())
        except FAILURES as error:
            outcomes.append(error)
        return not isinstance(outcomes[-1], Exception)

    await_true(PATIENCE_SECONDS, succeeds, lambda: outcomes[-1])
    return outcomes[-1], len(outcomes)


class SecuredFaultsTest(unittest.TestCase):
    """One cluster serves all tests, because a process has only one set of namespaces."""

    @classmethod
    def setUpClass(cls):
        enter_clients_namespace()
        cls.cluster = SickCluster(secure=True)
        cls.disk = cls.cluster.give_own_disk("coordinator-0")
        cls.pipe = cls.cluster.give_log_pipe("node-2")
        cls.enterClassContext(cls.cluster)
        key_id, secret = cls.cluster.root_keys()
        host, authority = cls.cluster.network.addresses[GATEWAYS[0]], f"{cls.cluster.secrets}/client/ca.pem"
        cls.dynamodb = boto3.Session(key_id, secret).client(
            "dynamodb", endpoint_url=f"https://{host}:{DYNAMODB_PORT}", verify=authority,
            config=Config(retries={"total_max_attempts": 1}, read_timeout=60))
        cls.redis = redis.Redis(host, REDIS_PORT, username=key_id, password=secret, ssl=True, ssl_ca_certs=authority)
        cls.addClassCleanup(cls.redis.connection_pool.disconnect)

    def setUp(self):
        self.addCleanup(self.cluster.network.heal)
        self.pipe.drain()
        self.cluster.await_health(PATIENCE_SECONDS)
        self.table = self.new_table()

    def new_table(self):
        return insist(lambda: create_table(self.dynamodb, next(NAMES)))[0]["TableName"]

    def assert_each_key_works_and_applies_once(self, table):
        for key in KEYS:
            answer, attempts = insist(lambda: self.dynamodb.update_item(
                TableName=table, Key={"id": {"S": key}}, UpdateExpression="ADD n :one SET filler = :filler",
                ExpressionAttributeValues={":one": {"N": "1"}, ":filler": {"S": LARGE_TEXT}}, ReturnValues="ALL_NEW"))
            self.assertIn(int(answer["Attributes"]["n"]["N"]), range(1, attempts + 1))
            count, attempts = insist(lambda: self.redis.incr(f"{table}-{key}"))
            self.assertIn(count, range(1, attempts + 1))
        insist(lambda: self.dynamodb.transact_write_items(TransactItems=[
            {"Put": {"TableName": table, "Item": {"id": {"S": f"both-{key}"}}}} for key in KEYS]))

    def await_finding(self, *texts):
        def doctor():
            return self.cluster.ringctl("doctor", check=False).stdout
        await_true(PATIENCE_SECONDS, lambda: (said := doctor()) and all(text in said for text in texts), doctor)

    def leader_metrics(self):
        context = ssl.create_default_context(cafile=f"{self.cluster.secrets}/client/ca.pem")
        context.load_cert_chain(f"{self.cluster.secrets}/client/identity.pem")
        context.check_hostname = False  # the certificate names a role
        address = self.cluster.admin_addresses[self.cluster.metadata_leader()]
        with urllib.request.urlopen(f"https://{address}/metrics", context=context, timeout=60) as page:
            return page.read().decode()

    def test_a_gateway_takes_a_detour_to_a_node(self):
        self.cluster.await_even_leaders()
        self.cluster.network.cut(GATEWAYS[0], ["node-0"])
        self.assert_each_key_works_and_applies_once(self.table)
        self.await_finding("(links): The gateway gateway-0 cannot reach ", "no answer")
        self.assertGreater(self.cluster.leaders_by_node()[self.cluster.node_id("node-0")], 0)

    def test_a_node_without_large_packets_leads_nothing(self):
        self.cluster.network.cut("node-1", self.cluster.node_addresses, is_large_only=True)
        self.assert_each_key_works_and_applies_once(self.table)
        self.await_finding(f"{self.cluster.node_addresses['node-1']} exchanges only small packets")
        self.assertRegex(self.leader_metrics(), r'ringleader_cluster_server_sick{.*symptom="large_packets"} 1')
        await_true(PATIENCE_SECONDS, lambda: self.cluster.leaders_by_node()[self.cluster.node_id("node-1")] == 0,
                   self.cluster.leaders_by_node)

    def test_a_node_reports_through_another_coordinator(self):
        self.cluster.network.cut("node-0", [self.cluster.metadata_leader()])
        self.assert_each_key_works_and_applies_once(self.new_table())
        self.await_finding("(links)", self.cluster.node_addresses["node-0"])
        self.assertNotIn("is unresponsive", self.cluster.findings())

    def test_new_tables_work_while_the_disk_of_the_watched_coordinator_hangs(self):
        with frozen(self.disk):
            self.assert_each_key_works_and_applies_once(self.new_table())

    def test_a_node_serves_while_its_log_pipe_is_full(self):
        self.pipe.fill()
        node = str(self.cluster.node_id("node-2"))
        for row in self.cluster.partitions():
            self.cluster.ringctl("partition", "transfer", row["partition"], "--to", node, check=False)
        self.assert_each_key_works_and_applies_once(self.table)
        self.assertEqual(self.cluster.terminate("node-2"), 0)
        self.pipe.drain()
        self.cluster.start("node-2")

    def test_an_idle_redis_connection_gets_a_keepalive_within_a_minute(self):
        self.redis.ping()
        command = [*self.cluster.network.enter(GATEWAYS[0]), "ss", "-tno", f"sport = :{REDIS_PORT}"]
        await_true(PATIENCE_SECONDS, lambda: re.search(r"keepalive,(1min|\d+sec)", run(*command).stdout),
                   lambda: run(*command).stdout)
