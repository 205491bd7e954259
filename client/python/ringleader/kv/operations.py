"""The calls of a bucket, as steps that both kinds of client run (see `retries`)."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Generic, TypeVar

from ..caching.statistics import Statistics
from .attempts import Send
from .cache import BucketCache, BucketReads
from .codecs import Coding
from .connection import Connection
from .errors import ConditionFailedError, Error, UnavailableError
from .native import now
from .retries import Steps, call, unknown_outcome
from .values import Count, Duration, Entry, Page, Value, checked_limit, expiry_of, lifetime_ms, seconds
from .watching import value_of
from .wire import messages

V = TypeVar("V")
W = TypeVar("W")


class ClientBase:
    def __init__(self, connection: Connection, cache: bool, cache_bytes: int, agent: str | None) -> None:
        self._connection = connection
        self._cache = BucketCache(connection, cache_bytes, agent) if cache else None

    def cache_statistics(self) -> Statistics:
        """Returns the counts of this client's reads in this process. They are all 0 without the option `cache`."""
        return self._cache.statistics() if self._cache else Statistics(0, 0, 0, 0, 0, 0, None, None)


class BucketBase(Generic[V, W]):
    """Reads return a V, and writes take a W. They differ only without a codec, where a write also takes a string."""

    def __init__(self, client: ClientBase, name: str, coding: Coding, is_ordered: bool) -> None:
        self._connection, self._cache, self.name, self.is_ordered = client._connection, client._cache, name, is_ordered
        self._coding, self._is_raw = coding, coding.is_raw
        self._reads = self._cache.reads_of(name) if self._cache else BucketReads(name)

    def _call(self, method: str, **fields: Any) -> Steps[Any]:
        return call(self._connection, method, getattr(messages, f"{method}Request")(bucket=self.name, **fields))

    def _write(self, method: str, request: Any) -> Steps[Any]:
        try:
            return (yield from call(self._connection, method, request))
        except ConditionFailedError as error:
            error.bucket, error.key = self.name, request.key
            raise


AnyBucket = BucketBase[Any, Any]


def open_bucket(connection: Connection, name: str, ordered: bool, history: bool, must_exist: bool) -> Steps[bool]:
    """Returns whether the bucket is ordered."""
    request = messages.OpenBucketRequest(bucket=name, ordered=ordered, history=history, must_exist=must_exist)
    response = yield from call(connection, "OpenBucket", request)
    if history and not response.history:
        raise Error(f"the bucket {name!r} has no history, because a server of 0.13 has ignored that option; upgrade "
                    "all coordinators and gateways")
    return response.ordered


def _several(keys: Iterable[str]) -> list[str]:
    if isinstance(keys, str):
        raise TypeError("expected several keys, such as a list, and not one string")
    return list(keys)


def _parse_value(body: bytes) -> Value[bytes] | None:
    return value_of(messages.Value.FromString(body))


def _parse_values(body: bytes) -> list[Value[bytes] | None]:
    return [value_of(value) for value in messages.BatchGetResponse.FromString(body).values]


def _parse_entries(body: bytes) -> dict[str, bytes]:
    return {entry.key: entry.value for entry in messages.ListResponse.FromString(body).entries}


def _cached(self: AnyBucket, method: str, subject: object, parse: Callable[[bytes], Any], **fields: Any) -> Steps[Any]:
    """Returns a function that copies the result, or None if a server must answer."""
    if not self._cache:
        return None
    if kept := self._cache.find(method, self._reads, subject):
        return kept.copy
    request = getattr(messages, f"{method}Request")(bucket=self.name, **fields)
    return (yield from self._cache.fetch(method, subject, request, parse))


def fetch(self: AnyBucket, key: str) -> Steps[Value[bytes] | None]:
    """Reads a key after a miss in this process."""
    request = messages.GetRequest(bucket=self.name, key=key)
    if self._cache and (copy := (yield from self._cache.fetch("Get", key, request, _parse_value))):
        return copy()
    return value_of((yield from call(self._connection, "Get", request)))


def read(self: AnyBucket, key: str) -> Steps[Value[bytes] | None]:
    if self._cache and (kept := self._cache.find("Get", self._reads, key)):
        return kept.copy()
    return (yield from fetch(self, key))


def put(self: AnyBucket, key: str, value: Any, ttl: Duration | None, if_absent: bool,
        if_version: int | None) -> Steps[object]:
    return self._write("Put", messages.PutRequest(bucket=self.name, key=key, value=self._coding.encode(value),
                                                  ttl_ms=lifetime_ms(ttl), if_absent=if_absent, if_version=if_version))


def delete(self: AnyBucket, key: str, *, if_version: int | None = None) -> Steps[None]:
    """Deletes the key. Without `if_version`, it also succeeds if the key is missing."""
    yield from self._write("Delete", messages.DeleteRequest(bucket=self.name, key=key, if_version=if_version))


def increment(self: AnyBucket, key: str, by: int = 1, *, ttl: Duration | None = None) -> Steps[int]:
    """Adds to a decimal integer, and returns the sum. The key gets `ttl` only if it has no lifetime."""
    return (yield from increment_counter(self, key, by, ttl=ttl)).value


def increment_counter(self: AnyBucket, key: str, by: int = 1, *, ttl: Duration | None = None) -> Steps[Count]:
    """Increments the key, and returns the sum with its expiry."""
    request = messages.IncrementRequest(bucket=self.name, key=key, by=by, ttl_ms=lifetime_ms(ttl))
    response = yield from self._write("Increment", request)
    return Count(response.value, expiry_of(response.expires_at_ms))


def touch(self: AnyBucket, key: str, ttl: Duration | None) -> Steps[None]:
    """Gives the value a new lifetime; None is unlimited. Raises ConditionFailedError if the key is missing."""
    yield from self._write("Touch", messages.TouchRequest(bucket=self.name, key=key, ttl_ms=lifetime_ms(ttl)))


def batch_get(self: AnyBucket, keys: Iterable[str]) -> Steps[list[Value[Any] | None]]:
    keys = _several(keys)
    if copy := (yield from _cached(self, "BatchGet", tuple(keys), _parse_values, keys=keys)):
        found = copy()
    else:
        found = [value_of(value) for value in (yield from self._call("BatchGet", keys=keys)).values]
    return found if self._is_raw else [*map(self._coding.decode_found, keys, found)]


def batch_write(self: AnyBucket, puts: Mapping[str, Any] | None, deletes: Iterable[str],
                ttl: Duration | None) -> Steps[None]:
    ttl_ms, encode = lifetime_ms(ttl), self._coding.encode
    writes = [messages.Write(key=key, value=encode(value), ttl_ms=ttl_ms) for key, value in (puts or {}).items()]
    writes += [messages.Write(key=key, remove=True) for key in _several(deletes)]
    yield from self._call("BatchWrite", writes=writes)


def list_keys(self: AnyBucket, prefix: str, token: str) -> Steps[tuple[list[str], str]]:
    """Returns the keys of one response, and the token of the next one or an empty string."""
    response = yield from self._call("List", prefix=prefix, keys_only=True, page_token=token)
    return [entry.key for entry in response.entries], response.next_page_token


def page(self: AnyBucket, prefix: str, after: str | None, limit: int, reverse: bool) -> Steps[Page[Any]]:
    response = yield from self._call("Page", prefix=prefix, after=after, limit=checked_limit(limit, 10_000),
                                     reverse=reverse)
    return Page([Entry(each.key, self._coding.decode(each.key, each.value), each.version, expiry_of(each.expires_at_ms))
                 for each in response.entries], response.next or None)


def _list_state(self: AnyBucket, prefix: str, deadline: float) -> Steps[dict[str, bytes] | None]:
    """Returns None if the state of the first pages is gone. Each page with entries renews the deadline."""
    found: dict[str, bytes] = {}
    request = messages.ListRequest(bucket=self.name, prefix=prefix)
    while (left_s := deadline - now()) > 0:
        try:
            response = yield from call(self._connection, "List", request, round(left_s, 2) or left_s,
                                       abort_is_final=bool(request.page_token))
        except ConditionFailedError:
            if request.page_token:
                return None
            raise
        found.update((entry.key, entry.value) for entry in response.entries)
        if not response.next_page_token:
            return found
        request.page_token = response.next_page_token
        if response.entries:
            deadline = now() + self._connection.timeout_s
    return None


def _read_entries(self: AnyBucket, prefix: str) -> Steps[dict[str, bytes]]:
    if copy := (yield from _cached(self, "List", prefix, _parse_entries, prefix=prefix)):
        return copy()
    deadline, failures = now() + self._connection.timeout_s, 0
    while (found := (yield from _list_state(self, prefix, deadline))) is None:
        if now() >= deadline:
            raise UnavailableError(f"No server has delivered the prefix {prefix!r} of the bucket {self.name!r} as one "
                                   f"state within {self._connection.timeout_s:g} s. Raise the timeout, or use `page`.")
        yield self._connection.pause_s(failures := failures + 1)
    return found


def entries(self: AnyBucket, prefix: str) -> Steps[dict[str, Any]]:
    found = yield from _read_entries(self, prefix)
    return found if self._is_raw else {key: self._coding.decode(key, data) for key, data in found.items()}


def delete_prefix(self: AnyBucket, prefix: str, *, timeout: Duration = 600) -> Steps[int]:
    """Deletes the keys of a prefix that is not empty, and returns their number. It is not atomic."""
    timeout_s = seconds("timeout", timeout, 0.001, 86400)
    request = messages.DeletePrefixRequest(bucket=self.name, prefix=prefix)
    deadline, failures = now() + self._connection.timeout_s, 0
    while True:
        # A second run would delete keys that were written after the first. This call finds a live server for the one.
        yield from self._call("OpenBucket", must_exist=True)
        send = Send(self._connection, "DeletePrefix", request, timeout_s, timeout_s)
        try:
            return (yield send).deleted
        except Error as error:
            if send.may_have_run and (isinstance(error, UnavailableError) or type(error) is Error):
                raise unknown_outcome("DeletePrefix", error) from None
            if not isinstance(error, UnavailableError) or now() >= deadline:
                raise
        yield self._connection.pause_s(failures := failures + 1)
