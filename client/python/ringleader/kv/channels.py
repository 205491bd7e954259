"""A gRPC connection to one server, on the HTTP/2 of the library h2.

The package does not use grpcio, whose threads and mutexes survive neither a fork nor KeyboardInterrupt. h2 has no
threads or sockets of its own. Only the loop uses a channel.
"""

import contextlib
import logging
import struct
from typing import Any, Protocol
from urllib.parse import unquote

from .loop import Loop, is_on_loop
from .native import now
from .sockets import Socket
from .wire import h2, hpack

Headers = tuple[tuple[bytes, bytes], ...]
CODES = ("OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED "
         "RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS "
         "UNAUTHENTICATED").split()
# These two are not codes of gRPC. The server has not run a refused stream (RFC 9113, section 8.7).
REFUSED, TOO_LARGE = "REFUSED", "TOO_LARGE"
_CODES_OF_HTTP = {b"400": "INTERNAL", b"401": "UNAUTHENTICATED", b"403": "PERMISSION_DENIED", b"404": "UNIMPLEMENTED",
                  b"413": TOO_LARGE}
_SERVICE = b"/ringleader.kv.v1.KeyValue/"
_FRAME_HEAD = struct.Struct(">IxI")  # the length with the type, and the stream
_NUMBER = struct.Struct(">I")
_MESSAGE_HEAD = struct.Struct(">xI")  # the length
_GOAWAY, _WINDOW_UPDATE = 7, 8
_FRAME_BYTES_MAX = 1 << 14
_STREAM_WINDOW, _CONNECTION_WINDOW = 4 << 20, 16 << 20
_LAST_STREAM = 1 << 30
_STREAMS_MAX = 250  # h2 counts the open streams of a connection for each new one.
_CONFIGURATION = h2.config.H2Configuration(validate_outbound_headers=False, normalize_outbound_headers=False,
                                           validate_inbound_headers=False, normalize_inbound_headers=False)
_Setting = h2.settings.SettingCodes

# At the level DEBUG, hpack logs each header, and so would write the secret access key to the program's log.
for _name in ("hpack.hpack", "hpack.table"):
    logging.getLogger(_name).addFilter(lambda record: not is_on_loop.get())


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
    def __init__(self, caller: Caller, number: int) -> None:
        self.caller, self.number = caller, number
        self.unsent = bytearray()
        self.is_last = False  # No message follows those in `unsent`.
        self.received = bytearray()  # the beginning of the next message
        self.heard_at = 0.0  # 0 before the response's headers


class Channel:
    """A retired channel gets no new calls, and is closed after its last stream."""

    def __init__(self, loop: Loop, address: str, turn: int, context: Any) -> None:
        self.address, self.opened_at, self.heard_at = address, now(), 0.0
        self.is_ready = self.is_retired = False
        self.waiting: dict[Waiter, None] = {}  # until it is ready
        self._streams: dict[int, Stream] = {}
        self._sending: dict[int, Stream] = {}
        self._closing: set[int] = set()  # streams without a caller, which the server has not ended yet
        self._grants: dict[int, int] = {}  # bytes of window that h2 does not know yet, by stream; 0 is the connection
        self._next_stream, self._streams_max = 1, _STREAMS_MAX
        self._loop, self._takes_streams, self._is_write_due = loop, True, False
        self._input = b""
        self._headers = [(b":method", b"POST"), (b":scheme", b"https" if context else b"http"),
                         (b":authority", address.encode())]
        self._http = h2.connection.H2Connection(_CONFIGURATION)
        self._http.local_settings = h2.settings.Settings(
            initial_values={_Setting.ENABLE_PUSH: 0, _Setting.INITIAL_WINDOW_SIZE: _STREAM_WINDOW})
        self._http.initiate_connection()
        self._http.increment_flow_control_window(_CONNECTION_WINDOW)
        self._socket = Socket(loop, self, context)
        self._write()
        self._socket.open(address, turn)

    def has_room(self) -> bool:
        """Returns whether `start` may be called once the channel is ready."""
        return self._takes_streams and len(self._streams) + len(self._closing) < self._streams_max

    def start(self, caller: Caller, method: str, metadata: Headers) -> Stream:
        """Opens a stream, whose headers leave with its first message. No proxy may index the metadata."""
        stream = self._streams[self._next_stream] = Stream(caller, self._next_stream)
        self._next_stream += 2
        self._http.send_headers(stream.number, [
            *self._headers, (b":path", _SERVICE + method.encode()), (b"content-type", b"application/grpc"),
            (b"te", b"trailers"), *(hpack.NeverIndexedHeaderTuple(*pair) for pair in metadata)])
        if self._next_stream > _LAST_STREAM:
            self._takes_streams, self.is_retired = False, True
        return stream

    def send(self, stream: Stream, message: bytes, is_last: bool = False) -> None:
        stream.unsent += _MESSAGE_HEAD.pack(len(message))
        stream.unsent += message
        stream.is_last = is_last
        if not self._send_data(stream):
            self._sending[stream.number] = stream
        self._write()

    def _send_data(self, stream: Stream) -> bool:
        """Returns whether flow control has let all of it pass."""
        unsent = stream.unsent
        while unsent and (size := min(self._window_of(stream), _FRAME_BYTES_MAX)) > 0:
            self._http.send_data(stream.number, bytes(unsent[:size]), stream.is_last and len(unsent) <= size)
            del unsent[:size]
        return not unsent

    def _window_of(self, stream: Stream) -> int:
        """Gives h2 the sum of the window updates only when they are needed.

        A server of gRPC sends two for each message, which would take h2 longer than the response does.
        """
        if self._http.local_flow_control_window(stream.number) < len(stream.unsent):
            for number in (0, stream.number):
                if grant := self._grants.pop(number, 0):
                    head = _FRAME_HEAD.pack(_NUMBER.size << 8 | _WINDOW_UPDATE, number)
                    self._http.receive_data(head + _NUMBER.pack(grant))
        return self._http.local_flow_control_window(stream.number)

    def _take_grant(self, number: int, grant: int) -> None:
        if not number or number in self._streams:
            self._grants[number] = self._grants.get(number, 0) + grant
            if self._sending:
                self._resume_sending()

    def _resume_sending(self) -> None:
        for stream in list(self._sending.values()):
            if self._send_data(stream):
                del self._sending[stream.number]

    def _write(self) -> None:
        """Writes all frames of this turn of the loop with one system call."""
        if not self._is_write_due:
            self._is_write_due = True
            self._loop.soon(self._write_now)

    def _write_now(self) -> None:
        self._is_write_due = False
        if data := self._http.data_to_send():
            self._socket.send(data)

    def close(self, stream: Stream) -> None:
        """Ends the requests of a stream whose responses are no longer needed."""
        if stream.unsent:
            return self.cancel(stream)
        del self._streams[stream.number]
        self._grants.pop(stream.number, None)
        self._closing.add(stream.number)
        self._http.end_stream(stream.number)
        self._write()
        self._close_if_over()

    def cancel(self, stream: Stream) -> None:
        if self._streams.pop(stream.number, None):
            self._sending.pop(stream.number, None)
            self._grants.pop(stream.number, None)
            with contextlib.suppress(h2.exceptions.NoSuchStreamError):  # Both sides have ended it.
                self._http.reset_stream(stream.number, h2.errors.ErrorCodes.CANCEL)
            self._write()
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

    def _end(self, stream: Stream, code: str, details: str) -> None:
        if stream.number in self._streams:
            self.cancel(stream)
            stream.caller.on_status(code, details)

    def receive(self, data: bytes) -> None:
        """Gives h2 one frame at a time, so that a caller never acts on a stream that a later frame has closed."""
        data, place, self.heard_at = self._input + data, 0, now()
        try:
            while len(data) - place >= _FRAME_HEAD.size:
                length_and_kind, number = _FRAME_HEAD.unpack_from(data, place)
                length, kind = divmod(length_and_kind, 256)
                if length > _FRAME_BYTES_MAX:
                    raise OSError("the server does not speak gRPC, or only with TLS")
                if (end := place + _FRAME_HEAD.size + length) > len(data):
                    break
                if kind == _WINDOW_UPDATE:
                    self._take_grant(number, *_NUMBER.unpack_from(data, place + _FRAME_HEAD.size))
                elif kind == _GOAWAY:
                    self._take_goaway(*_NUMBER.unpack_from(data, place + _FRAME_HEAD.size))
                else:
                    for event in self._http.receive_data(data[place:end]):
                        self._take_event(event)
                place = end
        except (h2.exceptions.H2Error, IndexError, ValueError, struct.error) as error:
            raise OSError(f"the server has sent a malformed frame: {error!r}") from None
        self._input = data[place:]
        self._write()

    def _take_goaway(self, last_stream: int) -> None:
        """h2 must not see this frame, because it would then refuse the responses that the server still owes."""
        self._takes_streams, self.is_retired = False, True
        for refused in [stream for stream in self._streams.values() if stream.number > last_stream]:
            self._end(refused, REFUSED, "the server is closing the connection")
        self.retire()

    def _take_event(self, event: Any) -> None:
        events, stream = h2.events, self._streams.get(getattr(event, "stream_id", 0))
        if isinstance(event, events.DataReceived):
            self._http.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            if stream:
                self._take_data(stream, event.data)
        elif isinstance(event, (events.ResponseReceived, events.TrailersReceived)) and stream:
            self._take_headers(stream, dict(event.headers))
        elif isinstance(event, (events.StreamEnded, events.StreamReset)):
            self._closing.discard(event.stream_id)
            if stream and getattr(event, "error_code", None) == h2.errors.ErrorCodes.REFUSED_STREAM:
                self._end(stream, REFUSED, "the server has refused the stream")
            elif stream:
                self._end(stream, "UNAVAILABLE", "the server has ended the stream without a status")
        elif isinstance(event, events.RemoteSettingsChanged):
            self._take_settings()

    def _take_settings(self) -> None:
        self._streams_max = min(self._http.remote_settings.max_concurrent_streams, _STREAMS_MAX)
        if not self._streams_max and not self.is_ready:
            raise OSError("the server accepts no streams")
        self._resume_sending()
        self.is_ready, waiting, self.waiting = True, self.waiting, {}
        for waiter in waiting:
            waiter.dispatch()
        self._close_if_over()

    def _take_headers(self, stream: Stream, fields: dict[bytes, bytes]) -> None:
        stream.heard_at, status = self.heard_at, fields.get(b":status", b"200")
        if b"grpc-status" in fields:
            self._end(stream, CODES[int(fields[b"grpc-status"])], unquote(fields.get(b"grpc-message", b"")))
        elif status != b"200":
            self._end(stream, _CODES_OF_HTTP.get(status, "UNAVAILABLE"), f"HTTP status {status.decode()}")

    def _take_data(self, stream: Stream, data: bytes) -> None:
        stream.heard_at, received = self.heard_at, stream.received
        received += data
        while len(received) >= _MESSAGE_HEAD.size and stream.number in self._streams:
            if (end := _MESSAGE_HEAD.size + _MESSAGE_HEAD.unpack_from(received)[0]) > len(received):
                return
            message = bytes(received[_MESSAGE_HEAD.size:end])
            del received[:end]
            stream.caller.on_message(message)
