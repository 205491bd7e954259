"""Runs the example of the vector search page, and the mistakes that a user of its commands may make."""

import json
import os
import unittest

from cluster import BIN, Cluster, free_port
from tutorial_test import run_script, tutorial_steps


class VectorsPageTest(unittest.TestCase):
    def setUp(self) -> None:
        self.address = f"127.0.0.1:{free_port()}"
        self.cluster = self.enterContext(
            Cluster(nodes=1, replicas=1, partitions=2, coordinator_options=("--dynamodb-listen", self.address)))

    def test_every_step_prints_what_the_page_shows(self) -> None:
        steps = tutorial_steps("vectors.md")
        self.assertTrue(any(shown for _, shown in steps))
        environment = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", "NO_PROXY": "*",
                       "RING_COORDINATORS": self.cluster.coordinators}
        for commands, shown in steps:
            result = run_script(commands.replace("127.0.0.1:8000", self.address), self.cluster.directory, environment)
            self.assertEqual(result.returncode, 0, result.stderr)
            if shown:
                self.assertEqual(result.stdout, shown, commands)

    def test_an_added_index_is_described_and_mistakes_name_their_cause(self) -> None:
        self.cluster.ringctl("table", "create", "notes", "--key", "id")
        self.cluster.ringctl("put", "notes", '{"id": "plain"}')
        add = "table update notes --wait --vector-index"
        definition = "near,vector=v,dimensions=2,distance=dot-product,key=user,filter=year:N"
        index = json.loads(self.cluster.ringctl("--output", "json", *add.split(), definition).stdout)[0]["indexes"][0]
        self.assertEqual([index[name] for name in ("kind", "state", "vector", "dimensions", "distance", "filters")],
                         ["vector", "active", "v", "2", "dot-product", "year:N"])
        for command, cause in {
            f"{add} far,dimensions=2": "vector= is missing",
            f"{add} far,vector=w": "dimensions= is missing",
            f"{add} far,vector=w,dimensions=-1": "positive integer",
            f"{add} far,vector=w,dimensions=2,distance=l2": "cosine, euclidean or dot-product",
            f"{add} far,vector=w,dimensions=2,sort=a": "'sort=a' is not",
            "search notes near": "--vector or --like",
            "search notes near --vector 1,2": "JSON list",
            "search notes near --vector [1,1e39]": "32-bit floats",
            "search notes near --vector [1,2]": "HASH",
            'search notes near --like {"id":"absent"}': "no such item",
            'search notes near --like {"id":"plain"}': "no vector in 'v'",
            'search notes far --like {"id":"plain"}': "no vector index 'far'",
        }.items():
            result = self.cluster.ringctl(*command.split(), check=False)
            self.assertNotEqual(result.returncode, 0, command)
            self.assertIn(cause, result.stderr)
