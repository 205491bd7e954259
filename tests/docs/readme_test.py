"""Runs the README's examples against a real cluster, and against one process.

tests/compose/up_test.sh covers deploy/up and deploy/down, and tests/compose/entrance_test.py the part on compose.
tests/cluster/key_value/python_installed_test.py runs the example of the Python package.
"""

import os
import re
import subprocess
import unittest
from pathlib import Path

import boto3

from cluster import BIN, Cluster, free_port

ROOT = Path(__file__).resolve().parents[2]
PUT_THE_THEME = "ringctl kv put settings theme dark"


def example(page: str, word: str) -> str:
    """Returns the page's shell blocks that have a line starting with `word`."""
    blocks = re.findall(r"^```sh\n(.*?)^```", (ROOT / page).read_text(encoding="utf-8"), re.M | re.S)
    return "".join(block for block in blocks if re.search(rf"^{word} ", block, re.M))


class ReadmeTest(unittest.TestCase):
    def run_script(self, coordinators: str, script: str) -> str:
        environment = {**os.environ, "RING_COORDINATORS": coordinators,
                       "PATH": f"{ROOT}/build/bin:{os.environ['PATH']}", "AWS_EC2_METADATA_DISABLED": "true",
                       "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "NO_PROXY": "*"}
        result = subprocess.run(["bash", "-e", "-c", script], cwd=ROOT, env=environment, capture_output=True,
                                text=True, timeout=300)
        self.assertEqual(result.returncode, 0, f"{script}\n{result.stdout}{result.stderr}")
        return result.stdout

    def store_the_theme(self, coordinators: str, dynamodb: str, redis: str) -> None:
        """Checks the table of the other interfaces: which of them see the bucket of the quick start."""
        (command,) = re.findall(r"`(ringctl kv get .*?)`", (ROOT / "README.md").read_text(encoding="utf-8"))
        self.assertEqual(self.run_script(coordinators, f"{PUT_THE_THEME}; {command}"), "dark")
        sdk = boto3.client("dynamodb", endpoint_url=f"http://{dynamodb}", region_name="us-east-1",
                           aws_access_key_id="local", aws_secret_access_key="local")
        item = sdk.get_item(TableName="settings", Key={"key": {"S": "theme"}}, ConsistentRead=True)["Item"]
        self.assertEqual(item["value"], {"B": b"dark"})
        commands = "redis-cli -p 6379 exists theme; " + example("docs/redis.md", "redis-cli")
        self.assertEqual(commands.count("redis-cli"), commands.count("redis-cli -p 6379 "))
        self.assertEqual(self.run_script(coordinators, commands.replace("6379", redis.split(":")[1])), "0\nOK\n")

    def test_a_default_cluster_stores_the_theme_and_splits(self) -> None:
        dynamodb, redis = (f"127.0.0.1:{free_port()}" for _ in range(2))
        with Cluster(partitions=0, coordinator_options=("--dynamodb-listen", dynamodb,
                                                        "--redis-listen", redis)) as cluster:
            self.store_the_theme(cluster.coordinators, dynamodb, redis)
            self.assertEqual(len(cluster.partitions()), 1)
            printed = self.run_script(cluster.coordinators, example("README.md", "ringctl partition"))
            self.assertEqual(re.findall(r"(?m)^\d+ +([0-9a-f]{16}) .* operator$", printed),
                             ["0000000000000000", "8000000000000000"], printed)
            self.assertEqual(cluster.ringctl("kv", "get", "settings", "theme").stdout, "dark")

    def test_one_process_stores_the_theme(self) -> None:
        grpc, dynamodb, redis = (f"127.0.0.1:{free_port()}" for _ in range(3))
        listeners = {"listen": grpc, "dynamodb-listen": dynamodb, "redis-listen": redis, "admin-listen": "127.0.0.1:0",
                     "node-listen": "127.0.0.1:0", "node-admin-listen": "127.0.0.1:0"}
        words = [f"--{name}={address}" for name, address in listeners.items()]
        with subprocess.Popen([f"{BIN}/ringleader", "start", "--stop-with-stdin", *words], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as process:
            self.assertIn("Ringleader is ready.\n", process.stdout or ())
            self.store_the_theme(grpc, dynamodb, redis)

    def test_the_examples_of_the_first_pages_run(self) -> None:
        gateway = f"127.0.0.1:{free_port()}"
        with Cluster(nodes=3, partitions=4, coordinator_options=("--dynamodb-listen", gateway)) as cluster:
            self.run_script(cluster.coordinators, PUT_THE_THEME)
            printed = self.run_script(cluster.coordinators, example("docs/buckets/commands.md", "ringctl"))
            self.assertEqual(sorted(printed.splitlines()),
                             ["1", "32", "5", "secret", *["services/web/1\t10.0.0.1"] * 2, "theme"])
            printed = self.run_script(cluster.coordinators, example("docs/first-table.md", "ringctl"))
            self.assertIn("healthy: 4 partitions", printed)
            self.assertEqual(printed.count("Sinnerman"), 3, "get, query and sql each print the item")
            aws = example("docs/first-table.md", "aws").replace("127.0.0.1:8000", gateway)
            self.assertIn(f"--endpoint-url http://{gateway}", aws)
            self.assertIn("Sinnerman", self.run_script(cluster.coordinators, aws))
            cluster.ringctl("table", "create", "users", "--key", "id")
            cluster.ringctl("put", "users", '{"id": "ada"}')
            self.assertIn("Ada", self.run_script(cluster.coordinators, example("docs/concepts.md", "ringctl")))
