"""Feeds. The loop queues each batch for the program, and a new stream begins after the last one that it has queued.

A full queue ends the stream until the program has taken half of it, so a slow program holds nothing at a server.
"""

import collections
from typing import Any

from .changes import Change, ChangeBatch
from .codecs import Coding
from .connection import Connection
from .native import now
from .retries import Steps
from .values import checked_limit
from .watching import Follower, OnStatus
from .wire import messages

_QUEUED_BYTES_MAX = 8 << 20
_BATCH_BYTES, _CHANGE_BYTES = 1000, 100  # of the objects around the data


class FeedFollower(Follower[ChangeBatch[Any]]):
    def __init__(self, connection: Connection, bucket: str, coding: Coding, prefix: str, after: str | bytes | None,
                 limit: int | None, on_status: OnStatus | None) -> None:
        request = messages.ChangesRequest(bucket=bucket, prefix=prefix, heartbeats=True,
                                          after=after.decode(errors="replace") if isinstance(after, bytes) else after,
                                          limit=0 if limit is None else checked_limit(limit, 1000))
        super().__init__(connection, "Changes", request, on_status)
        self._coding = coding
        # Each batch has the value of `_queued_bytes` after it. The loop changes that total, and the program the other.
        self._queue: collections.deque[tuple[ChangeBatch[Any], int]] = collections.deque()
        self._queued_bytes = self._taken_bytes = 0
        self._awaits_room = False

    def apply(self, message: messages.ChangesResponse) -> bool:
        if message.position:
            self._request.after = message.position
        if message.changes or message.renews_position:
            batch: ChangeBatch[Any] = ChangeBatch([Change(each, self._coding) for each in message.changes],
                                                  self._request.after)
            self._queued_bytes += message.ByteSize() + _BATCH_BYTES + _CHANGE_BYTES * len(batch.changes)
            self._queue.append((batch, self._queued_bytes))
        return True

    def is_full(self) -> bool:
        return self._queued_bytes - self._taken_bytes > _QUEUED_BYTES_MAX

    def _has_room(self) -> bool:
        return self._queued_bytes - self._taken_bytes <= _QUEUED_BYTES_MAX // 2

    def await_room(self) -> Steps[None]:
        self._awaits_room = True
        while not self._has_room() and (yield from self.sleep_until(now() + 60)):
            pass
        self._awaits_room = False

    def take(self) -> list[ChangeBatch[Any]]:
        if not self._queue:
            return []
        batch, self._taken_bytes = self._queue.popleft()
        if self._awaits_room and self._has_room():
            self.wake()
        return [batch]
