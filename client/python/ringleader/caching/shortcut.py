"""Answers a read that the SDK has serialized, from this process's memory or from the agent."""

import contextlib
import time
import zlib
from typing import Any

from .connection import ANSWER, NEEDS_VERDICT, Reply
from .routes import Binding, Keys
from .transport import Call, Transport
from .waiting import Blocking

_CONTENT_TYPE = "application/x-amz-json-1.0"


class Shortcut:
    """It takes the place of the client's `_make_request`, and so skips signing and retries. Thread-safe.

    The handlers for parameters and results run around it as they do for any call. It keeps results for the reads that
    Front may not skip, under the bytes of their requests.
    """

    def __init__(self, transport: Transport, waiting: Blocking) -> None:
        self._transport, self._waiting = transport, waiting
        if waiting.is_asyncio:
            from aiobotocore.awsrequest import AioAWSResponse as AWSResponse
        else:
            from botocore.awsrequest import AWSResponse
        self._response_type = AWSResponse

    async def make_request(self, call: Call, plain: Any, model: Any, request: Any, context: Any) -> Any:
        call.outcome = "bypassed"
        keys, reply = self._transport.keys(), None
        binding = self._bind(call, keys, model.name, request)
        if binding:
            answer, reply = await self._answer(call, binding, keys, model, request)
            if answer:
                return answer
        http, parsed = await self._waiting.result_of(plain(model, request, context))
        if (binding and reply and reply.kind == NEEDS_VERDICT
                and call.accepted == (binding.label, keys, request["body"])):
            own = await self._take(call, model, request, reply)
            if call.is_kept_in_front:
                call.outcome, call.reply = "miss", reply
                return self._http_response(request["url"], reply.body), own
        return http, parsed

    def _bind(self, call: Call, keys: Keys, operation: str, request: Any) -> Binding | None:
        """Returns the request's binding, or sets the call's reason."""
        transport, routes = self._transport, self._transport.store.routes
        # Handlers may still add headers, so their rehearsal has to confirm the binding.
        route = transport.route_of(request["url"], None if operation in call.hooks.watch_http else request["headers"])
        if not transport.knows_route():
            call.reason = "unknown_route"
        elif operation in call.hooks.change_http or not isinstance(request["body"], bytes):
            call.reason = "changed_by_hook"
        elif request["context"].get("signing", {}).get("request_credentials"):
            call.reason = "other_credentials"
        elif (binding := routes.find(route, keys[0])) is None:
            call.reason = routes.unbound_reason(route) if transport.is_signed else "other_credentials"
        elif binding.link is None:
            call.reason = "not_ringleader"
        elif not binding.holds(time.monotonic(), transport.ask_endpoint):
            call.reason = "starting"
        else:
            return binding
        return None

    async def _answer(self, call: Call, binding: Binding, keys: Keys, model: Any,
                      request: Any) -> tuple[Any, Reply | None]:
        """Returns the result of `_make_request`, or None, and the agent's reply."""
        def has_same_cluster(headers: Any) -> bool:
            final = store.routes.find(self._transport.route_of(request["url"], headers), keys[0])
            return final is not None and final.label == binding.label

        store, reply = self._transport.store, None
        origin = call.hooks.origin if call.is_kept_in_front else binding.label
        kept = call.reason if call.is_kept_in_front else store.find(
            origin, keys, call.hooks.shape, model.name.encode() + request["body"], self._transport.ask_endpoint)
        if not isinstance(kept, str):
            body, parsed = kept.body, kept.copy()
        else:
            reply = await self._transport.read(binding, origin, keys, model.name, request["body"])
            call.reason, call.advice = reply.reason or kept, reply.advice
            if reply.kind != ANSWER:
                return None, reply
            body, parsed = reply.body, await self._take(call, model, request, reply)
        if model.name in call.hooks.watch_http and (obstacle := await call.hooks.rehearse(
                call.client, model, request, _response_of(model, body), parsed, has_same_cluster, self._waiting)):
            call.reason = obstacle
            return None, None
        call.outcome, call.reply = "miss" if reply else "hit", reply
        return (self._http_response(request["url"], body), parsed), reply

    async def _take(self, call: Call, model: Any, request: Any, reply: Reply) -> Any:
        """Parses the reply. Keeps the result unless Front will."""
        parser = call.client._endpoint._response_parser_factory.create_parser("json")
        parsed = await self._waiting.result_of(parser.parse(_response_of(model, reply.body), model.output_shape))
        with contextlib.suppress(KeyError):
            parsed["ResponseMetadata"]["RetryAttempts"] = 0
        if reply.ticket and not call.is_kept_in_front:
            key = model.name.encode() + request["body"]
            results = self._transport.store.results
            call.reason = results.keep(call.hooks.shape, key, parsed, reply, reply.body) or call.reason
        return parsed

    def _http_response(self, url: str, body: bytes) -> Any:
        response = self._response_type(url, 200, _headers_of(body), None)
        response._content = body
        return response


def _headers_of(body: bytes) -> dict[str, str]:
    return {"content-type": _CONTENT_TYPE, "content-length": str(len(body)), "x-amzn-requestid": "ringleader-cache",
            "x-amz-crc32": str(zlib.crc32(body))}


def _response_of(model: Any, body: bytes) -> dict[str, Any]:
    return {"headers": _headers_of(body), "status_code": 200, "context": {"operation_name": model.name}, "body": body}
