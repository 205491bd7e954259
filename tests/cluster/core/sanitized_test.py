"""One cluster under the address sanitizer serves every interface through a failover. Its clients are not sanitized."""

import json
import os
import urllib.request
from unittest import mock

from python_client import WAIT_S, state_where

import ringleader
import smoke_test
from cluster import ROOT
from history import History

# gRPC and Protobuf share containers with our code but do not update their poisoning, and gRPC keeps memory until the
# exit. A report aborts its server, which fails the test.
OPTIONS = "allow_user_poisoning=0:detect_leaks=0:abort_on_error=1:quarantine_size_mb=32"


class SanitizedTest(smoke_test.SmokeTest):
    def setUp(self):
        self.enterContext(mock.patch.dict(os.environ, ASAN_OPTIONS=OPTIONS))
        super().setUp()
        client = self.enterContext(ringleader.connect(self.cluster.coordinators, timeout=WAIT_S))
        self.bucket = client.bucket("counts", ordered=True)
        self.watch = self.bucket.watch("n")
        self.lock = client.lock("held", term=WAIT_S)
        relayed = self.enterContext(History(self.cluster, "--route", "coordinators", "--clients", "2", "--caching", "1",
                                            "--think-us", "20000", table="relayed"))
        self.addCleanup(relayed.stop)  # It checks what the Data service has answered.

    def prepare(self, cluster):
        cluster.log_lines = 150  # a whole report
        for words in cluster.commands.values():
            words[0] = f"{ROOT}/build-address/bin/{os.path.basename(words[0])}"

    def count_to(self, expected):
        super().count_to(expected)
        self.assertEqual(self.bucket.increment("n"), expected)
        state_where(self.watch, lambda entry: entry is not None and int(entry.value) == expected)
        self.assertTrue(self.lock.is_held())
        self.assertEqual(self.redis.eval("return redis.call('INCR', KEYS[1])", 1, "scripted"), expected)
        with urllib.request.urlopen(f"{self.url}/console/cluster", b"", timeout=WAIT_S) as page:
            self.assertEqual(len(json.load(page)["partitions"]), 4)
