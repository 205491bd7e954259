"""Hands ended attempts from the client's thread to an event loop of asyncio."""

import asyncio

from .attempts import GRACE_S, Attempt
from .loop import Loop
from .native import call_on


class Mailbox:
    """Wakes its event loop once for all attempts that end together, and has one timer for all that wait."""

    def __init__(self, loop: Loop, event_loop: asyncio.AbstractEventLoop) -> None:
        self.loop, self.event_loop = loop, event_loop
        self._ended: list[Attempt] = []  # Only `loop` uses it, and only `event_loop` the other two.
        self._waiting: dict[Attempt, asyncio.Future[None]] = {}
        self._has_timer = False

    def start(self, attempt: Attempt) -> "asyncio.Future[None]":
        """Returns a future that is done when the attempt has ended, or when its caller's patience has."""
        future = self._waiting[attempt] = self.event_loop.create_future()
        self.loop.post(attempt.start)
        if not self._has_timer:
            self.event_loop.call_later(GRACE_S, self._wake_overdue)
            self._has_timer = True
        return future

    def add(self, attempt: Attempt) -> None:
        if not self._ended:
            self.loop.soon(self._deliver)
        self._ended.append(attempt)

    def _deliver(self) -> None:
        ended, self._ended = self._ended, []
        call_on(self.event_loop, self._wake, ended)

    def _wake(self, attempts: list[Attempt]) -> None:
        for attempt in attempts:
            if (future := self._waiting.pop(attempt, None)) and not future.done():
                future.set_result(None)

    def _wake_overdue(self) -> None:
        overdue = [attempt for attempt in self._waiting if attempt.patience_s() <= 0]
        for attempt in overdue:
            self.loop.post(attempt.cancel)
        self._wake(overdue)
        self._has_timer = bool(self._waiting)
        if self._has_timer:
            self.event_loop.call_later(GRACE_S, self._wake_overdue)
