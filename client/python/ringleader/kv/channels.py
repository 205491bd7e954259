"""A gRPC connection to one server, which is HTTP/2 (RFC 9113).

The package does not use grpcio, whose threads and mutexes survive neither a fork nor KeyboardInterrupt. It does not use
the library h2 either, which makes a lone call too slow. Only the loop uses a channel.
"""

import struct
from typing import Any, Protocol
from urllib.parse import unquote

from . import headers
from .loop import Loop
from .native import now
from .sockets import Socket

Headers = bytes  # a result of headers.encode
CODES = ("OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED "
         "RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS "
         "UNAUTHENTICATED").split()
# These two are not codes of gRPC. The server has not run a refused stream (RFC 9113, section 8.7).
REFUSED, TOO_LARGE = "REFUSED", "TOO_LARGE"
_SERVICE = "/ringleader.kv.v1.KeyValue/"
_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_DATA, _HEADERS, _, _RESET, _SETTINGS, _, _PING, _GOAWAY, _WINDOW_UPDATE, _CONTINUATION = range(10)
_END_STREAM = _ACK = 1
_END_HEADERS, _PADDED, _PRIORITY = 4, 8, 32
_ENABLE_PUSH, _STREAMS_MAX, _INITIAL_WINDOW = 2, 3, 4
_REFUSED_STREAM, _CANCEL = struct.pack(">I", 7), struct.pack(">I", 8)
_FRAME_BYTES_MAX = 1 << 14
_DEFAULT_WINDOW = 65535
_STREAM_WINDOW, _CONNECTION_WINDOW = 4 << 20, 16 << 20
_LAST_STREAM = 1 << 30
_HEAD = struct.Struct(">IBI")  # the length with the type, the flags, and the stream
_MESSAGE_HEAD = struct.Struct(">xI")  # the length
_CODES_OF_HTTP = {b"400": "INTERNAL", b"401": "UNAUTHENTICATED", b"403": "PERMISSION_DENIED", b"404": "UNIMPLEMENTED",
                  b"413": TOO_LARGE}


class Caller(Protocol):
    def on_message(self, message: bytes) -> None: ...

    def on_status(self, code: str, details: str) -> None:
        """Runs once, unless the caller cancels or closes the stream first."""

    def on_retired(self) -> None:
        """Runs when the channel wants to close, which it does after its last stream."""


class Waiter(Protocol):
    def dispatch(self) -> None:
        """Runs when the channel is ready."""

    def on_status(self, code: str, details: str) -> None:
        """Runs instead if the channel has failed."""


class Stream:
    def __init__(self, caller: Caller, number: int, window: int) -> None:
        self.caller, self.number, self.window = caller, number, window
        self.unsent = bytearray()
        self.is_last = False  # No message follows those in `unsent`.
        self.received = bytearray()  # the beginning of the next message
        self.unacknowledged = 0
        self.heard_at = 0.0  # 0 before the response's headers


def _frame(kind: int, flags: int, stream: int, payload: bytes | bytearray = b"") -> bytes:
    return _HEAD.pack(len(payload) << 8 | kind, flags, stream) + payload


class Channel:
    """A retired channel gets no new calls, and is closed after its last stream."""

    def __init__(self, loop: Loop, address: str, turn: int, context: Any) -> None:
        self.address, self.opened_at, self.heard_at = address, now(), 0.0
        self.is_ready = self.is_retired = False
        self.waiting: dict[Waiter, None] = {}  # until it is ready
        self._streams: dict[int, Stream] = {}
        self._sending: dict[int, Stream] = {}
        self._closing: set[int] = set()  # streams without a caller, which the server has not ended yet
        self._next_stream, self._streams_max, self._takes_streams = 1, _LAST_STREAM, True
        self._frames: list[bytes] = []  # that leave with the next message
        self._window = self._initial_window = _DEFAULT_WINDOW
        self._unacknowledged = 0
        self._input, self._decoder = b"", headers.Decoder()
        self._block, self._block_flags = b"", 0
        self._prefixes: dict[str, bytes] = {}
        self._scheme = "https" if context else "http"
        self._socket = Socket(loop, self, context)
        settings = struct.pack(">HIHI", _ENABLE_PUSH, 0, _INITIAL_WINDOW, _STREAM_WINDOW)
        self._socket.send(_PREFACE + _frame(_SETTINGS, 0, 0, settings)
                          + _frame(_WINDOW_UPDATE, 0, 0, struct.pack(">I", _CONNECTION_WINDOW)))
        self._socket.open(address, turn)

    def has_room(self) -> bool:
        """Returns whether `start` may be called once the channel is ready."""
        return self._takes_streams and len(self._streams) + len(self._closing) < self._streams_max

    def start(self, caller: Caller, method: str, metadata: Headers) -> Stream:
        """Opens a stream, whose headers leave with its first message."""
        if method not in self._prefixes:
            self._prefixes[method] = headers.NO_TABLE + headers.encode([
                (":method", "POST"), (":scheme", self._scheme), (":path", _SERVICE + method),
                (":authority", self.address), ("content-type", "application/grpc"), ("te", "trailers")])
        stream = self._streams[self._next_stream] = Stream(caller, self._next_stream, self._initial_window)
        self._next_stream += 2
        if self._next_stream > _LAST_STREAM:
            self._takes_streams, self.is_retired = False, True
        block = self._prefixes[method] + metadata
        for start in range(0, len(block), _FRAME_BYTES_MAX):
            end = start + _FRAME_BYTES_MAX
            self._frames.append(_frame(_CONTINUATION if start else _HEADERS, _END_HEADERS * (end >= len(block)),
                                       stream.number, block[start:end]))
        return stream

    def send(self, stream: Stream, message: bytes, is_last: bool = False) -> None:
        stream.unsent += _MESSAGE_HEAD.pack(len(message))
        stream.unsent += message
        stream.is_last, self._sending[stream.number] = is_last, stream
        self._send_data()

    def _send_data(self) -> None:
        frames, self._frames, sent = self._frames, [], []
        for stream in self._sending.values():
            if self._window <= 0:  # Thousands of streams may wait for it after a failover.
                break
            unsent = stream.unsent
            while (size := min(len(unsent), stream.window, self._window, _FRAME_BYTES_MAX)) > 0:
                flags = _END_STREAM if stream.is_last and size == len(unsent) else 0
                frames.append(_frame(_DATA, flags, stream.number, unsent[:size]))
                del unsent[:size]
                stream.window -= size
                self._window -= size
            if not unsent:
                sent.append(stream.number)
        for number in sent:
            del self._sending[number]
        if frames:
            self._socket.send(b"".join(frames))

    def close(self, stream: Stream) -> None:
        """Ends the requests of a stream whose responses are no longer needed."""
        if stream.unsent:
            return self.cancel(stream)
        del self._streams[stream.number]
        self._closing.add(stream.number)
        self._socket.send(_frame(_DATA, _END_STREAM, stream.number))
        self._close_if_over()

    def cancel(self, stream: Stream) -> None:
        if self._streams.pop(stream.number, None):
            self._sending.pop(stream.number, None)
            self._socket.send(_frame(_RESET, 0, stream.number, _CANCEL))
            self._close_if_over()

    def stop_waiting(self, waiter: Waiter) -> None:
        self.waiting.pop(waiter, None)
        self._close_if_over()

    def retire(self) -> None:
        self.is_retired = True
        for stream in list(self._streams.values()):
            stream.caller.on_retired()
        self._close_if_over()

    def _close_if_over(self) -> None:
        if self.is_retired and not self._streams and not self.waiting:
            self._takes_streams = False
            self._socket.close()

    def fail(self, cause: str) -> None:
        callers: list[Waiter | Caller] = [*self.waiting, *(stream.caller for stream in self._streams.values())]
        self.waiting, self._streams, self._sending = {}, {}, {}
        self.retire()
        for caller in callers:
            caller.on_status("UNAVAILABLE", cause)

    def _end(self, stream: Stream, code: str, details: str, server_has_ended: bool = True) -> None:
        if server_has_ended and stream.is_last and not stream.unsent:
            del self._streams[stream.number]
        else:
            self.cancel(stream)
        stream.caller.on_status(code, details)
        self._close_if_over()

    def receive(self, data: bytes) -> None:
        data, place, self.heard_at = self._input + data, 0, now()
        try:
            while len(data) - place >= _HEAD.size:
                length_and_kind, flags, number = _HEAD.unpack_from(data, place)
                if (length := length_and_kind >> 8) > _FRAME_BYTES_MAX:
                    raise OSError("the server does not speak gRPC, or only with TLS")
                if (end := place + _HEAD.size + length) > len(data):
                    break
                self._take_frame(length_and_kind & 255, flags, number, data[place + _HEAD.size:end])
                place = end
        except (IndexError, ValueError, struct.error) as error:
            raise OSError(f"the server has sent a malformed frame: {error}") from None
        self._input = data[place:]

    def _take_frame(self, kind: int, flags: int, number: int, payload: bytes) -> None:
        stream, size = self._streams.get(number), len(payload)
        if kind in (_DATA, _HEADERS) and flags & _PADDED:
            payload = payload[1:size - payload[0]]
        if self._closing and (kind == _RESET or kind in (_DATA, _HEADERS) and flags & _END_STREAM):
            self._closing.discard(number)
        if kind == _DATA:
            self._take_data(stream, flags, payload, size)
        elif kind in (_HEADERS, _CONTINUATION):
            if kind == _HEADERS:
                self._block, self._block_flags, payload = b"", flags, payload[5 if flags & _PRIORITY else 0:]
            self._block += payload
            if flags & _END_HEADERS:
                self._take_headers(stream, self._decoder.decode(self._block))
        elif kind == _RESET and stream:
            del self._streams[number]
            self._sending.pop(number, None)
            code = REFUSED if payload == _REFUSED_STREAM else "UNAVAILABLE"
            stream.caller.on_status(code, "the server has reset the stream")
            self._close_if_over()
        elif kind == _SETTINGS and not flags & _ACK:
            self._take_settings({name: value for name, value in struct.iter_unpack(">HI", payload)})
        elif kind == _PING and not flags & _ACK:
            self._socket.send(_frame(_PING, _ACK, 0, payload))
        elif kind == _GOAWAY:
            self._take_goaway(*struct.unpack_from(">I", payload))
        elif kind == _WINDOW_UPDATE:
            if stream:
                stream.window += int.from_bytes(payload, "big")
            elif not number:
                self._window += int.from_bytes(payload, "big")
            if self._sending:
                self._send_data()

    def _take_goaway(self, last_stream: int) -> None:
        self._takes_streams, self.is_retired = False, True
        for stream in list(self._streams.values()):
            if stream.number > last_stream and stream.number in self._streams:
                self._end(stream, REFUSED, "the server is closing the connection")
        self.retire()

    def _take_settings(self, settings: dict[int, int]) -> None:
        self._streams_max = max(1, settings.get(_STREAMS_MAX, self._streams_max))
        change = settings.get(_INITIAL_WINDOW, self._initial_window) - self._initial_window
        self._initial_window += change
        for stream in self._streams.values():
            stream.window += change
        self._frames.append(_frame(_SETTINGS, _ACK, 0))
        self._send_data()
        self.is_ready, waiting, self.waiting = True, self.waiting, {}
        for waiter in waiting:
            waiter.dispatch()
        self._close_if_over()

    def _take_headers(self, stream: Stream | None, fields: dict[bytes, bytes]) -> None:
        if not stream:
            return
        stream.heard_at, status = self.heard_at, fields.get(b":status", b"200")
        if b"grpc-status" in fields:
            self._end(stream, CODES[int(fields[b"grpc-status"])], unquote(fields.get(b"grpc-message", b"")))
        elif status != b"200" or self._block_flags & _END_STREAM:
            self._end(stream, _CODES_OF_HTTP.get(status, "UNAVAILABLE"), f"HTTP status {status.decode()}",
                      server_has_ended=bool(self._block_flags & _END_STREAM))

    def _take_data(self, stream: Stream | None, flags: int, payload: bytes, size: int) -> None:
        self._unacknowledged += size
        if self._unacknowledged > _CONNECTION_WINDOW // 4:
            self._socket.send(_frame(_WINDOW_UPDATE, 0, 0, struct.pack(">I", self._unacknowledged)))
            self._unacknowledged = 0
        if not stream:
            return
        stream.heard_at, received = self.heard_at, stream.received
        stream.unacknowledged += size
        if stream.unacknowledged > _STREAM_WINDOW // 4:
            self._socket.send(_frame(_WINDOW_UPDATE, 0, stream.number, struct.pack(">I", stream.unacknowledged)))
            stream.unacknowledged = 0
        received += payload
        while len(received) >= 5 and len(received) >= (end := 5 + int.from_bytes(received[1:5], "big")):
            message = bytes(received[5:end])
            del received[:end]
            stream.caller.on_message(message)
            if stream.number not in self._streams:
                return
        if flags & _END_STREAM:
            self._end(stream, "UNAVAILABLE", "the stream has ended without a status")
