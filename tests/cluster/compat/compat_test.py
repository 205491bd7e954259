"""Protects the data of release 0fd7fb2: it opens completely, before and after the cluster version is raised.

compat/cluster-0fd7fb2.tar.xz holds the directories of one coordinator and three nodes (8 partitions, cluster version
3). That release wrote them and was then killed, so some items are in LevelDB tables and some only in the log. The
table `gone` was deleted. expected/TABLE.jsonl is the output of `ringctl export TABLE --dynamodb-json`, in any order.

compat/cluster-7a3df4e.tar.xz holds a cluster of version 10 (4 partitions) with the bucket `settings` and one released
lock. Its expected.json has the values as Latin-1, the keys that have expired, and the lock's last token.
"""

import base64
import json
import subprocess
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1]))
from cluster import Cluster, run_tests  # noqa: E402

ARCHIVE = Path(__file__).parent / "cluster-0fd7fb2.tar.xz"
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

    def test_a_released_bucket_and_lock_keep_working(self) -> None:
        cluster = Cluster(nodes=3, partitions=4)
        archive = ARCHIVE.with_name("cluster-7a3df4e.tar.xz")
        subprocess.run(["tar", "-xf", archive, "--no-same-owner", "--transform", "s,^cluster/,./,", "-C",
                        cluster.directory], check=True)
        expected = json.loads(Path(cluster.directory, "expected.json").read_text())
        tokens = [expected["last_token"]]
        with cluster:
            self.assertEqual(cluster.status()["cluster_version"], 10)
            for step in (("health",), ("cluster", "version", "--raise"), ("locks", "prune", "--unused-s", "0")):
                cluster.ringctl(*step)
                entries = json.loads(cluster.ringctl("--output", "json", "kv", "entries", "settings").stdout)["entries"]
                found = {each["key"]: each["value"].encode() if "value" in each
                         else base64.b64decode(each["value_base64"]) for each in entries}
                self.assertEqual(found, {key: value.encode("latin-1") for key, value in expected["settings"].items()})
                tokens.append(int(cluster.ringctl("lock", expected["lock"], "--", "sh", "-c",
                                                  "echo $RINGLEADER_LOCK_TOKEN").stdout))
                self.assertGreater(tokens[-1], tokens[-2])


if __name__ == "__main__":
    run_tests()
