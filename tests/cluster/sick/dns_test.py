"""Protects that servers need no name server while addresses stay, and follow one that changes. Needs root."""

import socket
import subprocess
import time
import unittest
from pathlib import Path

from cluster import BIN, await_true
from name_server import with_resolver
from network import CLIENTS_ADDRESS, enter_clients_namespace, run
from sick_cluster import SickCluster

PATIENCE_SECONDS = 180


class NamesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        enter_clients_namespace()
        cls.cluster = SickCluster(layout="machines")
        cls.names = cls.cluster.use_names()
        cls.enterClassContext(cls.cluster)
        cls.cluster.ringctl("table", "create", "things", "--key", "id")

    def setUp(self):
        self.names.is_silent = False

    def await_writes_and_health(self):
        for number in range(16):
            def put():
                return self.cluster.ringctl("--route", "coordinators", "put", "things", f'{{"id": "{number}"}}',
                                            check=False)
            await_true(PATIENCE_SECONDS, lambda: put().returncode == 0, put)
        self.cluster.await_health(PATIENCE_SECONDS)

    def list_tables_by_name(self, configuration):
        port = self.cluster.coordinator_addresses[0].split(":")[1]
        return subprocess.run([*with_resolver(Path(self.cluster.directory, "client.conf"), configuration),
                               f"{BIN}/ringctl", "--coordinators", f"coordinator-0.test:{port}", "table", "list"],
                              capture_output=True, text=True, timeout=PATIENCE_SECONDS)

    def test_a_cut_during_an_outage_of_dns_heals(self):
        self.await_writes_and_health()
        self.names.is_silent = True
        for name in self.cluster.node_addresses:
            self.cluster.network.cut(name, self.cluster.processes)
        time.sleep(8)  # the connections end meanwhile
        self.cluster.network.heal()
        self.await_writes_and_health()
        await_true(PATIENCE_SECONDS, lambda: "cannot resolve the host name" in self.cluster.log("node-0", lines=9999),
                   lambda: self.cluster.log("node-0"))

    def test_a_node_is_followed_to_a_new_address(self):
        cluster, moved = self.cluster, "10.83.0.200"
        cluster.terminate("node-2")
        run(*cluster.network.enter("node-2"), "ip", "address", "add", f"{moved}/24", "dev", "eth0")
        command = cluster.commands["node-2"]
        command[command.index("--listen") + 1] = f"{moved}:{cluster.node_addresses['node-2'].split(':')[1]}"
        self.names.addresses = {**self.names.addresses, "node-2": moved}
        cluster.start("node-2")
        self.await_writes_and_health()
        await_true(PATIENCE_SECONDS, lambda: cluster.status()["tolerance"]["nodes"] == 1, cluster.findings)

    def test_a_client_passes_over_a_silent_name_server_or_names_dns(self):
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", 53))
        silent = "options timeout:1\nnameserver 127.0.0.1\n"
        both = f"{silent}nameserver {CLIENTS_ADDRESS}\n"
        await_true(PATIENCE_SECONDS, lambda: "things" in self.list_tables_by_name(both).stdout,
                   lambda: self.list_tables_by_name(both))
        self.assertIn("cannot resolve the host name of coordinator-0.test", self.list_tables_by_name(silent).stderr)
