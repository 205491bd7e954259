"""The background threads of watches, locks and kept keys."""

import atexit
import contextlib
import logging
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from typing import Any

from ..caching import forks
from .connection import Attempt, Connection
from .errors import UnavailableError
from .retries import now

log = logging.getLogger("ringleader")
_SILENCE_MAX_S = 5
_running: set["Task"] = set()


class Task:
    """Work on a thread of its own, until it ends or is stopped. It belongs to the process that has started it.

    `condition` guards the state of a subclass too. A forked child never takes it, because a thread of the parent may
    have held it.
    """

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.condition = threading.Condition()
        self.is_stopped = False
        self.ended = new_future()  # the outcome for the program, which may precede the clean-up
        self.finished = new_future()  # after the thread's last call
        self.thread = threading.Thread(target=self._run, name=f"ringleader {type(self).__name__}", daemon=True)
        self._process = forks.check()

    def is_inherited(self) -> bool:
        return forks.check() != self._process

    def work(self) -> None:
        raise NotImplementedError

    def start(self) -> None:
        _running.add(self)
        try:
            self.thread.start()
        except RuntimeError:
            _running.discard(self)
            raise

    def _run(self) -> None:
        try:
            self.work()
        finally:
            _running.discard(self)
            if not self.ended.done():
                self.ended.set_result(None)
            self.finished.set_result(None)

    def stop(self) -> "Future[None]":
        """Asks the task to end, and returns its end."""
        if self.is_inherited():
            ended = new_future()
            ended.set_result(None)
            return ended
        with self.condition:
            self.is_stopped = True
            self.condition.notify_all()
        return self.ended

    def sleep_until(self, moment: float) -> bool:
        """Returns False as soon as the task is stopped."""
        with self.condition:
            while not self.is_stopped and (left_s := moment - now()) > 0:
                self.condition.wait(min(left_s, 1))  # The wait does not count the machine's sleep.
            return not self.is_stopped

    def back_off(self, failures: int) -> bool:
        return self.sleep_until(now() + self.connection.pause_s(failures))

    @contextlib.contextmanager
    def stream(self, method: str, request: Any) -> Iterator[Iterator[Any]]:
        """Yields the messages of one attempt. They end with UnavailableError after silence or a stop."""
        heard_at, is_open = time.monotonic(), True

        def messages() -> Iterator[Any]:
            nonlocal heard_at
            for message in call:
                attempt.answered()
                yield message
                heard_at = time.monotonic()
            raise UnavailableError("the server has ended the stream")

        def cancel_in_time() -> None:
            with self.condition:
                while is_open and not self.is_stopped and (left_s := heard_at + _SILENCE_MAX_S - time.monotonic()) > 0:
                    self.condition.wait(left_s)
                attempt.is_stopped = self.is_stopped
            call.cancel()

        with Attempt(self.connection, method, request) as attempt:
            call = attempt.open_stream()
            try:
                threading.Thread(target=cancel_in_time, name="ringleader silence", daemon=True).start()
                yield messages()
            finally:
                call.cancel()
                with self.condition:
                    is_open = False
                    self.condition.notify_all()


def new_future() -> "Future[None]":
    """Returns a future that the cancellation of an asyncio task does not cancel."""
    future: Future[None] = Future()
    future.set_running_or_notify_cancel()
    return future


def notify(callback: Callable[[Any], object] | None, argument: object) -> None:
    """Runs a callback of the program, whose failure must not end the task."""
    try:
        if callback:
            callback(argument)
    except Exception:
        log.exception("a callback of a watch, a lock or a kept key has failed")


def stop_tasks(connection: Connection | None = None) -> "list[Future[None]]":
    """Returns the ends to wait for. A callback that closes its client cannot wait for its own task."""
    tasks = [task for task in list(_running) if connection in (None, task.connection) and not task.is_inherited()]
    for task in tasks:
        task.stop()
    return [task.finished for task in tasks if task.thread is not threading.current_thread()]


@atexit.register
def _end_in_order() -> None:
    for ended in stop_tasks():
        ended.result()
