"""The results of a feed."""

import datetime
import functools
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from .codecs import Coding
from .values import expiry_of

V = TypeVar("V")


class Change(Generic[V]):
    """One change of a key.

    Its values are decoded at their first use, which may raise CodecError. A damaged value therefore neither takes the
    rest of its batch with it, nor blocks the feed.
    """

    def __init__(self, message: Any, coding: Coding) -> None:
        self.key: str = message.key
        self.expired: bool = message.expired  # the end of its lifetime has deleted the key
        self._data: bytes | None = message.value if message.HasField("value") else None
        self._old_data: bytes | None = message.old_value if message.HasField("old_value") else None
        self._expires_at_ms, self._coding = message.expires_at_ms, coding

    @functools.cached_property
    def value(self) -> V | None:
        """The new value, or None if the key was deleted."""
        return None if self._data is None else self._coding.decode(self.key, self._data)

    @functools.cached_property
    def old_value(self) -> V | None:
        """The value before, or None if the key is new or is one of the entries with which the feed begins."""
        return None if self._old_data is None else self._coding.decode(self.key, self._old_data)

    @property
    def expires_at(self) -> datetime.datetime | None:
        return expiry_of(self._expires_at_ms)

    def __repr__(self) -> str:
        return f"Change(key={self.key!r}, value={self._data!r}, old_value={self._old_data!r}, expired={self.expired})"


@dataclass(frozen=True)
class ChangeBatch(Generic[V]):
    changes: list[Change[V]]  # empty if the batch only renews the position, which would otherwise grow too old
    position: str  # after these changes, for the option `after`
