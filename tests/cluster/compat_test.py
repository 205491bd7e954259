"""Protects the data of release 0fd7fb2: it opens completely, before and after the cluster version is raised.

compat/cluster-0fd7fb2.tar.xz holds the directories of one coordinator and three nodes (8 partitions, cluster version
3). That release wrote them and was then killed, so some items are in LevelDB tables and some only in the log. The
table `gone` was deleted. expected/TABLE.jsonl is the output of `ringctl export TABLE --dynamodb-json`, in any order.
"""

import json
import subprocess
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
from cluster import Cluster, run_tests  # noqa: E402  (beside this file)

ARCHIVE = Path(__file__).parent / "compat" / "cluster-0fd7fb2.tar.xz"
TABLES = ["blobs", "empty", "orders"]


def items_in(path: Path) -> list[str]:
    return sorted(json.dumps(json.loads(line), sort_keys=True) for line in path.read_text().splitlines())


class CompatTest(unittest.TestCase):
    def expect_all_items(self, cluster: Cluster) -> None:
        listed = json.loads(cluster.ringctl("--output", "json", "table", "list").stdout)
        self.assertEqual([row["name"] for row in listed], TABLES)
        for table in TABLES:
            exported = Path(cluster.directory, f"{table}.export")
            cluster.ringctl("export", table, str(exported), "--dynamodb-json")
            found, expected = items_in(exported), items_in(Path(cluster.directory, "expected", f"{table}.jsonl"))
            self.assertTrue(found == expected, f"{table} differs: {len(found)} items, {len(expected)} expected")
            exported.unlink()

    def test_old_data_is_complete_before_and_after_the_raise_and_a_restart(self) -> None:
        cluster = Cluster(nodes=3, partitions=8)
        subprocess.run(["tar", "-xf", ARCHIVE, "--no-same-owner", "-C", cluster.directory], check=True)
        with cluster:
            self.assertEqual(cluster.status()["cluster_version"], 3)
            self.expect_all_items(cluster)
            cluster.ringctl("cluster", "version", "--raise")
            self.assertGreater(cluster.status()["cluster_version"], 3)
            self.expect_all_items(cluster)
            for name in cluster.commands:
                cluster.kill(name)
            for name in cluster.commands:
                cluster.start(name)
            cluster.await_health(60)
            self.expect_all_items(cluster)


if __name__ == "__main__":
    run_tests()
