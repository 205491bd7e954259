"""Protects `update` beside the other kinds of writes of its key: neither side starves or undoes the other."""

import contextlib
import threading
import time
import unittest

from python_client import WAIT_S, until

import ringleader
from cluster import Cluster


@contextlib.contextmanager
def repeating(*calls):
    def repeat(call):
        while not stop.is_set():
            call()

    stop = threading.Event()
    threads = [threading.Thread(target=repeat, args=[call]) for call in calls]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def add_slowly(old):
    time.sleep(0.2)
    return str(int(old) + 1)


class UpdatesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=4))
        cls.kv = cls.enterClassContext(ringleader.connect(cluster.coordinators, timeout=WAIT_S))

    def test_an_update_finishes_beside_transactions_across_partitions(self):
        bucket, commits = self.kv.bucket("beside-transactions"), []
        bucket.put("hot", "0")

        def commit():
            transaction = bucket.transaction().increment("hot")
            for number in range(12):
                transaction.put(f"other/{number}", "")
            commits.append(transaction.commit())

        with repeating(commit):
            until(lambda: commits)
            for _ in range(3):
                bucket.update("hot", add_slowly)
        self.assertEqual(int(bucket.get("hot").value), len(commits) + 3)

    def test_an_increment_finishes_beside_a_queue_of_updates(self):
        bucket, updates = self.kv.bucket("beside-updates"), []
        bucket.put("hot", "0")
        with repeating(*[lambda: updates.append(bucket.update("hot", add_slowly))] * 4):
            for number in range(3):
                until(lambda: len(updates) > 2 * number + 2)
                bucket.increment("hot")
        self.assertEqual(int(bucket.get("hot").value), len(updates) + 3)

    def test_no_renewal_undoes_an_update_of_a_kept_key(self):
        bucket, lost = self.kv.bucket("kept"), threading.Event()
        bucket.keep("key", "v", term=3, on_lost=lambda *_: lost.set())
        bucket.update("key", lambda old: old + b"!")
        self.assertTrue(lost.wait(WAIT_S))
        self.assertEqual(bucket.get("key").value, b"v!")
