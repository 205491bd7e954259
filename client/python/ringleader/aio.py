"""Buckets, watches and locks for asyncio, with the calls of `ringleader.connect`.

    async with ringleader.aio.connect("127.0.0.1:7000") as kv:
        config = await kv.bucket("config")
        await config.put("theme", "dark")

Threads renew the locks and kept keys, so a busy event loop does not lose them. Callbacks run on the event loop. A
write whose task is cancelled may still be applied.
"""

import asyncio
import contextlib
import functools
import os
from collections.abc import AsyncIterator, Callable, Generator, Sequence
from concurrent.futures import Future
from typing import Any, Generic, TypeVar

from .kv import operations
from .kv.connection import Connection, call_on
from .kv.credentials import CredentialsSource
from .kv.errors import LostError
from .kv.holding import ClaimBase, KeyClaim, LockBase, LockClaim, OnLost
from .kv.retries import awaitable, run_async
from .kv.tasks import stop_tasks
from .kv.values import Data, Duration, Holder, PrefixState, Value, wait_seconds
from .kv.watching import OnStatus, PrefixFollower, WatchBase, follow_key, follow_lock

__all__ = ["Bucket", "Client", "KeptKey", "Lock", "Transaction", "Watch", "connect"]

T = TypeVar("T")
Held = TypeVar("Held", bound="_Held")


def _on_loop(callback: Callable[[T], object] | None) -> Callable[[T], object] | None:
    return functools.partial(call_on, asyncio.get_running_loop(), callback) if callback else None


async def _await_end(ended: "Future[None]", timeout_s: float | None = None) -> None:
    """Waits for a future of another thread, whatever its outcome."""
    done = asyncio.Event()
    ended.add_done_callback(functools.partial(call_on, asyncio.get_running_loop(), lambda _: done.set()))
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(done.wait(), timeout_s)


class Watch(WatchBase[T]):
    async def next(self, timeout: Duration | None = None) -> T:
        """Returns the next state. Raises TimeoutError after `timeout`, and StopAsyncIteration if it is closed."""
        follower, ready, loop = self._own_follower(), asyncio.Event(), asyncio.get_running_loop()
        wake = functools.partial(call_on, loop, ready.set)
        timeout_s = wait_seconds(timeout)
        deadline = None if timeout_s is None else loop.time() + timeout_s
        try:
            while True:
                with follower.condition:
                    if follower.is_ready():
                        return self._take(StopAsyncIteration)
                    follower.wakers.add(wake)
                ready.clear()
                await asyncio.wait_for(ready.wait(), None if deadline is None else deadline - loop.time())
        except asyncio.TimeoutError:
            raise TimeoutError("the watch has no new state") from None
        finally:
            with follower.condition:
                follower.wakers.discard(wake)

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
        ended = self._task.stop()
        await _await_end(ended)
        ended.result()

    async def wait_lost(self, timeout: Duration | None = None) -> bool:
        """Waits until `is_held` is False, and returns whether that happened within `timeout`."""
        if not self._task.is_inherited():
            await _await_end(self._task.ended, wait_seconds(timeout))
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
        task.start()
        try:
            await _await_end(task.granted)
            task.granted.result()
        except BaseException:
            task.stop()
            raise
        return self._held

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await self._held.__aexit__(kind, error, traceback)


class Transaction(operations.TransactionBase):
    commit = awaitable(operations.commit)


class Bucket(operations.BucketBase):
    get = awaitable(operations.get)
    put = awaitable(operations.put)
    delete = awaitable(operations.delete)
    increment = awaitable(operations.increment)
    touch = awaitable(operations.touch)
    batch_get = awaitable(operations.batch_get)
    batch_write = awaitable(operations.batch_write)
    entries = awaitable(operations.entries)
    delete_prefix = awaitable(operations.delete_prefix)

    def transaction(self) -> Transaction:
        return Transaction(self)

    async def list(self, prefix: str = "") -> AsyncIterator[str]:
        token = None
        while token != "":
            keys, token = await run_async(operations.page(self, prefix, token or "", True))
            for key in keys:
                yield key

    def watch(self, key: str, *, on_status: OnStatus | None = None) -> Watch[Value | None]:
        return Watch(follow_key(self._connection, self.name, key, _on_loop(on_status)))

    def watch_prefix(self, prefix: str, *, on_status: OnStatus | None = None) -> Watch[PrefixState]:
        return Watch(PrefixFollower(self._connection, self.name, prefix, _on_loop(on_status)))

    def keep(self, key: str, value: Data, *, term: Duration = 10,
             on_lost: OnLost | None = None) -> Acquisition[KeptKey]:
        return Acquisition(KeptKey(KeyClaim(self._connection, self.name, key, value, term, _on_loop(on_lost))))


class Client:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    async def bucket(self, name: str, ordered: bool = False, *, must_exist: bool = False) -> Bucket:
        is_ordered = await run_async(operations.open_bucket(self._connection, name, ordered, must_exist))
        return Bucket(self._connection, name, is_ordered)

    def lock(self, name: str, *, value: Data = b"", term: Duration = 30, wait: Duration | None = None, table: str = "",
             remove_on_release: bool = False, on_lost: OnLost | None = None) -> Acquisition[Lock]:
        return Acquisition(Lock(LockClaim(self._connection, name, table, value, term, wait, remove_on_release,
                                          _on_loop(on_lost))))

    def watch_lock(self, name: str, *, table: str = "", on_status: OnStatus | None = None) -> Watch[Holder | None]:
        return Watch(follow_lock(self._connection, name, table, _on_loop(on_status)))

    async def close(self) -> None:
        for ended in stop_tasks(self._connection):
            await _await_end(ended)
        self._connection.close()

    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.close()


def connect(addresses: str | Sequence[str] | None = None, *, timeout: Duration = 10,
            certificates: str | os.PathLike[str] | None = None, credentials: CredentialsSource | None = None,
            name: str | None = None) -> Client:
    """Returns a client at once, with the options of `ringleader.connect`. It connects at its first call."""
    return Client(Connection(addresses, timeout, certificates, credentials, name))
