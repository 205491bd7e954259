"""Answers repeated reads before they enter the SDK, and keeps the results that come with a ticket."""

import pickle
import time
from typing import Any

from . import forks
from .hooks import Hooks
from .shortcut import Shortcut
from .transport import READS, Call, Transport, current_call
from .values import is_known_input
from .waiting import Blocking, let_green_threads_run, run_now

# A hit never suspends, so a task or a green thread that only has hits lets the others run this often.
_TURN_S = 0.001
_fork_mark = forks.mark


class Front:
    """It overrides `_make_api_call`, which resources, paginators and mappers all use. Thread-safe.

    The overrides are in a subclass that only this client gets. They can therefore tell a copy of the client from the
    client itself, and a mock or a wrapper on the client sees every call.
    """

    def __init__(self, transport: Transport, waiting: Blocking, skip_hooks: bool) -> None:
        self._transport, self._counters, self._waiting = transport, transport.counters, waiting
        self._skip_hooks, self._ask_endpoint = skip_hooks, transport.ask_endpoint
        self._client: Any = None

    def install(self, client: Any) -> None:
        shortcut = Shortcut(self._transport, self._waiting)
        plain = type(client)
        self._emitter = getattr(client.meta.events, "_emitter", client.meta.events)
        # Tracers and mocks may patch the SDK's class at any time.
        self._methods = next(vars(each) for each in plain.__mro__ if "_make_api_call" in vars(each))
        self._hooks = self._new_hooks(client)

        def make_request(caller: Any, *arguments: Any) -> Any:
            uncached = self._uncached(caller)._make_request
            if caller is not self._client:
                return uncached(*arguments)
            coroutine = self._request(shortcut, caller, uncached, *arguments)
            return coroutine if self._waiting.is_asyncio else run_now(coroutine)

        overrides = {"_make_api_call": self._override(), "_make_request": make_request}
        cached: Any = type(plain.__name__, (plain,), {**overrides, "__module__": plain.__module__})
        self._plain, self._cached, self._client = plain, cached, client
        client.__class__ = cached

    def close(self) -> None:
        client, self._client = self._client, None
        if client is not None and type(client) is self._cached:
            client.__class__ = self._plain

    def _uncached(self, client: Any) -> Any:
        return super(self._cached, client)

    def _override(self) -> Any:
        find, sleep, next_turn = self._find, getattr(self._waiting, "sleep", None), 0.0

        def call(client: Any, operation_name: str, api_params: Any) -> Any:
            nonlocal next_turn
            if client is not self._client or operation_name not in READS:
                return self._uncached(client)._make_api_call(operation_name, api_params)
            if time.monotonic() >= next_turn:
                let_green_threads_run()
                next_turn = time.monotonic() + _TURN_S
            key, reason, kept = find(client, operation_name, api_params)
            return run_now(self._call_sdk(client, operation_name, api_params, key, reason)) if reason else kept.copy()

        async def call_async(client: Any, operation_name: str, api_params: Any) -> Any:
            nonlocal next_turn
            if client is not self._client or operation_name not in READS:
                return await self._uncached(client)._make_api_call(operation_name, api_params)
            key, reason, kept = find(client, operation_name, api_params)
            result = await self._call_sdk(client, operation_name, api_params, key, reason) if reason else kept.copy()
            if sleep and time.monotonic() >= next_turn:
                await sleep(0)
                next_turn = time.monotonic() + _TURN_S
            return result

        return call_async if self._waiting.is_asyncio else call

    def _new_hooks(self, client: Any) -> Hooks:
        return Hooks(client, self._transport.network, self._emitter, self._methods["_make_api_call"], self._skip_hooks)

    def _current_hooks(self, client: Any) -> Hooks:
        hooks, api_call = self._hooks, self._methods["_make_api_call"]
        if hooks.lookup_cache is not self._emitter._lookup_cache or hooks.api_call is not api_call:
            hooks = self._hooks = self._new_hooks(client)
        return hooks

    def _find(self, client: Any, operation: str, parameters: Any) -> tuple[bytes, str | None, Any]:
        """Returns the key, the reason and the kept result. Without a reason, it has counted a hit."""
        hooks = self._current_hooks(client)
        if not _fork_mark[0]:
            forks.check()
        if operation not in hooks.skipped or not self._transport.knows_route():
            return b"", "first_read", None
        try:
            key = pickle.dumps((operation, parameters))
        except Exception:  # The SDK judges this input.
            return b"", "first_read", None
        kept = self._transport.store.find(hooks.origin, self._transport.keys(), hooks.shape, key, self._ask_endpoint)
        if isinstance(kept, str):
            return key, kept, None
        self._counters.hits += 1
        return key, None, kept

    async def _call_sdk(self, client: Any, operation: str, parameters: Any, key: bytes, reason: str) -> Any:
        call = Call(client, self._hooks, reason, is_kept_in_front=bool(key) and is_known_input(parameters))
        if call.is_kept_in_front:
            # The SDK gets the key's own input, because another thread or task may change the caller's.
            parameters = pickle.loads(key)[1]
        outer = current_call.set(call)
        try:
            plain = self._uncached(client)._make_api_call
            result = await self._waiting.result_of(plain(operation, parameters))
            if call.is_kept_in_front and call.reply and call.reply.ticket:
                results = self._transport.store.results
                call.reason = results.keep(call.hooks.shape, key, result, call.reply) or call.reason
            return result
        finally:
            current_call.reset(outer)
            self._count(call)

    async def _request(self, shortcut: Shortcut, client: Any, plain: Any, model: Any, *arguments: Any) -> Any:
        self._transport.mark_if_replaced(arguments[0]["headers"])
        if model.name not in READS:
            return await self._waiting.result_of(plain(model, *arguments))
        if (call := current_call.get()) and call.client is client:
            return await shortcut.make_request(call, plain, model, *arguments)
        # The read has passed the override, as it does through a wrapper that is older than the cache.
        forks.check()
        call = Call(client, self._current_hooks(client), "first_read", is_kept_in_front=False)
        outer = current_call.set(call)
        try:
            return await shortcut.make_request(call, plain, model, *arguments)
        finally:
            current_call.reset(outer)
            self._count(call)

    def _count(self, call: Call) -> None:
        if call.outcome == "hit":
            self._counters.hits += 1
            self._counters.slow_hits += 1
        elif call.outcome:
            self._counters.count(call.reason, call.advice, is_miss=call.outcome == "miss")
