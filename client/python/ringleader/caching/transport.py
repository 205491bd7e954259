"""Sends the SDK's finished HTTP requests for reads to the agent, and all others to the endpoint."""

import contextvars
import time
import zlib
from collections.abc import Iterator
from typing import Any, NamedTuple

from .connection import ANSWER, NEEDS_VERDICT, Reply
from .launcher import Keys
from .link import Link
from .settings import Settings
from .statistics import Counters

READS = frozenset(("GetItem", "BatchGetItem", "Query"))
_LABEL_HEADER = "x-ringleader-cluster"
# Each binding may start an agent, so a client that alternates between credentials must not make one for every call.
_BINDING_PERIOD_S = 1


class Scope(NamedTuple):
    """The endpoint at `url` has accepted the credentials, and has named its cluster by `label`."""

    url: str
    credentials: Any
    label: str


class Binding(NamedTuple):
    scope: Scope
    link: Link


# The current call's list, which receives the agent's replies.
receipts: contextvars.ContextVar[list[tuple[Scope, Reply]] | None] = contextvars.ContextVar("receipts", default=None)


class _Body(NamedTuple):
    content: bytes

    def stream(self) -> Iterator[bytes]:
        yield self.content


def _header(request: Any, name: str) -> str:
    value = request.headers.get(name, "")
    return value.decode("latin-1") if isinstance(value, bytes) else value


def _keys_of(credentials: Any) -> Keys:
    return (credentials.access_key, credentials.secret_key, credentials.token or "") if credentials else ("", "", "")


def _is_signed_with(request: Any, credentials: Any) -> bool:
    key_id, _, token = _keys_of(credentials)
    signer = _header(request, "Authorization").partition("Credential=")[2].partition("/")[0]
    return (signer, _header(request, "X-Amz-Security-Token")) == (key_id, token)


class Transport:
    """It replaces the `send` of botocore's HTTP session. Thread-safe."""

    def __init__(self, settings: Settings, counters: Counters) -> None:
        self.binding: Binding | None = None
        self._settings, self._counters = settings, counters
        self._next_binding = 0.0
        self._is_open = False

    def install(self, client: Any) -> None:
        from botocore.awsrequest import AWSResponse

        self._response_type = AWSResponse
        self._signer, self._session = client._request_signer, client._endpoint.http_session
        if not hasattr(self._signer, "_credentials"):
            raise AttributeError("its signer has no _credentials")
        self._plain_send = self._session.send
        self._session.send = self._send
        self._is_open = True

    def close(self) -> None:
        if self._is_open and self._session.send == self._send:
            self._session.send = self._plain_send
        self._is_open, self.binding = False, None

    def credentials(self) -> Any:
        """Returns the client's credentials without refreshing them. Their expiry ends the leases, and so the hits."""
        source = self._signer._credentials
        return source and (getattr(source, "_frozen_credentials", None) or source.get_frozen_credentials())

    def _send(self, request: Any) -> Any:
        if not self._is_open:
            return self._plain_send(request)
        operation = _header(request, "X-Amz-Target").removeprefix("DynamoDB_20120810.")
        credentials, binding = self.credentials(), self.binding
        is_own = _is_signed_with(request, credentials)
        is_read = operation in READS and isinstance(request.body, bytes)
        reply = None
        if is_read and is_own and binding and binding.scope[:2] == (request.url, credentials):
            reply = binding.link.ask(operation, request.body)
        if binding and reply and reply.kind == ANSWER:
            return self._respond(binding.scope, reply)
        request.headers[_LABEL_HEADER] = "?"
        response = self._plain_send(request)
        if response.status_code == 200 and is_own:
            self._bind(Scope(request.url, credentials, response.headers.get(_LABEL_HEADER, "")))
            if binding and binding is self.binding and reply and reply.kind == NEEDS_VERDICT:
                return self._respond(binding.scope, reply)
        self._counters.bypassed += is_read
        return response

    def _bind(self, scope: Scope) -> None:
        if (binding := self.binding) and binding.scope == scope:
            return
        self.binding = None
        if not self._is_open or time.monotonic() < self._next_binding:
            return
        self._next_binding = time.monotonic() + _BINDING_PERIOD_S
        if scope.label:
            link = Link(self._settings, scope.label, _keys_of(scope.credentials), self._counters)
            self.binding = Binding(scope, link)
            link.ask("Metrics", b"")  # This starts the agent.
        else:
            self._counters.fail(f"{scope.url} is not a Ringleader gateway, or is of a release without the SDK cache")

    def _respond(self, scope: Scope, reply: Reply) -> Any:
        self._counters.misses += 1
        if (received := receipts.get()) is not None:
            received.append((scope, reply))
        headers = {"content-type": "application/x-amz-json-1.0", "content-length": str(len(reply.body)),
                   "x-amzn-requestid": "ringleader-cache", "x-amz-crc32": str(zlib.crc32(reply.body))}
        return self._response_type(scope.url, 200, headers, _Body(reply.body))
