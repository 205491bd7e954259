"""Protects the lifetimes of cached values from a client's slow link."""

import unittest

from python_client import WAIT_S, until

import ringleader
from cluster import Cluster
from scripted_server import LateRelay

DELAY_S = 0.7


class LifetimesTest(unittest.TestCase):
    def test_no_cached_read_returns_a_value_that_another_client_has_seen_expired(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, replicas=1, partitions=1))
        relay = self.enterContext(LateRelay(cluster.coordinators))
        relay.delay_s = DELAY_S
        writer = self.enterContext(ringleader.connect(cluster.coordinators, timeout=WAIT_S))
        near = writer.bucket("brief", ordered=True)
        client = self.enterContext(ringleader.connect(relay.address, timeout=WAIT_S, cache=True))
        far = client.bucket("brief")
        for read in (far.get, far.entries):
            near.put("k", "v", ttl=3600)
            hits = client.cache_statistics().hits
            until(lambda: read("k") and client.cache_statistics().hits > hits, client.cache_statistics)
            near.touch("k", 3)
            while near.get("k"):
                read("k")
            self.assertFalse(read("k"))

    def test_an_increment_misses_an_expired_value_of_any_kind(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, replicas=1, partitions=1))
        bucket = self.enterContext(ringleader.connect(cluster.coordinators, timeout=WAIT_S)).bucket("brief")
        for value in ("5", "text"):
            bucket.put("k", value, ttl=0.05)
            until(lambda: not bucket.get("k"))
            with self.assertRaises(ringleader.ConditionFailedError):
                bucket.transaction().if_present("k").increment("k").commit()
            self.assertEqual(bucket.increment("k"), 1)
