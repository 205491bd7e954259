"""A server of kv.proto that follows a script, and a relay that makes a link slow, unresponsive or lead elsewhere."""

import contextlib
import queue
import socket
import struct
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from python_client import WAIT_S

import grpc
from ringleader.kv.v1 import kv_pb2 as kv

Code = grpc.StatusCode
SILENCE = object()
_DATA, _RESET, _GOAWAY = 0, 3, 7  # types of frames
_REFUSED_STREAM = 7
_DETAILS = "scripted, 100 % é"
OFFER = kv.LockResponse(place=kv.Place(waiter=5, ticket=9), offer=kv.Holding(lock=kv.LockName(name="job"), holder=7),
                        token=42)


class Scripted(grpc.GenericRpcHandler):
    """Answers each call with the next entry of its method's script, and then repeats the last one.

    An entry is a status, SILENCE, a response, a function that returns one, or a sequence of those for a stream. In
    place of a script, a function may make the entry from each request. A call on the stream of Exchange follows the
    same script as one that comes alone. Without `has_exchange`, the server refuses that stream, as one of 0.13 does.
    """

    def __init__(self, streams_max: int = 1 << 20, identity: bytes = b"", has_exchange: bool = True,
                 **scripts: Any) -> None:
        self.scripts = {"OpenBucket": [kv.OpenBucketResponse()], **scripts}
        self.calls: list[tuple[str, Any, str]] = []
        self.exchanges: list[list[Any]] = []  # the messages of each stream of calls
        self._has_exchange = has_exchange
        self._server = grpc.server(ThreadPoolExecutor(32), [self],
                                   options=[("grpc.max_concurrent_streams", streams_max)])
        port = (self._server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([(identity, identity)]))
                if identity else self._server.add_insecure_port("127.0.0.1:0"))
        self.address = f"127.0.0.1:{port}"

    def __enter__(self) -> "Scripted":
        self._server.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._server.stop(0)

    def drain(self) -> None:
        """Sends GOAWAY, and lets the open calls finish."""
        self._server.stop(WAIT_S)

    def methods(self) -> list[str]:
        return [method for method, _, _ in self.calls]

    def requests(self, method: str) -> list[Any]:
        return [request for name, request, _ in self.calls if name == method]

    def service(self, details: Any) -> Any:
        method = details.method.rpartition("/")[2]

        def answer(request: bytes, context: Any) -> Iterator[bytes]:
            context.add_callback((ended := threading.Event()).set)
            for step in self.play(method, request, context.peer(), ended):
                if isinstance(step, Code):
                    context.abort(step, _DETAILS)
                yield step

        def exchange(requests: Iterator[Any], context: Any) -> Iterator[bytes]:
            messages: list[Any] = []
            self.exchanges.append(messages)
            if not self._has_exchange:
                context.abort(Code.UNIMPLEMENTED, _DETAILS)
            return _Exchange(self, context, messages).serve(requests)

        if method == "Exchange":
            return grpc.stream_stream_rpc_method_handler(exchange, kv.CallsRequest.FromString)
        return grpc.unary_stream_rpc_method_handler(answer)

    def play(self, method: str, data: bytes, peer: str, ended: threading.Event) -> Iterator[Any]:
        """Yields the serialized responses of one call, and its status unless that is OK."""
        self.calls.append((method, request := getattr(kv, f"{method}Request").FromString(data), peer))
        script = self.scripts.get(method, [kv.Done()])
        entry = script(request) if callable(script) else script.pop(0) if len(script) > 1 else script[0]
        for step in entry if hasattr(entry, "__next__") or isinstance(entry, list) else [entry]:
            if step is SILENCE:
                ended.wait(WAIT_S)
                return
            yield step if isinstance(step, Code) else (step() if callable(step) else step).SerializeToString()


class _Exchange:
    """One stream of calls. Each call plays its script on a thread of its own."""

    def __init__(self, server: Scripted, context: Any, messages: list[Any]) -> None:
        self._server, self._peer, self._messages = server, context.peer(), messages
        self._ended: list[threading.Event] = []  # by the number of the call
        self._results: queue.SimpleQueue[list[Any] | None] = queue.SimpleQueue()
        context.add_callback(self._end)

    def serve(self, requests: Iterator[Any]) -> Iterator[bytes]:
        threading.Thread(target=self._read, args=[requests], daemon=True).start()
        for results in iter(self._results.get, None):
            yield kv.CallsResponse(results=results, started=len(self._ended), window_bytes=1 << 20).SerializeToString()

    def _end(self) -> None:
        for ended in self._ended:
            ended.set()
        self._results.put(None)

    def _read(self, requests: Iterator[Any]) -> None:
        with contextlib.suppress(grpc.RpcError):
            for message in requests:
                self._messages.append(message)
                for call in message.calls:
                    self._ended.append(threading.Event())
                    threading.Thread(target=self._run, args=[len(self._ended) - 1, call], daemon=True).start()
                for index in message.cancel:
                    self._ended[index].set()
                if message.wants_report:
                    self._results.put([])
            for ended in self._ended:
                ended.wait(WAIT_S)
        self._end()

    def _run(self, index: int, call: Any) -> None:
        ended, last = self._ended[index], kv.CallResult(index=index)
        for step in self._server.play(call.method, call.request, self._peer, ended):
            if isinstance(step, Code):
                last.code, last.message = step.value[0], _DETAILS
                break
            if not call.method.startswith("Watch"):
                last.response = step
                break
            if ended.is_set():
                break
            self._results.put([kv.CallResult(index=index, response=step, more=True)])
        if not ended.is_set():
            self._results.put([last])
        ended.set()


class Relay:
    """Without a target, it accepts connections and never answers. With `drops_responses`, it cuts a link instead."""

    def __init__(self, target: str = "", bytes_per_s: float = 1e12, at: tuple[str, int] = ("127.0.0.1", 0)) -> None:
        self.target, self.drops_responses, self._bytes_per_s = target, 0, bytes_per_s
        self.uploaded_bytes = 0
        self._listener = socket.create_server(at)
        self._sockets: list[socket.socket] = []
        self.port = self._listener.getsockname()[1]
        self.address = f"{at[0]}:{self.port}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                self._sockets.append(near := self._listener.accept()[0])
                if self.target:
                    host, _, port = self.target.rpartition(":")
                    try:
                        self._sockets.append(far := socket.create_connection((host, int(port))))
                    except ConnectionRefusedError:
                        _cut(near)
                        continue
                    for ends in ((near, far, False), (far, near, True)):
                        ends[1].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                        threading.Thread(target=self._copy, args=ends, daemon=True).start()

    def _copy(self, source: socket.socket, sink: socket.socket, is_response: bool) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(8192):
                self.uploaded_bytes += 0 if is_response else len(data)
                if is_response and self.drops_responses and _DATA in _frame_types(data):
                    self.drops_responses -= 1
                    break
                time.sleep(len(data) / self._bytes_per_s)
                sink.sendall(data)
        _cut(source, sink)

    def cut(self) -> None:
        _cut(*self._sockets)

    def __enter__(self) -> Any:
        return self

    def __exit__(self, *error: object) -> None:
        _cut(self._listener, *self._sockets)
        for each in (self._listener, *self._sockets):
            each.close()


class LateRelay(Relay):
    """Each response arrives late."""

    delay_s = 0.0

    def _copy(self, source: socket.socket, sink: socket.socket, is_response: bool) -> None:
        def deliver(data: bytes, due: float) -> None:
            time.sleep(max(0, due - time.monotonic()))
            sink.sendall(data)

        with contextlib.suppress(OSError), ThreadPoolExecutor(1) as line:
            while received := source.recv(1 << 20):
                line.submit(deliver, received, time.monotonic() + self.delay_s * is_response)


class RefusingRelay(Relay):
    """Refuses the first stream whose request contains `marker`, with GOAWAY or else with REFUSED_STREAM."""

    def __init__(self, target: str, marker: bytes, goes_away: bool) -> None:
        self.has_refused, self._marker, self._goes_away = False, marker, goes_away
        super().__init__(target)

    def _copy(self, source: socket.socket, sink: socket.socket, is_response: bool) -> None:
        if is_response:
            return super()._copy(source, sink, is_response)
        refused = None
        with contextlib.suppress(OSError), source.makefile("rb") as reader:
            sink.sendall(reader.read(24))  # the preface
            while head := reader.read(9):
                payload, stream = reader.read(int.from_bytes(head[:3], "big")), int.from_bytes(head[5:], "big")
                if not self.has_refused and self._marker in payload:
                    self.has_refused, refused = True, stream
                    goaway = struct.pack(">IBIII", 8 << 8 | _GOAWAY, 0, 0, max(0, stream - 2), 0)
                    reset = struct.pack(">IBII", 4 << 8 | _RESET, 0, stream, _REFUSED_STREAM)
                    source.sendall(goaway if self._goes_away else reset)
                if stream != refused or head[3] != _DATA:
                    sink.sendall(head + payload)
        _cut(source, sink)


def _frame_types(data: bytes) -> Iterator[int]:
    while len(data) >= 9:
        yield data[3]
        data = data[9 + int.from_bytes(data[:3], "big"):]


def _cut(*sockets: socket.socket) -> None:
    for each in sockets:
        with contextlib.suppress(OSError):
            each.shutdown(socket.SHUT_RDWR)
