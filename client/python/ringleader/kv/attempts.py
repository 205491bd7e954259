"""Sends one attempt of a call to one server, and ends it in time."""

import math
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from .channels import REFUSED, TOO_LARGE, Stream
from .connection import Connection
from .errors import (AccessDeniedError, ConditionFailedError, Error, NotFoundError, PositionLostError, UnavailableError,
                     ValidationError)
from .exchange import UPLOAD_BYTES_PER_S, CallStream, Exchange
from .loop import Loop, Timer
from .native import now
from .servers import Route
from .wire import messages

# A caller stops waiting this long after the loop should have ended its attempt.
GRACE_S = 1.0
_REQUEST_BYTES_MAX = 5 << 20
_RETRYABLE = {"UNAVAILABLE", "UNKNOWN", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED", "ABORTED", "CANCELLED", REFUSED}
_ERRORS = {"INVALID_ARGUMENT": ValidationError, "FAILED_PRECONDITION": ConditionFailedError, "NOT_FOUND": NotFoundError,
           "UNAUTHENTICATED": AccessDeniedError, "PERMISSION_DENIED": AccessDeniedError,
           "OUT_OF_RANGE": PositionLostError}
_PARSERS = {method.name: getattr(messages, method.output_type.name).FromString
            for method in messages.DESCRIPTOR.services_by_name["KeyValue"].methods}
# client/streams.md explains why the other methods go alone.
_BATCHED_CALLS = {"Get", "Put", "Delete", "Increment", "Touch", "Update", "Commit", "BatchWrite", "Page"}
_BATCHED_WATCHES = {"Watch", "WatchPrefix", "WatchLock"}


@dataclass(slots=True)
class Send:
    """The step of one attempt. It ends when its server is silent for `silence_s`, and after `limit_s` in any case."""

    connection: Connection
    method: str
    request: Any
    silence_s: float
    limit_s: float
    # Makes it a stream. It runs on the loop, and ends the stream by returning True.
    on_message: Callable[[Any], object] | None = None
    abort_is_final: bool = False  # ABORTED then counts as a failed condition
    # A wait for the window does not count against `limit_s` while other calls start, up to this long.
    wait_max_s: float = math.inf
    # The attempt sets these two.
    may_have_run: bool = False
    waited_s: float = 0


class Attempt:
    """One call at one server. Any thread makes it, and the loop runs it. UnavailableError means "try again".

    It waits for its channel to connect, waits in `_exchange`, is on `_shared`, or is alone on `_stream`.
    """

    __slots__ = ("method", "request", "headers", "loop", "has_ended", "deadline", "_send", "_on_end", "_credentials",
                 "_cluster", "_has_changed_cluster", "_route", "_exchange", "_shared", "_index", "_stream", "_timer",
                 "_active_at", "_dispatched_at", "_response", "_error")

    def __init__(self, loop: Loop, send: Send, on_end: "Callable[[Attempt], object]") -> None:
        self.loop, self._send, self._on_end, self.method = loop, send, on_end, send.method
        self.request: bytes = send.request.SerializeToString()
        if len(self.request) > _REQUEST_BYTES_MAX:
            raise ValidationError(f"a request has up to 5 MiB, and this one has {len(self.request):,} bytes")
        self.headers = self._credentials = send.connection.metadata() if send.connection.credentials else b""
        self.deadline = now() + send.limit_s
        self.has_ended = self._has_changed_cluster = False
        self._cluster = None if send.on_message else send.connection.cluster
        self._route: Route | None = None
        self._exchange: Exchange | None = None
        self._shared: CallStream | None = None
        self._stream: Stream | None = None
        self._timer: Timer | None = None
        self._response: Any = None
        self._error: Exception | None = None

    def patience_s(self) -> float:
        """Returns how much longer the caller waits. It runs out only if the loop does not run."""
        return self.deadline + GRACE_S - now()

    def result(self) -> Any:
        if not self.has_ended:
            self._send.may_have_run = True
            raise UnavailableError("this process, which has not sent it in time")
        if self._error:
            # The exception's traceback will refer to this object.
            error, self._error = self._error, None
            raise error
        return self._response

    def start(self) -> None:
        self.dispatch()
        due = self._active_at + self._send.silence_s
        self._timer = self.loop.call_at(due if due < self.deadline else self.deadline, self._check_silence)

    def dispatch(self) -> None:
        send = self._send
        if self._route:
            self._discount_wait()
            self._exchange = self._shared = self._stream = None
            send.may_have_run = False
        self._active_at = now()
        channel, calls, watches = self._route = send.connection.servers.choose(self.loop)
        if not channel.is_ready:
            channel.waiting[self] = None
            return
        if self._cluster:
            self.headers, self._dispatched_at = self._credentials + self._cluster.header, time.monotonic()
        exchange = calls if self.method in _BATCHED_CALLS else watches if self.method in _BATCHED_WATCHES else None
        if exchange and calls.is_served and watches.is_served:
            self._exchange = exchange
            exchange.add(self)
        else:
            self._stream, send.may_have_run = channel.start(self, self.method, self.headers), True
            channel.send(self._stream, self.request, is_last=True)

    def on_sent(self, stream: CallStream, index: int, moment: float) -> None:
        self._discount_wait()
        self._exchange, self._shared, self._index, self._active_at = None, stream, index, moment
        self._send.may_have_run = True

    def _discount_wait(self) -> None:
        """Moves the deadline by the time in which earlier calls have started."""
        if self._exchange and (waited_s := self._exchange.window.started_at - self._active_at) > 0:
            self._active_at += waited_s
            waited_s = min(waited_s, self._send.wait_max_s - self._send.waited_s)
            self.deadline += waited_s
            self._send.waited_s += waited_s

    def _progress_at(self) -> float:
        """Returns the moment from which the server's silence counts."""
        send = self._send
        assert self._route
        # Nothing shows the progress of an upload, so a large request gets more time, but leaves half for a retry.
        upload_s_max = max(0, send.limit_s / 2 - send.silence_s)
        if self._exchange:
            return max(self._active_at, min(self._exchange.progress_at(), self._active_at + upload_s_max))
        uploaded_at = self._active_at + min(len(self.request) / UPLOAD_BYTES_PER_S, upload_s_max)
        if self._shared:
            return max(uploaded_at, self._shared.busy_at(None if send.on_message else self._index))
        if not self._stream:
            return self._active_at
        if not self._stream.heard_at:
            return uploaded_at
        # The response of a call may wait behind those of other calls.
        return self._stream.heard_at if send.on_message else self._route.channel.heard_at

    def _check_silence(self) -> None:
        self._discount_wait()
        if (due := min(self._progress_at() + self._send.silence_s, self.deadline)) > now():
            self._timer = self.loop.call_at(due, self._check_silence)
        else:
            self.on_status("DEADLINE_EXCEEDED", "the server has not answered in time")

    def on_message(self, message: bytes) -> None:
        try:
            self._response = _PARSERS[self.method](message)
            if self._send.on_message:
                self._active_at = now()
                if self._send.on_message(self._response):
                    self._end(None)
        except Exception as error:
            self._end(Error(f"the server's answer to {self.method} cannot be used: {error!r}"))

    def on_result(self, message: bytes) -> None:
        self._shared = None
        if self._send.on_message:
            return self.on_status("OK", "")
        self.on_message(message)
        self._succeed()

    def _succeed(self) -> None:
        if self._cluster:
            self._cluster.confirm(self.headers, self._dispatched_at)
        self._end(None)

    def on_retired(self) -> None:
        """The attempt keeps its channel open until its end."""

    def on_status(self, code: str, details: str) -> None:
        if self.has_ended:
            return
        if code == "OK" and self._response is not None and not self._send.on_message:
            return self._succeed()
        if code == "FAILED_PRECONDITION" and self._cluster and self._cluster.adopt(details):
            if not self._has_changed_cluster:
                self._has_changed_cluster = True
                return self.dispatch()
            code = REFUSED
        if code == "ABORTED" and self._send.abort_is_final:
            code = "FAILED_PRECONDITION"
        if code == "OK":
            code, details = "UNAVAILABLE", "the server has ended the stream"
        if code in (REFUSED, TOO_LARGE):
            self._send.may_have_run = False
        self._end(self._error_of(code, details), code)

    def _error_of(self, code: str, details: str) -> Error:
        assert self._route
        address = self._route.channel.address
        if code in _RETRYABLE:
            return UnavailableError(f"{address}: {code}: {details}")
        if code == TOO_LARGE:
            return ValidationError(f"the proxy at {address} has refused a request of {len(self.request):,} bytes with "
                                   f"{details}; raise its limit, which is client_max_body_size in nginx, or send less")
        if code == "UNIMPLEMENTED":
            return Error(f"{address} does not serve this call. It must be a coordinator or a gateway of an upgraded "
                         f"cluster: {details}")
        return _ERRORS[code](details) if code in _ERRORS else Error(f"{address}: {code}: {details}")

    def cancel(self) -> None:
        self._end(UnavailableError("this process has interrupted the attempt"))

    def _end(self, error: Exception | None, code: str = "") -> None:
        if self.has_ended:
            return
        self._error, self.has_ended = error, True
        Loop.cancel(self._timer)
        if route := self._route:
            if self._shared:
                self._shared.cancel(self._index)
            elif self._stream:
                route.channel.cancel(self._stream)
            elif not route.channel.is_ready:
                route.channel.stop_waiting(self)
            if code in _RETRYABLE:
                self._send.connection.servers.avoid(route, code)
        if self._send.connection.is_closed:
            self._send.connection.servers.retire()
        self._route = self._exchange = self._shared = self._stream = None
        self._on_end(self)
