"""The nemesis' faults of the network do to packets what they say, and end with healing: one that did nothing would pass every run.

Needs root. Times are bounded from below only, so a slow machine changes nothing.
"""

import select
import socket
import time
import unittest
from unittest import mock

from network import CLIENTS, Network, enter_clients_namespace, enter_namespace, plug, run

PATIENCE_SECONDS = 60


class NetworkTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        enter_clients_namespace()
        cls.network = Network()

    def setUp(self):
        self.addCleanup(self.network.heal)
        self.one, self.other = self.socket_of("one"), self.socket_of("other")
        self.assert_well()  # and each knows the other's hardware address

    def socket_of(self, name):
        address = self.network.add(name)
        enter_namespace(self.network.namespace(name))
        made = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        enter_namespace(CLIENTS)
        made.bind((address, 0))
        made.settimeout(PATIENCE_SECONDS)
        return made

    def send(self, count, size=8):
        """Numbered packets from one to the other."""
        for number in range(count):
            self.one.sendto(b"%*d" % (size, number), self.other.getsockname())

    def receive(self, count):
        return [int(self.other.recv(2048)) for _ in range(count)]

    def count_arrived(self):
        count = 0
        while select.select([self.other], [], [], 0.5)[0]:
            count += len(self.receive(1))
        return count

    def assert_way_back_is_well(self):
        self.other.sendto(b"back", self.one.getsockname())
        self.assertEqual(self.one.recv(2048), b"back")

    def assert_well(self):
        self.send(50)
        self.assertCountEqual(self.receive(50), range(50))
        self.assert_way_back_is_well()

    def test_a_block_is_of_one_direction(self):
        self.network.block("one", "other")
        self.send(50)
        self.assertEqual(self.count_arrived(), 0)
        self.assert_way_back_is_well()
        self.network.heal()
        self.assert_well()

    def test_a_cut_can_spare_small_packets(self):
        self.network.cut("one", ["other"], is_large_only=True)
        self.assert_well()
        self.send(50, size=1400)
        self.assertEqual(self.count_arrived(), 0)
        self.network.cut("one", ["other"])
        self.send(50)
        self.assertEqual(self.count_arrived(), 0)

    def test_loss_takes_some_packets_and_not_all(self):
        self.network.lose(["other"], 0.5)
        self.send(100)
        self.receive(10)
        self.assertLess(self.count_arrived(), 80)
        self.network.heal()
        self.assert_well()

    def test_a_narrow_link_takes_its_time(self):
        self.network.narrow(["one"])
        began = time.monotonic()
        self.send(50, size=1400)
        self.receive(50)
        self.assertGreater(time.monotonic() - began, 0.1)  # 70 KB, of which 16 pass at once, at 500 KB a second
        self.network.heal()
        self.assertNotIn("tbf", run("tc", "-n", self.network.namespace("one"), "qdisc").stdout)

    def test_delayed_packets_all_arrive_late_and_out_of_order(self):
        self.network.delay(["one"], 200, 100)
        began = time.monotonic()
        self.send(50, size=1472)  # all that a frame holds
        first = self.receive(1)
        self.assertGreater(time.monotonic() - began, 0.09)
        arrived = first + self.receive(49)
        self.assertCountEqual(arrived, range(50))
        self.assertNotEqual(arrived, sorted(arrived))

    def test_delay_is_of_one_direction_and_ends_with_healing(self):
        self.network.delay(["one"], 2000 * PATIENCE_SECONDS, 0)
        self.assert_way_back_is_well()
        self.network.heal()
        self.assert_well()

    def test_a_broadcast_while_a_delay_is_set_up_does_not_block_the_way_back(self):
        self.one.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)

        def broadcast_and_plug(device, bridge):
            self.one.sendto(b"", ("10.83.0.255", 9))
            time.sleep(0.05)
            plug(device, bridge)

        with mock.patch("network.plug", broadcast_and_plug):
            self.network.delay(["one"], 2000 * PATIENCE_SECONDS, 0)
        self.addCleanup(self.network.heal)  # healing broadcasts too, so it must precede closing the sockets
        self.assert_way_back_is_well()
