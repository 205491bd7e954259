"""Runs the conformance suite with the Java plug-in, and checks how it reads the board's deadlines."""

import unittest

from applications import create_table, manual_agent, put
from conformance import suite_for
from one_process import OneProcess
from toolchains import java, java_driver, run

globals().update(suite_for("java", in_depth="(LifeCycle|Rights|SetUps)Java"))


class BoardTest(unittest.TestCase):
    def test_a_ticket_holds_only_while_all_its_deadlines_do(self):
        lines = run(*java(java_driver()), "ringleader.BoardCheck").splitlines()
        self.assertEqual((len(lines), [line for line in lines if line.endswith("true")]),
                         (7, ["valid true", "valid after a sleep true"]))


class AttemptTest(unittest.TestCase):
    def test_a_timed_out_attempt_does_not_lend_its_ticket_to_the_retry(self):
        self.assertEqual(run(*java(java_driver()), "ringleader.AttemptCheck").split(), ["false", "true"])


class MissTest(unittest.TestCase):
    def test_a_miss_skips_the_sdk_and_has_its_response(self) -> None:
        with OneProcess() as server, manual_agent(server.printed["gRPC"]) as agent:
            table = create_table(server.client())
            put(server.client(), table, 1, padding=300_000)
            *responses, is_resumed, is_reply_reused, timeouts_ms = run(
                *java(java_driver()), "ringleader.MissCheck", server.printed["DynamoDB"], agent, table).splitlines()
        self.assertEqual(responses, ["true 200 ringleader-cache"] * 3)
        self.assertEqual((is_resumed, is_reply_reused, timeouts_ms), ("true", "true false", "60 1"))


class NetworksTest(unittest.TestCase):
    def test_only_clients_that_reach_the_same_servers_share_an_origin(self):
        default, tuned, shared, again, proxied, planned = run(*java(java_driver()),
                                                              "ringleader.NetworksCheck").splitlines()
        self.assertEqual((tuned, again, planned), (default, shared, "unknown"))
        self.assertEqual(len({default, shared, proxied, planned}), 4)
