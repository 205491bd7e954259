"""Answers repeated reads before they enter the SDK, and keeps the results that come with a ticket."""

import contextlib
import pickle
from typing import Any

from .connection import Reply
from .results import ENTRY_BYTES, Result, Results
from .statistics import Counters
from .transport import READS, Scope, Transport, receipts
from .values import UnknownType, copier_of, is_known_input

_EVENTS = ("provide-client-params", "before-parameter-build", "before-endpoint-resolution", "before-call",
           "request-created", "choose-signer", "before-sign", "before-send", "before-parse", "response-received",
           "needs-retry", "after-call")
# The handlers of these modules make the same request and result of the same input.
_KNOWN_MODULES = ("botocore.", "boto3.", "pynamodb.connection.")


def _is_known(handler: Any) -> bool:
    return str(getattr(getattr(handler, "func", handler), "__module__", "")).startswith(_KNOWN_MODULES)


class Front:
    """It replaces the client's `_make_api_call`, which resources, paginators and mappers all use. Thread-safe."""

    def __init__(self, transport: Transport, results: Results, counters: Counters, skip_hooks: bool) -> None:
        self._transport, self._results, self._counters, self._skip_hooks = transport, results, counters, skip_hooks
        self._client: Any = None

    def install(self, client: Any) -> None:
        self._events = getattr(client.meta.events, "_emitter", client.meta.events)
        self._replaced = vars(client).get("_make_api_call")
        # The emitter replaces its `_lookup_cache` whenever a handler is added or removed.
        self._judged = (self._events._lookup_cache, self._unhooked_reads())
        self._client = client
        client._make_api_call = self._call

    def close(self) -> None:
        if self._client is not None and self._client._make_api_call == self._call:
            del self._client._make_api_call
            if self._replaced:
                self._client._make_api_call = self._replaced

    def _call(self, operation_name: str, api_params: Any) -> Any:
        key, binding, hooks = None, self._transport.binding, self._events._lookup_cache
        if binding and operation_name in READS:
            try:
                key = pickle.dumps((operation_name, api_params))
            except (pickle.PickleError, TypeError, AttributeError, ValueError, RuntimeError):
                key = b""  # The SDK judges this input.
            kept = self._results.find(key)
            if (kept and kept.scope is binding.scope and kept.hooks is hooks
                    and self._transport.credentials() == binding.scope.credentials
                    and kept.board.check(kept.ticket, len(kept.ticket))):
                kept.is_used = True
                self._counters.hits += 1
                return kept.copy()
        return self._call_sdk(operation_name, api_params, key, hooks)

    def _call_sdk(self, operation: str, parameters: Any, key: bytes | None, hooks: object) -> Any:
        # The class's method is looked up now, because tracers and mocks may patch it at any time.
        plain = self._replaced or getattr(super(type(self._client), self._client), "_make_api_call")
        received: list[tuple[Scope, Reply]] = []
        outer = receipts.set(received)
        try:
            result = plain(operation, parameters)
        finally:
            receipts.reset(outer)
        if key and len(received) == 1 and self._may_skip(operation, hooks, plain) and is_known_input(parameters):
            self._keep(key, result, hooks, *received[0])
        return result

    def _keep(self, key: bytes, result: Any, hooks: object, scope: Scope, reply: Reply) -> None:
        if not reply.ticket:
            return
        with contextlib.suppress(UnknownType):
            copy, size = copier_of(result)
            size += ENTRY_BYTES + len(key) + len(reply.ticket)
            self._results.keep(key, Result(copy, size, reply.board, reply.ticket, scope, hooks))

    def _may_skip(self, operation: str, hooks: object, plain: Any) -> bool:
        judged = self._judged
        if judged[0] is not hooks:
            judged = self._judged = (hooks, self._unhooked_reads())
        return self._skip_hooks or (operation in judged[1] and _is_known(plain))

    def _unhooked_reads(self) -> set[str]:
        search = self._events._handlers.prefix_search
        return {read for read in READS
                if all(_is_known(handler) for event in _EVENTS for handler in search(f"{event}.dynamodb.{read}"))}
