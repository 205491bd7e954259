"""Protects the promises of buckets at the service: opening changes nothing, one id is one call, and the pages of a
listing are one state."""

import contextlib
import itertools
import json
import threading
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor

from python_client import WAIT_S

import grpc
import ringleader
from cluster import Cluster
from ringleader.kv.v1 import kv_pb2 as messages


class PromisesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=4))
        cls.kv = cls.enterClassContext(ringleader.connect(cls.cluster.coordinators, timeout=WAIT_S))
        cls.channel = cls.enterClassContext(grpc.insecure_channel(cls.cluster.coordinators))

    def call(self, method, **fields):
        answer = self.channel.unary_unary(f"/ringleader.kv.v1.KeyValue/{method}")(
            getattr(messages, f"{method}Request")(**fields).SerializeToString(), timeout=WAIT_S)
        return getattr(messages, f"{method}Response").FromString(answer)

    def large_bucket(self):
        bucket = self.kv.bucket(self._testMethodName, ordered=True)
        for key in "bcdefgh":
            bucket.put(key, key * 390_000)
        self.put_pair(bucket, "old")
        return bucket

    def put_pair(self, bucket, value):
        self.cluster.ringctl("kv", "commit", bucket.name, "--put", "a", value, "--put", "z", value)

    def rest_of(self, bucket, token):
        entries = {}
        while token:
            page = self.call("List", bucket=bucket.name, page_token=token)
            entries.update((entry.key, entry.value) for entry in page.entries)
            token = page.next_page_token
        return entries

    def test_opening_a_table_does_not_turn_its_expiry_on(self):
        self.cluster.ringctl("table", "create", "coupons", "--key", "key")
        self.cluster.ringctl("put", "coupons", json.dumps({"key": "old", "expires": 1_790_000_000}))
        self.kv.bucket("coupons").get("old")
        self.cluster.ringctl("kv", "create", "coupons")
        self.cluster.ringctl("kv", "put", "coupons", "new", "1")
        self.assertNotIn("expires", self.cluster.ringctl("table", "describe", "coupons").stdout)

    def test_a_resent_attempt_is_the_same_call(self):
        bucket = self.kv.bucket("counters")
        for expected, attempt in enumerate((1, 0, 2), 1):
            call = messages.Call(id=str(uuid.uuid4()), attempt=attempt)
            self.assertEqual([self.call("Increment", bucket=bucket.name, key="n", call=call).value for _ in "ab"],
                             [expected] * 2)

    def test_a_transaction_between_two_pages_is_not_seen_in_part(self):
        bucket = self.large_bucket()
        first = self.call("List", bucket=bucket.name)
        self.put_pair(bucket, "new")
        rest = self.rest_of(bucket, first.next_page_token)
        self.assertEqual((first.entries[0].value, rest["z"]), (b"old", b"old"))
        self.assertEqual([entry.key for entry in first.entries] + list(rest), list("abcdefghz"))
        self.assertEqual((bucket.entries()["a"], bucket.entries()["z"]), (b"new", b"new"))
        listed = json.loads(self.cluster.ringctl("--output", "json", "kv", "entries", bucket.name).stdout)
        self.assertEqual((listed["snapshot"], len(listed["entries"])), (True, 9))

    def test_a_server_without_the_state_continues_only_if_the_earlier_pages_are_unchanged(self):
        bucket = self.large_bucket()
        token = self.call("List", bucket=bucket.name).next_page_token
        self.rest_of(bucket, token)  # the server drops the state after its last page
        bucket.put("z", "later")
        self.assertEqual(self.rest_of(bucket, token)["z"], b"later")
        self.put_pair(bucket, "new")
        with self.assertRaises(grpc.RpcError) as raised:
            self.rest_of(bucket, token)
        self.assertEqual(raised.exception.code(), grpc.StatusCode.ABORTED)

    @contextlib.contextmanager
    def beside(self, write, pause_s):
        is_done = threading.Event()

        def repeat():
            for number in itertools.count():
                write(number)
                if is_done.wait(pause_s):
                    return

        with ThreadPoolExecutor() as pool:
            writer = pool.submit(repeat)
            try:
                yield
            finally:
                is_done.set()
            writer.result()

    def test_a_hashed_bucket_shows_a_moving_key_exactly_once(self):
        """Two scans that both miss the key are equal, so comparing their values would not do."""
        bucket = self.kv.bucket("moving")
        bucket.put("p/0", "v")
        with self.beside(lambda n: bucket.transaction().delete(f"p/{n % 8}").put(f"p/{(n + 1) % 8}", "v").commit(),
                         0.01):
            self.assertEqual({len(bucket.entries("p/")) for _ in range(300)}, {1})

    def test_a_hashed_listing_of_several_pages_stays_one_state_beside_writes(self):
        bucket, large = self.kv.bucket("paged"), {f"p/{number}": bytes(390_000) for number in range(8)}
        bucket.batch_write(large)
        with self.beside(lambda n: bucket.batch_write({f"other/{n}": "v"}, deletes=[f"other/{n - 1}"]), 0):
            self.assertTrue(bucket.entries("p/") == large)
            listed = json.loads(self.cluster.ringctl("--output", "json", "kv", "entries", bucket.name, "p/").stdout)
            self.assertEqual((listed["snapshot"], len(listed["entries"])), (True, 8))
        page = self.call("List", bucket=bucket.name)
        while not page.entries:
            page = self.call("List", bucket=bucket.name, page_token=page.next_page_token)
        bucket.batch_write(dict.fromkeys(large, "new"))
        rest = self.rest_of(bucket, page.next_page_token)
        self.assertTrue(rest["p/7"] == large["p/7"])

    def test_a_stub_needs_a_higher_limit_for_eleven_large_values(self):
        bucket, keys = self.kv.bucket("eleven"), [str(number) for number in range(11)]
        bucket.batch_write(dict.fromkeys(keys, bytes(400_000)))
        with self.assertRaisesRegex(grpc.RpcError, "RESOURCE_EXHAUSTED(.|\n)*larger than max"):
            self.call("BatchGet", bucket=bucket.name, keys=keys)
        self.channel = self.enterContext(grpc.insecure_channel(self.cluster.coordinators,
                                                               [("grpc.max_receive_message_length", 40 << 20)]))
        self.assertEqual(len(self.call("BatchGet", bucket=bucket.name, keys=keys).values), 11)
