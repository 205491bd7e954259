"""Watches. The loop folds each stream into the newest state, so a slow program never has a backlog."""

import weakref
from collections.abc import Callable
from typing import Any, Generic, NamedTuple, TypeVar

from .codecs import Coding, DecodedMap
from .connection import Connection
from .errors import Error, UnavailableError
from .native import original
from .retries import Steps
from .tasks import Task
from .values import Holder, PrefixState, Snapshot, Value
from .wire import messages

T = TypeVar("T")
_CHANGES_MAX = 100_000
# Gets the error when a watch is cut off from the cluster, and None when it is current again.
OnStatus = Callable[[Error | None], object]


def value_of(message: messages.Value) -> Value[bytes] | None:
    return Value.expiring(message.value, message.version, message.expires_at_ms) if message.found else None


def _holder_of(message: messages.Holder) -> Holder | None:
    return Holder(message.token, message.value) if message.token else None


class Follower(Task, Generic[T]):
    """Keeps a stream open at some server. A subclass folds its messages into states that never change."""

    def __init__(self, connection: Connection, method: str, request: Any, on_status: OnStatus | None) -> None:
        super().__init__(connection)
        self._method, self._request, self._on_status = method, request, on_status
        self._is_cut_off = False
        self._failures = 0
        self.is_current = False
        self.error: Exception | None = None

    def apply(self, message: Any) -> bool:
        """Returns whether the state is complete after the message."""
        raise NotImplementedError

    def take(self) -> list[T]:
        """Returns the newest state, unless it equals the last one. One thread of the program calls it at a time."""
        raise NotImplementedError

    def is_full(self) -> bool:
        """Returns whether the stream must end until `await_room` has returned."""
        return False

    def await_room(self) -> Steps[None]:
        raise NotImplementedError

    def work(self) -> Steps[None]:
        try:
            while (yield from self.back_off(self._failures)):
                try:
                    yield self.stream(self._method, self._request, self._take_message)
                    yield from self.await_room()
                except UnavailableError as error:
                    self._failures += 1
                    # The search for a first server is not an outage until all have failed.
                    if not self.is_stopped and (self.is_current or self.connection.pause_s(self._failures)):
                        self._report(error)
        except Exception as error:
            self.error = error
        self.is_current = False

    def _take_message(self, message: Any) -> bool:
        if self.apply(message):
            self._failures = 0
            self._report(None)
            self.bell.ring()
        return self.is_full()

    def _report(self, error: Error | None) -> None:
        self.is_current = error is None
        if self._is_cut_off == self.is_current:
            self._is_cut_off = not self.is_current
            self.notify(self._on_status, error)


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

    def take(self) -> list[T]:
        if (newest := self._newest) == self._delivered:
            return []
        self._delivered = newest
        return [self._convert(newest)]


class _Version(NamedTuple):
    number: int  # 0 before the first state
    values: Snapshot
    # The number of the last change of each key that has changed after version `since`. Later changes may be in it.
    changes: dict[str, int]
    since: int


class PrefixFollower(Follower[PrefixState[Any]]):
    def __init__(self, connection: Connection, bucket: str, coding: Coding, prefix: str,
                 on_status: OnStatus | None) -> None:
        request = messages.WatchPrefixRequest(bucket=bucket, prefix=prefix, heartbeats=True)
        super().__init__(connection, "WatchPrefix", request, on_status)
        self._coding = coding
        self._newest = self._delivered = _Version(0, Snapshot({}), {}, 0)
        self._partial: dict[str, bytes | None] = {}  # the changes of a state that is not complete yet

    def apply(self, message: messages.WatchPrefixResponse) -> bool:
        _, values, changes, since = newest = self._newest
        if message.reset:
            self._partial = dict.fromkeys(values)
        self._partial.update((entry.key, entry.value) for entry in message.entries)
        self._partial.update(dict.fromkeys(message.deleted))
        if message.more or newest.number and not self._partial:
            return not message.more
        partial, self._partial, delivered = self._partial, {}, self._delivered.number
        if delivered > since:
            changes, since = {key: number for key, number in changes.items() if number > delivered}, delivered
        elif len(changes) > _CHANGES_MAX:  # The program then compares all keys.
            changes, since = {}, newest.number
        changes.update(dict.fromkeys(partial, newest.number + 1))
        self._newest = _Version(newest.number + 1, values.after(partial), changes, since)
        return True

    def take(self) -> list[PrefixState[Any]]:
        old, new = self._delivered, self._newest
        if new is old:
            return []
        keys = list(new.changes) if new.since <= old.number else [*old.values, *new.values]
        changed = frozenset(key for key in keys if old.values.get(key) != new.values.get(key))
        self._delivered = new
        values = new.values if self._coding.is_raw else DecodedMap[Any](new.values, self._coding)
        return [PrefixState(values, changed)] if changed or not old.number else []


def follow_key(connection: Connection, bucket: str, coding: Coding, key: str,
               on_status: OnStatus | None) -> Follower[Value[Any] | None]:
    request = messages.WatchRequest(bucket=bucket, key=key, heartbeats=True)
    return StateFollower(connection, "Watch", request, on_status,
                         lambda state: coding.decode_found(key, value_of(state)))


def follow_lock(connection: Connection, name: str, table: str, on_status: OnStatus | None) -> Follower[Holder | None]:
    request = messages.WatchLockRequest(lock=messages.LockName(name=name, table=table), heartbeats=True)
    return StateFollower(connection, "WatchLock", request, on_status, _holder_of)


class WatchBase(Generic[T]):
    """Delivers the current state, and then later ones. It may skip states, and always ends on the newest.

    The watch that `changes` returns is a feed: it delivers batches, and skips none.

    It lasts through outages, until it is closed or nothing refers to it. A permanent error is raised by the iteration.
    """

    def __init__(self, follower: Follower[T]) -> None:
        self._follower = follower
        self._taking = original("_thread", "RLock")()  # The loop never takes it.
        weakref.finalize(self, follower.stop).atexit = False
        follower.start()

    def is_current(self) -> bool:
        """Returns False before the first state, while the watch is cut off from the cluster, and after its end."""
        return self._follower.is_current and not self._follower.is_stopped and not self._follower.is_inherited()

    def close(self) -> None:
        """Ends the watch and its iteration. Any thread may call it."""
        self._follower.stop()

    def _poll(self, states: list[T], end: type[Exception]) -> bool:
        """Adds the next state to `states` if there is one, or raises the end of the watch."""
        follower = self._follower
        if follower.is_inherited():
            raise Error("this watch belongs to the parent process; start another one after the fork")
        if follower.is_stopped:
            raise end
        error = follower.error
        with self._taking:
            states += follower.take()
        if error and not states:
            raise error
        return bool(states)
