"""The two ways to wait. The rest of the package is written once, as coroutines.

With `Blocking`, such a coroutine never suspends, and `run_now` executes it without an event loop.
"""

import contextlib
import inspect
import socket
import sys
import threading
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

TIMEOUT_S = 1.0
_ASYNCIO_REQUESTS_MAX = 32  # Each takes a socket.
Value = TypeVar("Value")


class NotReady(Exception):
    """The socket has not become ready in time."""


def let_green_threads_run() -> None:
    """Yields to gevent or eventlet if one has patched the sockets, as a plain call would."""
    library = socket.socket.__module__.partition(".")[0]
    if library in ("gevent", "eventlet"):
        sys.modules[library].sleep(1e-9)  # With 0, gevent would not poll its sockets and timers.


def run_now(coroutine: Coroutine[Any, Any, Value]) -> Value:
    try:
        coroutine.send(None)
    except StopIteration as end:
        value: Value = end.value
        return value
    coroutine.close()
    raise RuntimeError("a synchronous client has awaited something")


class Blocking:
    """It uses only the socket's own timeout, which gevent and eventlet understand too."""

    is_asyncio = False
    turn: Any = contextlib.nullcontext()

    def start(self, coroutine: Coroutine[Any, Any, None]) -> None:
        """Runs the coroutine in the background, unless the system has no further thread."""
        try:
            threading.Thread(target=run_now, args=(coroutine,), name="ringleader-label", daemon=True).start()
        except RuntimeError:
            coroutine.close()

    async def result_of(self, value: Any) -> Any:
        """Takes what a function of the SDK has returned."""
        return value

    async def attempt(self, peer: socket.socket, call: Callable[[], Value], timeout_s: float,
                      writes: bool = False) -> Value:
        """Calls a function of the socket when the socket is ready."""
        if peer.gettimeout() != timeout_s:
            peer.settimeout(timeout_s)
        try:
            return call()
        except BlockingIOError:
            raise NotReady from None
        except TimeoutError as error:
            if error.args != ("timed out",):  # A signal handler of the application has raised it.
                raise
            raise NotReady from None


class Asyncio(Blocking):
    is_asyncio = True

    def __init__(self) -> None:
        import asyncio  # It takes long to import, and most programs do not need it.

        self._running_loop, self.sleep = asyncio.get_running_loop, asyncio.sleep
        self.turn = asyncio.Semaphore(_ASYNCIO_REQUESTS_MAX)
        self._tasks: set[Any] = set()  # The loop holds only weak references.

    def start(self, coroutine: Coroutine[Any, Any, None]) -> None:
        task = self._running_loop().create_task(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def result_of(self, value: Any) -> Any:
        return await value if inspect.isawaitable(value) else value

    async def attempt(self, peer: socket.socket, call: Callable[[], Value], timeout_s: float,
                      writes: bool = False) -> Value:
        if peer.gettimeout():
            peer.setblocking(False)
        is_late = not timeout_s
        while True:
            try:
                return call()
            except BlockingIOError:
                # The timeout counts only after one more attempt, so that a blocked loop is not blamed on the agent.
                if is_late:
                    raise NotReady from None
            is_late = await self._await_ready(peer.fileno(), timeout_s, writes)

    async def _await_ready(self, descriptor: int, timeout_s: float, writes: bool) -> bool:
        """Returns True after a timeout."""
        loop = self._running_loop()
        ready = loop.create_future()

        def wake(is_late: bool) -> None:
            if not ready.done():
                ready.set_result(is_late)

        (loop.add_writer if writes else loop.add_reader)(descriptor, wake, False)
        timer = loop.call_later(timeout_s, wake, True)
        try:
            return bool(await ready)
        finally:
            timer.cancel()
            (loop.remove_writer if writes else loop.remove_reader)(descriptor)
