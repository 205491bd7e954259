"""Runs the README's examples against a real cluster. tests/compose/up_test.sh covers deploy/up and deploy/down."""

import os
import re
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tests" / "cluster"))
from cluster import Cluster, run_tests  # noqa: E402


def example(page: str, word: str) -> str:
    """Returns the page's shell blocks that have a line starting with `word`."""
    blocks = re.findall(r"^```sh\n(.*?)^```", (ROOT / page).read_text(encoding="utf-8"), re.M | re.S)
    return "".join(block for block in blocks if re.search(rf"^{word} ", block, re.M))


class ReadmeTest(unittest.TestCase):
    def run_script(self, cluster: Cluster, script: str) -> str:
        environment = {**os.environ, "RING_COORDINATORS": cluster.coordinators,
                       "PATH": f"{ROOT}/build/bin:{os.environ['PATH']}"}
        result = subprocess.run(["bash", "-e", "-c", script], cwd=ROOT, env=environment, capture_output=True,
                                text=True, timeout=300)
        self.assertEqual(result.returncode, 0, f"{script}\n{result.stdout}{result.stderr}")
        return result.stdout

    def test_the_ringctl_examples_run(self) -> None:
        with Cluster(nodes=3, partitions=4) as cluster:
            printed = self.run_script(cluster, example("README.md", "ringctl"))
            self.assertIn("healthy: 4 partitions", printed)
            self.assertEqual(printed.count("Sinnerman"), 2, "get and query each print the item")
            cluster.ringctl("table", "create", "users", "--key", "id")
            cluster.ringctl("put", "users", '{"id": "ada"}')
            self.assertIn("Ada", self.run_script(cluster, example("docs/concepts.md", "ringctl")))


if __name__ == "__main__":
    run_tests()
