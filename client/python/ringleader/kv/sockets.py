"""A TCP connection on the loop, with or without TLS."""

import _socket
import encodings.idna  # noqa: F401 A child would hang if the resolver imported it during a fork.
import errno
import functools
import os
import socket
from typing import Any, Protocol

from ..caching.fork_gate import fork_gate
from .errors import ValidationError
from .loop import Loop

# The name that all servers share would also match a node, which must never receive a secret.
_SERVER_NAMES = ("coordinator.ringleader.internal", "gateway.ringleader.internal")
_RECEIVED_BYTES_MAX = 1 << 16
_SEND_FLAGS = getattr(socket, "MSG_NOSIGNAL", 0)


def read_certificates(folder: str) -> Any:
    """Returns an SSLContext. A Socket checks the server's name itself, because two names are valid."""
    import ssl  # gevent must be able to patch it first.

    try:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.set_alpn_protocols(["h2"])
        context.load_verify_locations(os.path.join(folder, "ca.pem"))
        context.load_cert_chain(os.path.join(folder, "identity.pem"))
        return context
    except OSError as error:
        raise ValidationError(f"certificates must be the folder `client` of `ringctl security init`: {error}") from None


class Receiver(Protocol):
    def receive(self, data: bytes) -> None: ...

    def fail(self, cause: str) -> None:
        """Must close the socket."""


class _Tls:
    def __init__(self, context: Any) -> None:
        import ssl

        self._incomplete = ssl.SSLWantReadError
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._session = context.wrap_bio(self._incoming, self._outgoing, server_hostname=_SERVER_NAMES[0])
        self._is_verified, self._unsent = False, b""

    def convert(self, received: bytes, unsent: bytes) -> tuple[bytes, bytes]:
        """Returns the first decrypted, and the second encrypted. It keeps the second until the server is verified."""
        self._incoming.write(received)
        self._unsent += unsent
        parts = []
        try:
            if not self._is_verified:
                self._session.do_handshake()
                names = self._session.getpeercert().get("subjectAltName", ())
                if not any(("DNS", name) in names for name in _SERVER_NAMES):
                    raise OSError("the server's certificate is not that of a coordinator or a gateway")
                self._is_verified = True
            while self._unsent:
                self._unsent = self._unsent[self._session.write(self._unsent):]
            while received and (part := self._session.read(_RECEIVED_BYTES_MAX)):
                parts.append(part)
        except self._incomplete:
            pass
        return b"".join(parts), self._outgoing.read()


class Socket:
    """It tries the addresses of its host from number `turn` on, so the next socket leaves an unresponsive one."""

    def __init__(self, loop: Loop, receiver: Receiver, context: Any) -> None:
        self._loop, self._receiver = loop, receiver
        self._tls = fork_gate.run(_Tls, context) if context else None
        self._peer: _socket.socket | None = None
        self._places: list[Any] = []
        self._output = bytearray()
        self._is_connected = self._is_closed = self._is_blocked = False

    def open(self, address: str, turn: int) -> None:
        host, _, port = address.rpartition(":")
        look_up = functools.partial(_socket.getaddrinfo, host.strip("[]"), int(port), 0, _socket.SOCK_STREAM, 0)

        def resolve() -> None:
            try:
                places, cause = fork_gate.run(look_up, 0), ""
            except (OSError, UnicodeError) as error:
                places, cause = [], str(error)
            first = turn % max(1, len(places))
            self._loop.post(lambda: self._connect(places[first:] + places[:first], cause))

        try:
            numeric = look_up(_socket.AI_NUMERICHOST)
        except (OSError, UnicodeError):
            return self._loop.run_aside(resolve)
        self._loop.post(lambda: self._connect(numeric, ""))

    def _connect(self, places: list[Any], cause: str) -> None:
        self._drop_peer()
        while places and not self._is_closed:
            (family, kind, _, _, place), self._places = places[0], places[1:]
            try:
                self._peer = _socket.socket(family, kind)
                self._peer.setblocking(False)
                self._peer.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
                if (code := self._peer.connect_ex(place)) not in (0, errno.EINPROGRESS, errno.EWOULDBLOCK):
                    raise OSError(code, os.strerror(code))
                self._is_blocked = True
                return self._loop.watch(self._peer, self, writes=True)
            except OSError as error:
                self._drop_peer()
                places, cause = self._places, str(error)
        if not self._is_closed:
            self._receiver.fail(cause)

    def send(self, data: bytes) -> None:
        """An error shows at the next read."""
        try:
            self._output += fork_gate.run(self._tls.convert, b"", data)[1] if self._tls else data
        except OSError as error:
            return self._loop.post(functools.partial(self._receiver.fail, str(error)))
        if not self._is_blocked:
            self._flush()

    def _flush(self) -> None:
        if not self._is_connected or not self._peer:
            return
        try:
            if self._output:
                del self._output[:self._peer.send(self._output, _SEND_FLAGS)]
        except OSError:
            pass
        if self._is_blocked != bool(self._output):
            self._is_blocked = bool(self._output)
            self._loop.watch(self._peer, self, writes=self._is_blocked)

    def on_ready(self) -> None:
        assert self._peer
        if not self._is_connected:
            if code := self._peer.getsockopt(_socket.SOL_SOCKET, _socket.SO_ERROR):
                return self._connect(self._places, os.strerror(code))
            self._is_connected = True
        try:
            if not (data := self._peer.recv(_RECEIVED_BYTES_MAX)):
                raise OSError("the server has closed the connection")
            if self._tls:
                data, answer = fork_gate.run(self._tls.convert, data, b"")
                self._output += answer
            self._receiver.receive(data)
        except BlockingIOError:
            pass
        except OSError as error:
            self._receiver.fail(str(error))
        self._flush()

    def _drop_peer(self) -> None:
        if self._peer:
            self._loop.close_socket(self._peer)
        self._peer = None

    def close(self) -> None:
        self._is_closed = True
        self._drop_peer()
