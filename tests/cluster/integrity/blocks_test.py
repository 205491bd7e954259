"""Protects items from bad blocks, missing files and altered data in the databases of running nodes."""

import unittest

from cluster import await_true
from damage import NODES, KnownCluster, flip

# Flipping these bits leaves a CRC-32C unchanged.
POLYNOMIAL = bytes.fromhex("f176ec0501")


class BadBlocksTest(unittest.TestCase):
    def test_a_different_bad_block_on_every_replica_loses_nothing(self):
        with KnownCluster(flushes=True) as cluster:
            cluster.load(300)
            far_apart = [int(key.removeprefix("item-")) for key in cluster.scan()][50::100]
            cluster.load(30)
            for place in list(map(cluster.find_item, NODES, far_apart)):
                flip(*place)
            cluster.scan()
            cluster.load(5)
            await_true(180, lambda: any("were merged" in cluster.log(name, 1000) for name in NODES), cluster.health)
            cluster.await_items()
            cluster.ringctl("recover", "--yes")
            cluster.await_health(180)
            for name in NODES:
                cluster.lead(name)
                cluster.await_items()

    def test_damage_is_remembered_until_it_is_repaired(self):
        with KnownCluster(flushes=True, nodes=1, replicas=1) as cluster:
            cluster.load(300)
            path, offset = cluster.find_item("node-0", 0)
            flip(path, offset)
            await_true(120, lambda: cluster.scan() is None, cluster.health)
            cluster.await_output(path.name, "health")
            cluster.load(5)
            cluster.kill_all(cluster.commands)
            cluster.start_all(cluster.commands)
            cluster.await_output(path.name, "health")
            self.assertIn("damage in 1 of its 1 replicas", cluster.output("recover"))
            self.assertEqual(cluster.metric("coordinator-0", "ringleader_cluster_replicas_damaged"), 1)
            cluster.kill("node-0")
            flip(path, offset)
            cluster.start("node-0")
            cluster.await_health(120)
            cluster.await_items()

    def test_an_altered_item_is_outvoted_and_its_quarantine_ends_with_the_table(self):
        with KnownCluster(flushes=True) as cluster:
            cluster.load(100)
            path, offset = cluster.find_item("node-1", 0)
            await_true(60, lambda: cluster.metric("node-1", "ringleader_storage_table_bytes") > 0, cluster.health)
            cluster.kill_all(NODES)
            flip(path, offset, POLYNOMIAL)
            # A previous pass of two million ranges makes the next comparison due within seconds.
            for name in NODES:
                (current,) = cluster.files(name, "groups/*.*/*/CURRENT")
                current.with_name("hash-cursor").write_bytes(b"\1\0\xff\xff\x7f\0")
            cluster.start_all(NODES)

            def quarantined():
                return sum(int(node.get("space", {}).get("quarantine", 0)) for node in cluster.status()["node_usage"])

            await_true(180, quarantined, cluster.health)
            cluster.await_health(120)
            cluster.await_items()
            cluster.ringctl("table", "delete", "things")
            await_true(120, lambda: not cluster.files("node-1", "groups/*/quarantined/*"), cluster.health)
