"""Chooses the server of each attempt, and sends the attempt."""

import contextlib
import os
import random
import re
import socket
import sys
import time
import weakref
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from ..caching.fork_gate import fork_gate
from . import headers
from .channels import Channel, Stream
from .cluster import ClusterMark
from .credentials import Credentials, CredentialsSource, find_credentials
from .errors import (AccessDeniedError, ConditionFailedError, Error, NotFoundError, PositionLostError, UnavailableError,
                     ValidationError)
from .loop import Loop, Timer, own_loop
from .native import now
from .sockets import read_certificates
from .values import Duration, seconds
from .wire import messages

_REQUEST_BYTES_MAX = 5 << 20
# The cluster remembers a write's id for 5 minutes, so all attempts must arrive before that.
_TIMEOUT_MAX_S = 240
# A younger channel may still be in its handshake, which a slow server would never finish if each failure ended it.
_REPLACE_AFTER_S = 2
_UPLOAD_BYTES_PER_S = 16_000
_METADATA_KEYS = ("ringleader-access-key-id", "ringleader-secret-access-key", "ringleader-session-token")
_RETRYABLE = {"UNAVAILABLE", "UNKNOWN", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED", "ABORTED", "CANCELLED"}
_ERRORS = {"INVALID_ARGUMENT": ValidationError, "FAILED_PRECONDITION": ConditionFailedError, "NOT_FOUND": NotFoundError,
           "UNAUTHENTICATED": AccessDeniedError, "PERMISSION_DENIED": AccessDeniedError,
           "OUT_OF_RANGE": PositionLostError}
_SERVICE = messages.DESCRIPTOR.services_by_name["KeyValue"]
_METHODS = {method.name: (f"/{_SERVICE.full_name}/{method.name}", getattr(messages, method.output_type.name).FromString)
            for method in _SERVICE.methods}


class _Servers:
    """The channels of one client. All calls go to one server until an attempt fails there. Only the loop uses it."""

    def __init__(self, addresses: list[str], folder: str) -> None:
        self._addresses, self._folder = addresses, folder
        self._context = read_certificates(folder) if folder else None
        self._current = random.SystemRandom().randrange(len(addresses))
        self._turns = [0] * len(addresses)
        self._channels: list[list[Channel]] = []  # by address; a server may limit the streams of one
        self._loop: Loop | None = None

    def choose(self, loop: Loop) -> Channel:
        if loop is not self._loop:
            self._loop, self._channels = loop, [[] for _ in self._addresses]
        channels = self._channels[self._current]
        for channel in channels:
            if channel.has_room():
                return channel
        if self._folder:
            # A renewal may be replacing the files at this moment.
            with contextlib.suppress(ValidationError):
                self._context = fork_gate.run(read_certificates, self._folder)
        fresh = Channel(loop, self._addresses[self._current], self._turns[self._current], self._context)
        channels[:] = [*(channel for channel in channels if not channel.is_retired), fresh]
        return fresh

    def avoid(self, channel: Channel, code: str) -> None:
        """Directs the next attempt elsewhere. Attempts that fail together count once."""
        channels = self._channels[self._current]
        if channel not in channels:
            return
        # Behind a load balancer or a name with several addresses, only a new connection reaches another server.
        is_busy = code in ("RESOURCE_EXHAUSTED", "ABORTED")
        if channel.is_retired or not is_busy and now() - channel.opened_at > _REPLACE_AFTER_S:
            self._turns[self._current] += 1
            while channels:
                channels.pop().retire()
        self._current = (self._current + 1) % len(self._addresses)

    def retire(self) -> None:
        for channels in self._channels:
            while channels:
                channels.pop().retire()

    def retire_soon(self) -> None:
        """Any thread may call it."""
        if self._loop:
            self._loop.post(self.retire)


class Connection:
    """The settings and the servers of one client. Its sockets close when nothing refers to it. Thread-safe."""

    def __init__(self, addresses: str | Sequence[str] | None, timeout: Duration,
                 certificates: str | os.PathLike[str] | None, credentials: CredentialsSource | None,
                 name: str | None) -> None:
        given = (os.environ.get("RING_COORDINATORS") or "127.0.0.1:7000") if addresses is None else addresses
        self.addresses = [part.strip() for part in given.split(",")] if isinstance(given, str) else list(given)
        if not self.addresses or not all(re.fullmatch(r"[^\s,/]+:\d{1,5}", str(each)) for each in self.addresses):
            raise ValidationError(f"addresses must be gRPC addresses of the form host:port, not {given!r}")
        self.timeout_s = seconds("timeout", timeout, 0.001, _TIMEOUT_MAX_S)
        self.given_name = name or ""
        self.name = (name or os.environ.get("RINGLEADER_CLIENT_NAME")
                     or f"{os.path.basename(sys.argv[0]) or 'python'}@{socket.gethostname()}")
        folder = certificates or os.environ.get("RING_CERTIFICATES")
        if credentials and not folder:
            raise ValidationError("credentials are sent only over TLS; pass certificates too, or set RING_CERTIFICATES")
        self.folder = os.path.abspath(folder) if folder else ""
        self.servers = _Servers(self.addresses, self.folder)
        self.credentials = find_credentials(credentials) if folder else None
        self.cluster: ClusterMark | None = None  # only a client with a cache has one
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

    def check_open(self) -> None:
        if self.is_closed:
            raise Error("the client is closed")

    def close(self) -> None:
        """Refuses new calls, and lets the attempts in flight and the clean-up of the tasks finish."""
        self.is_closed = True
        self.servers.retire_soon()


class Send(NamedTuple):
    """One attempt. It ends when its server is silent for `silence_s`, and after `limit_s` in any case."""

    connection: Connection
    method: str
    request: Any
    silence_s: float
    limit_s: float
    # Makes it a stream. It runs on the loop, and ends the stream by returning True.
    on_message: Callable[[Any], object] | None = None
    abort_is_final: bool = False  # ABORTED then counts as a failed condition


class Attempt:
    """One call at one server. Any thread makes it, and the loop runs it. UnavailableError means "try again"."""

    def __init__(self, send: Send, on_end: Callable[[], object]) -> None:
        self._send, self._on_end, self._request = send, on_end, send.request.SerializeToString()
        if len(self._request) > _REQUEST_BYTES_MAX:
            raise ValidationError(f"a request has up to 5 MiB, and this one has {len(self._request):,} bytes")
        keys = Connection.keys(send.connection.credentials()) if send.connection.credentials else ()
        self._metadata = headers.encode(pair for pair in zip(_METADATA_KEYS, keys) if pair[1]) if keys else b""
        self._path, self._parse = _METHODS[send.method]
        self._cluster = None if send.on_message else send.connection.cluster
        self._has_changed_cluster = False
        self._channel: Channel | None = None
        self._stream: Stream | None = None
        self._timer: Timer | None = None
        self._response: Any = None
        self._error: Exception | None = None
        self.loop, self.has_ended = own_loop(), False

    def result(self) -> Any:
        if not self.has_ended:
            raise UnavailableError("this process, which has not sent it in time")
        if self._error:
            # The exception's traceback will refer to this object.
            error, self._error = self._error, None
            raise error
        return self._response

    def start(self) -> None:
        began, send = now(), self._send
        self._deadline = began + send.limit_s
        # Nothing shows the progress of an upload, so a large request gets more time, but leaves half for a retry.
        upload_s = min(len(self._request) / _UPLOAD_BYTES_PER_S, max(0, send.limit_s / 2 - send.silence_s))
        self._timer = self.loop.call_at(min(began + send.silence_s + upload_s, self._deadline), self._check_silence)
        self.dispatch()

    def dispatch(self) -> None:
        connection = self._send.connection
        self._channel, self._stream = connection.servers.choose(self.loop), None
        if not self._channel.is_ready:
            self._channel.waiting[self] = None
            return
        self._mark, self._sent_at = self._cluster.header if self._cluster else b"", time.monotonic()
        self._stream = self._channel.start(self, self._path, self._metadata + self._mark, self._request)

    def _check_silence(self) -> None:
        assert self._channel
        heard_at = self._stream.heard_at if self._stream else 0
        if heard_at and not self._send.on_message:  # Its response may wait behind those of other calls.
            heard_at = self._channel.heard_at
        if (due := min(heard_at + self._send.silence_s, self._deadline)) > now() and heard_at:
            self._timer = self.loop.call_at(due, self._check_silence)
        else:
            self.on_status("DEADLINE_EXCEEDED", "the server has not answered in time")

    def on_message(self, message: bytes) -> None:
        try:
            self._response = self._parse(message)
            if self._send.on_message and self._send.on_message(self._response):
                self._end(None)
        except Exception as error:
            self._end(Error(f"the server's answer to {self._send.method} cannot be used: {error!r}"))

    def on_status(self, code: str, details: str) -> None:
        assert self._channel
        address = self._channel.address
        if code == "OK" and self._response is not None and not self._send.on_message:
            if self._cluster:
                self._cluster.confirm(self._mark, self._sent_at)
            return self._end(None)
        if code == "FAILED_PRECONDITION" and self._cluster and self._cluster.adopt(details):
            if not self._has_changed_cluster:
                self._has_changed_cluster = True
                return self.dispatch()
            code = "UNAVAILABLE"
        if code == "ABORTED" and self._send.abort_is_final:
            code = "FAILED_PRECONDITION"
        if code == "OK":
            code, details = "UNAVAILABLE", "the server has ended the stream"
        if code in _RETRYABLE:
            self._send.connection.servers.avoid(self._channel, code)
            self._end(UnavailableError(f"{address}: {code}: {details}"))
        elif code == "UNIMPLEMENTED":
            self._end(Error(f"{address} does not serve this call. It must be a coordinator or a gateway of an upgraded "
                            f"cluster: {details}"))
        else:
            self._end(_ERRORS[code](details) if code in _ERRORS else Error(f"{address}: {code}: {details}"))

    def cancel(self) -> None:
        self._end(UnavailableError("this process has interrupted the attempt"))

    def _end(self, error: Exception | None) -> None:
        if self.has_ended:
            return
        self.loop.cancel(self._timer)
        if self._channel:
            self._channel.cancel(self, self._stream)
        if self._send.connection.is_closed:
            self._send.connection.servers.retire()
        self._channel = self._stream = None
        self._error, self.has_ended = error, True
        self._on_end()
