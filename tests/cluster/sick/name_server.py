"""A name server in the clients' network namespace."""

import socket
import threading
from pathlib import Path

from network import CLIENTS_ADDRESS


def with_resolver(path: Path, configuration: str = f"nameserver {CLIENTS_ADDRESS}\n") -> list[str]:
    """Writes a resolv.conf to `path`, and returns the words that run a command with it."""
    path.write_text(configuration)
    return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', str(path)]


class NameServer:
    """Answers DNS queries for the names of the namespaces, after a delay that can change."""

    def __init__(self, addresses: dict[str, str]) -> None:
        self.addresses, self.delay_seconds = addresses, 0.0
        self.is_silent = False
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((CLIENTS_ADDRESS, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            query, peer = self.socket.recvfrom(512)
            if self.is_silent:
                continue
            question = query[12:query.index(0, 12) + 5]
            address = self.addresses.get(question[1:1 + question[0]].decode())
            has_record = address is not None and question.endswith(b"\0\1\0\1")
            header = query[:2] + b"\x81\x80\0\1\0" + bytes([has_record]) + bytes(4)
            record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4" + socket.inet_aton(address) if address and has_record else b""
            timer = threading.Timer(self.delay_seconds, self.socket.sendto, [header + question + record, peer])
            timer.daemon = True
            timer.start()
