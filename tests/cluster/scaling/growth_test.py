"""A default cluster splits by itself for each of its four reasons under a checked load, and for no other.

It pins processes to cores, so it needs two that nothing else uses.
"""

import contextlib
import json
import os
import subprocess
import time
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from cluster import BIN, Cluster, await_true, free_port
from history import History

OWN_CORE, OTHER_CORE = sorted(os.sched_getaffinity(0))[:2]
COLLECTIONS = 24
# A strain must last eight seconds.
WATCHED_SECONDS = 20


class GrowingCluster(Cluster):
    def __init__(self, launchers=None, **options):
        self.port = free_port()
        self.launchers = launchers or (lambda name: [])
        super().__init__(partitions=0, coordinator_options=("--dynamodb-listen", f"127.0.0.1:{self.port}"), **options)

    def launcher(self, name):
        return self.launchers(name)

    def bench(self, *words):
        return [f"{BIN}/ring-bench", f"--endpoints={self.coordinators}", "--warm-up-s=0", *words]

    def reasons(self):
        return {row["split for"] for row in self.partitions()}

    def fill_collections(self):
        self.ringctl("table", "create", "lists", "--key", "id:S", "--sort", "at:N")
        self.ringctl("import", "lists", "-", stdin="".join(
            json.dumps({"id": str(key), "at": at, "text": "x" * 10}) + "\n"
            for key in range(COLLECTIONS) for at in range(5000)))
        self.ringctl("partition", "transfer", "1", "--to", str(self.node_id("node-0")))

    @contextlib.contextmanager
    def costly_queries(self, keys):
        """They cost a node far more than their callers. Each has another filter value, so no cache answers it."""
        running = True

        def query(worker):
            while running:
                now = time.monotonic_ns()
                body = {"TableName": "lists", "KeyConditionExpression": "id = :id", "FilterExpression": "unset = :n",
                        "ConsistentRead": True,
                        "ExpressionAttributeValues": {":id": {"S": str(now // 1000 % keys)}, ":n": {"N": str(now)}}}
                urllib.request.urlopen(urllib.request.Request(
                    f"http://127.0.0.1:{self.port}", json.dumps(body).encode(),
                    {"X-Amz-Target": "DynamoDB_20120810.Query"}), timeout=60).close()

        with ThreadPoolExecutor(4) as pool:
            callers = pool.map(query, range(4))
            try:
                yield
            finally:
                running = False
            list(callers)


def on_core(core):
    return ["taskset", "--cpu-list", str(core)]


class GrowthTest(unittest.TestCase):
    @contextlib.contextmanager
    def checked_split(self, cluster, reason):
        self.assertEqual(cluster.reasons(), {""})
        with History(cluster, "--clients", "2", "--think-us", "100000", seconds=900) as history:
            yield lambda: await_true(120, lambda: cluster.reasons() == {reason}, cluster.partitions, every=2)
            result = history.stop()
        self.assertEqual((result["refused"], result["unknown"]), (0, 0), result)
        self.assertIn(f"partition 1 splits ({reason}): ", cluster.log("coordinator-0", 1000))

    def test_a_fourth_node(self):
        with GrowingCluster() as cluster, self.checked_split(cluster, "nodes") as await_split:
            cluster.add_node("node-3")
            await_split()
            cluster.await_even(nodes=4, replicas=8 * 3)

    def test_more_than_a_gibibyte(self):
        with GrowingCluster() as cluster, self.checked_split(cluster, "size") as await_split:
            subprocess.run(cluster.bench("--load=true", "--keys=14000", "--value-bytes=100000", "--outstanding=4",
                                         "--mix=get=1", "--seconds=1"), check=True, stdout=subprocess.DEVNULL)
            await_split()
            self.assertEqual(len(cluster.partitions()), 2)

    def test_a_saturated_leader_but_neither_a_burst_nor_a_hot_key(self):
        self.addCleanup(os.sched_setaffinity, 0, os.sched_getaffinity(0))
        os.sched_setaffinity(0, [OTHER_CORE])
        with GrowingCluster(lambda name: on_core(OWN_CORE) if name == "node-0" else []) as cluster:
            cluster.fill_collections()
            with cluster.costly_queries(COLLECTIONS):
                time.sleep(4)
            time.sleep(5)
            with self.checked_split(cluster, "processor") as await_split:
                with cluster.costly_queries(keys=1):
                    time.sleep(WATCHED_SECONDS)
                self.assertEqual(cluster.reasons(), {""})
                self.assertRegex(cluster.log("coordinator-0", 1000), "partition 1 does not split .*one partition key")
                with cluster.costly_queries(COLLECTIONS):
                    await_split()

    def test_doctor_names_a_large_partition_that_cannot_split(self):
        cluster = GrowingCluster(node_options=("--memtables-bytes", str(16 << 20)))
        cluster.commands["coordinator-0"] += ["--split-bytes", str(8 << 20)]
        with cluster:
            cluster.ringctl("table", "create", "list", "--key", "id:S", "--sort", "at:N")
            cluster.ringctl("import", "list", "-", stdin="".join(
                json.dumps({"id": "one", "at": at, "text": os.urandom(50_000).hex()}) + "\n" for at in range(300)))

            def findings():
                return " ".join(cluster.ringctl("doctor", check=False).stdout.split())

            await_true(120, lambda: "Partition 1 does not split" in findings(), findings, every=2)
            self.assertIn("one partition key", findings())

    def test_servers_that_share_a_saturated_core_do_not_split(self):
        with GrowingCluster(lambda name: on_core(OWN_CORE)) as cluster:
            cluster.fill_collections()
            with cluster.costly_queries(COLLECTIONS):
                time.sleep(WATCHED_SECONDS)
            self.assertEqual(cluster.reasons(), {""})

    def test_reads_that_wait_for_the_disk(self):
        disk = ["env", f"LD_PRELOAD={BIN}/libnetwork_disk.so", "DISK_CACHE_MIB=1", "DISK_READ_US=20000"]
        small = ("--cache-bytes", str(1 << 20), "--memtables-bytes", str(16 << 20))
        with GrowingCluster(lambda name: disk, node_options=small) as cluster, \
                self.checked_split(cluster, "disk") as await_split:
            with subprocess.Popen(cluster.bench("--load=true", "--keys=5000", "--value-bytes=4000", "--mix=get=1",
                                                "--outstanding=32", "--seconds=900")) as reader:
                try:
                    await_split()
                finally:
                    reader.kill()
