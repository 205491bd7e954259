"""Runs the tests of table_client.cc on a real cluster. GTEST_FILTER selects among them."""

import os
import subprocess
import unittest

from cluster import BIN, Cluster


class TableTest(unittest.TestCase):
    def test_the_table_api(self):
        # A stream read asks 16 shards at a time, so it needs two rounds here.
        with Cluster(nodes=1, replicas=1, partitions=32) as cluster:
            subprocess.run([f"{BIN}/table-client"], timeout=900, check=True,
                           env={**os.environ, "RING_COORDINATORS": cluster.coordinators})
