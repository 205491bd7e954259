"""A very large DEL must not overload a node that is already slow."""

import contextlib
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import free_port
from redis_cluster import SlowNode, Wire


class SlowDeleteTest(unittest.TestCase):
    def test_slow_steps_run_one_at_a_time(self) -> None:
        port, keys = free_port(), range(10_001)
        with SlowNode(port) as cluster, contextlib.closing(Wire(port)) as wire, ThreadPoolExecutor(1) as pool:
            wire.pipeline([["SET", key, 1] for key in keys[::100]])
            cluster.delay_syncs(400)  # Each step needs three syncs.
            reply = pool.submit(wire.call, "DEL", *keys)
            locks = 0.0
            while not reply.done():
                locks = max(locks, cluster.metric("node-0", "ringleader_transaction_locks"))
                time.sleep(0.1)
            self.assertEqual(int(reply.result()[1]), 101)
            # A step has 1,000 keys, and the metric may still include the locks of the one before it.
            self.assertTrue(0 < locks <= 2000, locks)
