"""Answers the reads of buckets from memory, with the agent and the tickets of the SDK cache."""

import asyncio
import contextlib
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ..caching import forks
from ..caching.board import library
from ..caching.connection import ANSWER, FAILED, Reply
from ..caching.results import Result
from ..caching.routes import Binding
from ..caching.settings import Settings
from ..caching.statistics import Counters, Statistics
from ..caching.waiting import Asyncio, Blocking, let_green_threads_run, run_now
from ..program import StartError
from .cluster import ClusterMark
from .connection import Connection
from .errors import Error, ValidationError
from .retries import Local, Steps, call
from .tasks import Task
from .wire import messages

# A hit never suspends, so a task or a green thread that only has hits lets the others run this often.
_TURN_S = 0.001
_VALUE_BYTES = 200  # of Python's objects around one value
_BLOCKING = Blocking()
_fork_mark, _monotonic = forks.mark, time.monotonic
# While the binding holds, the credentials may use the results of the scope until the time. A hit unpacks a plain tuple
# faster than a named one.
_Grant = tuple[Binding | None, object, int, float]


@dataclass(slots=True)
class BucketReads:
    """The counts of one bucket. A hit adds only here, and the client's total is derived."""

    bucket: str
    hits: int = 0
    others: int = 0


class _Confirmation(Task):
    def __init__(self, connection: Connection, bucket: str) -> None:
        super().__init__(connection)
        self._request = messages.OpenBucketRequest(bucket=bucket, must_exist=True)

    def work(self) -> Steps[None]:
        try:
            yield from call(self.connection, "OpenBucket", self._request, timeout_s=5, attempt_s=2)
        except Error:
            pass

    def must_finish(self) -> bool:
        return False


class BucketCache:
    """The cache of one client. A read is a method of the service, with a bucket and its keys or prefix. Thread-safe."""

    def __init__(self, connection: Connection, bytes_max: int, agent: str | None) -> None:
        try:
            settings = Settings.checked(connection.addresses, bytes_max, connection.folder, agent, False, False,
                                        connection.given_name)
        except ValueError as error:
            raise ValidationError(str(error).replace("bytes_max", "cache_bytes")) from None
        # It loads now, because a child would hang if a read imported it during a fork. The first read reports an error.
        with contextlib.suppress(StartError, OSError, ImportError):
            library()
        self._connection, self._credentials = connection, connection.credentials
        self._cluster = connection.cluster = ClusterMark(settings)
        self._results, self._counters = self._cluster.store.results, Counters(self._cluster.store.warnings)
        self._grant: _Grant = None, None, 0, 0
        self._failure = Reply(FAILED)
        self._reads: dict[str, BucketReads] = {}
        self._asyncio: tuple[object, Blocking] = None, _BLOCKING
        self._next_turn = 0.0
        self.owes_turn = False  # to the event loop of asyncio
        forks.watchers.add(self)

    def after_fork(self) -> None:
        for reads in self._reads.values():
            reads.hits = reads.others = 0

    def reads_of(self, bucket: str) -> BucketReads:
        return self._reads.setdefault(bucket, BucketReads(bucket))

    def find(self, method: str, reads: BucketReads, subject: object) -> Result | None:
        """Returns a result that is current, and counts its hit."""
        if (now := _monotonic()) >= self._next_turn:
            let_green_threads_run()
            self._next_turn, self.owes_turn = (now := _monotonic()) + _TURN_S, True
        if not _fork_mark[0]:
            forks.check()
        binding, credentials, scope, until = self._grant
        if now >= until or binding is not self._cluster.binding or binding is None:
            return None
        if now >= binding.due and not self._holds(binding, reads.bucket, now):
            return None
        if self._credentials and self._credentials() != credentials:
            return None
        kept = self._results.find((scope, method, (reads.bucket, subject)))
        if kept is None or not kept.is_current() or self._connection.is_closed:
            return None
        kept.is_used = True
        reads.hits += 1
        return kept

    def _holds(self, binding: Binding, bucket: str, now: float) -> bool:
        return binding.holds(now, lambda _: _Confirmation(self._connection, bucket).start())

    def fetch(self, method: str, subject: object, request: Any, convert: Callable[[bytes], Any]) -> Steps[Any]:
        """Returns a function that copies the agent's converted answer, or None if a server must answer."""
        self._connection.check_open()
        self._reads[request.bucket].others += 1
        binding, began = self._cluster.binding, _monotonic()
        if not binding or not self._holds(binding, request.bucket, began):
            return self.bypass("starting")
        credentials = self._credentials and self._credentials()
        lines = "\n".join((f"kv.{method}", binding.label, *self._connection.keys(credentials), ""))
        assert binding.link
        text, link = lines.encode() + request.SerializeToString(), binding.link
        patience_s = min(binding.patience_s(), self._connection.timeout_s / 3)
        reply = yield Local(lambda: run_now(link.ask(text, _BLOCKING, patience_s)),
                            lambda: link.ask(text, self._waiting(), patience_s))
        if reply.kind == FAILED and reply is not self._failure:
            self._failure = reply
            self._counters.fail(reply.body.decode(errors="replace"))
        if reply.kind != ANSWER:
            return self.bypass(reply.reason, reply.advice)
        self._grant = binding, credentials, reply.scope, began + reply.scope_ms / 1000
        value, key = convert(reply.body), (request.bucket, subject)
        is_single = not isinstance(value, (list, dict))
        copy = (lambda: value) if is_single else value.copy
        reason = "invalidated" if self._results.find((reply.scope, method, key)) else "first_read"
        if reply.ticket:
            size = len(text) + len(reply.body) + _VALUE_BYTES * (1 if is_single else len(value))
            reason = self._results.keep_copier(method, key, copy, size, reply) or reason
        self._counters.count(reply.reason or reason, reply.advice, is_miss=True)
        return copy

    def bypass(self, reason: str, advice: str = "") -> None:
        self._counters.count(reason, advice, is_miss=False)

    def _waiting(self) -> Blocking:
        loop, waiting = self._asyncio
        if loop is not asyncio.get_running_loop():
            self._asyncio = asyncio.get_running_loop(), (waiting := Asyncio())
        return waiting

    def statistics(self) -> Statistics:
        forks.check()
        counts, binding = self._counters, self._cluster.binding
        pid = binding.link.pid if binding and binding.link else None
        buckets = {reads.bucket: (reads.hits, reads.others) for reads in list(self._reads.values())}
        return Statistics(sum(hits for hits, _ in buckets.values()), counts.misses, counts.bypassed, counts.failures,
                          len(self._results), self._results.size, pid, counts.last_failure, dict(counts.reasons),
                          service=self._connection.name, buckets=buckets)
