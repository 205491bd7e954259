"""Runs the conformance suite with the Java plug-in, and checks how it reads the board's deadlines."""

import unittest

from conformance import suite_for
from toolchains import java, java_driver, run

globals().update(suite_for("java"))


class BoardTest(unittest.TestCase):
    def test_a_ticket_holds_only_while_all_its_deadlines_do(self):
        lines = run(*java(java_driver()), "ringleader.BoardCheck").splitlines()
        self.assertEqual((len(lines), [line for line in lines if line.endswith("true")]),
                         (7, ["valid true", "valid after a sleep true"]))


class AttemptTest(unittest.TestCase):
    def test_a_timed_out_attempt_does_not_lend_its_ticket_to_the_retry(self):
        self.assertEqual(run(*java(java_driver()), "ringleader.AttemptCheck").split(), ["false", "true"])


class NetworksTest(unittest.TestCase):
    def test_only_clients_that_reach_the_same_servers_share_an_origin(self):
        default, tuned, shared, again, proxied, planned = run(*java(java_driver()),
                                                              "ringleader.NetworksCheck").splitlines()
        self.assertEqual((tuned, again, planned), (default, shared, "unknown"))
        self.assertEqual(len({default, shared, proxied, planned}), 4)
