"""Learns the endpoint's cluster from its responses, and asks that cluster's agent with the client's credentials."""

import contextlib
import contextvars
import inspect
import time
import uuid
from dataclasses import dataclass
from typing import Any

from . import forks
from .connection import FAILED, Reply
from .known_code import is_known
from .routes import Binding, Grant, Keys, Route, routing_headers, text_of
from .settings import Settings
from .statistics import Counters
from .store import Store, store_for
from .waiting import Blocking, run_now

READS = frozenset(("GetItem", "BatchGetItem", "Query"))
_NO_KEYS: Keys = ("", "", None)
_LABEL_HEADER = "x-ringleader-cluster"
_OF_THE_BODY = ("content-", "x-amz-target")
_STATIC_CREDENTIALS = ("botocore.credentials.Credentials", "aiobotocore.credentials.AioCredentials")
_NEW_CACHE_WAIT_S = 0.6  # The agent lets a read wait 0.5 s for the cache of a new session.
_static_types: set[type] = set()


@dataclass(slots=True)
class Call:
    """One read on its way through the SDK."""

    client: Any
    hooks: Any
    reason: str  # why it is not a hit, unless a later step knows better
    is_kept_in_front: bool
    advice: str = ""
    outcome: str = ""  # hit, miss or bypassed; empty if the SDK has made no request
    reply: Reply | None = None  # of which the result was made
    accepted: tuple[str, Keys, bytes] | None = None  # the label and the request of a response with status 200


current_call: contextvars.ContextVar[Call | None] = contextvars.ContextVar("ringleader_call", default=None)


def keys_of(source: Any) -> Keys:
    """Returns the keys of botocore's credentials without refreshing them. Their expiry ends the grant instead."""
    if type(source) in _static_types:
        return source.access_key, source.secret_key, source.token
    if source is None or hasattr(source, "_frozen_credentials"):
        frozen = source and source._frozen_credentials
    elif f"{type(source).__module__}.{type(source).__name__}" in _STATIC_CREDENTIALS:
        _static_types.add(type(source))
        frozen = source
    else:
        frozen = not inspect.iscoroutinefunction(source.get_frozen_credentials) and source.get_frozen_credentials()
    return (frozen.access_key, frozen.secret_key, frozen.token) if frozen else _NO_KEYS


def header(request: Any, name: str) -> str:
    return text_of(request.headers.get(name, ""))


def is_signed_with(request: Any, keys: Keys) -> bool:
    signer = header(request, "Authorization").partition("Credential=")[2].partition("/")[0]
    return (signer, header(request, "X-Amz-Security-Token")) == (keys[0], keys[2] or "")


def _network_of(client: Any) -> str:
    """Returns a text that two clients share only if they reach the same server for each URL."""
    session = client._endpoint.http_session
    if (getattr(session, "_connector_args", None) or {}).get("resolver"):
        return uuid.uuid4().hex
    return repr(getattr(getattr(session, "_proxy_config", None), "_proxies", client.meta.config.proxies))


def _method_of_class(owner: object, name: str) -> Any:
    """Returns the method that an attribute of the object hides. A mock in its place is not bound."""
    method = getattr(type(owner), name)
    return method.__get__(owner, type(owner)) if hasattr(method, "__get__") else method


class Transport:
    """It wraps the `send` of botocore's HTTP session. Thread-safe."""

    def __init__(self, settings: Settings, waiting: Blocking) -> None:
        self.store = store_for(settings)
        self.counters = Counters(self.store.warnings)
        self.is_signed = True  # whether the latest request had the client's own signature
        self._settings, self._waiting = settings, waiting
        self._failure: Reply | None = None  # the latest that was counted
        self._is_foreign = False
        self._installed: Any = None
        self._judged: tuple[object, bool] = (None, False)
        self._process = forks.check()

    def install(self, client: Any) -> None:
        self._client, self._session = client, client._endpoint.http_session
        if not hasattr(client._request_signer, "_credentials"):
            raise AttributeError("its signer has no _credentials")
        self.network = _network_of(client)
        self._own_send = vars(self._session).get("send")
        if not hasattr(type(self._session), "send"):  # A wrapper forwards the attribute.
            self._own_send = self._session.send
        self._installed = self._send if self._waiting.is_asyncio else lambda request: run_now(self._send(request))
        self._session.send = self._installed

    def close(self) -> None:
        if self._installed and self._session.send is self._installed:
            del self._session.send
            if self._own_send:
                self._session.send = self._own_send
        # Reads that are under way finish with an empty store.
        self._installed, self.store = None, Store(self._settings)

    def keys(self) -> Keys:
        return keys_of(self._client._request_signer._credentials)

    def knows_route(self) -> bool:
        """Returns False if the application's code may choose a server. It may be patched in at any time."""
        endpoint = self._client._endpoint
        if self._settings.trust_route:
            return True
        if endpoint.http_session.send is not self._installed:
            return False
        senders = (self._own_send or type(self._session).send, endpoint._send)
        if (judged := self._judged)[0] != senders:
            judged = self._judged = (senders, all(map(is_known, senders)))
        return judged[1]

    def route_of(self, url: str, headers: Any) -> Route:
        if self._settings.trust_route:
            return Route(self.network, url, "")
        return Route(self.network, url, None if headers is None else routing_headers(url, headers))

    async def read(self, binding: Binding, origin: str, keys: Keys, operation: str, body: bytes) -> Reply:
        """Asks the agent for a read, and gives its grant to the origin."""
        routes, patience_s = self.store.routes, binding.patience_s()
        # A plain call would replace such a short session, so its cache would never be ready.
        if (origin, keys) not in routes.grants and getattr(self._client._request_signer._credentials,
                                                           "refresh_needed", bool)():
            patience_s = _NEW_CACHE_WAIT_S
        asked = time.monotonic()
        reply = await self.ask(binding, keys, operation, body, patience_s, self._waiting)
        if reply.scope_ms:
            routes.grant(origin, keys, Grant(reply.scope, asked + reply.scope_ms / 1000, binding))
        return reply

    async def ask(self, binding: Binding, keys: Keys, operation: str, body: bytes, patience_s: float,
                  waiting: Blocking) -> Reply:
        # An open cluster has no use for the secret.
        key_id, secret, token = keys if "/secured/" in binding.label else _NO_KEYS
        lines = f"{operation}\n{binding.label}\n{key_id}\n{secret}\n{token or ''}\n".encode()
        assert binding.link
        reply = await binding.link.ask(lines + body, waiting, patience_s)
        if reply.kind == FAILED and reply is not self._failure:
            self._failure = reply
            self.counters.fail(reply.body.decode(errors="replace"))
        return reply

    def mark_if_replaced(self, headers: dict[str, str]) -> None:
        """Makes the gateway's reads linearizable although the application has replaced the session or its `send`."""
        if self._installed and self._client._endpoint.http_session.send is not self._installed:
            headers[_LABEL_HEADER] = "?"

    def ask_endpoint(self, binding: Binding) -> None:
        """Confirms or ends the binding's label in the background."""
        self._waiting.start(self._confirm(binding))

    async def _confirm(self, binding: Binding) -> None:
        from botocore.awsrequest import AWSPreparedRequest, HeadersDict

        (url, headers), began = binding.request, time.monotonic()
        kept = {name: value for name, value in headers.items() if not name.lower().startswith(_OF_THE_BODY)}
        with contextlib.suppress(Exception):  # The label then ends with its life.
            response = await self._send_plain(AWSPreparedRequest("GET", url, HeadersDict(kept), None, False))
            if (label := response.headers.get(_LABEL_HEADER)) == binding.label:
                binding.confirm(began)
            elif label:
                binding.end()

    async def _send_plain(self, request: Any) -> Any:
        # Processes that share an inherited connection would get each other's responses.
        if self._process != (process := forks.check()):
            self._process = process
            if not self._waiting.is_asyncio:
                self._session.close()
        send = self._own_send or _method_of_class(self._session, "send")
        return await self._waiting.result_of(send(request))

    async def _send(self, request: Any) -> Any:
        if self._installed:
            request.headers[_LABEL_HEADER] = "?"
        keys, route, began = self.keys(), self.route_of(request.url, request.headers), time.monotonic()
        response = await self._send_plain(request)
        if not self._installed or response.status_code != 200 or not self.knows_route():
            return response
        is_signed = self.is_signed = is_signed_with(request, keys)
        if not is_signed:
            return response
        binding = self.store.learn(route, keys[0], response.headers.get(_LABEL_HEADER, ""), time.monotonic() - began)
        binding.request = request.url, request.headers
        binding.confirm(began)
        if binding.link and binding.link.pid is None and not binding.responses:
            await self.ask(binding, keys, "Metrics", b"", 0, self._waiting)  # This starts the agent.
        elif not binding.link and not self._is_foreign:
            self._is_foreign = True
            self.counters.fail(f"{route.url} is not a Ringleader gateway, or is of a release without the SDK cache")
        if call := current_call.get():
            call.accepted = (binding.label, keys, request.body)
        return response
