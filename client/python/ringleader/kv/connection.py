"""The settings and the servers of one client."""

import os
import random
import re
import socket
import sys
import weakref
from collections.abc import Sequence
from typing import Any

from . import headers
from .channels import Headers
from .cluster import ClusterMark
from .credentials import Credentials, CredentialsSource, find_credentials
from .errors import Error, ValidationError
from .servers import Servers
from .values import Duration, seconds

# The cluster remembers a write's id for 5 minutes, so all attempts must arrive before that.
TIMEOUT_MAX_S = 240
_METADATA_KEYS = ("ringleader-access-key-id", "ringleader-secret-access-key", "ringleader-session-token")


class Connection:
    """Its sockets close when nothing refers to it. Thread-safe."""

    def __init__(self, addresses: str | Sequence[str] | None, timeout: Duration,
                 certificates: str | os.PathLike[str] | None, credentials: CredentialsSource | None,
                 name: str | None) -> None:
        given = (os.environ.get("RING_COORDINATORS") or "127.0.0.1:7000") if addresses is None else addresses
        self.addresses = [part.strip() for part in given.split(",")] if isinstance(given, str) else list(given)
        if not self.addresses or not all(re.fullmatch(r"[^\s,/]+:\d{1,5}", str(each)) for each in self.addresses):
            raise ValidationError(f"addresses must be gRPC addresses of the form host:port, not {given!r}")
        self.timeout_s = seconds("timeout", timeout, 0.001, TIMEOUT_MAX_S)
        self.given_name = name or ""
        self.name = (name or os.environ.get("RINGLEADER_CLIENT_NAME")
                     or f"{os.path.basename(sys.argv[0]) or 'python'}@{socket.gethostname()}")
        folder = certificates or os.environ.get("RING_CERTIFICATES")
        if credentials and not folder:
            raise ValidationError("credentials are sent only over TLS; pass certificates too, or set RING_CERTIFICATES")
        self.folder = os.path.abspath(folder) if folder else ""
        self.servers = Servers(self.addresses, self.folder)
        self.credentials = find_credentials(credentials) if folder else None
        self.cluster: ClusterMark | None = None  # only a client with a cache has one
        self.mailbox: Any = None  # of the event loop that has made the last call
        self._headers: tuple[Credentials | None, Headers] = None, b""
        self.is_closed = False
        weakref.finalize(self, self.servers.retire_soon).atexit = False

    def pause_s(self, failures: int) -> float:
        """Returns the backoff after that many failures in a row. The first round over the servers has none."""
        rounds = failures // len(self.addresses)
        return random.uniform(0.5, 1) * min(0.01 * 2 ** min(rounds, 6), 0.5) if rounds else 0

    @staticmethod
    def keys(credentials: Credentials | None) -> tuple[str, ...]:
        """Returns the three parts of the credentials, which are empty in an open cluster."""
        keys = tuple(text or "" for text in credentials) if credentials else ("", "", "")
        if not all(text.isascii() and text.isprintable() for text in keys):
            raise ValidationError("the credentials contain a line break or another character that no key has")
        return keys

    def metadata(self) -> Headers:
        """Returns the headers with the present credentials."""
        credentials, (known, encoded) = self.credentials() if self.credentials else None, self._headers
        if credentials != known:
            encoded = headers.encode(pair for pair in zip(_METADATA_KEYS, self.keys(credentials)) if pair[1])
            self._headers = credentials, encoded
        return encoded

    def check_open(self) -> None:
        if self.is_closed:
            raise Error("the client is closed")

    def close(self) -> None:
        """Refuses new calls, and lets the attempts in flight and the clean-up of the tasks finish."""
        self.is_closed = True
        self.servers.retire_soon()
