"""The light open-loop load of tests/bench/faults, and its figures."""

import http.client
import json
import socket
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

PERIOD_SECONDS = 0.5
REQUEST_SECONDS_MAX = 12
REQUESTS_AT_ONCE_MAX = 1000


class Refused(Exception):
    pass


class Endpoint:
    """Keeps connections to one server open. It never repeats a request."""

    def __init__(self, host: str, port: int) -> None:
        self.host, self.port = host, port
        self.idle: list[http.client.HTTPConnection] = []

    def post(self, path: str, request: dict[str, Any], **headers: str) -> dict[str, Any]:
        try:
            connection = self.idle.pop()
        except IndexError:
            connection = http.client.HTTPConnection(self.host, self.port, timeout=REQUEST_SECONDS_MAX)
        connection.request("POST", path, json.dumps(request).encode(), headers)
        response = connection.getresponse()
        text = response.read()
        self.idle.append(connection)
        if response.status != 200:
            raise Refused(text.decode()[:200])
        return dict(json.loads(text))

    def call(self, operation: str, **request: Any) -> dict[str, Any]:
        return self.post("/", request, **{"X-Amz-Target": f"DynamoDB_20120810.{operation}"})

    def increment(self, key: str) -> int:
        """Runs Redis's INCR."""
        with socket.create_connection((self.host, self.port), REQUEST_SECONDS_MAX) as link, link.makefile() as replies:
            link.sendall(f"INCR {key}\r\n".encode())
            reply = replies.readline()
        if not reply.startswith(":"):
            raise Refused(reply)
        return int(reply[1:])


@dataclass
class Lane:
    """One request that is repeated. A write and a consistent read return the version of their key."""

    kind: str
    key: str
    request: Callable[[], int]
    every: int = 1  # periods


@dataclass
class Attempt:
    lane: Lane
    began: float
    ended: float
    version: int | None  # None: it has failed

    def seconds(self) -> float:
        return self.ended - self.began


class Load:
    """Sends each lane's request in every period, whether or not the last one has ended."""

    def __init__(self, lanes: list[Lane]) -> None:
        self.lanes, self.stopped = lanes, threading.Event()
        self.attempts: list[Attempt] = []
        self.thread = threading.Thread(target=self.send_all, daemon=True)
        self.thread.start()

    def send(self, lane: Lane) -> None:
        began, version = time.monotonic(), None
        try:
            version = lane.request()
        except (OSError, http.client.HTTPException, Refused):
            pass
        self.attempts.append(Attempt(lane, began, time.monotonic(), version))

    def send_all(self) -> None:
        with ThreadPoolExecutor(REQUESTS_AT_ONCE_MAX) as pool:
            due, period, futures = time.monotonic(), 0, []
            while not self.stopped.is_set():
                period += 1
                for lane in self.lanes:
                    due += PERIOD_SECONDS / len(self.lanes)
                    time.sleep(max(0, due - time.monotonic()))
                    if period % lane.every == 0:
                        futures.append(pool.submit(self.send, lane))
        self.errors = [error for future in futures if (error := future.exception())]

    def stop(self) -> None:
        self.stopped.set()
        self.thread.join()
        if self.errors:
            raise self.errors[0]

    def between(self, begin: float, end: float, *kinds: str) -> list[Attempt]:
        return [each for each in self.attempts if begin <= each.began < end and each.lane.kind in kinds]

    def longest_gap(self, lane: Lane, begin: float, end: float) -> float:
        """Returns the longest time without a success. One period is the least, if nothing has paused."""
        ends = sorted(each.ended for each in self.attempts
                      if each.lane is lane and each.version is not None and begin < each.ended < end)
        return max(later - earlier for earlier, later in zip([begin, *ends], [*ends, end]))

    def count_wrong(self) -> int:
        """Counts stale reads, lost writes, and versions that two writes have got."""
        wrong = 0
        for key in {lane.key for lane in self.lanes}:
            known = [(each, each.version) for each in self.attempts
                     if each.lane.key == key and each.lane.kind in ("write", "read") and each.version is not None]
            for each, version in known:
                seen = max((earlier for other, earlier in known if other.ended < each.began), default=0)
                wrong += version < seen + (each.lane.kind == "write")
            written = [version for each, version in known if each.lane.kind == "write"]
            wrong += len(written) - len(set(written))
        return wrong


def p99(attempts: list[Attempt]) -> float:
    return sorted(each.seconds() for each in attempts)[int(0.99 * len(attempts))]
