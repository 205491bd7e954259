"""Runs the README's examples against a real cluster. tests/compose/up_test.sh covers deploy/up and deploy/down."""

import os
import re
import subprocess
import unittest
from pathlib import Path

import harness_path  # noqa: F401
from cluster import Cluster, free_port, run_tests

ROOT = Path(__file__).resolve().parents[2]


def example(page: str, word: str) -> str:
    """Returns the page's shell blocks that have a line starting with `word`."""
    blocks = re.findall(r"^```sh\n(.*?)^```", (ROOT / page).read_text(encoding="utf-8"), re.M | re.S)
    return "".join(block for block in blocks if re.search(rf"^{word} ", block, re.M))


class ReadmeTest(unittest.TestCase):
    def run_script(self, cluster: Cluster, script: str) -> str:
        environment = {**os.environ, "RING_COORDINATORS": cluster.coordinators,
                       "PATH": f"{ROOT}/build/bin:{os.environ['PATH']}", "AWS_EC2_METADATA_DISABLED": "true",
                       "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "NO_PROXY": "*"}
        result = subprocess.run(["bash", "-e", "-c", script], cwd=ROOT, env=environment, capture_output=True,
                                text=True, timeout=300)
        self.assertEqual(result.returncode, 0, f"{script}\n{result.stdout}{result.stderr}")
        return result.stdout

    def test_the_examples_run(self) -> None:
        gateway = f"127.0.0.1:{free_port()}"
        with Cluster(nodes=3, partitions=4, coordinator_options=("--dynamodb-listen", gateway)) as cluster:
            printed = self.run_script(cluster, example("README.md", "ringctl"))
            self.assertTrue(printed.startswith("dark"), printed)
            self.assertEqual(sorted(self.run_script(cluster, example("docs/key-value.md", "ringctl")).splitlines()),
                             ["1", "32", "5", "secret", "services/web/1\t10.0.0.1", "theme"])
            printed = self.run_script(cluster, example("docs/first-table.md", "ringctl"))
            self.assertIn("healthy: 4 partitions", printed)
            self.assertEqual(printed.count("Sinnerman"), 3, "get, query and sql each print the item")
            aws = example("docs/first-table.md", "aws").replace("127.0.0.1:8000", gateway)
            self.assertIn(f"--endpoint-url http://{gateway}", aws)
            self.assertIn("Sinnerman", self.run_script(cluster, aws))
            cluster.ringctl("table", "create", "users", "--key", "id")
            cluster.ringctl("put", "users", '{"id": "ada"}')
            self.assertIn("Ada", self.run_script(cluster, example("docs/concepts.md", "ringctl")))


if __name__ == "__main__":
    run_tests()
