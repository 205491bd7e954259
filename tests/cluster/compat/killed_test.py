"""Protects the clusters of older releases that were killed during transactions, a split and a restore.

make_fixture.py wrote the archives killed-COMMIT.tar.xz with the releases of the cluster versions 6, 7 and 9.
"""

import contextlib
import json
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

from cluster import BIN, Cluster, await_true

ARCHIVES = [Path(__file__).with_name(f"killed-{commit}.tar.xz") for commit in ("ab4f869", "53747ac", "93e9c44")]


def unpack(archive: Path, directory: str) -> Any:
    subprocess.run(["tar", "-xf", archive, "--no-same-owner", "-C", directory], check=True)
    return json.loads(Path(directory, "expected.json").read_text())


def stored_cluster(archive: Path) -> tuple[Cluster, Any]:
    """Returns the cluster of an archive, which has not started yet, and its expected.json."""
    cluster = Cluster(coordinators=3, partitions=2)
    for number in range(3):
        cluster.commands[f"coordinator-{number}"] += ["--backup-location", f"{cluster.directory}/backups"]
    return cluster, unpack(archive, cluster.directory)


def replay(directory: Path) -> dict[int, str]:
    """Returns the checksum of a coordinator's metadata at each index from its checkpoint on."""
    checkpoint = next((path.parent for path in directory.rglob("metadata")), directory)
    lines = subprocess.run([f"{BIN}/replay-metadata", directory, checkpoint], check=True, stdout=subprocess.PIPE,
                           text=True).stdout.splitlines()
    return {int(line.split()[0]): line.split()[1] for line in lines}


class StoredClusterTest(unittest.TestCase):
    def assert_whole(self, cluster: Cluster, expected: Any) -> None:
        def restored() -> str:
            return str(cluster.ringctl("table", "describe", "restored", check=False).stdout)

        accounts = cluster.exported("accounts")
        self.assertEqual((len(accounts), sum(each["n"] for each in accounts)), (expected["accounts"], expected["sum"]))
        await_true(120, lambda: "active" in restored().lower(), restored)
        for table in ("source", "restored"):
            self.assertEqual(sorted(int(each["id"]) for each in cluster.exported(table)), [*range(expected["items"])])
        self.assertEqual([row["partition"] for row in cluster.partitions()], expected["partitions"])
        self.assertEqual([node["id"] for node in cluster.status()["nodes"]], expected["nodes"])


class KilledTest(StoredClusterTest):
    def test_a_replay_from_every_checkpoint_gives_the_same_metadata(self) -> None:
        """The old release computed the checkpoints of two coordinators, and the third has the whole log."""
        for archive in ARCHIVES:
            with self.subTest(archive.name), tempfile.TemporaryDirectory() as directory:
                unpack(archive, directory)
                whole, early, late = (replay(Path(directory, f"coordinator-{number}")) for number in range(3))
                self.assertTrue(0 == min(whole) < min(early) < min(late) < max(whole))
                for states in (early, late):
                    shared = states.keys() & whole.keys()
                    self.assertEqual({index: states[index] for index in shared},
                                     {index: whole[index] for index in shared})

    def test_the_transactions_the_split_and_the_restore_finish(self) -> None:
        for archive in ARCHIVES:
            cluster, expected = stored_cluster(archive)
            with self.subTest(archive.name), cluster:
                self.assert_whole(cluster, expected)
                cluster.ringctl("cluster", "version", "--raise")
                self.assert_whole(cluster, expected)

    def test_a_lost_node_blocks_the_opening_until_it_is_removed(self) -> None:
        def health() -> str:
            return str(cluster.ringctl("health", check=False).stdout)

        cluster, expected = stored_cluster(ARCHIVES[0])
        lost = cluster.commands.pop("node-2")
        with contextlib.ExitStack() as stack:
            stack.push(cluster)
            logs = sorted(Path(cluster.directory).glob("node-*/log/*"))
            for name in cluster.commands:
                cluster.start(name)
            await_true(120, lambda: health().count("runs 1 to 6") == 1, health)
            self.assertIn("ringctl node remove", health())
            self.assertEqual({cluster.page(name, "/readyz")[0] for name in cluster.commands}, {503})
            self.assertIn("opens once", cluster.ringctl("--timeout-ms", "2000", "table", "list", check=False).stderr)
            self.assertIn("still runs", cluster.ringctl("node", "remove", str(cluster.node_id("node-0")),
                                                        check=False).stderr)
            self.assertEqual(sorted(Path(cluster.directory).glob("node-*/log/*")), logs)
            (node,) = re.findall(r"node (\d+) at \S+ runs 1 to 6", health())
            cluster.ringctl("node", "remove", node)
            shutil.rmtree(Path(cluster.directory, "node-2"))
            cluster.commands["node-2"] = lost
            cluster.start("node-2")
            cluster.await_health(120)
            self.assert_whole(cluster, {**expected, "nodes": [*expected["nodes"], "4"]})
