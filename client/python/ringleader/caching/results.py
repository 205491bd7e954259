"""The kept results of one process, bounded in bytes."""

import collections
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from . import forks
from .board import Board

ENTRY_BYTES = 300


@dataclass(slots=True)
class Result:
    copy: Callable[[], Any]
    size: int
    board: Board
    ticket: bytes
    scope: object  # the endpoint and credentials of the read
    hooks: object  # the state of the client's event handlers
    is_used: bool = False


class Results:
    """It evicts in the order of insertion, and gives a used result a second chance. `find` takes no lock."""

    def __init__(self, bytes_max: int) -> None:
        self.size = 0
        self._bytes_max = bytes_max
        self._kept: collections.OrderedDict[bytes, Result] = collections.OrderedDict()
        self._lock = threading.RLock()
        self._board_id = 0
        self.find = self._kept.get
        forks.watchers.add(self)

    def after_fork(self) -> None:
        self._lock = threading.RLock()

    def __len__(self) -> int:
        return len(self._kept)

    def keep(self, key: bytes, result: Result) -> None:
        if result.size > self._bytes_max // 4:
            return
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
        with self._lock:
            self._kept.clear()
            self.size = 0
