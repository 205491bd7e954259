"""Protects a coordinator that keeps its directory and gets a new address, and one that starts with a wrong id."""

import shutil
import subprocess
import unittest
from pathlib import Path

from cluster import Cluster, await_true


def with_option(words: list[str], name: str, value: str) -> list[str]:
    at = words.index(name) if name in words else len(words)
    return [*words[:at], name, value, *words[at + 2:]]


def await_members(cluster: Cluster, addresses: list[str]) -> None:
    def is_so() -> bool:
        status = cluster.status()
        return (status["tolerance"].get("coordinators") == 1
                and [each["address"] for each in status["coordinators"] if each.get("alive")] == addresses)

    await_true(120, is_so, cluster.status)


class NewAddressTest(unittest.TestCase):
    def test_the_others_follow_each_move_without_a_restart(self) -> None:
        with Cluster(nodes=1, replicas=1, partitions=1, coordinators=3) as cluster:
            addresses = list(cluster.coordinator_addresses)
            # The first has its entry of the list changed. The second keeps the list, and the third reverses it.
            for number in (0, 1, 2):
                name = f"coordinator-{number}"
                cluster.kill(name)
                addresses[number] = cluster.new_address(f"moved-{number}")
                words = with_option(cluster.commands[name], "--advertise", addresses[number])
                if number != 1:
                    words = with_option(words, "--coordinators", ",".join(addresses[::-1] if number else addresses))
                cluster.commands[name] = with_option(words, "--id", "0")
                cluster.start(name)
                cluster.coordinators = ",".join(addresses)
                await_members(cluster, addresses)
                copy = Path(cluster.directory, "node-0", "metadata-copy")
                await_true(120, lambda: addresses[number].encode() in copy.read_bytes(), lambda: cluster.log("node-0"))
            # The node and two of the coordinators know the present addresses only from the cluster.
            for name in ("node-0", "coordinator-0", "coordinator-1"):
                cluster.kill(name)
                cluster.start(name)
            cluster.await_health(120)
            cluster.ringctl("table", "create", "things", "--key", "id")

    def test_a_copy_of_a_running_coordinator_is_refused(self) -> None:
        with Cluster(nodes=1, replicas=1, partitions=1, coordinators=3) as cluster:
            cluster.pause("coordinator-1")
            copy = shutil.copytree(f"{cluster.directory}/coordinator-1", f"{cluster.directory}/copy")
            cluster.resume("coordinator-1")
            words = cluster.commands["coordinator-1"] + ["--dynamodb-listen", "none"]
            for option, value in (("--data", copy), ("--advertise", cluster.new_address("copy")),
                                  ("--admin-listen", cluster.admin_address("copy"))):
                words = with_option(words, option, value)
            result = subprocess.run(words, capture_output=True, text=True, timeout=120)
            self.assertEqual(result.returncode, 2, result.stderr)
            self.assertIn(f"a copy of the one that {cluster.coordinator_addresses[1]} runs", result.stderr)

    def test_a_wrong_id_can_be_corrected(self) -> None:
        cluster = Cluster(nodes=1, replicas=1, partitions=1, coordinators=3)
        cluster.commands["wrong"] = with_option(cluster.commands["coordinator-1"], "--id", "0")
        cluster.start("wrong")
        try:
            await_true(60, lambda: "it looks for the others" in cluster.log("wrong"), lambda: cluster.log("wrong"))
        finally:
            cluster.kill("wrong")
        del cluster.commands["wrong"]
        with cluster:
            await_members(cluster, cluster.coordinator_addresses)
