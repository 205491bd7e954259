"""Protects a running cluster below the oldest supported version from the servers of this release.

RING_TEST_OLD_BIN names a folder with the programs of such a release. Without it, today's programs claim to be one.
"""

import os
import unittest
from pathlib import Path

from cluster import BIN, Cluster, await_true

OLD_BIN = os.environ.get("RING_TEST_OLD_BIN", f"{BIN}/claimed")
WAYS = r"release 0\.13\.0 and run `ringctl cluster version --raise --to 13`, or stop all servers"


class OldCluster(Cluster):
    def __init__(self) -> None:
        super().__init__(coordinators=3, partitions=2)
        for name in self.commands:
            self.install(name, OLD_BIN)

    def install(self, name: str, folder: str) -> None:
        self.commands[name][0] = f"{folder}/{Path(self.commands[name][0]).name}"

    def launcher(self, name: str) -> list[str]:
        return ["env", "RINGLEADER_CLAIMED_VERSIONS=1-12"]

    def files(self, name: str) -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in Path(self.directory, name).rglob("*") if path.is_file()}


class UnsupportedTest(unittest.TestCase):
    def assert_refused(self, cluster: OldCluster, name: str) -> None:
        cluster.start(name)
        self.assertEqual(cluster.processes[name].wait(120), 2)
        self.assertRegex(cluster.log(name), WAYS)

    def test_a_new_server_exits_and_the_old_one_returns(self) -> None:
        with OldCluster() as cluster:
            for name in ("node-0", "coordinator-0"):
                cluster.terminate(name)
                before = cluster.files(name)
                cluster.install(name, BIN)
                self.assert_refused(cluster, name)
                if name == "node-0":  # a coordinator follows the log until it knows the version
                    self.assertTrue(cluster.files(name) == before, "the node has changed its directory")
                cluster.install(name, OLD_BIN)
                cluster.start(name)
                cluster.await_health(120)
            cluster.commands["gateway"] = [f"{BIN}/ring-gateway", "--coordinators", cluster.coordinators,
                                           "--dynamodb-listen", cluster.new_address("gateway"),
                                           "--admin-listen", cluster.admin_address("gateway")]
            self.assert_refused(cluster, "gateway")
            self.assertRegex(cluster.ringctl("--timeout-ms", "3000", "scan", "things", check=False).stderr, WAYS)
            self.assertLess(cluster.status()["cluster_version"], 13)

    def test_an_old_node_blocks_the_opening_until_it_is_upgraded(self) -> None:
        def health() -> str:
            return str(cluster.ringctl("health", check=False).stdout)

        with OldCluster() as cluster:
            upgraded = [name for name in cluster.commands if name != "node-2"]
            for name in upgraded:
                cluster.kill(name)
            for name in upgraded:
                cluster.install(name, BIN)
                cluster.start(name)
            await_true(120, lambda: health().count(" runs 1 to ") == 1, health)
            self.assertIn(f"at {cluster.node_addresses['node-2']} runs 1 to ", health())
            self.assertLess(cluster.status()["cluster_version"], 13)
            cluster.kill("node-2")
            cluster.install("node-2", BIN)
            cluster.start("node-2")
            cluster.await_health(120)
            self.assertEqual(cluster.status()["cluster_version"], 13)
