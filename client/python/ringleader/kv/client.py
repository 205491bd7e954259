"""The blocking client. `ringleader.aio` has the same calls for asyncio.

All objects are thread-safe, apart from a transaction, and a signal handler may use them. The callbacks of one watch,
lock or kept key run in their order on a background thread, or in a greenlet under gevent.
"""

import contextlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, TypeVar, overload

from . import operations, transactions, updates
from .attempts import GRACE_S
from .changes import ChangeBatch
from .codecs import Codec, Coding
from .errors import LostError
from .feeds import FeedFollower
from .holding import Claim, ClaimBase, KeyClaim, LockBase, LockClaim, OnLost
from .retries import blocking, run
from .tasks import plain_callback, stop_tasks
from .values import Data, Duration, Holder, Page, PrefixState, Value, wait_seconds
from .watching import OnStatus, PrefixFollower, WatchBase, follow_key, follow_lock

T = TypeVar("T")
V = TypeVar("V")
W = TypeVar("W")
Self = TypeVar("Self", bound="_Held")


class Watch(WatchBase[T]):
    def next(self, timeout: Duration | None = None) -> T:
        """Returns the next state. Raises TimeoutError after `timeout`, and StopIteration if the watch is closed."""
        states: list[T] = []
        if not self._follower.bell.wait(lambda: self._poll(states, StopIteration), wait_seconds(timeout)):
            raise TimeoutError("nothing new has arrived within the timeout")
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


class Transaction(transactions.BucketTransactionBase[W]):
    commit = blocking(transactions.commit)


class ClientTransaction(transactions.ClientTransactionBase):
    commit = blocking(transactions.commit)


class Bucket(operations.BucketBase[V, W]):
    delete = blocking(operations.delete)
    increment = blocking(operations.increment)
    increment_counter = blocking(operations.increment_counter)
    touch = blocking(operations.touch)
    delete_prefix = blocking(operations.delete_prefix)

    def get(self, key: str) -> Value[V] | None:
        """Returns the value and its version, or None if the key is missing."""
        if (cache := self._cache) and (kept := cache.find("Get", self._reads, key)):
            return kept.copy() if self._is_raw else self._coding.decode_found(key, kept.copy())
        return self._coding.decode_found(key, run(operations.fetch(self, key)))

    def put(self, key: str, value: W, *, ttl: Duration | None = None, if_absent: bool = False,
            if_version: int | None = None) -> None:
        """Replaces the value and its lifetime. Raises ConditionFailedError if a condition does not hold."""
        run(operations.put(self, key, value, ttl, if_absent, if_version))

    def update(self, key: str, function: Callable[[V | None], W | None],
               ttl: Duration | None = None) -> V | None:
        """Stores the function's result for the present value, and returns it. None stands for a missing key in both.

        The function runs again after a conflict. The key keeps its lifetime, and gets `ttl` only if it has none. A
        stored value that the codec reads as None, such as JSON's null, raises CodecError.
        """
        return run(updates.update(self, key, plain_callback(function), ttl))

    def batch_get(self, keys: Iterable[str]) -> list[Value[V] | None]:
        """Returns the values of up to 100 keys, in their order."""
        return run(operations.batch_get(self, keys))

    def batch_write(self, puts: Mapping[str, W] | None = None, deletes: Iterable[str] = (), *,
                    ttl: Duration | None = None) -> None:
        """Applies up to 100 independent writes. After UnknownOutcomeError, any of them may have been applied."""
        run(operations.batch_write(self, puts, deletes, ttl))

    def entries(self, prefix: str = "") -> dict[str, V]:
        """Returns the keys of a prefix with their values, as one state."""
        return run(operations.entries(self, prefix))

    def page(self, prefix: str = "", after: str | None = None, limit: int = 50, reverse: bool = False) -> Page[V]:
        """Returns the entries that follow the key `after`. A page ends early at about 1 MiB."""
        return run(operations.page(self, prefix, after, limit, reverse))

    def transaction(self) -> Transaction[W]:
        return Transaction(self)

    def list(self, prefix: str = "") -> Iterator[str]:
        """Yields the keys of a prefix in their order. It reads them page by page."""
        token = None
        while token != "":
            keys, token = run(operations.list_keys(self, prefix, token or ""))
            yield from keys

    def watch(self, key: str, *, on_status: OnStatus | None = None) -> Watch[Value[V] | None]:
        """Follows a key. `on_status` gets an error when the watch is cut off, and None when it is current again."""
        return Watch(follow_key(self._connection, self.name, self._coding, key, plain_callback(on_status)))

    def watch_prefix(self, prefix: str, *, on_status: OnStatus | None = None) -> Watch[PrefixState[V]]:
        """Follows a prefix. A state never has half of a transaction."""
        return Watch(PrefixFollower(self._connection, self.name, self._coding, prefix, plain_callback(on_status)))

    def changes(self, prefix: str = "", after: str | bytes | None = None, limit: int | None = None,
                on_status: OnStatus | None = None) -> Watch[ChangeBatch[V]]:
        """Delivers every change of a prefix once, in batches of up to `limit`. The bucket needs `history`.

        It begins after the position `after`, or without one with the present entries. The iteration raises
        PositionLostError if changes after its position are gone.
        """
        return Watch(FeedFollower(self._connection, self.name, self._coding, prefix, after, limit,
                                  plain_callback(on_status)))

    def keep(self, key: str, value: W, *, term: Duration = 10, on_lost: OnLost | None = None) -> KeptKey:
        """Stores a key that lives while this process renews it. It is lost if another client puts it."""
        data = self._coding.encode(value)
        return KeptKey(KeyClaim(self._connection, self.name, key, data, term, plain_callback(on_lost)))


BucketOf = Bucket[V, V]  # a bucket with a codec, as in BucketOf[Product]


class Client(operations.ClientBase):
    """The result of `ringleader.connect`. A forked child may use it, but has none of its locks, keys and watches."""

    @overload
    def bucket(self, name: str, ordered: bool = False, *, history: bool = False, codec: None = None,
               must_exist: bool = False) -> Bucket[bytes, Data]: ...

    @overload
    def bucket(self, name: str, ordered: bool = False, *, history: bool = False, codec: Codec[V],
               must_exist: bool = False) -> Bucket[V, V]: ...

    def bucket(self, name: str, ordered: bool = False, *, history: bool = False, codec: Codec[Any] | None = None,
               must_exist: bool = False) -> Bucket[Any, Any]:
        """Opens a bucket, and creates it if it is missing.

        `ordered` keeps a new bucket in one partition. `history` turns on the record that `changes` needs. `codec`
        converts all values, and is anything with `dumps` and `loads`, such as the module `json`.
        """
        coding = Coding(name, codec)
        is_ordered = run(operations.open_bucket(self._connection, name, ordered, history, must_exist))
        return Bucket(self, name, coding, is_ordered)

    def transaction(self) -> ClientTransaction:
        """Begins a transaction that may span this client's buckets."""
        return ClientTransaction(self._connection)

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
