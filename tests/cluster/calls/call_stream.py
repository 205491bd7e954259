"""A plain client of KeyValue.Exchange, which sends each call at once in a message of its own."""

import contextlib
import queue
import threading
from collections.abc import Callable, Iterator
from typing import Any

import grpc

from rude_client import field, fields_of, varint

EXCHANGE = "/ringleader.kv.v1.KeyValue/Exchange"
OUTCOMES = {0: "ok", 7: "denied", 8: "throttled"}
WAIT_S = 300


def encode_call(method: str, request: bytes, timeout_s: int) -> bytes:
    """Returns a CallsRequest. Several of them together are one too."""
    return field(1, field(1, method.encode()) + field(2, request) + varint(3 << 3) + varint(1000 * timeout_s))


class SharedCall:
    def __init__(self, leave: Callable[[], None]) -> None:
        self.leave = leave
        self.results: queue.Queue[dict[int, Any]] = queue.Queue()  # the fields of each CallResult

    def is_answered(self) -> bool:
        return not self.results.empty()

    def result(self) -> tuple[str, bytes]:
        result = self.results.get(timeout=WAIT_S)
        self.results.put(result)
        return OUTCOMES.get(result.get(2, 0), "failed"), result.get(4, result.get(3, b""))

    def messages(self) -> Iterator[bytes]:
        while (result := self.results.get(timeout=WAIT_S)).get(6):
            yield result.get(4, b"")


class CallStream:
    def __init__(self, channel: Any, metadata: Any) -> None:
        self.has_ended = False
        self.lock = threading.Lock()
        self.calls: list[SharedCall] = []
        self.unsent: queue.Queue[bytes | None] = queue.Queue()
        self.responses = channel.stream_stream(EXCHANGE)(iter(self.unsent.get, None), metadata=metadata)
        threading.Thread(target=self.read, daemon=True).start()

    def start(self, method: str, request: bytes, timeout_s: int) -> SharedCall:
        with self.lock:
            cancel = varint(2 << 3) + varint(len(self.calls))
            self.calls.append(call := SharedCall(lambda: self.unsent.put(cancel)))
            self.unsent.put(encode_call(method, request, timeout_s))
            if self.has_ended:
                call.results.put({2: grpc.StatusCode.UNAVAILABLE.value[0]})
        return call

    def read(self) -> None:
        with contextlib.suppress(grpc.RpcError):
            for response in self.responses:
                for result in (dict(fields_of(value)) for number, value in fields_of(response) if number == 1):
                    self.calls[result.get(1, 0)].results.put(result)
        with self.lock:
            self.has_ended = True
            for call in self.calls:
                call.results.put({2: self.responses.code().value[0] or grpc.StatusCode.UNKNOWN.value[0]})

    def close(self) -> None:
        self.unsent.put(None)
        self.responses.cancel()
