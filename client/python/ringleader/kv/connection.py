"""Chooses the server of each attempt, and sends the attempt."""

import asyncio
import contextlib
import os
import random
import re
import socket
import sys
import time
from collections.abc import Sequence
from typing import Any

from ..caching import forks
from .channels import Channel, process, read_certificates
from .credentials import CredentialsSource, find_credentials
from .errors import AccessDeniedError, ConditionFailedError, Error, NotFoundError, UnavailableError, ValidationError
from .values import Duration, seconds
from .wire import grpc

_REQUEST_BYTES_MAX = 5 << 20
# The cluster remembers a write's id for 5 minutes, so all attempts must arrive before that.
_TIMEOUT_MAX_S = 240
# A younger channel may still be in its handshake, which a slow server would never finish if each failure ended it.
_REPLACE_AFTER_S = 2
# The name that all servers share would also match a node, which must never receive a secret.
_SERVER_NAMES = ("coordinator.ringleader.internal", "gateway.ringleader.internal")
_METADATA_KEYS = ("ringleader-access-key-id", "ringleader-secret-access-key", "ringleader-session-token")
_RETRYABLE = {"UNAVAILABLE", "UNKNOWN", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED", "ABORTED", "CANCELLED"}
_ERRORS = {"INVALID_ARGUMENT": ValidationError, "FAILED_PRECONDITION": ConditionFailedError, "NOT_FOUND": NotFoundError,
           "UNAUTHENTICATED": AccessDeniedError, "PERMISSION_DENIED": AccessDeniedError}


class InterruptedCallError(UnavailableError):
    """This process has cancelled the attempt, as it does for a fork."""


class _Server:
    def __init__(self, address: str) -> None:
        self.address = address
        self.channel: Channel | None = None
        self.name_index = 0  # in _SERVER_NAMES
        self.has_tried_other_name = False


class Connection:
    """The servers of one client. All calls go to one of them until an attempt fails there. Thread-safe."""

    def __init__(self, addresses: str | Sequence[str] | None, timeout: Duration,
                 certificates: str | os.PathLike[str] | None, credentials: CredentialsSource | None,
                 name: str | None) -> None:
        given = (os.environ.get("RING_COORDINATORS") or "127.0.0.1:7000") if addresses is None else addresses
        listed = [part.strip() for part in given.split(",")] if isinstance(given, str) else list(given)
        if not listed or not all(re.fullmatch(r"[^\s,/]+:\d{1,5}", str(address)) for address in listed):
            raise ValidationError(f"addresses must be gRPC addresses of the form host:port, not {given!r}")
        self._servers = [_Server(address) for address in listed]
        self._current = random.SystemRandom().randrange(len(listed))
        self.timeout_s = seconds("timeout", timeout, 0.001, _TIMEOUT_MAX_S)
        self.name = name or f"{os.path.basename(sys.argv[0]) or 'python'}@{socket.gethostname()}"
        folder = certificates or os.environ.get("RING_CERTIFICATES")
        if credentials and not folder:
            raise ValidationError("credentials are sent only over TLS; pass certificates too, or set RING_CERTIFICATES")
        self._folder = os.path.abspath(folder) if folder else ""
        self._certificates = read_certificates(self._folder) if folder else None
        self._credentials = find_credentials(credentials) if folder else None
        self.is_closed = False

    def pause_s(self, failures: int) -> float:
        """Returns the backoff after that many failures in a row. The first round over the servers has none."""
        rounds = failures // (len(self._servers) * (len(_SERVER_NAMES) if self._folder else 1))
        return random.uniform(0.5, 1) * min(0.01 * 2 ** min(rounds, 6), 0.5) if rounds else 0

    def metadata(self) -> list[tuple[str, str]] | None:
        if not self._credentials:
            return None
        pairs = [(key, text) for key, text in zip(_METADATA_KEYS, self._credentials()) if text]
        if not all(text.isascii() and text.isprintable() for _, text in pairs):
            raise ValidationError("the credentials contain a line break or another character that no key has")
        return pairs

    def choose(self) -> tuple[_Server, Channel]:
        """Needs the guard."""
        if self.is_closed:
            raise Error("the client is closed")
        if process.retired:
            process.close_idle()
        server = self._servers[self._current]
        if server.channel is None or server.channel.is_retired:
            if self._folder:
                # A renewal may be replacing the files at this moment.
                with contextlib.suppress(ValidationError):
                    self._certificates = read_certificates(self._folder)
            server.channel = Channel(server.address, _SERVER_NAMES[server.name_index], self._certificates)
        return server, server.channel

    def avoid(self, server: _Server, channel: Channel, code: str) -> None:
        """Directs the next attempt elsewhere. Attempts that fail together count once."""
        with process.guard:
            if channel.is_retired or server is not self._servers[self._current]:
                return
            if self._folder and code == "UNAVAILABLE" and not channel.has_answered:
                # The handshake fails if the server has the other role.
                channel.retire()
                server.name_index ^= 1
                server.has_tried_other_name = not server.has_tried_other_name
                if server.has_tried_other_name:
                    return
            # Behind a load balancer, only a new connection reaches another server.
            is_busy = code in ("RESOURCE_EXHAUSTED", "ABORTED")
            if not is_busy and time.monotonic() - channel.opened_at > _REPLACE_AFTER_S:
                channel.retire()
            self._current = (self._current + 1) % len(self._servers)

    def close(self) -> None:
        """Refuses new attempts, and lets those in flight finish."""
        forks.check()
        with process.guard:
            self.is_closed = True
            for server in self._servers:
                if server.channel:
                    server.channel.retire()
            process.close_idle()


class Attempt:
    """One call at one server. Its `with` block turns gRPC's errors into ours; UnavailableError means "try again"."""

    def __init__(self, connection: Connection, method: str, request: Any) -> None:
        self._connection, self._request = connection, request.SerializeToString()
        if len(self._request) > _REQUEST_BYTES_MAX:
            raise ValidationError(f"a request has up to 5 MiB, and this one has {len(self._request):,} bytes")
        self._metadata = connection.metadata()
        self.is_stopped = False  # its caller has cancelled it, which says nothing about the server
        forks.check()
        with process.guard:
            self._server, self._channel = connection.choose()
            self._stub = self._channel.stub(method)
            self._channel.calls[self] = None

    def __enter__(self) -> "Attempt":
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        del self._channel.calls[self]
        del self._stub
        is_ours = self._channel.is_closed or self.is_stopped
        if is_ours and isinstance(error, (grpc.RpcError, grpc.FutureCancelledError, ValueError)):
            raise InterruptedCallError(f"{self._server.address}, and this process interrupted it") from None
        if isinstance(error, grpc.RpcError):
            raise self._failure(error.code().name, error.details() or "") from None

    def _failure(self, code: str, details: str) -> Error:
        if code == "CANCELLED" and details.startswith("Locally cancelled"):
            code, details = "DEADLINE_EXCEEDED", "the stream has fallen silent"
        if code in _RETRYABLE or (code == "INTERNAL" and "RST_STREAM" in details):
            self._connection.avoid(self._server, self._channel, code)
            return UnavailableError(f"{self._server.address}: {code}: {details}")
        self.answered()
        if code == "UNIMPLEMENTED":
            return Error(f"{self._server.address} does not serve this call. It must be a coordinator or a gateway of "
                         f"an upgraded cluster: {details}")
        return _ERRORS[code](details) if code in _ERRORS else Error(f"{self._server.address}: {code}: {details}")

    def answered(self) -> None:
        self._channel.has_answered, self._server.has_tried_other_name = True, False

    def send(self, timeout_s: float) -> Any:
        response = self._stub(self._request, timeout=timeout_s, metadata=self._metadata)
        if response is None:
            raise ValueError("gRPC returns no response if its channel is closed during the call")
        self.answered()
        return response

    async def send_async(self, timeout_s: float) -> Any:
        loop, done = asyncio.get_running_loop(), asyncio.Event()
        call = self._stub.future(self._request, timeout=timeout_s, metadata=self._metadata)
        self._channel.calls[self] = call
        call.add_done_callback(lambda _: call_on(loop, done.set))
        try:
            await done.wait()
        finally:
            call.cancel()
        response = call.result()
        self.answered()
        return response

    def open_stream(self) -> Any:
        call = self._channel.calls[self] = self._stub(self._request, metadata=self._metadata)
        return call


def call_on(loop: asyncio.AbstractEventLoop, function: Any, *arguments: object) -> None:
    """Runs a function on the loop from any thread, unless the loop has been closed."""
    with contextlib.suppress(RuntimeError):
        loop.call_soon_threadsafe(function, *arguments)
