"""Watches. A thread reads each stream into the newest state, so a slow program never has a backlog."""

import weakref
from collections.abc import Callable
from typing import Any, Generic, TypeVar

from .connection import Connection, InterruptedCallError
from .errors import Error, UnavailableError
from .tasks import Task, notify
from .values import Holder, PrefixState, Snapshot, Value
from .wire import messages

T = TypeVar("T")
# Gets the error when a watch is cut off from the cluster, and None when it is current again.
OnStatus = Callable[[Error | None], object]


def value_of(message: messages.Value) -> Value | None:
    return Value(message.value, message.version) if message.found else None


def _holder_of(message: messages.Holder) -> Holder | None:
    return Holder(message.token, message.value) if message.token else None


class Follower(Task, Generic[T]):
    """Keeps a stream open at some server. A subclass folds its messages into a state, under the condition."""

    def __init__(self, connection: Connection, method: str, request: Any, on_status: OnStatus | None) -> None:
        super().__init__(connection)
        self._method, self._request, self._on_status = method, request, on_status
        self._is_cut_off = False
        self.is_current = False
        self.error: Exception | None = None
        self.wakers: set[Callable[[], None]] = set()  # of asyncio tasks that wait

    def apply(self, message: Any) -> bool:
        """Returns whether the state is complete after the message."""
        raise NotImplementedError

    def has_news(self) -> bool:
        raise NotImplementedError

    def take(self) -> T:
        raise NotImplementedError

    def is_ready(self) -> bool:
        """Returns whether the program's wait is over."""
        return self.is_stopped or self.error is not None or self.has_news()

    def work(self) -> None:
        try:
            self._follow()
        except Exception as error:
            self.error = error
        self.is_current = False
        self._wake()

    def _wake(self) -> None:
        with self.condition:
            if self.is_ready():
                self.condition.notify_all()
                for wake in self.wakers:
                    wake()

    def _follow(self) -> None:
        failures = 0
        while self.back_off(failures):
            try:
                with self.stream(self._method, self._request) as stream:
                    for message in stream:
                        with self.condition:
                            is_complete = self.apply(message)
                        if is_complete:
                            failures = 0
                            self._report(None)
                            self._wake()
            except InterruptedCallError:
                pass
            except UnavailableError as error:
                failures += 1
                # The search for a first server is not an outage until all have failed.
                if self.is_current or self.connection.pause_s(failures):
                    self._report(error)

    def _report(self, error: Error | None) -> None:
        self.is_current = error is None
        if self._is_cut_off == self.is_current:
            self._is_cut_off = not self.is_current
            notify(self._on_status, error)


class StateFollower(Follower[T]):
    """Follows a stream whose messages each have a whole state."""

    def __init__(self, connection: Connection, method: str, request: Any, on_status: OnStatus | None,
                 convert: Callable[[Any], T]) -> None:
        super().__init__(connection, method, request, on_status)
        self._convert = convert
        self._newest = self._delivered = None

    def apply(self, message: Any) -> bool:
        if message.HasField("state"):
            self._newest = message.state
        return message.HasField("state")

    def has_news(self) -> bool:
        return self._newest != self._delivered

    def take(self) -> T:
        self._delivered = self._newest
        return self._convert(self._newest)


class PrefixFollower(Follower[PrefixState]):
    def __init__(self, connection: Connection, bucket: str, prefix: str, on_status: OnStatus | None) -> None:
        request = messages.WatchPrefixRequest(bucket=bucket, prefix=prefix, heartbeats=True)
        super().__init__(connection, "WatchPrefix", request, on_status)
        self._newest = self._delivered = Snapshot({})
        self._changed: set[str] = set()  # the keys in which those two differ
        self._has_state = self._has_delivered = False
        self._partial: dict[str, bytes | None] = {}  # the changes of a state that is not complete yet

    def apply(self, message: messages.WatchPrefixResponse) -> bool:
        if message.reset:
            self._partial = dict.fromkeys(self._newest)
        self._partial.update((entry.key, entry.value) for entry in message.entries)
        self._partial.update(dict.fromkeys(message.deleted))
        if message.more:
            return False
        changes, self._partial = self._partial, {}
        for key, value in changes.items():
            if value == self._delivered.get(key):
                self._changed.discard(key)
            else:
                self._changed.add(key)
        self._newest, self._has_state = self._newest.after(changes), True
        return True

    def has_news(self) -> bool:
        return bool(self._changed) if self._has_delivered else self._has_state

    def take(self) -> PrefixState:
        changed, self._changed = frozenset(self._changed), set()
        self._delivered, self._has_delivered = self._newest, True
        return PrefixState(self._newest, changed)


def follow_key(connection: Connection, bucket: str, key: str, on_status: OnStatus | None) -> Follower[Value | None]:
    request = messages.WatchRequest(bucket=bucket, key=key, heartbeats=True)
    return StateFollower(connection, "Watch", request, on_status, value_of)


def follow_lock(connection: Connection, name: str, table: str, on_status: OnStatus | None) -> Follower[Holder | None]:
    request = messages.WatchLockRequest(lock=messages.LockName(name=name, table=table), heartbeats=True)
    return StateFollower(connection, "WatchLock", request, on_status, _holder_of)


class WatchBase(Generic[T]):
    """Delivers the current state, and then later ones. It may skip states, and always ends on the newest.

    It lasts through outages, until it is closed or nothing refers to it. A permanent error is raised by the iteration.
    """

    def __init__(self, follower: Follower[T]) -> None:
        self._follower = follower
        follower.start()
        weakref.finalize(self, follower.stop)

    def is_current(self) -> bool:
        """Returns False before the first state, while the watch is cut off from the cluster, and after its end."""
        return self._follower.is_current and not self._follower.is_stopped and not self._follower.is_inherited()

    def close(self) -> None:
        """Ends the watch and its iteration. Any thread may call it."""
        self._follower.stop()

    def _own_follower(self) -> Follower[T]:
        if self._follower.is_inherited():
            raise Error("this watch belongs to the parent process; start another one after the fork")
        return self._follower

    def _take(self, end: type[Exception]) -> T:
        """Needs the condition, and a follower that is ready."""
        if self._follower.is_stopped:
            raise end
        if self._follower.error and not self._follower.has_news():
            raise self._follower.error
        return self._follower.take()
