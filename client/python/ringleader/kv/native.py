"""Threads and waits that work with gevent and eventlet, in signal handlers, and after KeyboardInterrupt.

No thread of the program ever holds a mutex that the client's thread needs. An exception or a signal handler may
therefore interrupt a call at any point.
"""

import _socket
import asyncio
import contextlib
import functools
import importlib
import socket
import sys
import time
from _queue import Empty, SimpleQueue
from collections.abc import Callable
from typing import Any

# On macOS, CLOCK_MONOTONIC counts sleep, and time.monotonic() does not.
_CLOCK = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))
# Returns the seconds of a clock that also runs while the machine sleeps, where the system has one.
now: Callable[[], float] = time.monotonic
if _CLOCK is not None:
    now = functools.partial(time.clock_gettime, _CLOCK)


def original(module: str, name: str) -> Any:
    """Returns an attribute as it was before any monkey-patching, or None if the system lacks it."""
    with contextlib.suppress(AttributeError):
        if (gevent := sys.modules.get("gevent.monkey")) and gevent.is_module_patched(module):
            return gevent.get_original(module, name)
        if eventlet := sys.modules.get("eventlet.patcher"):
            return getattr(eventlet.original(module), name)
        return getattr(importlib.import_module(module), name)
    return None


def start_thread(function: Callable[[], object]) -> None:
    """Starts a thread of the operating system, for which the program's exit does not wait."""
    original("_thread", "start_new_thread")(function, ())


def gevent_hub() -> Any:
    """Returns the hub of this thread if gevent has patched the sockets, and otherwise None."""
    return sys.modules["gevent"].get_hub() if socket.socket.__module__.startswith("gevent") else None


def _must_yield() -> bool:
    """Returns whether the caller is a green thread. A signal handler may run in the hub, which cannot yield."""
    if hub := gevent_hub():
        return sys.modules["gevent"].getcurrent() is not hub
    if socket.socket.__module__.startswith("eventlet"):
        return sys.modules["greenlet"].getcurrent() is not sys.modules["eventlet.hubs"].get_hub().greenlet
    return False


def call_on(loop: asyncio.AbstractEventLoop, function: Any, *arguments: object) -> None:
    """Runs a function on the loop from any thread, unless the loop has been closed."""
    with contextlib.suppress(RuntimeError):
        loop.call_soon_threadsafe(function, *arguments)


class _ThreadSleeper:
    def __init__(self) -> None:
        self._queue: SimpleQueue[None] = SimpleQueue()

    def wake(self) -> None:
        self._queue.put(None)

    def sleep(self, timeout_s: float | None) -> None:
        try:
            self._queue.get(timeout=timeout_s)
        except Empty:
            pass


class _GreenSleeper:
    """Only a socket wakes the green threads of every library from another thread."""

    def __init__(self) -> None:
        self._reading, writing = socket.socketpair()
        self._writing = _socket.socket(fileno=writing.detach())

    def wake(self) -> None:
        with contextlib.suppress(OSError):
            self._writing.send(b"!")

    def sleep(self, timeout_s: float | None) -> None:
        self._reading.settimeout(timeout_s)
        try:
            self._reading.recv(4096)
        except TimeoutError as error:
            if error.args != ("timed out",):  # A signal handler of the application has raised it.
                raise

    def __del__(self) -> None:
        if hasattr(self, "_writing"):
            self._reading.close()
            self._writing.close()


class Bell:
    """Wakes the threads and the asyncio tasks that wait for a condition. Ring it after each change."""

    def __init__(self) -> None:
        self._wakers: set[Callable[[], None]] = set()

    def ring(self) -> None:
        for wake in list(self._wakers):
            wake()

    def wait(self, is_ready: Callable[[], object], timeout_s: float | None) -> bool:
        """Returns False after the timeout."""
        deadline = None if timeout_s is None else time.monotonic() + timeout_s
        sleeper: _GreenSleeper | _ThreadSleeper = _GreenSleeper() if _must_yield() else _ThreadSleeper()
        try:
            self._wakers.add(sleeper.wake)
            while not is_ready():
                left_s = None if deadline is None else deadline - time.monotonic()
                if left_s is not None and left_s <= 0:
                    return False
                sleeper.sleep(left_s)
            return True
        finally:
            self._wakers.discard(sleeper.wake)

    async def wait_async(self, is_ready: Callable[[], object], timeout_s: float | None) -> bool:
        loop, rung, is_late = asyncio.get_running_loop(), asyncio.Event(), timeout_s is not None and timeout_s <= 0

        def give_up() -> None:
            nonlocal is_late
            is_late = True
            rung.set()

        wake = functools.partial(call_on, loop, rung.set)
        timer = None if timeout_s is None else loop.call_later(timeout_s, give_up)
        try:
            self._wakers.add(wake)
            while not is_ready():
                if is_late:
                    return False
                await rung.wait()
                rung.clear()
            return True
        finally:
            self._wakers.discard(wake)
            if timer:
                timer.cancel()
