"""Protects a cluster from a process with the wrong directory or options, and recovers one without metadata."""

import shutil
import subprocess
import unittest

from cluster import await_true
from grown import Grown

TWO_PARTITIONS = ("--partitions", "2")


class GuardsTest(unittest.TestCase):
    def assert_has_item(self, grown: Grown) -> None:
        self.assertIn("first", grown.ringctl("--timeout-ms", "60000", "get", "things", '{"id": "first"}').stdout)

    def test_the_data_of_another_cluster_does_not_join(self) -> None:
        with Grown() as grown:
            ids = []
            for name in "ab":
                grown.serve(name)
                grown.use(name)
                ids.append(grown.status()["formation"])
            grown.use("a", "b")
            await_true(60, lambda: "two clusters" in grown.attempt("health").stderr, grown.state)
            grown.kill("b")
            self.assertRegex(grown.refusal("b", *grown.join("a")), f"cluster {ids[1]}.* cluster {ids[0]}")
            self.assertIn("does not answer", grown.refusal("b", *grown.join("absent")))
            grown.serve("b")
            grown.kill("b")
            shutil.rmtree(f"{grown.data('b')}/coordinator")
            self.assertRegex(grown.refusal("b", *grown.join("a")), f"cluster {ids[1]}.* cluster {ids[0]}")
            self.assertEqual(len(grown.status()["coordinators"]), 1)

    def test_plain_text_is_refused_and_other_differences_warn(self) -> None:
        with Grown() as grown:
            grown.serve("a", *grown.keys, "--backup-location", grown.data("backups"))
            grown.use("a")
            self.assertIn("--master-keys", grown.refusal("b", *grown.join("a")))
            grown.define_node("plain")
            node = subprocess.run(grown.commands["plain"], capture_output=True, text=True, timeout=120)
            self.assertEqual(node.returncode, 2)
            self.assertIn("plain text", node.stderr)
            self.assertEqual(len(grown.status()["nodes"]), 1)
            grown.serve("b", *grown.join("a"), *grown.keys, "--region", "eu-west-1",
                        "--trigger-targets", "http://127.0.0.1:1/token")
            await_true(60, lambda: "differs" in grown.attempt("health").stdout, grown.state)
            said = grown.attempt("doctor").stdout
            for option in ("--backup-location", "--region", "--trigger-targets"):
                self.assertRegex(said, rf"warning \(settings\): The option {option} differs.*coordinator 1")
            self.assertNotIn("/token", said)

    def test_growth_advises_no_recovery_and_a_wiped_founder_rejoins(self) -> None:
        with Grown() as grown:
            alarms = grown.grow()
            grown.serve("d", *grown.join("a"))

            def has_split() -> bool:
                alarms.update(grown.await_tolerance())
                return len(grown.status()["partitions"]) == 8

            await_true(240, has_split, grown.state, every=0)
            alarms |= grown.await_tolerance()
            self.assertNotIn("recover", " ".join(alarms))
            grown.wipe("a")
            self.assertIn("its address belongs to the cluster", grown.refusal("a"))

            def rejoins() -> bool:
                """On a slow machine, the cluster's call can come too late. The process then exits as above."""
                grown.wipe("a")
                grown.launch("a", *grown.join("a"))
                await_true(120, lambda: "the cluster of" in grown.output("a"), lambda: grown.output("a"))
                return "rejoins" in grown.output("a")

            await_true(120, rejoins, lambda: grown.output("a"))
            grown.use("a")
            self.assert_has_item(grown)

    def test_processes_that_have_all_lost_their_metadata_recover(self) -> None:
        with Grown() as grown:
            grown.grow(*TWO_PARTITIONS)
            grown.ringctl("table", "create", "later", "--key", "id")  # gives the nodes a current copy
            grown.wipe("a")
            for name in "bc":
                grown.kill(name)
                shutil.rmtree(f"{grown.data(name)}/coordinator")
            grown.launch("b", *grown.join("c"))
            self.assertEqual(grown.attempt("--timeout-ms", "1000", "recover", "--yes").returncode, 1)
            for name in "ac":
                grown.launch(name, *grown.join("b"))
            grown.use("b")
            self.assertIn("The metadata is restored", grown.ringctl("--timeout-ms", "60000", "recover", "--yes").stdout)
            self.assert_has_item(grown)
            grown.await_tolerance()
