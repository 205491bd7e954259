"""A server of kv.proto that follows a script, and a relay that makes a link slow, unresponsive or lead elsewhere."""

import contextlib
import socket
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
OFFER = kv.LockResponse(place=kv.Place(waiter=5, ticket=9), offer=kv.Holding(lock=kv.LockName(name="job"), holder=7),
                        token=42)


class Scripted(grpc.GenericRpcHandler):
    """Answers each call with the next entry of its method's script, and then repeats the last one.

    An entry is a status, SILENCE, a response, a function that returns one, or a sequence of those for a stream. In
    place of a script, a function may make the entry from each request.
    """

    def __init__(self, streams_max: int = 1 << 20, identity: bytes = b"", **scripts: Any) -> None:
        self.scripts = {"OpenBucket": [kv.OpenBucketResponse()], **scripts}
        self.calls: list[tuple[str, Any, str]] = []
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

    def methods(self) -> list[str]:
        return [method for method, _, _ in self.calls]

    def requests(self, method: str) -> list[Any]:
        return [request for name, request, _ in self.calls if name == method]

    def service(self, details: Any) -> Any:
        method = details.method.rpartition("/")[2]

        def answer(request: Any, context: Any) -> Iterator[bytes]:
            self.calls.append((method, request, context.peer()))
            script, ended = self.scripts.get(method, [kv.Done()]), threading.Event()
            entry = script(request) if callable(script) else script.pop(0) if len(script) > 1 else script[0]
            context.add_callback(ended.set)
            for step in entry if hasattr(entry, "__next__") or isinstance(entry, list) else [entry]:
                if isinstance(step, Code):
                    context.abort(step, "scripted, 100 % é")
                if step is SILENCE:
                    ended.wait(WAIT_S)
                    return
                yield (step() if callable(step) else step).SerializeToString()

        return grpc.unary_stream_rpc_method_handler(answer, getattr(kv, f"{method}Request").FromString)


class Relay:
    """Without a target, it accepts connections and never answers. With `drops_responses`, it cuts a link instead."""

    def __init__(self, target: str = "", bytes_per_s: float = 1e12, at: tuple[str, int] = ("127.0.0.1", 0)) -> None:
        self.target, self.drops_responses, self._bytes_per_s = target, 0, bytes_per_s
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
                # A response begins with a frame of headers, which has the type 1.
                if is_response and self.drops_responses and 1 in _frame_types(data):
                    self.drops_responses -= 1
                    break
                time.sleep(len(data) / self._bytes_per_s)
                sink.sendall(data)
        _cut(source, sink)

    def cut(self) -> None:
        _cut(*self._sockets)

    def __enter__(self) -> "Relay":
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


def _frame_types(data: bytes) -> Iterator[int]:
    while len(data) >= 9:
        yield data[3]
        data = data[9 + int.from_bytes(data[:3], "big"):]


def _cut(*sockets: socket.socket) -> None:
    for each in sockets:
        with contextlib.suppress(OSError):
            each.shutdown(socket.SHUT_RDWR)
