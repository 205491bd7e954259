"""Keeps forks apart from calls whose mutexes or pipes a child must not inherit. No wait is longer than 2 s."""

import contextlib
import os
import threading
import time
from _queue import Empty, SimpleQueue
from collections.abc import Callable
from typing import Any, TypeVar

from . import forks

T = TypeVar("T")
_FORK_WAITS_S = 1


def _pause() -> None:
    """Blocks the thread, because a fork hook must not switch to another green thread."""
    with contextlib.suppress(Empty):
        SimpleQueue().get(timeout=0.001)


class _ForkGate:
    def __init__(self) -> None:
        self.after_fork()

    def after_fork(self) -> None:
        self._calls: set[tuple[int, object]] = set()  # with their threads
        self._closed_until = 0.0

    def run(self, function: Callable[..., T], *arguments: Any, **options: Any) -> T:
        call = threading.get_native_id(), object()
        try:
            self._calls.add(call)
            while time.monotonic() < self._closed_until:
                self._calls.discard(call)
                _pause()
                self._calls.add(call)
            return function(*arguments, **options)
        finally:
            self._calls.discard(call)

    def close(self) -> None:
        deadline, own = time.monotonic() + _FORK_WAITS_S, threading.get_native_id()
        self._closed_until = deadline + _FORK_WAITS_S
        while any(thread != own for thread, _ in list(self._calls)) and time.monotonic() < deadline:
            _pause()

    def open(self) -> None:
        self._closed_until = 0


fork_gate = _ForkGate()
forks.watchers.add(fork_gate)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=fork_gate.close, after_in_parent=fork_gate.open)
