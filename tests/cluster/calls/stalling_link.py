"""A link to a gateway that passes only the first bytes of each connection, as an uplink does that has stalled."""

import contextlib
import select
import socket
import socketserver
import threading
import types
from typing import Any


class Forwarder(socketserver.BaseRequestHandler):
    server: "StallingLink"

    def handle(self) -> None:
        left = self.server.bytes_max
        with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", self.server.port)) as target:
            while True:
                source = select.select([self.request, target], [], [])[0][0]
                data = source.recv(1 << 20)
                if not data:
                    break
                if source is target:
                    self.request.sendall(data)
                elif left > 0:
                    target.sendall(data[:left])
                    left -= len(data)
                    if left <= 0:
                        self.server.stalled.append(self)


class StallingLink(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 256

    def __init__(self, port: int, bytes_max: int, stalled: list[Forwarder]) -> None:
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.port, self.bytes_max, self.stalled = port, bytes_max, stalled
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


def behind_stalling_links(gateway: Any, bytes_max: int, opened: contextlib.ExitStack) -> Any:
    """Returns a stand-in for the gateway. Its `stalled` has an element for each connection that has stalled."""
    stalled: list[Forwarder] = []

    def link(port: int) -> int:
        server = opened.enter_context(contextlib.closing(StallingLink(port, bytes_max, stalled)))
        return int(server.server_address[1])

    return types.SimpleNamespace(
        cluster=gateway.cluster, stalled=stalled, dynamodb_port=link(gateway.dynamodb_port),
        redis_port=link(gateway.redis_port), grpc=f"127.0.0.1:{link(int(gateway.grpc.rpartition(':')[2]))}")
