"""The blocking client. `ringleader.aio` has the same calls for asyncio.

All objects are thread-safe, apart from a transaction, and a signal handler may use them. The callbacks of one watch,
lock or kept key run in their order on a background thread, or in a greenlet under gevent.
"""

import contextlib
from collections.abc import Iterator
from typing import TypeVar

from . import operations
from .errors import LostError
from .holding import Claim, ClaimBase, KeyClaim, LockBase, LockClaim, OnLost
from .retries import GRACE_S, blocking, run
from .tasks import plain_callback, stop_tasks
from .values import Data, Duration, Holder, PrefixState, Value, wait_seconds
from .watching import OnStatus, PrefixFollower, WatchBase, follow_key, follow_lock

T = TypeVar("T")
Self = TypeVar("Self", bound="_Held")


class Watch(WatchBase[T]):
    def next(self, timeout: Duration | None = None) -> T:
        """Returns the next state. Raises TimeoutError after `timeout`, and StopIteration if the watch is closed."""
        states: list[T] = []
        if not self._follower.bell.wait(lambda: self._poll(states, StopIteration), wait_seconds(timeout)):
            raise TimeoutError("the watch has no new state")
        return states[0]

    def __next__(self) -> T:
        return self.next()

    def __iter__(self) -> "Watch[T]":
        return self

    def __enter__(self) -> "Watch[T]":
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


class _Held(ClaimBase):
    def __init__(self, task: Claim) -> None:
        super().__init__(task)
        try:
            task.start()
            task.bell.wait(task.is_decided, task.grant_wait_s)
            task.check_granted()
        except BaseException:
            task.stop()
            raise

    def release(self) -> None:
        """Gives it up, or raises LostError if it was lost before. In an outage, it ends with its term instead."""
        self._task.stop()
        self._task.bell.wait(self._task.has_ended, self._task.connection.timeout_s + GRACE_S)
        self._task.check_released()

    def wait_lost(self, timeout: Duration | None = None) -> bool:
        """Waits until `is_held` is False, and returns whether that happened within `timeout`."""
        self._task.bell.wait(self._task.has_ended, wait_seconds(timeout))
        return not self.is_held()

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        with contextlib.suppress(LostError) if error else contextlib.nullcontext():
            self.release()


class Lock(_Held, LockBase):
    """A lock that is renewed until its release, the end of its `with` block, or the end of the client."""


class KeptKey(_Held):
    """A key that is renewed until its release, the end of its `with` block, or the end of the client."""


class Transaction(operations.TransactionBase):
    commit = blocking(operations.commit)


class Bucket(operations.BucketBase):
    put = blocking(operations.put)
    delete = blocking(operations.delete)
    increment = blocking(operations.increment)
    touch = blocking(operations.touch)
    batch_get = blocking(operations.batch_get)
    batch_write = blocking(operations.batch_write)
    entries = blocking(operations.entries)
    delete_prefix = blocking(operations.delete_prefix)

    def get(self, key: str) -> Value | None:
        """Returns the value and its version, or None if the key is missing."""
        if self._cache and (kept := self._cache.find("Get", self.name, key)):
            return kept.copy()
        return run(operations.fetch(self, key))

    def transaction(self) -> Transaction:
        return Transaction(self)

    def list(self, prefix: str = "") -> Iterator[str]:
        """Yields the keys of a prefix, which it reads page by page. An ordered bucket sorts them."""
        token = None
        while token != "":
            keys, token = run(operations.page(self, prefix, token or "", True))
            yield from keys

    def watch(self, key: str, *, on_status: OnStatus | None = None) -> Watch[Value | None]:
        """Follows a key. `on_status` gets an error when the watch is cut off, and None when it is current again."""
        return Watch(follow_key(self._connection, self.name, key, plain_callback(on_status)))

    def watch_prefix(self, prefix: str, *, on_status: OnStatus | None = None) -> Watch[PrefixState]:
        """Follows a prefix of an ordered bucket. A state never has half of a transaction."""
        return Watch(PrefixFollower(self._connection, self.name, prefix, plain_callback(on_status)))

    def keep(self, key: str, value: Data, *, term: Duration = 10, on_lost: OnLost | None = None) -> KeptKey:
        """Stores a key that lives while this process renews it. It is lost if another client puts it."""
        return KeptKey(KeyClaim(self._connection, self.name, key, value, term, plain_callback(on_lost)))


class Client(operations.ClientBase):
    """The result of `ringleader.connect`. A forked child may use it, but has none of its locks, keys and watches."""

    def bucket(self, name: str, ordered: bool = False, *, must_exist: bool = False) -> Bucket:
        """Opens a bucket, and creates it if it is missing. Without `ordered`, a bucket of either kind opens."""
        is_ordered = run(operations.open_bucket(self._connection, name, ordered, must_exist))
        return Bucket(self._connection, self._cache, name, is_ordered)

    def lock(self, name: str, *, value: Data = b"", term: Duration = 30, wait: Duration | None = None, table: str = "",
             remove_on_release: bool = False, on_lost: OnLost | None = None) -> Lock:
        """Waits for a lock. Raises ConditionFailedError if it is still taken after `wait`."""
        return Lock(LockClaim(self._connection, name, table, value, term, wait, remove_on_release,
                              plain_callback(on_lost)))

    def watch_lock(self, name: str, *, table: str = "", on_status: OnStatus | None = None) -> Watch[Holder | None]:
        """Follows the holder of a lock, which is None while the lock is free."""
        return Watch(follow_lock(self._connection, name, table, plain_callback(on_status)))

    def close(self) -> None:
        """Releases the locks and kept keys, and ends the watches. The end of the program does that too."""
        self._connection.close()
        bell, have_finished = stop_tasks(self._connection)
        bell.wait(have_finished, self._connection.timeout_s + GRACE_S)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *error: object) -> None:
        self.close()
