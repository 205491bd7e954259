"""Protects the operator's view of caching clients, the release of leases at an exit, and a fleet's recovery."""

import json
import time
import unittest

from cluster import Cluster, await_true, in_depth
from fleet import WAIT_S, Fleet


class FleetTest(unittest.TestCase):
    def start(self, *node_options):
        self.cluster = self.enterContext(Cluster(nodes=1, partitions=1, replicas=1, node_options=node_options))
        return self.enterContext(Fleet(self.cluster))

    def ringctl(self, *words):
        return self.cluster.ringctl(*words).stdout

    def test_an_exit_delays_no_write_and_a_crash_is_named(self):
        fleet = self.start("--client-lease-term-ms", "5000")
        members = [fleet.add(name, 50, keys=1, mode="relayed") for name in ("exits", "crashes")]
        for member in members:
            member.await_hits()
        self.assertEqual(members[0].end(), 0)
        members[1].kill()
        self.ringctl("put", "fleet", '{"id": "0"}')
        self.assertRegex(self.ringctl("slow"), r"lease held by crashes \(id \w{16}, .* via ")
        await_true(WAIT_S, lambda: "crashes" in self.ringctl("cache", "clients"), lambda: "nobody is listed")
        listed = json.loads(self.ringctl("--output", "json", "cache", "clients"))["clients"]
        self.assertEqual([each["name"] for each in listed], ["crashes"])

    def test_a_blocked_client_says_so_and_caches_again_when_the_block_is_lifted(self):
        member = self.start().add("shop", 50, keys=1)
        member.await_hits()
        self.assertRegex(self.ringctl("cache", "clients"), r"shop +\w{16} +ok +1 ")
        self.assertIn("No caching client was found with that name", self.ringctl("cache", "block", "typo"))
        self.assertIn("shop is blocked on 1 of 1 nodes", self.ringctl("cache", "block", "shop", "--for", "2h"))
        await_true(WAIT_S, lambda: "an operator has blocked" in member.log.read_text(), member.log.read_text)
        self.cluster.kill("node-0")
        self.cluster.start("node-0")
        await_true(WAIT_S, lambda: "shop is blocked on 1 of 1 nodes" in self.cluster.ringctl(
            "cache", "clients", check=False).stdout, lambda: "the restart has lifted the block")
        self.cluster.await_health(WAIT_S)
        self.assertNotIn("shop is blocked", self.ringctl("cache", "unblock", "shop"))
        member.await_hits()
        member.await_hits()
        for words, message in ((["x" * 200], "a name or an id"), (["shop", "--for", "soon"], "must be a duration")):
            self.assertIn(message, self.cluster.ringctl("cache", "block", *words, check=False).stderr)
        self.cluster.kill("node-0")
        self.assertNotEqual(self.cluster.ringctl("cache", "block", "shop", check=False).returncode, 0)

    @in_depth
    def test_a_fleet_that_has_lost_all_its_leases_at_once_regains_its_hits(self):
        fleet = self.start()
        members = [fleet.add("reader", 50, keys=1, clients=50) for _ in range(4)]
        for member in members:
            member.await_hits()
        self.cluster.pause("node-0")

        def has_period(is_wanted):
            before = fleet.totals()
            time.sleep(2)
            return is_wanted(fleet.totals() - before)

        await_true(WAIT_S, lambda: has_period(lambda new: new["hits"] == 0), lambda: "leases outlive their term")
        self.cluster.resume("node-0")
        await_true(WAIT_S, lambda: has_period(lambda new: new["hits"] >= 200 and new["misses"] == 0),
                   lambda: str(fleet.totals()))

    def test_a_block_is_audited(self):
        self.cluster = self.enterContext(Cluster(nodes=1, partitions=1, replicas=1, secure=True))
        self.ringctl("cache", "block", "shop")
        self.assertRegex(self.ringctl("--output", "json", "audit"), r"(?s)BlockCacheClient.*shop")
