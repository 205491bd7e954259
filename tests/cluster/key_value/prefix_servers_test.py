"""Protects what the servers promise for prefixes and feeds beside dead partitions, large inputs and slow readers."""

import json
import threading
import time
import unittest

from python_client import WAIT_S, until

import grpc
import ringleader
from cluster import Cluster
from gateway_process import Gateway, aws_client
from ringleader.kv.v1 import kv_pb2 as messages

LARGE = bytes(390_000)


class PrefixServersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=2, replicas=1, partitions=4))
        cls.cluster.await_even(nodes=2, replicas=4)
        cls.gateway = Gateway(cls.cluster, "gateway", "--memory", "256MiB").start()

    def connect(self, **options):
        return self.enterContext(ringleader.connect(self.gateway.grpc, **{"timeout": WAIT_S, **options}))

    def count(self, *metrics):
        return sum(self.cluster.metric(f"node-{node}", f"ringleader_{each}") for node in (0, 1) for each in metrics)

    def test_a_prefix_beyond_the_limit_is_refused_and_a_stalled_feed_of_it_holds_little(self):
        bucket = self.connect().bucket("large", history=True)
        channel = self.enterContext(grpc.insecure_channel(self.gateway.grpc, [("grpc.http2.bdp_probe", 0)]))
        changes = channel.unary_stream("/ringleader.kv.v1.KeyValue/Changes", messages.ChangesRequest.SerializeToString,
                                       messages.ChangesResponse.FromString)
        feed = changes(messages.ChangesRequest(bucket="large"), timeout=2 * WAIT_S)
        next(feed)
        keys = [f"{number:03}" for number in range(100)]
        for key in keys:
            bucket.put(key, LARGE)
        self.assertLess(self.cluster.metric("gateway", "ringleader_calls_held_bytes"), 8 << 20)
        self.assertRaisesRegex(ringleader.ValidationError, "exceed .*`page`", bucket.entries)
        self.assertEqual(list(bucket.list()), keys)
        self.assertEqual(len(bucket.entries("01")), 10)
        followed = []
        while len(followed) < len(keys):
            followed += [change.key for change in next(feed).changes]
        self.assertEqual(sorted(followed), keys)

    def test_an_idle_feed_reads_nothing_beside_other_prefixes(self):
        bucket = self.connect().bucket("quiet", history=True)
        bucket.put("p/1", "v")
        feed = self.enterContext(bucket.changes("p/"))
        feed.next(WAIT_S)
        reads = 'requests_total{operation="read_changes"', 'requests_total{operation="query"', "cache_fills_total"

        def is_quiet():
            before = self.count(*reads)
            for number in range(20):
                bucket.put(f"q/{number}", str(time.time()))
                time.sleep(0.05)
            return self.count(*reads) == before

        until(is_quiet, lambda: "the idle feed keeps reading")
        before = self.count(reads[0])
        bucket.delete("p/1")
        self.assertEqual([change.old_value for change in feed.next(WAIT_S).changes], [b"v"])
        self.assertGreater(self.count(reads[0]), before)

    def test_a_dead_partition_fails_the_entries_and_holds_no_other_writer(self):
        bucket, brief = self.connect().bucket("divided"), self.connect(timeout=2).bucket("divided")
        keys = [f"p/{number}" for number in range(24)]
        bucket.batch_write(dict.fromkeys(keys, "0"))
        self.cluster.kill("node-1")
        self.addCleanup(self.cluster.await_health, WAIT_S)
        self.addCleanup(self.cluster.start, "node-1")
        written, errors = [], []

        def write(key):
            try:
                for value in range(20):
                    brief.put(key, str(value))
                written.append(key)
            except ringleader.Error as error:
                errors.append(error)

        writers = [threading.Thread(target=write, args=[key]) for key in keys]
        for writer in writers:
            writer.start()
        self.assertRaises(ringleader.UnavailableError, brief.entries, "p/")
        for writer in writers:
            writer.join()
        self.assertTrue(written and errors, (written, errors))

    def test_a_small_page_passes_expired_keys_in_few_reads(self):
        bucket = self.connect().bucket("expired")
        bucket.put("live", "")
        self.cluster.ringctl("table", "update", "expired", "--no-expiry")
        db, past = aws_client(self.gateway.dynamodb_port), {"N": str(int(time.time()) - 600)}
        for first in range(0, 1000, 25):
            db.batch_write_item(RequestItems={"expired": [
                {"PutRequest": {"Item": {"key": {"S": str(first + key)}, "expires": past}}} for key in range(25)]})
        before = self.count('requests_total{operation="query"')
        self.assertEqual([entry.key for entry in bucket.page(limit=1).entries], ["live"])
        self.assertLess(self.count('requests_total{operation="query"') - before, 100)

    def test_top_shows_the_hottest_cached_key(self):
        bucket = self.enterContext(ringleader.connect(self.cluster.coordinators, cache=True)).bucket("hot")
        bucket.batch_write({"most": "v", "less": "v"})

        def cached_keys():
            for key in (["most"] * 9 + ["less"]) * 200:
                bucket.get(key)
            top = json.loads(self.cluster.ringctl("--output", "json", "top", "--table", "hot").stdout)["activity"]
            return [row["subject"]["key"] for row in top.get("keys", []) if row.get("cached")]

        until(lambda: cached_keys() == ["most", "less"], cached_keys)
