"""A delayed command is dropped once its client has given up, and a slow disk does not count as an overload."""

import socket
import time
import unittest

from cluster import free_port
from redis_cluster import SlowNode, Wire, await_true, encode


class WaitingTest(unittest.TestCase):
    def setUp(self):
        self.port = free_port()
        self.cluster = self.enterContext(SlowNode(self.port))
        self.assertEqual(self.wire().call("INCR", "first"), (":", b"1"))

    def wire(self):
        wire = Wire(self.port)
        self.addCleanup(wire.close)
        return wire

    def test_an_outage_applies_only_the_last_copy_of_a_retried_command(self):
        commands = encode("INCR", "alone")
        transaction = b"".join(encode(*each) for each in (["MULTI"], ["INCR", "a"], ["INCR", "b"], ["EXEC"]))
        self.cluster.kill("node-0")
        await_true(60, lambda: self.cluster.ringctl("health", check=False).returncode != 0, lambda: "it is healthy")
        for _ in range(2):
            copies = [self.wire(), self.wire()]
            for wire, request in zip(copies, (commands, transaction)):
                wire.socket.sendall(request)
            time.sleep(3)  # the clients' timeout
            for wire in copies:
                wire.close()
        hasty, last = self.wire(), self.wire()
        hasty.socket.sendall(encode("INCR", "hasty") * 300)
        hasty.close()
        last.socket.sendall(commands + transaction)
        self.cluster.start("node-0")
        replies = [last.read() for _ in range(5)]
        self.assertEqual([replies[0], replies[4]], [(":", b"1"), ("*", [(":", b"1"), (":", b"1")])])
        await_true(60, lambda: last.call("GET", "hasty") == ("$", b"300"), lambda: last.call("GET", "hasty"))

    def test_a_client_that_stops_sending_during_a_slow_command_gets_all_replies(self):
        self.cluster.delay_syncs(600)
        wire = self.wire()
        wire.socket.sendall(encode("INCR", "slow") + encode("CLIENT", "SETNAME", "a") + encode("INCR", "slow"))
        time.sleep(0.55)
        wire.socket.shutdown(socket.SHUT_WR)
        self.assertEqual([wire.read() for _ in range(3)], [(":", b"1"), ("+", b"OK"), (":", b"2")])

    def test_commands_that_wait_for_a_slow_disk_are_no_overload(self):
        self.cluster.delay_syncs(150)
        wires = [self.wire() for _ in range(70)]
        for _ in range(15):
            for number, wire in enumerate(wires):
                wire.socket.sendall(encode("SET", number, "value"))
            self.assertEqual({wire.read() for wire in wires}, {("+", b"OK")})
            self.assertNotIn("overload", self.cluster.ringctl("status").stdout)
