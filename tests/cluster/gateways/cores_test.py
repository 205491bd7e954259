"""Protects the threads and the memory of servers on machines with few and with very many cores."""

import json
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import redis

from cluster import BIN, Cluster
from gateway_process import Gateway, aws_client, create_table


class CoresTest(unittest.TestCase):
    def serve(self, cores, memory_mib):
        """Uses all three protocols, and returns the numbers of a node's appliers and network threads."""
        memory = ("--memory", f"{memory_mib}MiB")
        told = ["env", f"LD_PRELOAD={BIN}/libmany_cores.so", f"REPORTED_CORES={cores}"]
        cluster = Cluster(node_options=memory, coordinator_options=memory)
        cluster.launcher = lambda _: told
        with cluster, ThreadPoolExecutor(8) as pool:
            gateway = Gateway(cluster, "gateway", *memory, threads=0).start()
            tables, keys = aws_client(gateway.dynamodb_port), redis.Redis("127.0.0.1", gateway.redis_port)
            self.addCleanup(keys.connection_pool.disconnect)
            create_table(tables, "things")

            def use(number):
                item = {"id": {"S": str(number)}}
                tables.put_item(TableName="things", Item=item)
                self.assertEqual(tables.get_item(TableName="things", Key=item, ConsistentRead=True)["Item"], item)
                return keys.incr("count")
            self.assertEqual(sorted(pool.map(use, range(100))), list(range(1, 101)))
            report = json.loads(subprocess.check_output([
                *told, f"{BIN}/ring-bench", f"--endpoints={cluster.coordinators}", "--load=true", "--keys=10000",
                "--value-bytes=1000", "--mix=get=1,put=1", "--connections=4", "--outstanding=256", "--warm-up-s=0",
                "--seconds=1", "--output=json"]))
            self.assertEqual(report["failed"], 0)
            for name, process in cluster.processes.items():
                peak_kib = int(Path(f"/proc/{process.pid}/status").read_text().split("VmHWM:")[1].split()[0])
                self.assertLess(peak_kib, memory_mib << 10, name)
            names = set(subprocess.check_output(["ps", "-Lo", "comm=", str(cluster.processes["node-0"].pid)]).split())
            return [sum(name.startswith(kind) for name in names) for kind in (b"apply-", b"network")]

    def test_threads_follow_the_cores(self):
        self.assertEqual(self.serve(1, 256), [1, 1])
        self.assertEqual(self.serve(64, 2048), [32, 16])

    def test_a_small_budget_limits_the_threads(self):
        self.assertEqual(self.serve(192, 256), [4, 3])
