"""Buckets, watches and locks for asyncio, with the calls of `ringleader.connect`.

    async with ringleader.aio.connect("127.0.0.1:7000") as kv:
        config = await kv.bucket("config")
        await config.put("theme", "dark")

A thread renews the locks and kept keys, so a busy event loop does not lose them. Callbacks run on the event loop, and
may be coroutines. A write whose task is cancelled may still be applied.
"""

import asyncio
import contextlib
import functools
import inspect
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Iterable, Mapping, Sequence
from typing import Any, Generic, TypeVar, overload

from .kv import operations, transactions, updates
from .kv.attempts import GRACE_S
from .kv.changes import ChangeBatch
from .kv.codecs import Codec, Coding
from .kv.connection import Connection
from .kv.credentials import CredentialsSource
from .kv.errors import LostError
from .kv.feeds import FeedFollower
from .kv.holding import ClaimBase, KeyClaim, LockBase, LockClaim, OnLost
from .kv.native import call_on
from .kv.retries import awaitable, run_async
from .kv.tasks import stop_tasks
from .kv.values import Data, Duration, Holder, Page, PrefixState, Value, wait_seconds
from .kv.watching import OnStatus, PrefixFollower, WatchBase, follow_key, follow_lock

__all__ = ["Bucket", "BucketOf", "Client", "ClientTransaction", "KeptKey", "Lock", "Transaction", "Watch", "connect"]

T = TypeVar("T")
V = TypeVar("V")
W = TypeVar("W")
Held = TypeVar("Held", bound="_Held")
_callbacks: "set[asyncio.Future[Any]]" = set()  # The loop holds only weak references.


def _run_callback(callback: Callable[[T], object], argument: T) -> None:
    if inspect.isawaitable(result := callback(argument)):
        _callbacks.add(task := asyncio.ensure_future(result))
        task.add_done_callback(_callbacks.discard)


def _on_loop(callback: Callable[[T], object] | None) -> Callable[[T], object] | None:
    return functools.partial(call_on, asyncio.get_running_loop(), _run_callback, callback) if callback else None


class Watch(WatchBase[T]):
    async def next(self, timeout: Duration | None = None) -> T:
        """Returns the next state. Raises TimeoutError after `timeout`, and StopAsyncIteration if it is closed."""
        states: list[T] = []
        is_ready = functools.partial(self._poll, states, StopAsyncIteration)
        if not await self._follower.bell.wait_async(is_ready, wait_seconds(timeout)):
            raise TimeoutError("nothing new has arrived within the timeout")
        return states[0]

    async def __anext__(self) -> T:
        return await self.next()

    def __aiter__(self) -> "Watch[T]":
        return self

    async def __aenter__(self) -> "Watch[T]":
        return self

    async def __aexit__(self, *error: object) -> None:
        self.close()


class _Held(ClaimBase):
    async def release(self) -> None:
        """Gives it up, or raises LostError if it was lost before. In an outage, it ends with its term instead."""
        self._task.stop()
        await self._task.bell.wait_async(self._task.has_ended, self._task.connection.timeout_s + GRACE_S)
        self._task.check_released()

    async def wait_lost(self, timeout: Duration | None = None) -> bool:
        """Waits until `is_held` is False, and returns whether that happened within `timeout`."""
        await self._task.bell.wait_async(self._task.has_ended, wait_seconds(timeout))
        return not self.is_held()

    async def __aenter__(self: Held) -> Held:
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        with contextlib.suppress(LostError) if error else contextlib.nullcontext():
            await self.release()


class Lock(_Held, LockBase):
    """A lock that is renewed until its release, the end of its `async with` block, or the end of the client."""


class KeptKey(_Held):
    """A key that is renewed until its release, the end of its `async with` block, or the end of the client."""


class Acquisition(Generic[Held]):
    """A lock or a kept key that `await` or `async with` takes. A cancelled wait leaves nothing behind."""

    def __init__(self, held: Held) -> None:
        self._held = held

    def __await__(self) -> Generator[Any, None, Held]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Held:
        task = self._held._task
        try:
            task.start()
            await task.bell.wait_async(task.is_decided, task.grant_wait_s)
            task.check_granted()
        except BaseException:
            task.stop()
            raise
        return self._held

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await self._held.__aexit__(kind, error, traceback)


class Transaction(transactions.BucketTransactionBase[W]):
    commit = awaitable(transactions.commit)


class ClientTransaction(transactions.ClientTransactionBase):
    commit = awaitable(transactions.commit)


class Bucket(operations.BucketBase[V, W]):
    delete = awaitable(operations.delete)
    increment = awaitable(operations.increment)
    increment_counter = awaitable(operations.increment_counter)
    touch = awaitable(operations.touch)
    delete_prefix = awaitable(operations.delete_prefix)

    async def get(self, key: str) -> Value[V] | None:
        if cache := self._cache:
            if cache.owes_turn:
                await self._give_turn()
            if kept := cache.find("Get", self._reads, key):
                return kept.copy() if self._is_raw else self._coding.decode_found(key, kept.copy())
        return self._coding.decode_found(key, await run_async(operations.fetch(self, key)))

    async def put(self, key: str, value: W, *, ttl: Duration | None = None, if_absent: bool = False,
                  if_version: int | None = None) -> None:
        await run_async(operations.put(self, key, value, ttl, if_absent, if_version))

    async def update(self, key: str, function: Callable[[V | None], W | None | Awaitable[W | None]],
                     ttl: Duration | None = None) -> V | None:
        """The function may be a coroutine function."""
        return await run_async(updates.update(self, key, function, ttl))

    async def batch_get(self, keys: Iterable[str]) -> list[Value[V] | None]:
        await self._give_turn()
        return await run_async(operations.batch_get(self, keys))

    async def batch_write(self, puts: Mapping[str, W] | None = None, deletes: Iterable[str] = (), *,
                          ttl: Duration | None = None) -> None:
        await run_async(operations.batch_write(self, puts, deletes, ttl))

    async def entries(self, prefix: str = "") -> dict[str, V]:
        await self._give_turn()
        return await run_async(operations.entries(self, prefix))

    async def page(self, prefix: str = "", after: str | None = None, limit: int = 50, reverse: bool = False) -> Page[V]:
        return await run_async(operations.page(self, prefix, after, limit, reverse))

    async def _give_turn(self) -> None:
        if self._cache and self._cache.owes_turn:
            self._cache.owes_turn = False
            await asyncio.sleep(0)

    def transaction(self) -> Transaction[W]:
        return Transaction(self)

    async def list(self, prefix: str = "") -> AsyncIterator[str]:
        token = None
        while token != "":
            keys, token = await run_async(operations.list_keys(self, prefix, token or ""))
            for key in keys:
                yield key

    def watch(self, key: str, *, on_status: OnStatus | None = None) -> Watch[Value[V] | None]:
        return Watch(follow_key(self._connection, self.name, self._coding, key, _on_loop(on_status)))

    def watch_prefix(self, prefix: str, *, on_status: OnStatus | None = None) -> Watch[PrefixState[V]]:
        return Watch(PrefixFollower(self._connection, self.name, self._coding, prefix, _on_loop(on_status)))

    def changes(self, prefix: str = "", after: str | bytes | None = None, limit: int | None = None,
                on_status: OnStatus | None = None) -> Watch[ChangeBatch[V]]:
        return Watch(FeedFollower(self._connection, self.name, self._coding, prefix, after, limit,
                                  _on_loop(on_status)))

    def keep(self, key: str, value: W, *, term: Duration = 10, on_lost: OnLost | None = None) -> Acquisition[KeptKey]:
        data = self._coding.encode(value)
        return Acquisition(KeptKey(KeyClaim(self._connection, self.name, key, data, term, _on_loop(on_lost))))


BucketOf = Bucket[V, V]  # a bucket with a codec, as in BucketOf[Product]


class Client(operations.ClientBase):
    @overload
    async def bucket(self, name: str, ordered: bool = False, *, history: bool = False, codec: None = None,
                     must_exist: bool = False) -> Bucket[bytes, Data]: ...

    @overload
    async def bucket(self, name: str, ordered: bool = False, *, history: bool = False, codec: Codec[V],
                     must_exist: bool = False) -> Bucket[V, V]: ...

    async def bucket(self, name: str, ordered: bool = False, *, history: bool = False, codec: Codec[Any] | None = None,
                     must_exist: bool = False) -> Bucket[Any, Any]:
        coding = Coding(name, codec)
        is_ordered = await run_async(operations.open_bucket(self._connection, name, ordered, history, must_exist))
        return Bucket(self, name, coding, is_ordered)

    def transaction(self) -> ClientTransaction:
        return ClientTransaction(self._connection)

    def lock(self, name: str, *, value: Data = b"", term: Duration = 30, wait: Duration | None = None, table: str = "",
             remove_on_release: bool = False, on_lost: OnLost | None = None) -> Acquisition[Lock]:
        return Acquisition(Lock(LockClaim(self._connection, name, table, value, term, wait, remove_on_release,
                                          _on_loop(on_lost))))

    def watch_lock(self, name: str, *, table: str = "", on_status: OnStatus | None = None) -> Watch[Holder | None]:
        return Watch(follow_lock(self._connection, name, table, _on_loop(on_status)))

    async def close(self) -> None:
        self._connection.close()
        bell, have_finished = stop_tasks(self._connection)
        await bell.wait_async(have_finished, self._connection.timeout_s + GRACE_S)

    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.close()


def connect(addresses: str | Sequence[str] | None = None, *, timeout: Duration = 10,
            certificates: str | os.PathLike[str] | None = None, credentials: CredentialsSource | None = None,
            name: str | None = None, cache: bool = False, cache_bytes: int = 64 << 20,
            agent: str | None = None) -> Client:
    """Returns a client at once, with the options of `ringleader.connect`. It connects at its first call."""
    return Client(Connection(addresses, timeout, certificates, credentials, name), cache, cache_bytes, agent)
