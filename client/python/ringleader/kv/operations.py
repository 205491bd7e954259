"""The calls of a bucket, as steps that both kinds of client run (see `retries`)."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, TypeVar

from ..caching.statistics import Statistics
from .cache import BucketCache
from .connection import Connection, Send
from .errors import Error, UnavailableError
from .holding import LockBase
from .retries import Steps, call, unknown_outcome
from .values import Data, Duration, Value, encoded, lifetime_ms, seconds
from .watching import value_of
from .wire import messages

Self = TypeVar("Self", bound="TransactionBase")


class ClientBase:
    def __init__(self, connection: Connection, cache: bool, cache_bytes: int, agent: str | None) -> None:
        self._connection = connection
        self._cache = BucketCache(connection, cache_bytes, agent) if cache else None

    def cache_statistics(self) -> Statistics:
        """Returns the counts of this client's reads in this process. They are all 0 without the option `cache`."""
        return self._cache.statistics() if self._cache else Statistics(0, 0, 0, 0, 0, 0, None, None)


class BucketBase:
    def __init__(self, connection: Connection, cache: BucketCache | None, name: str, is_ordered: bool) -> None:
        self._connection, self._cache, self.name, self.is_ordered = connection, cache, name, is_ordered

    def _call(self, method: str, **fields: Any) -> Steps[Any]:
        return call(self._connection, method, getattr(messages, f"{method}Request")(bucket=self.name, **fields))


def open_bucket(connection: Connection, name: str, ordered: bool, must_exist: bool) -> Steps[bool]:
    """Returns whether the bucket is ordered."""
    request = messages.OpenBucketRequest(bucket=name, ordered=ordered, must_exist=must_exist)
    return (yield from call(connection, "OpenBucket", request)).ordered


def _several(keys: Iterable[str]) -> list[str]:
    if isinstance(keys, str):
        raise TypeError("expected several keys, such as a list, and not one string")
    return list(keys)


def _parse_value(body: bytes) -> Value | None:
    return value_of(messages.Value.FromString(body))


def _parse_values(body: bytes) -> list[Value | None]:
    return [value_of(value) for value in messages.BatchGetResponse.FromString(body).values]


def _parse_entries(body: bytes) -> dict[str, bytes]:
    return {entry.key: entry.value for entry in messages.ListResponse.FromString(body).entries}


def _cached(self: BucketBase, method: str, subject: object, parse: Callable[[bytes], Any], **fields: Any) -> Steps[Any]:
    """Returns a function that copies the result, or None if a server must answer."""
    if not self._cache:
        return None
    if kept := self._cache.find(method, self.name, subject):
        return kept.copy
    request = getattr(messages, f"{method}Request")(bucket=self.name, **fields)
    return (yield from self._cache.fetch(method, subject, request, parse))


def fetch(self: BucketBase, key: str) -> Steps[Value | None]:
    """Does the work of `get` after a miss in this process."""
    if self._cache:
        request = messages.GetRequest(bucket=self.name, key=key)
        if copy := (yield from self._cache.fetch("Get", key, request, _parse_value)):
            return copy()
    return value_of((yield from self._call("Get", key=key)))


def put(self: BucketBase, key: str, value: Data, *, ttl: Duration | None = None, if_absent: bool = False,
        if_version: int | None = None) -> Steps[None]:
    """Replaces the value and its lifetime. Raises ConditionFailedError if a condition does not hold."""
    yield from self._call("Put", key=key, value=encoded(value), ttl_ms=lifetime_ms(ttl), if_absent=if_absent,
                          if_version=if_version)


def delete(self: BucketBase, key: str, *, if_version: int | None = None) -> Steps[None]:
    """Deletes the key. Without `if_version`, it also succeeds if the key is missing."""
    yield from self._call("Delete", key=key, if_version=if_version)


def increment(self: BucketBase, key: str, by: int = 1, *, ttl: Duration | None = None) -> Steps[int]:
    """Adds to a decimal integer, and returns the sum. The key gets `ttl` only if it has no lifetime."""
    return (yield from self._call("Increment", key=key, by=by, ttl_ms=lifetime_ms(ttl))).value


def touch(self: BucketBase, key: str, ttl: Duration | None) -> Steps[None]:
    """Gives the value a new lifetime; None is unlimited. Raises ConditionFailedError if the key is missing."""
    yield from self._call("Touch", key=key, ttl_ms=lifetime_ms(ttl))


def batch_get(self: BucketBase, keys: Iterable[str]) -> Steps[list[Value | None]]:
    """Returns the values of up to 100 keys, in their order."""
    keys = _several(keys)
    if copy := (yield from _cached(self, "BatchGet", tuple(keys), _parse_values, keys=keys)):
        return copy()
    return [value_of(value) for value in (yield from self._call("BatchGet", keys=keys)).values]


def batch_write(self: BucketBase, puts: Mapping[str, Data] | None = None, deletes: Iterable[str] = (), *,
                ttl: Duration | None = None) -> Steps[None]:
    """Applies up to 100 independent writes. After UnknownOutcomeError, any of them may have been applied."""
    ttl_ms = lifetime_ms(ttl)
    writes = [messages.Write(key=key, value=encoded(value), ttl_ms=ttl_ms) for key, value in (puts or {}).items()]
    writes += [messages.Write(key=key, remove=True) for key in _several(deletes)]
    yield from self._call("BatchWrite", writes=writes)


def page(self: BucketBase, prefix: str, token: str, keys_only: bool) -> Steps[tuple[dict[str, bytes], str]]:
    """Returns the entries of one page, and the token of the next one or an empty string."""
    response = yield from self._call("List", prefix=prefix, keys_only=keys_only, page_token=token)
    return {entry.key: entry.value for entry in response.entries}, response.next_page_token


def entries(self: BucketBase, prefix: str = "") -> Steps[dict[str, bytes]]:
    """Returns the keys of a prefix with their values, as one state. That may fail in a busy hashed bucket."""
    if copy := (yield from _cached(self, "List", prefix, _parse_entries, prefix=prefix)):
        return copy()
    found, token = yield from page(self, prefix, "", False)
    while token:
        more, token = yield from page(self, prefix, token, False)
        found.update(more)
    return found


def delete_prefix(self: BucketBase, prefix: str, *, timeout: Duration = 600) -> Steps[int]:
    """Deletes the keys of a prefix that is not empty, and returns their number. It is not atomic."""
    timeout_s = seconds("timeout", timeout, 0.001, 86400)
    # A second attempt would delete keys that were written after the first. This call finds a live server for the one.
    yield from self._call("OpenBucket", must_exist=True)
    request = messages.DeletePrefixRequest(bucket=self.name, prefix=prefix)
    try:
        return (yield Send(self._connection, "DeletePrefix", request, timeout_s, timeout_s)).deleted
    except Error as error:
        if isinstance(error, UnavailableError) or type(error) is Error:
            raise unknown_outcome("DeletePrefix", error) from None
        raise


class TransactionBase:
    """Tests and changes up to 100 keys atomically. A key may have one condition, and only its last write counts."""

    def __init__(self, bucket: BucketBase) -> None:
        self._bucket = bucket
        self._fields: dict[str, list[Any]] = {"conditions": [], "writes": [], "locks": []}

    def _add(self: Self, field: str, message: object) -> Self:
        self._fields[field].append(message)
        return self

    def if_version(self: Self, key: str, version: int) -> Self:
        return self._add("conditions", messages.Condition(key=key, version=version))

    def if_absent(self: Self, key: str) -> Self:
        return self._add("conditions", messages.Condition(key=key, exists=False))

    def if_present(self: Self, key: str) -> Self:
        return self._add("conditions", messages.Condition(key=key, exists=True))

    def if_held(self: Self, lock: LockBase) -> Self:
        """Requires that this acquisition of the lock has not been released, broken or taken over."""
        return self._add("locks", lock._task.holding)

    def put(self: Self, key: str, value: Data, *, ttl: Duration | None = None) -> Self:
        return self._add("writes", messages.Write(key=key, value=encoded(value), ttl_ms=lifetime_ms(ttl)))

    def delete(self: Self, key: str) -> Self:
        return self._add("writes", messages.Write(key=key, remove=True))


def commit(self: TransactionBase) -> Steps[None]:
    """Applies all writes, or none and raises ConditionFailedError."""
    yield from self._bucket._call("Commit", **self._fields)
