"""One socket to the agent (docs/internals/sdk-cache-protocol.md). Every failure is an OSError."""

import os
import socket
import struct
import time
from typing import NamedTuple

from . import forks
from .board import Board, board_of
from .waiting import Blocking

ANSWER, NEEDS_VERDICT, DECLINED, FAILED = range(4)
REQUEST_BYTES_MAX = 1 << 20
_RECEIVED_BYTES_MAX = 1 << 17
_GREETING_BYTES = 12
_HEAD = struct.Struct("<4sIIIIIQ")


class Reply(NamedTuple):
    kind: int
    reason: str = ""  # why there is no ticket
    advice: str = ""
    ticket: bytes = b""
    body: bytes = b""
    board: Board | None = None
    scope: int = 0
    scope_ms: int = 0


class Connection:
    """One request uses it at a time. After an OSError, it must not be used again."""

    def __init__(self, name: str) -> None:
        self._socket = socket.socket(socket.AF_UNIX)
        self._process = forks.check()
        self.pid: int | None = None
        self._socket.setblocking(False)
        self._socket.connect(f"\0ringleader-agent-2/{os.geteuid()}/{name}")
        _, user, _ = struct.unpack("iII", self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
        if user != os.geteuid():
            raise OSError(f"the agent's socket belongs to another user, {user}")

    def take_greeting(self) -> None:
        """Sets `board` and `pid`. Without a timeout, it raises BlockingIOError while the greeting has not arrived."""
        greeting, descriptors, _, _ = socket.recv_fds(self._socket, _GREETING_BYTES, 1)
        if not descriptors:
            raise ConnectionResetError
        try:
            board_id, self.pid = struct.unpack("<QI", greeting)
            self.board = board_of(descriptors[0], board_id)
        finally:
            os.close(descriptors[0])

    def begin(self, request: bytes) -> None:
        self._request_id = os.urandom(4)
        self._unsent = memoryview(self._request_id + struct.pack("<I", len(request)) + request)
        self._received = bytearray()
        self.progressed = time.monotonic()

    async def finish(self, waiting: Blocking, timeout_s: float) -> Reply:
        """Returns the reply. After NotReady or a cancellation, another call continues the exchange."""
        self._check_process()
        peer = self._socket
        if self.pid is None:
            # The sockets of eventlet wait in recv(), but not in recvmsg().
            await waiting.attempt(peer, lambda: peer.recv(1, socket.MSG_PEEK), timeout_s)
            self._check_process()
            self.take_greeting()
        while rest := self._unsent:
            sent = await waiting.attempt(peer, lambda: peer.send(rest, socket.MSG_NOSIGNAL), timeout_s, writes=True)
            self._unsent, self.progressed = rest[sent:], time.monotonic()
        await self._receive(_HEAD.size, waiting, timeout_s)
        reply_id, kind, ticket_bytes, body_bytes, note_bytes, scope_ms, scope = _HEAD.unpack_from(self._received)
        if reply_id != self._request_id:
            raise OSError("the agent's reply belongs to another request")
        note = _HEAD.size + ticket_bytes
        body = note + note_bytes
        await self._receive(body + body_bytes, waiting, timeout_s)
        frame, self._received, self._unsent = bytes(self._received), bytearray(), memoryview(b"")
        reason, _, advice = frame[note:body].decode(errors="replace").partition("\n")
        return Reply(kind, reason, advice, frame[_HEAD.size:note], frame[body:], self.board, scope, scope_ms)

    async def _receive(self, size: int, waiting: Blocking, timeout_s: float) -> None:
        while len(self._received) < size:
            part = await waiting.attempt(self._socket, lambda: self._socket.recv(_RECEIVED_BYTES_MAX), timeout_s)
            self._received += part
            self._check_process()  # A greenlet continues in a forked child.
            if not part:
                raise ConnectionResetError
            self.progressed = time.monotonic()

    def leave(self, end: float) -> None:
        """Sends the request Leave on a new connection, and blocks until its reply or the monotonic time `end`."""
        self.begin(b"Leave\n\n\n\n\n")
        self._socket.send(self._unsent, socket.MSG_NOSIGNAL)
        while len(self._received) <= _GREETING_BYTES and (left_s := end - time.monotonic()) > 0:
            self._socket.settimeout(left_s)
            if not (part := self._socket.recv(_RECEIVED_BYTES_MAX)):
                return
            self._received += part

    def _check_process(self) -> None:
        if self._process != forks.check():
            raise OSError("the connection to the agent belongs to the parent process")

    def __del__(self) -> None:
        if hasattr(self, "_socket"):
            self._socket.close()
