"""The values that a client takes and returns."""

import collections
import datetime
import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Generic, NamedTuple, TypeVar

from .errors import ValidationError

Duration = float | datetime.timedelta  # a number counts seconds
Data = bytes | bytearray | memoryview | str  # a string is stored as UTF-8

VALUE_BYTES_MAX = 400_000
V = TypeVar("V")
_EPOCH = datetime.datetime.fromtimestamp(0, datetime.timezone.utc)
_EXPIRY_MAX_MS = 253_402_300_799_999  # A datetime ends with the year 9999.

# Python 3.10 has no generic NamedTuple, but any tuple's class takes a subscript.
if TYPE_CHECKING:
    class _Pair(NamedTuple, Generic[V]):
        value: V
        version: int  # for `if_version`

    class PrefixState(NamedTuple, Generic[V]):
        values: Mapping[str, V]  # by whole key, sorted; it never changes
        changed: frozenset[str]  # the keys that were added, changed or removed since the last delivered state
else:
    _Pair = collections.namedtuple("_Pair", "value version")
    PrefixState = collections.namedtuple("PrefixState", "values changed")


def expiry_of(expires_at_ms: int) -> datetime.datetime | None:
    return _EPOCH + datetime.timedelta(milliseconds=min(expires_at_ms, _EXPIRY_MAX_MS)) if expires_at_ms > 0 else None


class Value(_Pair[V]):
    """A pair of a value and its version. `expires_at` is no part of the pair, so comparisons ignore it."""

    _expires_at_ms = 0

    @property
    def expires_at(self) -> datetime.datetime | None:
        """The end of the key's lifetime by the cluster's clock, or None if it has none."""
        return expiry_of(self._expires_at_ms)

    @staticmethod
    def expiring(value: V, version: int, expires_at_ms: int) -> "Value[V]":
        made = Value(value, version)
        if expires_at_ms:
            made._expires_at_ms = expires_at_ms
        return made


@dataclass(frozen=True)
class Count:
    value: int
    expires_at: datetime.datetime | None


@dataclass(frozen=True)
class Entry(Generic[V]):
    key: str
    value: V
    version: int
    expires_at: datetime.datetime | None


@dataclass(frozen=True)
class Page(Generic[V]):
    entries: list[Entry[V]]
    next: str | None  # the `after` of the next page, or None at the end


class Holder(NamedTuple):
    token: int
    value: bytes


class Snapshot(Mapping[str, bytes]):
    """An immutable map that shares most of its memory with its predecessor.

    Recent changes lie over a shared base, with None for a deleted key. They are merged into a new base when they
    exceed the square root of its size, so a change copies about that many keys on average.
    """

    def __init__(self, base: dict[str, bytes], recent: dict[str, bytes | None] | None = None) -> None:
        self._base, self._recent = base, recent or {}

    def after(self, changes: Mapping[str, bytes | None]) -> "Snapshot":
        recent = {**self._recent, **changes}
        if len(recent) ** 2 <= len(self._base):
            return Snapshot(self._base, recent)
        base = self._base.copy()
        for key, value in recent.items():
            if value is None:
                base.pop(key, None)
            else:
                base[key] = value
        return Snapshot(base)

    def __getitem__(self, key: str) -> bytes:
        value = self._recent[key] if key in self._recent else self._base[key]
        if value is None:
            raise KeyError(key)
        return value

    def __iter__(self) -> Iterator[str]:
        added = [key for key, value in self._recent.items() if value is not None]
        return iter(sorted([key for key in self._base if key not in self._recent] + added))

    def __len__(self) -> int:
        return len(self._base) + sum((value is not None) - (key in self._base) for key, value in self._recent.items())

    def __repr__(self) -> str:
        return repr(dict(self))


def seconds(name: str, duration: Duration, least: float = 0, most: float = 1e12) -> float:
    count = duration.total_seconds() if isinstance(duration, datetime.timedelta) else duration
    if not least <= count <= most:
        raise ValidationError(f"{name} must be from {least:g} to {most:g} seconds, not {duration!r}")
    return count


def term_seconds(term: Duration) -> float:
    return seconds("term", term, 3, 3600)


def wait_seconds(timeout: Duration | None) -> float | None:
    return None if timeout is None else seconds("timeout", timeout, 0, 1e9)


def milliseconds(count_s: float) -> int:
    return math.ceil(count_s * 1000)


def lifetime_ms(ttl: Duration | None) -> int:
    """Refuses 0, which the service takes as unlimited. A computed lifetime that has run out must not mean that."""
    return 0 if ttl is None else milliseconds(seconds("ttl", ttl, 1e-6))


def checked_limit(limit: int, most: int) -> int:
    if not 1 <= limit <= most:
        raise ValidationError(f"limit must be from 1 to {most:,}, not {limit!r}")
    return limit


def encoded(value: Data) -> bytes:
    if not isinstance(value, (bytes, bytearray, memoryview, str)):
        raise TypeError(f"a value must be bytes or a string, not {type(value).__name__}")
    data = value.encode() if isinstance(value, str) else bytes(value)
    if len(data) > VALUE_BYTES_MAX:
        raise ValidationError(f"a value has up to {VALUE_BYTES_MAX:,} bytes, and this one has {len(data):,}")
    return data
