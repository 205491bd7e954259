"""The one thread of a process that serves the sockets, the watches, the locks and the kept keys of all clients.

It is a thread of the operating system also under gevent, so a busy green thread delays no renewal. Other threads use
only `post` and `new_call_id`. A forked child closes its copies of the sockets, and starts a loop of its own.
"""

import _socket
import collections
import contextlib
import heapq
import itertools
import logging
import os
import socket
import time
from collections.abc import Callable
from typing import Any, Protocol

from ..caching import forks
from .native import now, original, start_thread

log = logging.getLogger("ringleader")
Job = Callable[[], object]
Timer = list[Any]  # the time, a serial number, and the job or None
_READABLE, _WRITABLE = 1, 4  # as in poll()
_WAIT_MAX_S = 1  # A wait does not count the machine's sleep.
_WORKER_PATIENCE_S = 0.02


class Watcher(Protocol):
    def on_ready(self) -> None:
        """Runs when the socket may be readable or writable."""


class Loop:
    def __init__(self) -> None:
        self._posted: collections.deque[Job] = collections.deque()
        self._soon: collections.deque[Job] = collections.deque()
        self._turn, self._woken_turn = 0, -1
        self._id_prefix, self._ids = os.urandom(12).hex(), itertools.count()
        self._timers: list[Timer] = []
        self._serials = itertools.count()
        self._sockets: dict[int, tuple[_socket.socket, Watcher, bool]] = {}
        self._slow_jobs: collections.deque[Job] = collections.deque()
        self._is_adding_workers = False
        self._poll = (original("select", "poll") or (lambda: None))()
        self._select = original("select", "select")
        pair: Any = getattr(_socket, "socketpair", socket.socketpair)()
        self._woken, self._waking = pair
        self._woken.setblocking(False)
        self._waking.setblocking(False)
        self.watch(self._woken, self, writes=False)
        self.is_over = False

    def post(self, job: Job) -> None:
        """Runs the job on the loop, unless the loop is that of the parent process."""
        self._posted.append(job)
        # A system call lets the other thread take Python's lock, so only the first job of a turn makes one. An
        # interruption before the assignment costs one more.
        if (turn := self._turn) != self._woken_turn:
            forks.check()  # A child must not wake its parent.
            try:
                self._waking.send(b"!")
            except OSError:  # It has enough to wake it.
                pass
            self._woken_turn = turn

    def soon(self, job: Job) -> None:
        """Runs the job at the end of this turn, so that it handles all that the turn has gathered."""
        self._soon.append(job)

    def new_call_id(self) -> str:
        """Returns a unique id without a system call. The time separates the copies of a virtual machine's snapshot."""
        return f"{self._id_prefix}{time.time_ns():x}{next(self._ids):x}"

    def call_at(self, moment: float, job: Job) -> Timer:
        heapq.heappush(self._timers, timer := [moment, next(self._serials), job])
        return timer

    @staticmethod
    def cancel(timer: Timer | None) -> None:
        if timer:
            timer[2] = None

    def watch(self, peer: _socket.socket, watcher: Watcher, writes: bool) -> None:
        self._sockets[peer.fileno()] = peer, watcher, writes
        if self._poll:
            self._poll.register(peer.fileno(), _READABLE | _WRITABLE * writes)

    def close_socket(self, peer: _socket.socket) -> None:
        if self._sockets.pop(peer.fileno(), None) and self._poll:
            self._poll.unregister(peer.fileno())
        peer.close()

    def run_aside(self, job: Job) -> None:
        """Runs a job that may block on another thread. Threads are added while jobs wait, and end when none does."""
        self._slow_jobs.append(job)
        if not self._is_adding_workers:
            self._add_worker()

    def _add_worker(self) -> None:
        self._is_adding_workers = bool(self._slow_jobs)
        if self._is_adding_workers:
            self.call_at(now() + _WORKER_PATIENCE_S, self._add_worker)
            try:
                start_thread(self._work)
            except RuntimeError:  # Python starts no thread during its exit.
                self._work()

    def _work(self) -> None:
        with contextlib.suppress(IndexError):
            while not self.is_over:
                _run(self._slow_jobs.popleft())

    def on_ready(self) -> None:
        try:
            self._woken.recv(4096)
        except OSError:
            pass

    def _ready(self, timeout_s: float | None) -> list[int]:
        if self._poll:
            return [number for number, _ in self._poll.poll(None if timeout_s is None else timeout_s * 1000)]
        writing = [number for number, (_, _, writes) in self._sockets.items() if writes]
        return list(itertools.chain(*self._select(list(self._sockets), writing, writing, timeout_s)))

    def run(self) -> None:
        timers = self._timers
        while not self.is_over:
            self._turn += 1  # It precedes the look at `_posted`, so a later job wakes the poll.
            while timers and timers[0][2] is None:
                heapq.heappop(timers)
            timeout_s = min(max(0, timers[0][0] - now()), _WAIT_MAX_S) if timers else None
            # Timers count only up to this moment, so a pause of this process is not blamed on a server.
            polled_at = now()
            for number in self._ready(0 if self._posted else timeout_s):
                if number in self._sockets:
                    _run(self._sockets[number][1].on_ready)
            for _ in range(len(self._posted)):
                _run(self._posted.popleft())
            while timers and timers[0][0] <= polled_at:
                _run(heapq.heappop(timers)[2])
            while self._soon:
                _run(self._soon.popleft())

    def abandon(self) -> None:
        """Closes the sockets without a word to the peers, which may still talk to the parent process."""
        self.is_over = True
        for peer in [self._waking, *(peer for peer, _, _ in self._sockets.values())]:
            with contextlib.suppress(OSError):
                peer.close()


def _run(job: Job | None) -> None:
    try:
        if job:
            job()
    except Exception:
        log.exception("a callback of a watch, a lock or a kept key, or the client itself, has failed")


class _Loops:
    """The loops of the ancestors stay here, because the collector would otherwise resume their tasks."""

    def __init__(self) -> None:
        self.by_process: dict[int, Loop] = {}

    def after_fork(self) -> None:
        for loop in self.by_process.values():
            if not loop.is_over:
                loop.abandon()


_loops = _Loops()
forks.watchers.add(_loops)


def own_loop() -> Loop:
    """Returns the loop of this process. It starts before it is published, so an interruption leaves no dead one."""
    process = forks.check()
    if process not in _loops.by_process:
        start_thread((fresh := Loop()).run)
        if _loops.by_process.setdefault(process, fresh) is not fresh:
            fresh.post(fresh.abandon)
    return _loops.by_process[process]
