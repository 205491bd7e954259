"""Protects the agent itself: its socket, its memory and its ways to the cluster."""

import contextlib
import json
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import unittest
from pathlib import Path

import secured
from applications import SOURCES, WAIT_S, Application, create_table, manual_agent, put, reads_of
from cluster import BIN, Cluster, await_true, unless_sanitized
from gateway_process import Gateway, aws_client
from one_process import OneProcess


def setUpModule():
    global server
    server = unittest.enterModuleContext(OneProcess())


class SocketTest(unittest.TestCase):
    def setUp(self):
        self.name = self.enterContext(manual_agent(server.printed["gRPC"]))
        self.address = f"\0ringleader-agent-2/{os.geteuid()}/{self.name}"
        self.socket = self.enterContext(socket.socket(socket.AF_UNIX))

    def test_malformed_requests_are_refused(self):
        self.socket.connect(self.address)
        self.assertEqual(len(self.socket.recv(12)), 12)
        self.socket.sendall(struct.pack("<II", 7, 1) + b"x")
        self.assertEqual(self.socket.recv(99),
                         struct.pack("<IIIIIIQ", 7, 3, 0, 38, 0, 0, 0) + b"a request to the agent needs six lines")
        self.socket.sendall(struct.pack("<II", 8, 1 << 30))
        self.assertEqual(self.socket.recv(99), b"")

    def test_a_name_in_use_is_refused(self):
        second = subprocess.run([f"{BIN}/ringleader", "agent", "--name", self.name, "--coordinators",
                                 server.printed["gRPC"]], capture_output=True, text=True, timeout=WAIT_S)
        self.assertEqual(second.returncode, 2)
        self.assertIn("is running already", second.stderr)

    @unittest.skipUnless(os.geteuid() == 0, "changing the user needs root")
    def test_another_user_gets_no_board(self):
        os.seteuid(65534)
        try:
            self.socket.connect(self.address)
        finally:
            os.seteuid(0)
        self.assertEqual(self.socket.recv(12), b"")


class ResourcesTest(unittest.TestCase):
    def setUp(self):
        self.plain = server.client()
        self.table = create_table(self.plain)

    @unless_sanitized  # A sanitizer has its own allocator.
    def test_a_working_set_above_the_budget_does_not_make_the_agent_exceed_it(self):
        application = self.enterContext(Application("python", server.printed["DynamoDB"],
                                                    coordinators=server.printed["gRPC"], bytesMax=64 << 20))
        application.await_hit(reads_of(self.table)[0])
        for batch in range(100):
            keys = [{"id": {"S": f"{batch}-{number}"}} for number in range(25)]
            puts = [{"PutRequest": {"Item": {**key, "n": {"N": "1"}, "v": {"S": "x" * 16000}}}} for key in keys]
            self.plain.batch_write_item(RequestItems={self.table: puts})
            for _ in range(2):
                application.read(("BatchGetItem", {"RequestItems": {self.table: {"Keys": keys}}}))
        self.assertGreater(application.agent_metric("bytes"), 8 << 20)
        status = Path(f"/proc/{application.agent_pid()}/status")

        def own_kib():
            return sum(map(int, re.findall(r"Rss(?:Anon|Shmem):\s*(\d+)", status.read_text())))

        await_true(WAIT_S, lambda: own_kib() <= 32 << 10, own_kib)

    def test_a_python_program_that_adopts_orphans_keeps_no_ended_agent(self):
        """Process 1 of a container does so."""
        program = f"""if True:
            import boto3, ctypes, ringleader, time
            assert ctypes.CDLL(None).prctl(36, 1, 0, 0, 0) == 0  # PR_SET_CHILD_SUBREAPER
            client = boto3.client("dynamodb", endpoint_url="{server.printed["DynamoDB"]}")
            cache = ringleader.cache(client, "{server.printed["gRPC"]}", bytes_max=3 << 20)
            while not cache.statistics().hits:
                client.get_item(**{json.dumps(reads_of(self.table)[0][1]).replace("true", "True")})
            print(cache.statistics().agent_pid, flush=True)
            time.sleep({5 * WAIT_S})"""
        with subprocess.Popen([sys.executable, "-c", program], env={**os.environ, **SOURCES},
                              stdout=subprocess.PIPE) as process, contextlib.ExitStack() as stack:
            stack.callback(process.kill)
            agent = int(process.stdout.readline())
            os.kill(agent, signal.SIGKILL)
            await_true(WAIT_S, lambda: not os.path.exists(f"/proc/{agent}"), lambda: "the agent is a zombie", 0.05)


class GatewayTest(unittest.TestCase):
    def test_the_agent_needs_only_the_address_of_a_gateway(self):
        cluster = self.enterContext(Cluster(nodes=1, partitions=2, replicas=1))
        gateway = Gateway(cluster, "gateway-0").start()
        plain = aws_client(gateway.dynamodb_port)
        table = create_table(plain)
        for value, route in enumerate(("auto", "coordinators")):
            with Application("python", f"http://127.0.0.1:{gateway.dynamodb_port}", {"RING_ROUTE": route},
                             coordinators=gateway.grpc) as application:
                put(plain, table, value)
                self.assertEqual([application.await_hit(read, value) for read in reads_of(table)], [value] * 3)


class SecuredGatewayTest(secured.SecuredTest):
    def test_the_warning_asks_for_coordinators(self):
        gateway = Gateway(self.cluster, "gateway-0").start()
        table = create_table(self.dynamodb)
        with Application("python", self.endpoints[0], self.cluster.client_environment(),
                         coordinators=gateway.grpc) as application:
            application.await_failure(reads_of(table)[0], 0, "cannot name a gateway")
