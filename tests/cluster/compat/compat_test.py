"""Protects the data of release 0fd7fb2: it opens completely, before and after the cluster version is raised.

compat/cluster-0fd7fb2.tar.xz holds the directories of one coordinator and three nodes (8 partitions, cluster version
3). That release wrote them and was then killed, so some items are in LevelDB tables and some only in the log. The
table `gone` was deleted. expected/TABLE.jsonl is the output of `ringctl export TABLE --dynamodb-json`, in any order.

compat/cluster-7a3df4e.tar.xz holds a cluster of version 10 (4 partitions) with the bucket `settings` and one released
lock. Its expected.json has the values as Latin-1, the keys that have expired, and the lock's last token.

compat/cluster-2aa870e4.tar.xz holds a cluster of version 11 with three coordinators and three partitions. They were
killed during transfers between the items of `accounts`, and while a lock had a holder and two waiters.
"""

import base64
import json
import subprocess
import unittest
import urllib.request
import uuid
from pathlib import Path
from typing import Any

from cluster import Cluster, await_true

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
            self.assertEqual(cluster.status()["cluster_version"], 11)
            self.expect_all_items(cluster)
            cluster.ringctl("cluster", "version", "--raise")
            self.assertGreater(cluster.status()["cluster_version"], 11)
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
            self.assertEqual(cluster.status()["cluster_version"], 11)
            for step in (("health",), ("cluster", "version", "--raise"), ("locks", "prune", "--unused-s", "0")):
                cluster.ringctl(*step)
                entries = json.loads(cluster.ringctl("--output", "json", "kv", "entries", "settings").stdout)["entries"]
                found = {each["key"]: each["value"].encode() if "value" in each
                         else base64.b64decode(each["value_base64"]) for each in entries}
                self.assertEqual(found, {key: value.encode("latin-1") for key, value in expected["settings"].items()})
                tokens.append(int(cluster.ringctl("lock", expected["lock"], "--", "sh", "-c",
                                                  "echo $RINGLEADER_LOCK_TOKEN").stdout))
                self.assertGreater(tokens[-1], tokens[-2])

    def test_the_last_release_opens_whole_and_keeps_receipts_only_after_the_raise(self) -> None:
        def ask(*words: str) -> Any:
            return json.loads(cluster.ringctl("--output", "json", *words).stdout)

        def put_and_count_receipts() -> float:
            body = json.dumps({"TableName": "calls", "Item": {"id": {"S": str(uuid.uuid4())}}})
            headers = {"X-Amz-Target": "DynamoDB_20120810.PutItem", "amz-sdk-invocation-id": "1",
                       "amz-sdk-request": "attempt=1"}
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                urllib.request.Request(f"http://{gateway}/", body.encode(), headers), timeout=120).close()
            return sum(cluster.metric(name, "ringleader_receipts") for name in cluster.node_addresses)

        cluster = Cluster(coordinators=3, partitions=0)
        gateway = cluster.new_address("coordinator-0")
        cluster.commands["coordinator-0"] += ["--dynamodb-listen", gateway]
        subprocess.run(["tar", "-xf", ARCHIVE.with_name("cluster-2aa870e4.tar.xz"), "--no-same-owner", "--transform",
                        r"s,^\./cluster/,./,", "-C", cluster.directory], check=True)
        expected = json.loads(Path(cluster.directory, "expected.json").read_text())
        tokens = [expected["last_token"]]
        with cluster:
            self.assertEqual((cluster.status()["cluster_version"], len(cluster.partitions())),
                             (11, expected["partitions"]))
            cluster.ringctl("table", "create", "calls", "--key", "id:S")
            put_and_count_receipts()
            for step in (("health",), ("cluster", "version", "--raise")):
                self.assertEqual(sum(cluster.metric(name, "ringleader_receipts") for name in cluster.node_addresses), 0)
                cluster.ringctl(*step)
                self.assertEqual({each["key"]: each["value"] for each in ask("kv", "entries", "config")["entries"]},
                                 expected["config"])
                accounts = cluster.exported("accounts")
                self.assertEqual((len(accounts), sum(each.get("n", 0) for each in accounts)),
                                 (expected["accounts"], expected["sum"]))
                tokens.append(int(cluster.ringctl("lock", expected["lock"], "--", "sh", "-c",
                                                  "echo $RINGLEADER_LOCK_TOKEN").stdout))
                self.assertGreater(tokens[-1], tokens[-2])
            await_true(120, put_and_count_receipts, lambda: "no write leaves a receipt")
