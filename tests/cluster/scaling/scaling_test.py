"""Protects scaling on real processes: splits, nodes that join and leave, and disk space that comes back."""

import base64
import glob
import json
import os
import random
import re
import shutil
import unittest

from cluster import Cluster, await_true
from history import History
from small_disk import SmallDisk

MIB = 1 << 20


def rows(first, count, size):
    """Returns items whose text hardly compresses."""
    generator = random.Random(first)
    return [{"id": f"{number:07}", "text": base64.b85encode(generator.randbytes(size * 4 // 5)).decode()}
            for number in range(first, first + count)]


def load(cluster, table, items):
    cluster.ringctl("import", table, "-", stdin="".join(json.dumps(item) + "\n" for item in items), seconds=600)


def table_bytes(cluster, node="node-0"):
    total = 0
    for path in glob.glob(f"{cluster.directory}/{node}/groups/*/*/*.ldb"):
        try:
            total += os.path.getsize(path)
        except FileNotFoundError:
            continue
    return total


class SplitsTest(unittest.TestCase):
    def test_one_partition_grows_to_sixteen_and_nodes_join_and_leave(self):
        small = ("--replay-bytes", str(64 << 10))
        with Cluster(partitions=1, node_options=small, coordinator_options=("--split-bytes", str(MIB))) as cluster, \
                History(cluster, seconds=900) as history:
            cluster.ringctl("table", "create", "things", "--key", "id:S")
            items = []
            while len(cluster.partitions()) < 16:
                self.assertLess(len(items), 100_000, cluster.ringctl("status").stdout)
                items += (more := rows(len(items), 500, 2000))
                load(cluster, "things", more)
                await_true(300, lambda: all(int(row["size"]) <= MIB for row in cluster.partitions()),
                           cluster.partitions)
            cluster.add_node("node-3", *small)
            cluster.add_node("node-4", *small)
            await_true(300, lambda: min(cluster.replicas_by_node().get(node, 0) for node in range(1, 6)) >= 8,
                       cluster.replicas_by_node)
            for node in ("1", "2"):
                cluster.ringctl("node", "drain", node)
            await_true(300, lambda: sorted(cluster.replicas_by_node()) == [3, 4, 5] and cluster.is_settled(),
                       cluster.replicas_by_node)
            result = history.stop()
            self.assertEqual((result["refused"], result["unknown"]), (0, 0), result)
            self.assertEqual(sorted(cluster.exported("things"), key=lambda row: row["id"]), items)
            await_true(120, lambda: any(table["name"] == "things" and int(table.get("items", 0)) == len(items)
                                        for table in cluster.status()["tables"]), cluster.status)
            # A late split makes the count incomplete again for a moment.
            await_true(120, lambda: re.search(rf"things +{len(items)} +[0-9.]+ MiB", cluster.ringctl("status").stdout),
                       cluster.status)
            gauge = 'ringleader_cluster_table_items{table="things"}'
            await_true(120, lambda: cluster.metric("coordinator-0", gauge) == len(items), cluster.status)

    def test_an_operator_splits_at_a_token_and_the_children_survive_a_restart(self):
        with Cluster(partitions=2) as cluster:
            cluster.ringctl("table", "create", "things", "--key", "id:S")
            load(cluster, "things", items := rows(0, 200, 100))
            self.assertEqual(cluster.ringctl("partition", "split", "1", "--at", "1000000000000000").stdout,
                             "partition 1 has split at token 1000000000000000 into 3 and 4\n")
            for words, message in ((("9",), "no partition 9"), (("3", "--at", "f000000000000000"), "at most 0fff"),
                                   (("3", "--at", "xyz"), "hexadecimal"),
                                   (("1", "--at", "2000000000000000"), "at token 1000000000000000; split its child 4")):
                self.assertIn(message, cluster.ringctl("partition", "split", *words, check=False).stderr)
            for name in cluster.commands:
                cluster.kill(name)
                cluster.start(name)
            cluster.await_health(120)
            self.assertEqual([row["partition"] for row in cluster.partitions()], ["3", "4", "2"])
            self.assertEqual(sorted(cluster.exported("things"), key=lambda row: row["id"]), items)


class SpaceTest(unittest.TestCase):
    def test_a_dropped_table_gives_its_space_back(self):
        with Cluster(nodes=1, replicas=1, partitions=4) as cluster:
            for table, count in (("dropped", 30_000), ("kept", 100)):
                cluster.ringctl("table", "create", table, "--key", "id:S")
                load(cluster, table, rows(0, count, 1000))
            await_true(120, lambda: table_bytes(cluster) > 10 * MIB, lambda: table_bytes(cluster))
            cluster.ringctl("table", "delete", "dropped")
            await_true(300, lambda: table_bytes(cluster) < MIB, lambda: table_bytes(cluster))
            self.assertEqual(len(cluster.exported("kept")), 100)

    def test_deletes_free_a_disk_that_is_too_full_for_puts(self):
        cluster = Cluster(nodes=1, replicas=1, partitions=1,
                          node_options=("--free-min-bytes", str(64 * MIB), "--replay-bytes", str(64 << 10)))
        disk = cluster.beneath.enter_context(SmallDisk(f"{cluster.directory}/node-0/groups", 256))
        with cluster:
            cluster.ringctl("table", "create", "things", "--key", "id:S")
            load(cluster, "things", items := rows(0, 100, 300_000))
            await_true(120, lambda: table_bytes(cluster) > 25 * MIB, lambda: table_bytes(cluster))

            def put():
                return cluster.ringctl("--timeout-ms", "500", "put", "things", '{"id": "new"}', check=False)

            def fill_and_put():  # a compaction that ends frees space again
                excess = shutil.disk_usage(disk.path).free - 56 * MIB
                with open(disk.filler, "ab") as filler:
                    filler.write(bytes(max(excess, 0)))
                return put().stderr

            await_true(120, lambda: "disk is full" in fill_and_put(), fill_and_put)
            for item in items:
                cluster.ringctl("delete", "things", json.dumps({"id": item["id"]}))
            await_true(300, lambda: table_bytes(cluster) < 10 * MIB and put().returncode == 0,
                       lambda: table_bytes(cluster))
