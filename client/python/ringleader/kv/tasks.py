"""The background work of watches, locks and kept keys, which runs as steps on the loop (see `retries`)."""

import atexit
import collections
import functools
import inspect
import math
import sys
import threading
from collections.abc import Callable
from typing import Any, TypeVar

from ..caching import forks
from .attempts import Attempt, Send
from .connection import Connection
from .loop import Loop, Timer, log, own_loop
from .native import Bell, gevent_hub, now
from .retries import Pause, Steps

Callback = TypeVar("Callback")
_SILENCE_MAX_S = 5
# It lets a release leave one unresponsive server. The locks of an unreachable cluster end with their terms.
_EXIT_WAITS_S = 5
_running: set["Task"] = set()
_finished = Bell()
_hooked_processes: set[int] = set()


class Task:
    """Work on the loop, until it ends or is stopped. It belongs to the process that has made it.

    Only the loop changes its state, apart from `is_stopped`, and rings `bell` afterwards.
    """

    def __init__(self, connection: Connection) -> None:
        self.connection, self.bell = connection, Bell()
        self.is_stopped = self.is_finished = False
        self._process, self._loop, self._hub = forks.check(), own_loop(), gevent_hub()
        self._steps: Steps[None] | None = None
        self._pause: Timer | None = None  # these two end at a stop
        self._stream: Attempt | None = None
        self._callbacks: collections.deque[Callable[[], object]] = collections.deque()

    def is_inherited(self) -> bool:
        return forks.check() != self._process

    def work(self) -> Steps[None]:
        raise NotImplementedError

    def must_finish(self) -> bool:
        """Returns whether the end of the client or of the program waits for this task."""
        return True

    def start(self) -> None:
        self.connection.check_open()
        _end_with_worker(self._process)
        _running.add(self)
        self._loop.post(self._begin)
        if self.connection.is_closed:  # Another thread has just closed the client.
            self.stop()

    def stop(self) -> None:
        """Asks the task to end. Any thread may call it, also the collector and a signal handler."""
        if not self.is_inherited():
            self.is_stopped = True
            self._loop.post(self._interrupt)

    def wake(self) -> None:
        """Ends the task's `sleep_until` early. Any thread may call it."""
        self._loop.post(self._end_pause)

    def _begin(self) -> None:
        if not self.is_finished:
            self._steps = self.work()
            self._advance(lambda: None)

    def _interrupt(self) -> None:
        self.bell.ring()
        if self._steps is None:
            self._finish()
        elif self._stream:
            self._stream.cancel()
        else:
            self._end_pause()

    def _end_pause(self) -> None:
        if self._pause:
            Loop.cancel(self._pause)
            self._advance(lambda: None)

    def _advance(self, outcome: Callable[[], object]) -> None:
        """Resumes the steps with the result or the error of the last one."""
        assert self._steps
        self._pause = self._stream = None
        try:
            try:
                result = outcome()
            except Exception as error:
                step = self._steps.throw(error)
            else:
                step = self._steps.send(result)
        except StopIteration:
            return self._finish()
        except Exception:
            self._finish()
            raise
        if isinstance(step, Send):
            self._send(step)
        elif isinstance(step, Pause):
            self._pause = self._loop.call_at(step.until, lambda: self._advance(lambda: None))
        else:
            assert isinstance(step, (int, float))
            self._loop.call_at(now() + step, lambda: self._advance(lambda: None))

    def _send(self, step: Send) -> None:
        try:
            attempt = Attempt(self._loop, step, lambda ended: self._advance(ended.result))
        except Exception as error:
            return self._advance(functools.partial(_raise, error))
        self._stream = attempt if step.on_message else None
        attempt.start()

    def _finish(self) -> None:
        self.is_finished = True
        _running.discard(self)
        self.bell.ring()
        _finished.ring()

    def sleep_until(self, moment: float) -> Steps[bool]:
        """Returns False as soon as the task is stopped."""
        if not self.is_stopped and moment > now():
            yield Pause(moment)
        return not self.is_stopped

    def back_off(self, failures: int) -> Steps[bool]:
        return self.sleep_until(now() + self.connection.pause_s(failures))

    def stream(self, method: str, request: Any, on_message: Callable[[Any], object]) -> Send:
        """Returns the step of a stream, which ends with UnavailableError after silence or a stop."""
        return Send(self.connection, method, request, _SILENCE_MAX_S, math.inf, on_message)

    def notify(self, callback: Callable[..., object] | None, *arguments: object) -> None:
        """Runs a callback of the program, which may block, after the earlier ones of this task."""
        if callback:
            self._callbacks.append(functools.partial(callback, *arguments))
            if len(self._callbacks) == 1:
                self._start_callback()

    def _start_callback(self) -> None:
        if self._hub and self._hub.loop:
            self._hub.loop.run_callback_threadsafe(sys.modules["gevent"].spawn, self._run_callback)
        else:
            self._loop.run_aside(self._run_callback)

    def _run_callback(self) -> None:
        try:
            self._callbacks[0]()
        except Exception:
            log.exception("a callback of a watch, a lock or a kept key has failed")
        finally:
            self._loop.post(self._end_callback)

    def _end_callback(self) -> None:
        self._callbacks.popleft()
        if self._callbacks:
            self._start_callback()


def _raise(error: Exception) -> None:
    raise error


def plain_callback(callback: Callback) -> Callback:
    if inspect.iscoroutinefunction(callback):
        raise TypeError("the blocking client cannot run a coroutine as a callback; use ringleader.aio")
    return callback


def stop_tasks(connection: Connection | None = None) -> tuple[Bell, Callable[[], bool]]:
    """Returns the condition that they have finished, with its bell."""
    tasks = [task for task in list(_running) if connection in (None, task.connection) and not task.is_inherited()]
    for task in tasks:
        task.stop()
    awaited = [task for task in tasks if task.must_finish()]
    return _finished, lambda: all(task.is_finished for task in awaited)


@atexit.register
def _end_in_order() -> None:
    bell, have_finished = stop_tasks()
    if not have_finished() and not bell.wait(have_finished, _EXIT_WAITS_S):
        log.warning("the cluster has not confirmed the release of a lock or a kept key, which then ends with its term")


def _end_after_threads() -> None:
    """The worker's other threads may still work under its locks."""
    def others() -> list[threading.Thread]:
        own = threading.main_thread(), threading.current_thread()
        return [thread for thread in threading.enumerate() if not thread.daemon and thread not in own]

    def end() -> None:
        while threads := others():
            threads[0].join()
        _end_in_order()

    if others():
        threading.Thread(target=end, name="ringleader exit", daemon=False).start()
    else:
        _end_in_order()


def _end_with_worker(process: int) -> None:
    """A worker of multiprocessing may end without the handlers of atexit."""
    util = sys.modules.get("multiprocessing.util")
    if util and process not in _hooked_processes and sys.modules["multiprocessing.process"].parent_process():
        _hooked_processes.add(process)
        util.Finalize(None, _end_after_threads, exitpriority=-100)
