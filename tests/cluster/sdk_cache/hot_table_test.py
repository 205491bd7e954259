"""Protects that a real Prometheus, which scrapes only the servers, shows the hot table with its hits and latency.

The reads are those of three worker processes with the SDK cache, of a plain SDK and of a Redis client.
"""

import json
import unittest
from pathlib import Path

import redis  # type: ignore[import]
from applications import WAIT_S, Application, put, reads_of
from cluster import ROOT, Cluster, await_true
from gateway_process import Gateway, aws_client, create_table
from monitoring.metrics_test import Prometheus

HOT_READS, WARM_READS = 300, 30  # of each worker


class HotTableTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(nodes=1, partitions=2, replicas=1))
        self.gateway = Gateway(self.cluster, "gateway-0").start()
        self.plain = aws_client(self.gateway.dynamodb_port)
        self.prometheus = self.enterContext(Prometheus(self.cluster))
        for table in ("hot", "warm", "plain", "idle"):
            create_table(self.plain, table)
        # Each rate needs a sample from before the first request.
        await_true(WAIT_S, lambda: self.prometheus.value('count(ringleader_table_requests_total{result="ok"})') == 13,
                   lambda: self.prometheus.query("ringleader_table_requests_total"))

    def panel(self, title: str, target: int = 0) -> dict[str, float]:
        """Returns the value that a panel of the shipped dashboard has for each table."""
        panels = json.loads(Path(ROOT, "deploy/grafana/ringleader.json").read_text())["panels"]
        (expression,) = [each["targets"][target]["expr"] for each in panels if each["title"] == title]
        rows = self.prometheus.query(expression.replace("$table", ".+").replace("$__rate_interval", "30m"))
        return {labels["table"]: value for labels, value in rows}

    def await_count(self, series: str, least: float, most: float) -> None:
        expression = f"sum(ringleader_table_{series})"
        await_true(WAIT_S, lambda: least <= (self.prometheus.value(expression) or 0) <= most,
                   lambda: f"{expression} is {self.prometheus.value(expression)}, not {least} to {most}")

    def hit_in_workers(self) -> None:
        url = f"http://127.0.0.1:{self.gateway.dynamodb_port}"
        workers = [self.enterContext(Application("python", url, coordinators=self.cluster.coordinators))
                   for _ in range(3)]
        # Hits that an agent collects together are divided among the tables by a sample, so the tables take turns.
        for table, reads in (("warm", WARM_READS), ("hot", HOT_READS)):
            for worker in workers * reads:
                worker.await_hit(reads_of(table)[0])
            self.await_count(f'cache_hits_total{{table="{table}",cache="application"}}', 2.7 * reads, 3.3 * reads)

    def test_the_dashboard_ranks_the_tables_by_all_their_reads(self) -> None:
        for table in ("hot", "warm", "plain"):
            put(self.plain, table, 1)
        self.hit_in_workers()
        for _ in range(50):
            self.plain.get_item(**reads_of("plain")[0][1])
        database = redis.Redis("127.0.0.1", self.gateway.redis_port)
        database.set("a", 1)
        for _ in range(200):
            database.get("a")

        self.await_count('cache_hits_total{table="plain",cache="gateway"}', 1, 49)
        self.await_count('cache_hits_total{table="redis/0",cache="gateway"}', 1, 200)
        for table, reads in (("plain", 50), ("redis/0", 200)):
            self.await_count(f'request_duration_seconds_count{{table="{table}",access="read"}}', reads, reads)
            self.await_count(f'request_duration_seconds_count{{table="{table}",access="write"}}', 1, 1)
        # The agent's own read is the only one that the node has served.
        self.await_count('request_duration_seconds_count{table="hot",access="read",job="ringleader-node"}', 1, 100)

        rates = self.panel("Reads by table")
        self.assertEqual((max(rates, key=rates.__getitem__), rates["idle"]), ("hot", 0), rates)
        self.assertGreater(rates["redis/0"], rates["plain"])
        self.assertEqual({table for table, rate in self.panel("Writes by table").items() if rate > 0},
                         {"hot", "warm", "plain", "redis/0"})
        ratios = self.panel("Hit ratio by table")
        self.assertTrue(0.5 < ratios["hot"] <= 1 and 0 < ratios["plain"] <= 1 and 0 < ratios["redis/0"] <= 1, ratios)
        for title in ("Read latency by table, 50 % and 99 %", "Write latency by table, 50 % and 99 %"):
            self.assertTrue(all(self.panel(title, 1)[table] > 0 for table in ("hot", "redis/0")), title)
