"""A TCP balancer that cuts each connection after a few seconds. It prints a line for each cut, and ends with its input.

    cutting_balancer.py PORT TARGET,TARGET...
"""

import contextlib
import random
import socket
import socketserver
import sys
import threading

LIFE_S_MAX = 8
CONNECT_S_MAX = 1


def copy(source: socket.socket, sink: socket.socket, has_ended: threading.Event) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            sink.sendall(data)
    has_ended.set()


class Handler(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        host, port = random.choice(sys.argv[2].split(",")).split(":")
        with contextlib.suppress(OSError), socket.create_connection((host, int(port)), CONNECT_S_MAX) as server:
            server.settimeout(None)
            has_ended = threading.Event()
            for source, sink in ((self.request, server), (server, self.request)):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=copy, args=(source, sink, has_ended), daemon=True).start()
            if not has_ended.wait(random.uniform(0, LIFE_S_MAX)):
                print("cut", flush=True)
            for each in (server, self.request):
                each.shutdown(socket.SHUT_RDWR)


class Balancer(socketserver.ThreadingTCPServer):
    daemon_threads = allow_reuse_address = True


if __name__ == "__main__":
    threading.Thread(target=Balancer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever, daemon=True).start()
    sys.stdin.read()
