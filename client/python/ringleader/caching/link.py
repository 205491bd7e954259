"""Keeps a pool of connections to one agent, and backs off while the agent fails."""

import contextlib
import threading
import time
import weakref

from ..program import StartError
from . import forks, leaving
from .board import library
from .connection import DECLINED, FAILED, REQUEST_BYTES_MAX, Connection, Reply
from .launcher import Launcher
from .waiting import TIMEOUT_S, Blocking, NotReady

_PAUSE_MIN_S = 0.5
_PAUSE_MAX_S = 16.0
_START_S_MAX = 30
_IDLE_MAX = 64
_SLOW = Reply(DECLINED, "agent_slow")

_links: "weakref.WeakValueDictionary[tuple[str, str], Link]" = weakref.WeakValueDictionary()


def link_to(launcher: Launcher, cluster: str) -> "Link":
    """Returns the process's link. Each cluster has its own, because a named agent fails for all clusters but one."""
    key = cluster, launcher.name
    return _links.get(key) or _links.setdefault(key, Link(launcher))


class Link:
    """It has no thread, which a fork would lose. Instead, each read advances the agent's start. Thread-safe."""

    def __init__(self, launcher: Launcher) -> None:
        self.pid: int | None = None  # of an agent that has greeted and not failed since
        self._idle: list[Connection] = []
        self._overdue: list[Connection] = []  # with open requests whose reads have stopped waiting
        self._pause_s, self._paused_until = _PAUSE_MIN_S, 0.0
        self._failure = Reply(FAILED)
        self._lock = threading.Lock()  # guards the next three
        self._launcher = launcher
        self._ungreeted: Connection | None = None
        self._ungreeted_since = 0.0
        forks.watchers.add(self)

    def after_fork(self) -> None:
        self._lock, self._idle, self._overdue, self._ungreeted = threading.Lock(), [], [], None
        self._launcher.release()

    def __del__(self) -> None:
        self._launcher.release()

    async def ask(self, request: bytes, waiting: Blocking, patience_s: float) -> Reply:
        """Returns the agent's reply, which is the same failed one throughout a backoff.

        If the patience ends or the read is canceled, its request stays open, and other reads avoid the agent until it
        has answered or failed.
        """
        forks.check()
        if len(request) > REQUEST_BYTES_MAX:
            return Reply(DECLINED, "too_large")
        async with waiting.turn:
            if time.monotonic() < self._paused_until:
                return self._failure
            try:
                return await self._poll_overdue(waiting) or await self._exchange(request, waiting, patience_s)
            except TimeoutError:  # A signal handler of the application has raised it.
                raise
            except ConnectionError:
                return self._fail("the agent has ended")
            except (OSError, ImportError, StartError) as error:
                return self._fail(str(error))

    async def _poll_overdue(self, waiting: Blocking) -> Reply | None:
        """Discards late replies without waiting. Returns a reply if the agent must still be avoided."""
        while self._overdue:
            try:
                connection = self._overdue.pop()
            except IndexError:  # Another thread has taken it.
                break
            now = time.monotonic()
            reply = await self._finish(connection, waiting, 0)
            if reply is _SLOW and now - connection.progressed > TIMEOUT_S:
                raise OSError(f"the agent did not answer within {TIMEOUT_S:g} s")
            if reply is _SLOW or reply.kind == FAILED:
                return reply
        return None

    async def _exchange(self, request: bytes, waiting: Blocking, patience_s: float) -> Reply:
        if (connection := self._take_connection(waiting)) is None:
            return Reply(DECLINED, "starting")
        connection.begin(request)
        return await self._finish(connection, waiting, min(patience_s, TIMEOUT_S))

    async def _finish(self, connection: Connection, waiting: Blocking, timeout_s: float) -> Reply:
        try:
            reply = await connection.finish(waiting, timeout_s)
        except BaseException as error:
            # A cancellation may have any type. After an error of the socket, `_fail` drops the connection.
            self._overdue.append(connection)
            if isinstance(error, NotReady):
                return _SLOW
            raise
        self.pid = connection.pid
        # The agent's last connection must stay open, or an agent that cannot serve would end and start again.
        if len(self._idle) < _IDLE_MAX:
            self._idle.append(connection)
        if reply.kind == FAILED:
            return self._pause(reply.body.decode(errors="replace"))
        self._pause_s = _PAUSE_MIN_S
        return reply

    def _fail(self, cause: str) -> Reply:
        self.pid, self._idle, self._overdue = None, [], []
        return self._pause(cause)

    def _pause(self, cause: str) -> Reply:
        if time.monotonic() >= self._paused_until:
            self._failure = Reply(FAILED, "agent_failed", body=cause.encode(errors="replace"))
            self._paused_until = time.monotonic() + self._pause_s
            self._pause_s = min(2 * self._pause_s, _PAUSE_MAX_S)
        return self._failure

    def _take_connection(self, waiting: Blocking) -> Connection | None:
        with contextlib.suppress(IndexError):
            return self._idle.pop()
        if self.pid is not None:
            with contextlib.suppress(ConnectionRefusedError):
                return Connection(self._launcher.name)
            self.pid = None
        if not (lock := self._lock).acquire(blocking=False):
            return None
        try:
            return self._advance_start(may_block=not waiting.is_asyncio)
        finally:
            lock.release()

    def _advance_start(self, may_block: bool) -> Connection | None:
        """No read waits for an agent that may be stopped."""
        library()
        connection, self._ungreeted = self._ungreeted, None
        if connection is None:
            try:
                connection, self._ungreeted_since = Connection(self._launcher.name), time.monotonic()
            except ConnectionRefusedError:
                self._launcher.ensure_started(may_block)
                return None
        try:
            connection.take_greeting()
        except ConnectionResetError:
            return None
        except BlockingIOError:
            self._ungreeted = connection
            if time.monotonic() - self._ungreeted_since > _START_S_MAX:
                raise OSError("the agent accepts no connection; check whether it is stopped") from None
            return None
        self.pid, self._launcher.starts = connection.pid, 0
        leaving.agents.add(self._launcher.name)
        return connection
