"""Encryption in transit, with real processes: who gets a connection, renewal, and allowed networks."""

import contextlib
import http.client
import os
import shutil
import socket
import ssl
import stat
import subprocess
import time
import unittest
import unittest.mock

import rude_client
from cluster import BIN, Cluster, await_true, free_port
from history import History

REFUSED = "ringleader_refused_connections_total"


def tls_context(authority: str, identity: str | None = None) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=f"{authority}/ca.pem")
    if identity is not None:
        context.load_cert_chain(f"{identity}/identity.pem")
    return context


def served_certificate(address: str, context: ssl.SSLContext, name: str) -> dict[str, object]:
    context.set_alpn_protocols(["h2", "http/1.1"])
    with context.wrap_socket(rude_client.connect(address), server_hostname=name) as connection:
        return dict(connection.getpeercert() or {})


def is_closed_unanswered(address: str, request: bytes, source: str = "127.0.0.1") -> bool:
    host, port = address.rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=20, source_address=(source, 0)) as connection:
        try:
            connection.sendall(request)
            return connection.recv(1) == b""
        except ConnectionError:
            return True


def init(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([f"{BIN}/ringctl", "security", "init", *words], capture_output=True, text=True)


class SecuredClusterTest(unittest.TestCase):
    cluster: Cluster
    gateway: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.gateway = f"127.0.0.1:{free_port()}"
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.cluster = stack.enter_context(
            Cluster(partitions=4, secure=True, coordinator_options=["--dynamodb-listen", cls.gateway]))
        cls.cluster.ringctl("table", "create", "pets", "--key", "name:S")

    def status_error(self, certificates: str) -> str:
        result = self.cluster.ringctl("--timeout-ms", "1500", "status", check=False,
                                      environment={"RING_CERTIFICATES": certificates})
        self.assertNotEqual(result.returncode, 0)
        return str(result.stderr)

    def test_items_travel_by_both_routes(self) -> None:
        for route in ("direct", "coordinators"):
            self.cluster.ringctl("--route", route, "put", "pets", f'{{"name": "{route}", "legs": 4}}')
            item = self.cluster.ringctl("--route", route, "get", "pets", f'{{"name": "{route}"}}').stdout
            self.assertIn('"legs"', item)

    def test_a_caller_without_tls_is_closed_before_parsing(self) -> None:
        self.assertIn("a secured server needs a valid certificate", self.status_error(""))
        self.assertTrue(is_closed_unanswered(self.cluster.node_addresses["node-0"], rude_client.PREFACE))
        self.assertGreater(self.cluster.metric("node-0", f'{REFUSED}{{reason="plain"}}'), 0)

    def test_another_authority_is_refused_in_both_directions(self) -> None:
        other = f"{self.cluster.directory}/other"
        init(other)
        self.assertIn("TLS handshake failed", self.status_error(f"{other}/client"))
        with open(f"{other}/client/ca.pem", "a") as trusted, open(f"{self.cluster.secrets}/client/ca.pem") as ours:
            trusted.write(ours.read())
        self.assertIn("cannot connect", self.status_error(f"{other}/client"))

    def test_a_caller_waits_for_a_slow_handshake(self) -> None:
        """Callers that start again would keep a server with little processor time from finishing any handshake."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(60)
        caller = self.enterContext(subprocess.Popen(
            [f"{BIN}/ringctl", "--coordinators", f"127.0.0.1:{listener.getsockname()[1]}", "--timeout-ms", "60000",
             "status"], env={**os.environ, **self.cluster.client_environment()}))
        self.addCleanup(caller.kill)
        with listener.accept()[0] as connection, self.assertRaises(TimeoutError):
            connection.settimeout(4)
            while connection.recv(4096):
                pass

    def test_a_nodes_certificate_cannot_administer(self) -> None:
        self.assertIn("a node certificate may not call", self.status_error(f"{self.cluster.secrets}/node"))

    def test_a_node_cannot_pass_for_a_coordinator(self) -> None:
        result = subprocess.run([f"{BIN}/ringctl", "--coordinators", self.cluster.node_addresses["node-0"],
                                 "--timeout-ms", "1500", "status"], capture_output=True, text=True,
                                env={**os.environ, **self.cluster.client_environment()})
        self.assertIn("its certificate names another role", result.stderr)

    def test_the_gateway_serves_https_only(self) -> None:
        secure = http.client.HTTPSConnection(self.gateway, context=tls_context(f"{self.cluster.secrets}/client"))
        self.addCleanup(secure.close)
        for size in (2, 300_000):  # the second request reuses the connection and spans TLS records
            secure.request("POST", "/", "{}".ljust(size), {"X-Amz-Target": "DynamoDB_20120810.DescribeLimits"})
            response = secure.getresponse()
            self.assertTrue(response.getheader("x-amzn-RequestId"))
            self.assertNotIn(b"requires TLS", response.read())
        plain = http.client.HTTPConnection(self.gateway)
        plain.request("POST", "/", "{}")
        response = plain.getresponse()
        self.assertEqual(response.status, 400)
        self.assertIn(b"requires TLS", response.read())

    def test_renewal_needs_no_restart_and_survives_a_bad_file(self) -> None:
        client = f"{self.cluster.secrets}/client"
        listeners = [(self.gateway, "127.0.0.1"), (self.cluster.coordinators, "coordinator.ringleader.internal"),
                     (self.cluster.node_addresses["node-1"], "node.ringleader.internal"),
                     (self.cluster.admin_addresses["node-1"], "server.ringleader.internal")]

        def serials() -> list[object]:
            return [served_certificate(address, tls_context(client, client), name)["serialNumber"]
                    for address, name in listeners]

        before = serials()
        os.truncate(f"{self.cluster.secrets}/node/identity.pem", 0)
        await_true(120,
                   lambda: serials() == before and "keeping the previous certificate" in self.cluster.log("node-1"),
                   lambda: self.cluster.log("node-1"))
        self.cluster.ringctl("security", "renew", self.cluster.secrets, "--days", "30")
        await_true(120, lambda: not set(serials()) & set(before), lambda: "an old certificate is served")
        expiry = self.cluster.metric("node-1",
                                     'ringleader_certificate_expiry_timestamp_seconds{certificate="identity"}')
        self.assertAlmostEqual((expiry - time.time()) / 86400, 30, delta=1)
        self.cluster.ringctl("put", "pets", '{"name": "after renewal"}')

    def test_a_running_server_does_not_take_another_clusters_folder(self) -> None:
        other, own = f"{self.cluster.directory}/foreign", f"{self.cluster.secrets}/node"
        init(other)
        saved = shutil.copytree(own, f"{other}/saved")
        self.addCleanup(shutil.copytree, saved, own, dirs_exist_ok=True)
        for name in ("ca.pem", "identity.pem"):
            shutil.copy(f"{other}/node/{name}", own)
        client = tls_context(f"{self.cluster.secrets}/client", f"{self.cluster.secrets}/client")
        await_true(120, lambda: served_certificate(self.cluster.node_addresses["node-2"], client,
                                                   "node.ringleader.internal")
                   and "none of the authorities in use" in self.cluster.log("node-2"),
                   lambda: self.cluster.log("node-2"))

    def test_unfinished_handshakes_are_bounded_and_keep_nobody_out(self) -> None:
        descriptors = f"/proc/{self.cluster.processes['coordinator-0'].pid}/fd"
        with contextlib.ExitStack() as stack:
            for _ in range(900):
                stack.enter_context(rude_client.connect(self.cluster.coordinators)).sendall(b"\x16\x03\x01")
            self.cluster.ringctl("status")
            # A pending connection holds two descriptors.
            await_true(120, lambda: len(os.listdir(descriptors)) < 2 * 512 + 100, lambda: len(os.listdir(descriptors)))
        self.assertGreater(self.cluster.metric("coordinator-0", f'{REFUSED}{{reason="overload"}}'), 0)

    def test_a_wrong_folder_stops_the_start(self) -> None:
        mixed = shutil.copytree(f"{self.cluster.secrets}/node", f"{self.cluster.directory}/mixed")
        init(f"{mixed}/other")
        shutil.copy(f"{mixed}/other/node/ca.pem", mixed)
        for folder, message in ((f"{self.cluster.secrets}/client", "holds a client's certificate"),
                                (self.cluster.secrets, "identity.pem"), (mixed, "does not vouch")):
            result = subprocess.run([f"{BIN}/ring-node", "--data", f"{mixed}/data", "--secrets", folder],
                                    capture_output=True, text=True, timeout=30)
            self.assertEqual(result.returncode, 2)
            self.assertIn(message, result.stderr)

    def test_init_keeps_secrets_private_and_never_overwrites(self) -> None:
        for name in ("authority/ca.key", "master.keys", "client/identity.pem", "coordinator/root.credentials"):
            self.assertEqual(stat.S_IMODE(os.stat(f"{self.cluster.secrets}/{name}").st_mode), 0o600)
        keys = self.cluster.root_keys()
        self.assertIn("never overwritten", init(self.cluster.secrets).stderr)
        self.assertEqual(self.cluster.root_keys(), keys)
        for host, message in (("node.ringleader.internal", "reserved"), ("db:8000", "not a DNS name")):
            self.assertIn(message, init(f"{self.cluster.directory}/refused", "--hosts", host).stderr)
        self.assertFalse(os.path.exists(f"{self.cluster.directory}/refused"))


class RestartedNodeTest(unittest.TestCase):
    def test_a_client_returns_to_the_direct_route(self) -> None:
        with Cluster(nodes=1, replicas=1, partitions=1, secure=True) as cluster, \
                unittest.mock.patch.dict(os.environ, cluster.client_environment()), \
                History(cluster, "--route", "auto", "--clients", "2", "--think-us", "20000") as history:
            def answered(name: str) -> float:
                return cluster.metric(name, "ringleader_requests_total")

            def is_direct() -> bool:
                relayed, served = answered("coordinator-0"), answered("node-0")
                await_true(60, lambda: answered("node-0") > served + 100, lambda: cluster.log("node-0"))
                return answered("coordinator-0") == relayed

            before = answered("coordinator-0")
            cluster.kill("node-0")
            await_true(60, lambda: answered("coordinator-0") > before, lambda: "no request took the other route")
            cluster.start("node-0")
            cluster.await_health(120)
            await_true(60, is_direct, lambda: "the requests still go through the coordinator")
            history.stop()


class AllowedNetworksTest(unittest.TestCase):
    def test_each_listener_closes_other_networks_unanswered(self) -> None:
        gateway = f"127.0.0.1:{free_port()}"
        options = ["--dynamodb-listen", gateway, "--allowed-networks", "127.0.0.0/31,fd00::/8",
                   "--admin-allowed-networks", "127.0.0.1", "--dynamodb-allowed-networks", "127.0.0.1/32"]
        with Cluster(nodes=1, replicas=1, partitions=1, coordinator_options=options) as cluster:
            page = b"GET / HTTP/1.1\r\nHost: x\r\n\r\n"
            for address, request in ((cluster.coordinators, rude_client.PREFACE), (gateway, page),
                                     (cluster.admin_addresses["coordinator-0"], page)):
                self.assertTrue(is_closed_unanswered(address, request, source="127.0.0.2"))
                self.assertFalse(is_closed_unanswered(address, request))
            self.assertEqual(cluster.metric("coordinator-0", f'{REFUSED}{{reason="network"}}'), 3)
