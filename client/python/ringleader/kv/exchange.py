"""Sends calls in batches on lasting streams of the method Exchange, by the rules of client/streams.md.

Only the loop uses these classes. A call waits in an `Exchange` for the window, and then belongs to a `CallStream`.
"""

import collections
from typing import Protocol

from .channels import CODES, REFUSED, TOO_LARGE, Channel, Headers
from .loop import Loop
from .native import now
from .wire import messages

UPLOAD_BYTES_PER_S = 16_000  # of the slowest link that must work
_MESSAGE_CALLS_MAX, _MESSAGE_BYTES = 256, 16 << 10
_CALL_COST = 256  # beside the bytes of its request
_CALL_BYTES = 24  # at most, around a request in its message
_WINDOW_MIN = 32 << 10
_PROMPT_START_S = 0.5
_STREAM_BYTES_MAX = 512 << 10  # nginx ends a stream that has uploaded 1 MB,
_IDLE_S = 20  # or nothing for a minute.


class Call(Protocol):
    method: str
    request: bytes
    headers: Headers
    has_ended: bool

    def dispatch(self) -> None:
        """Finds another way for a call that has not run."""

    def on_sent(self, stream: "CallStream", index: int, moment: float) -> None: ...

    def on_message(self, message: bytes) -> None:
        """Takes one message of a watch."""

    def on_result(self, message: bytes) -> None:
        """Takes the successful end of the call."""

    def on_status(self, code: str, details: str) -> None: ...


class Window:
    """Limits the cost of the calls that have been sent, and that the server has not started."""

    def __init__(self) -> None:
        self.size, self.pending = _WINDOW_MIN, 0
        self.started_at = 0.0  # when the server last reported a start
        self._size_max = _WINDOW_MIN

    def limit(self, size_max: int) -> None:
        self._size_max = max(size_max, _WINDOW_MIN)
        self.size = min(self.size, self._size_max)

    def adapt(self, cost: int, delay_s: float) -> None:
        """Takes the time that the calls of one message have needed to start."""
        change = cost if delay_s <= _PROMPT_START_S else -cost // 2
        self.size = max(_WINDOW_MIN, min(self.size + change, self._size_max))


class Exchange:
    """The calls of one kind that wait for a channel's window, in their order."""

    def __init__(self, loop: Loop, channel: Channel) -> None:
        self.loop, self.channel, self.window = loop, channel, Window()
        self.is_served = True  # False once the server has turned out to lack the method
        self.newest: CallStream | None = None  # the stream that takes further calls
        self._waiting: collections.deque[Call] = collections.deque()  # Ended calls stay until their turn.
        self._is_due = False
        self._last_upload_ends = 0.0

    def add(self, call: Call) -> None:
        self._waiting.append(call)
        if not self._is_due:
            self.resume()

    def resume(self) -> None:
        """Sends waiting calls after the loop's other work, which may add more of them."""
        if self._waiting and not self._is_due:
            self._is_due = True
            self.loop.soon(self._send_waiting)

    def evict(self) -> None:
        """Lets the waiting calls choose a channel again."""
        waiting, self._waiting = self._waiting, collections.deque()
        for call in waiting:
            if not call.has_ended:
                call.dispatch()

    def progress_at(self) -> float:
        """Returns the last sign that the waiting calls will get their turn. A large upload shows none until its end."""
        return max(self.window.started_at, self._last_upload_ends)

    def _send_waiting(self) -> None:
        self._is_due = False
        while self._waiting and self.window.pending < self.window.size:
            if (first := self._waiting[0]).has_ended:
                self._waiting.popleft()
            elif self.is_served and (stream := self._stream_for(first)):
                self._send_message(stream)
            else:
                return self.evict()

    def _stream_for(self, call: Call) -> "CallStream | None":
        old = self.newest
        if old and not self.channel.is_retired and old.headers == call.headers and len(call.request) < old.room_bytes:
            return old
        self.newest = CallStream(self, call.headers) if self.channel.has_room() else None
        if old:
            old.close_if_unused()
        return self.newest

    def _send_message(self, stream: "CallStream") -> None:
        """A call beyond a stream's room goes alone on a new stream, so a proxy's refusal hits no other call."""
        calls: list[Call] = []
        waiting, size, cost = self._waiting, 0, 0
        cost_max = self.window.size - self.window.pending
        while waiting and len(calls) < _MESSAGE_CALLS_MAX and size < _MESSAGE_BYTES and cost < cost_max:
            call = waiting[0]
            length = len(call.request)
            if calls and (call.headers != stream.headers or size + length >= stream.room_bytes):
                break
            if not waiting.popleft().has_ended:
                calls.append(call)
                size += length + _CALL_BYTES
                cost += length + _CALL_COST
        self._last_upload_ends = now() + size / UPLOAD_BYTES_PER_S
        stream.send(calls, cost)


class CallStream:
    """One stream of the method Exchange, and the calls that have been sent on it."""

    def __init__(self, exchange: Exchange, headers: Headers) -> None:
        self._exchange, self._channel, self._window = exchange, exchange.channel, exchange.window
        self.headers, self.room_bytes = headers, _STREAM_BYTES_MAX
        self._calls: dict[int, Call] = {}  # by their numbers
        self._sent = self._started = 0  # counts of calls
        self._last_answered = -1
        self._costs: collections.deque[int] = collections.deque()  # of the pending calls
        # Each message that wants a report has `_sent` after it, its cost and its time.
        self._reports: collections.deque[tuple[int, int, float]] = collections.deque()
        self._canceled: list[int] = []  # until they are sent
        self._has_responded = self._is_over = False
        self._written_at = now()
        self._idle_timer = exchange.loop.call_at(self._written_at + _IDLE_S, self._check_idle)
        self._stream = self._channel.start(self, "Exchange", headers)

    def send(self, calls: list[Call], cost: int) -> None:
        message, moment = messages.CallsRequest(), now()
        add = message.calls.add
        for index, call in enumerate(calls, self._sent):
            add(method=call.method, request=call.request)
            self._calls[index] = call
            self._costs.append(len(call.request) + _CALL_COST)
            call.on_sent(self, index, moment)
        self._sent += len(calls)
        self._window.pending += cost
        if 2 * self._window.pending >= self._window.size:
            message.wants_report = True
            self._reports.append((self._sent, cost, moment))
        self._write(message)

    def _write(self, message: messages.CallsRequest) -> None:
        data, self._written_at = message.SerializeToString(), now()
        self.room_bytes -= len(data) + 5
        self._channel.send(self._stream, data)

    def cancel(self, index: int) -> None:
        if self._calls.pop(index, None) and not self._is_over:
            if not self._canceled:
                self._exchange.loop.soon(self._send_cancels)
            self._canceled.append(index)

    def _send_cancels(self) -> None:
        canceled, self._canceled = self._canceled, []
        if not self._is_over:
            for first in range(0, len(canceled), _MESSAGE_CALLS_MAX):
                self._write(messages.CallsRequest(cancel=canceled[first:first + _MESSAGE_CALLS_MAX]))
            self.close_if_unused()

    def busy_at(self, index: int | None) -> float:
        """Returns when bytes last arrived that the result of a call, or a watch's next message, may be behind."""
        may_be_behind = self._stream.received or index is not None and self._last_answered < index
        return self._stream.heard_at if may_be_behind else 0

    def _check_idle(self) -> None:
        if now() >= self._written_at + _IDLE_S:
            if not self._calls and not self._canceled:
                return self._close()
            self._write(messages.CallsRequest())
        self._idle_timer = self._exchange.loop.call_at(self._written_at + _IDLE_S, self._check_idle)

    def on_message(self, message: bytes) -> None:
        try:
            response = messages.CallsResponse.FromString(message)
        except Exception as error:
            self._channel.cancel(self._stream)
            return self.on_status("UNAVAILABLE", f"the server's message cannot be read: {error!r}")
        self._has_responded = True
        self._note_starts(min(response.started, self._sent), response.window_bytes)
        calls = self._calls
        for result in response.results:
            if not (call := calls.get(index := result.index)):
                continue
            if result.more:
                call.on_message(result.response)
                continue
            del calls[index]
            if index > self._last_answered:
                self._last_answered = index
            if code := result.code:
                call.on_status(CODES[code] if code < len(CODES) else "UNKNOWN", result.message)
            else:
                call.on_result(result.response)
        self.close_if_unused()

    def _note_starts(self, started: int, window_bytes: int) -> None:
        window = self._window
        if window_bytes:
            window.limit(window_bytes)
        if started > self._started:
            for _ in range(started - self._started):
                window.pending -= self._costs.popleft()
            self._started, window.started_at = started, self._stream.heard_at
            while self._reports and self._reports[0][0] <= started:
                _, cost, sent_at = self._reports.popleft()
                window.adapt(cost, window.started_at - sent_at)
            self._exchange.resume()

    def on_status(self, code: str, details: str) -> None:
        self._finish()
        # Once a call may have run, the stream's status is no answer to it.
        if self._has_responded or code == TOO_LARGE and self._sent > 1:
            code, details = "UNAVAILABLE", details if code in ("UNAVAILABLE", REFUSED) else f"{code}: {details}"
        if code == "UNIMPLEMENTED":
            self._exchange.is_served = False
        calls, self._calls = self._calls, {}
        for call in calls.values():
            if call.has_ended:
                continue
            if code == "UNIMPLEMENTED":
                call.dispatch()
            else:
                call.on_status(code, details)

    def on_retired(self) -> None:
        self.close_if_unused()

    def close_if_unused(self) -> None:
        is_old = self._exchange.newest is not self or self._channel.is_retired
        if is_old and not (self._calls or self._canceled or self._is_over):
            self._close()

    def _close(self) -> None:
        self._finish()
        self._channel.close(self._stream)

    def _finish(self) -> None:
        self._is_over = True
        Loop.cancel(self._idle_timer)
        self._window.pending -= sum(self._costs)
        self._costs.clear()
        if self._exchange.newest is self:
            self._exchange.newest = None
        self._exchange.resume()
