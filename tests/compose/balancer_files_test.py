"""Runs the shipped files of HAProxy in a network namespace, in front of stand-ins for the servers. Needs root."""

import contextlib
import os
import pwd
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from cluster import await_true

ROOT = Path(__file__).resolve().parents[2]
WAIT_S = 120


class Listener(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


class StandIn:
    """A host that answers each line on its Redis port with its address. Without a `status`, its checks hang."""

    def __init__(self, test: unittest.TestCase, address: str) -> None:
        self.status: int | None = 200
        host = self

        class Admin(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                try:
                    while self.rfile.readline().strip():
                        continue
                    if host.status is None:
                        self.rfile.read()
                    else:
                        self.wfile.write(f"HTTP/1.0 {host.status} Status\r\n\r\n".encode())
                except ConnectionError:
                    return

        class Data(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                try:
                    for _ in self.rfile:
                        self.wfile.write(address.encode())
                except ConnectionError:
                    return

        for port, handler in ((9000, Admin), (6479, Data)):
            listener = test.enterContext(Listener((address, port), handler))
            threading.Thread(target=listener.serve_forever, daemon=True).start()
            test.addCleanup(listener.shutdown)


def ask(connection: socket.socket) -> str:
    connection.sendall(b"\n")
    return connection.recv(100).decode()


class BalancerFilesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "deploy/haproxy", self.folder, dirs_exist_ok=True)

    def start(self, *names: str) -> None:
        words = [word for name in names for word in ("-f", str(self.folder / name))]
        self.balancer = self.enterContext(subprocess.Popen(["/usr/sbin/haproxy", "-q", "-W", "-db", *words]))
        self.addCleanup(self.balancer.terminate)
        self.await_workers(1)

    def await_workers(self, count: int) -> None:
        """Waits until that many processes serve, all as the user and group haproxy."""
        user = pwd.getpwnam("haproxy")

        def owners() -> list[str]:
            return subprocess.run(["ps", "-o", "uid=,gid=", "--ppid", str(self.balancer.pid)], capture_output=True,
                                  text=True).stdout.split()

        await_true(WAIT_S, lambda: self.balancer.poll() is not None or
                   owners() == [str(user.pw_uid), str(user.pw_gid)] * count, lambda: f"workers: {owners()}", every=0.05)
        self.assertIsNone(self.balancer.poll())

    def start_for_hosts(self, *hosts: str) -> None:
        file = self.folder / "three-hosts.cfg"
        text = file.read_text()
        for number, host in enumerate(hosts, 1):
            text = text.replace(f"10.0.0.{number}", host)
        file.write_text(text)
        self.start(file.name)

    def connect(self) -> socket.socket:
        return self.enterContext(socket.create_connection(("127.0.0.1", 6379), timeout=WAIT_S))

    def test_the_files_of_compose_drop_root(self) -> None:
        self.start("haproxy.cfg", "coordinators.cfg")

    def test_the_file_for_hosts_listens_on_loopback_and_survives_an_unknown_name(self) -> None:
        StandIn(self, "127.0.0.11")
        self.start_for_hosts("127.0.0.11", "gone.invalid", "lost.invalid")
        self.assertEqual(ask(self.connect()), "127.0.0.11")
        listeners = [line.split()[3] for line in subprocess.check_output(["ss", "-Hltnp"], text=True).splitlines()
                     if "haproxy" in line]
        self.assertCountEqual(listeners, ["127.0.0.1:8200", "127.0.0.1:6379"])

    def test_after_a_reload_only_the_connections_of_a_hung_host_are_closed(self) -> None:
        hosts = {address: StandIn(self, address) for address in ("127.0.0.11", "127.0.0.12", "127.0.0.13")}
        self.start_for_hosts(*hosts)
        connections: dict[str, socket.socket] = {}
        while len(connections) < len(hosts):
            connections.setdefault(ask(connection := self.connect()), connection)
        self.balancer.send_signal(signal.SIGUSR2)
        self.await_workers(2)
        hung, stopping, healthy = hosts
        hosts[hung].status, hosts[stopping].status = None, 404
        with contextlib.suppress(ConnectionResetError):
            self.assertEqual(connections[hung].recv(1), b"")
        self.assertEqual([ask(connections[each]) for each in (stopping, healthy)], [stopping, healthy])


def setUpModule():
    if "RING_TEST_INSIDE" not in os.environ:
        os.execvp("unshare", ["unshare", "--net", "env", "RING_TEST_INSIDE=1", sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
