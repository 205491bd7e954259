"""Protects the data of release 0fd7fb2: it opens completely, before and after the cluster version is raised.

compat/cluster-0fd7fb2.tar.xz holds the directories of one coordinator and three nodes (8 partitions, cluster version
3). That release wrote them and was then killed, so some items are in LevelDB tables and some only in the log. The
table `gone` was deleted. expected/TABLE.jsonl is the output of `ringctl export TABLE --dynamodb-json`, in any order.

compat/cluster-7a3df4e.tar.xz holds a cluster of version 10 (4 partitions) with the bucket `settings` and one released
lock. Its expected.json has the values as Latin-1, the keys that have expired, and the lock's last token.

compat/cluster-2aa870e4.tar.xz holds a cluster of version 11 with three coordinators and three partitions. They were
killed during transfers between the items of `accounts`, and while a lock had a holder and two waiters.

compat/cluster-f2ea83c.tar.xz holds a cluster of version 12 with three coordinators. It was killed after two splits,
with receipts, a kept key, a held lock and an unfinished export.

compat/cluster-95b7529.tar.xz holds a cluster of version 13 with three coordinators. Its bucket `catalog` was split
twice before keys were deleted and overwritten. It was killed during transfers, with a held lock and two waiters.
"""

import base64
import itertools
import json
import subprocess
import unittest
from pathlib import Path
from typing import Any

from cluster import BIN, Cluster, await_true

ARCHIVE = Path(__file__).parent / "cluster-0fd7fb2.tar.xz"
TABLES = ["blobs", "empty", "orders"]


def items_in(path: Path) -> list[str]:
    return sorted(json.dumps(json.loads(line), sort_keys=True) for line in path.read_text().splitlines())


def unpacked(archive: str) -> Cluster:
    cluster = Cluster(coordinators=3, partitions=0)
    subprocess.run(["tar", "-xf", ARCHIVE.with_name(archive), "--no-same-owner", "--transform", r"s,^\./cluster/,./,",
                    "-C", cluster.directory], check=True)
    return cluster


def config_of(cluster: Cluster, bucket: str = "config") -> dict[str, Any]:
    entries = json.loads(cluster.ringctl("--output", "json", "kv", "entries", bucket).stdout)["entries"]
    return {each["key"]: each["value"] for each in entries}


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
            self.assertEqual(cluster.status()["cluster_version"], 13)
            self.expect_all_items(cluster)
            cluster.ringctl("cluster", "version", "--raise")
            self.assertGreater(cluster.status()["cluster_version"], 13)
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
            self.assertEqual(cluster.status()["cluster_version"], 13)
            for step in (("health",), ("cluster", "version", "--raise"), ("locks", "prune", "--unused-s", "0")):
                cluster.ringctl(*step)
                entries = json.loads(cluster.ringctl("--output", "json", "kv", "entries", "settings").stdout)["entries"]
                found = {each["key"]: each["value"].encode() if "value" in each
                         else base64.b64decode(each["value_base64"]) for each in entries}
                self.assertEqual(found, {key: value.encode("latin-1") for key, value in expected["settings"].items()})
                tokens.append(int(cluster.ringctl("lock", expected["lock"], "--", "sh", "-c",
                                                  "echo $RINGLEADER_LOCK_TOKEN").stdout))
                self.assertGreater(tokens[-1], tokens[-2])

    def test_a_cluster_that_was_killed_during_transfers_opens_whole(self) -> None:
        self.expect_buckets_and_accounts(unpacked("cluster-2aa870e4.tar.xz"), "config")

    def test_the_last_release_opens_whole(self) -> None:
        self.expect_buckets_and_accounts(unpacked("cluster-95b7529.tar.xz"), "config", "catalog")

    def test_a_hashed_bucket_of_the_last_release_gains_pages_watches_and_a_feed(self) -> None:
        with unpacked("cluster-95b7529.tar.xz") as cluster:
            expected = json.loads(Path(cluster.directory, "expected.json").read_text())["catalog"]
            keys = sorted(expected)
            self.assertIn("--raise", cluster.ringctl("kv", "page", "catalog", check=False).stderr)
            self.assertEqual(sorted(cluster.ringctl("kv", "list", "catalog").stdout.split()), keys)
            cluster.ringctl("cluster", "version", "--raise")
            page = json.loads(cluster.ringctl("--output", "json", "kv", "page", "catalog", "--after", keys[99]).stdout)
            self.assertEqual([each["key"] for each in page["entries"]], keys[100:150])
            await_true(120, lambda: cluster.ringctl("kv", "list", "catalog").stdout.split() == keys,
                       lambda: "the keys are not sorted")
            for value, words in enumerate((("changes", "catalog"), ("watch", "catalog", "", "--prefix"))):
                with subprocess.Popen([f"{BIN}/ringctl", "--coordinators", cluster.coordinators, "kv", *words],
                                      stdout=subprocess.PIPE, text=True) as follower:
                    try:
                        assert follower.stdout is not None
                        puts = (line.split("\t")[1] for line in follower.stdout if line.startswith("put"))
                        self.assertEqual(sorted(itertools.islice(puts, len(keys))), keys)
                        cluster.ringctl("kv", "put", "catalog", keys[7], f"changed {value}")
                        self.assertEqual(next(puts), keys[7])
                    finally:
                        follower.kill()

    def expect_buckets_and_accounts(self, cluster: Cluster, *buckets: str) -> None:
        expected = json.loads(Path(cluster.directory, "expected.json").read_text())
        tokens = [int(expected["last_token"])]
        with cluster:
            self.assertEqual((cluster.status()["cluster_version"], len(cluster.partitions())),
                             (13, expected.get("partitions", 3)))
            for step in (("health",), ("cluster", "version", "--raise")):
                cluster.ringctl(*step)
                for bucket in buckets:
                    self.assertEqual(config_of(cluster, bucket), expected[bucket])
                accounts = cluster.exported("accounts")
                self.assertEqual((len(accounts), sum(each.get("n", 0) for each in accounts)),
                                 (expected["accounts"], expected["sum"]))
                tokens.append(int(cluster.ringctl("lock", expected["lock"], "--", "sh", "-c",
                                                  "echo $RINGLEADER_LOCK_TOKEN").stdout))
                self.assertGreater(tokens[-1], tokens[-2])

    def test_a_cluster_with_receipts_opens_whole_and_its_kept_key_ends(self) -> None:
        cluster = unpacked("cluster-f2ea83c.tar.xz")
        expected = json.loads(Path(cluster.directory, "expected.json").read_text())
        tokens = [int(expected["last_token"])]
        with cluster:
            for step, version in ((("health",), 13), (("cluster", "version", "--raise"), 14)):
                cluster.ringctl(*step)
                self.assertEqual(cluster.status()["cluster_version"], version)
                await_true(120, lambda: config_of(cluster) == expected["config"], lambda: config_of(cluster))
                lines = cluster.ringctl("export", "orders", "--dynamodb-json").stdout.splitlines()
                orders = [line.get("Item", line) for line in map(json.loads, lines)]
                self.assertTrue(sorted(orders, key=lambda item: item["pk"]["S"]) == expected["orders"], "orders differ")
                tokens.append(int(cluster.ringctl("lock", expected["lock"], "--", "sh", "-c",
                                                  "echo $RINGLEADER_LOCK_TOKEN").stdout))
                self.assertGreater(tokens[-1], tokens[-2])
