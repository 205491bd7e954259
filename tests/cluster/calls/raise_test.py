"""Protects a call of the key-value service whose attempts come before and after the raise to cluster version 13."""

import contextlib
import types
import unittest

from cluster import await_true
from compat_test import unpacked
from interfaces import WAIT_S, KeyValue
from rude_client import field, numbers_of, varint


def call(name, attempt):
    return field(15, field(1, name) + varint(2 << 3) + varint(attempt))


class RaiseTest(unittest.TestCase):
    def succeed(self, method, request):
        """Repeats a request unchanged, as a client does while the partitions elect their leaders."""
        last = [None]

        def succeeds():
            last[0] = self.service.send(f"{KeyValue.SERVICE}/{method}", request).result()
            return last[0][0] == "ok"

        await_true(WAIT_S, succeeds, lambda: last)
        return last[0][1]

    def test_a_retry_after_the_raise_finds_its_first_attempt(self):
        cluster = self.enterContext(unpacked("cluster-f2ea83c.tar.xz"))
        server = types.SimpleNamespace(cluster=cluster, grpc=cluster.coordinator_addresses[0])
        self.service = self.enterContext(contextlib.closing(KeyValue(server)))
        cluster.ringctl("kv", "create", "raised")
        guarded, plain = (KeyValue.key("raised", key) for key in ("guarded", "plain"))
        self.succeed("Put", guarded + field(3, b"old"))
        version = numbers_of(self.succeed("Get", guarded))[3]
        writes = {"Put": guarded + field(3, b"new") + varint(6 << 3) + varint(version),
                  "Commit": field(1, b"raised") + field(3, field(1, b"plain") + field(2, b"first"))}
        for method, request in writes.items():
            self.succeed(method, request + call(b"before", 1))
        self.succeed("Put", plain + field(3, b"later"))
        cluster.ringctl("cluster", "version", "--raise")
        for attempt in (1, 2, 3):
            cluster.await_health(WAIT_S)
            for method, request in writes.items():
                self.succeed(method, request + call(b"before", attempt))
            self.assertIn(b"later", self.succeed("Get", plain))
        self.succeed("Commit", writes["Commit"] + call(b"after", 2))
        self.assertIn(b"first", self.succeed("Get", plain))
