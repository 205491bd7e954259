"""The kept results of one process, bounded in bytes."""

import collections
import functools
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from . import forks
from .board import Board
from .connection import Reply
from .values import UnknownType, copier_of

_ENTRY_BYTES = 700
_Key = tuple[int, str, object]  # the scope, the shape of the client's results, and the request


@dataclass(slots=True)
class Result:
    copy: Callable[[], Any]
    size: int
    board: Board
    is_current: Callable[[], int]  # It checks the ticket on the board.
    body: bytes  # only hooks need it
    is_used: bool = False


class Results:
    """It evicts in the order of insertion, and gives a used result a second chance. `find` takes no lock."""

    def __init__(self, bytes_max: int) -> None:
        self.size = 0
        self._bytes_max = bytes_max
        self._kept: collections.OrderedDict[_Key, Result] = collections.OrderedDict()
        self._lock = threading.RLock()
        self._board_id = 0
        self.find = self._kept.get
        forks.watchers.add(self)

    def after_fork(self) -> None:
        self._lock = threading.RLock()

    def __len__(self) -> int:
        return len(self._kept)

    def keep(self, shape: str, key: bytes, value: Any, reply: Reply, body: bytes = b"") -> str | None:
        """Keeps a copy of the value that was made of the reply. Returns the reason if it cannot."""
        if len(reply.body) > self._bytes_max // 4:
            return "too_large"
        try:
            copy, size = copier_of(value)
        except UnknownType:
            return "unknown_type"
        return self.keep_copier(shape, key, copy, size + len(key), reply, body)

    def keep_copier(self, shape: str, key: object, copy: Callable[[], Any], size: int, reply: Reply,
                    body: bytes = b"") -> str | None:
        """Does the same with a function that copies the value, which takes `size` bytes with its key."""
        size += _ENTRY_BYTES + len(reply.ticket) + len(body)
        if size > self._bytes_max // 4:
            return "too_large"
        assert reply.board
        is_current = functools.partial(reply.board.check, reply.ticket, len(reply.ticket))
        self._insert((reply.scope, shape, key), Result(copy, size, reply.board, is_current, body))
        return None

    def _insert(self, key: _Key, result: Result) -> None:
        with self._lock:
            # The results of a former agent are invalid, and would keep its shared memory mapped.
            if result.board.id != self._board_id:
                self._board_id = result.board.id
                self.clear()
            if replaced := self._kept.pop(key, None):
                self.size -= replaced.size
            while self._kept and self.size + result.size > self._bytes_max:
                oldest_key, oldest = self._kept.popitem(last=False)
                if oldest.is_used:
                    oldest.is_used = False
                    self._kept[oldest_key] = oldest
                else:
                    self.size -= oldest.size
            self._kept[key] = result
            self.size += result.size

    def clear(self) -> None:
        forks.check()
        with self._lock:
            self._kept.clear()
            self.size = 0
