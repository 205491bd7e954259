"""Finds the application's own code on the path of a read, and lets it see reads that make no HTTP request."""

import hashlib
import uuid
from collections.abc import Callable
from typing import Any

from .known_code import is_known, name_of
from .routes import Keys
from .transport import READS, header, is_signed_with, keys_of
from .waiting import Blocking

# The SDK itself emits these around its request.
_CALL_EVENTS = ("provide-client-params", "before-parameter-build", "before-endpoint-resolution", "before-call",
                "after-call")
_HTTP_EVENTS = ("request-created", "choose-signer", "before-sign", "before-send", "before-parse", "response-received",
                "needs-retry")
# After this many rehearsals in a row with new headers, the handlers count as changing the request.
_NEW_ROUTES_MAX = 100


def _described(handler: Any) -> tuple[object, ...]:
    """Returns what selects the behaviour of a known handler. Those of a resource may have the application's codecs."""
    codecs = (getattr(getattr(handler, "__self__", None), name, None) for name in ("_serializer", "_deserializer"))
    return name_of(handler), *(uuid.uuid4() for each in codecs if each and (not is_known(each) or vars(each)))


class Hooks:
    """The foreign handlers of a client at one moment."""

    def __init__(self, client: Any, network: str, emitter: Any, api_call: Any, are_skipped: bool) -> None:
        # The emitter replaces its `_lookup_cache` whenever a handler is added or removed.
        self.lookup_cache, self.api_call = emitter._lookup_cache, api_call
        search = emitter._handlers.prefix_search
        found = {(event, read): search(f"{event}.dynamodb.{read}")
                 for event in _CALL_EVENTS + _HTTP_EVENTS for read in sorted(READS)}
        self._foreign = {place: [each for each in handlers if not is_known(each)] for place, handlers in found.items()}
        hooked = {read for (_, read), handlers in self._foreign.items() if handlers}
        # A hit of these reads need not enter the SDK.
        self.skipped = READS if are_skipped else READS - hooked if is_known(api_call) else frozenset()
        self.watch_http = {read for read in READS if any(self._foreign[event, read] for event in _HTTP_EVENTS)}
        self.change_http: set[str] = set()  # the reads for which a rehearsal has failed
        self._new_routes = 0
        # Clients with equal shapes make equal results of equal requests, and equal origins have equal routes too.
        parsers = client._endpoint._response_parser_factory
        parts = [type(parsers), vars(parsers), client.meta.config.parameter_validation,
                 *(_described(each) for handlers in found.values() for each in handlers if is_known(each))]
        is_private = are_skipped and (hooked or not is_known(api_call))
        self.shape = uuid.uuid4().hex if is_private else hashlib.sha256(repr(parts).encode()).hexdigest()
        self.origin = f"{self.shape} {network} {client.meta.endpoint_url}"

    async def _emit(self, event: str, read: str, waiting: Blocking, **arguments: Any) -> list[Any]:
        return [await waiting.result_of(handler(event_name=f"{event}.dynamodb.{read}", **arguments))
                for handler in self._foreign[event, read]]

    async def rehearse(self, client: Any, model: Any, request: Any, response: Any, parsed: Any,
                       has_same_cluster: Callable[[Any], bool], waiting: Blocking) -> str | None:
        """Shows the handlers a request and its response. Returns a reason if the SDK must make the request.

        The handlers then run once more, as they do for a retry. `has_same_cluster` judges the final headers.
        """
        try:
            headers = await self._rehearse_request(client, model, request, waiting)
            if headers is not None and not has_same_cluster(headers):
                self._new_routes += 1
                if self._new_routes < _NEW_ROUTES_MAX:
                    return "other_endpoint"
            elif headers is not None and await self._rehearse_response(model, request["context"], response, parsed,
                                                                       waiting):
                self._new_routes = 0
                return None
        except Exception:  # If the handler's error is real, the SDK's own request will raise it.
            return "changed_by_hook"
        self.change_http.add(model.name)
        return "changed_by_hook"

    async def _rehearse_request(self, client: Any, model: Any, wanted: Any, waiting: Blocking) -> Any:
        """Returns the final headers, or None if the handlers have changed more."""
        from botocore.awsrequest import create_request_object

        read, signer = model.name, client._request_signer
        source = signer._credentials
        if self._foreign["choose-signer", read] or self._foreign["before-send", read]:
            request = await waiting.result_of(client._endpoint.create_request(wanted, model))
            keys: Keys = keys_of(source)
            answers = await self._emit("before-send", read, waiting, request=request)
            body, is_own = request.body, is_signed_with(request, keys) and all(each is None for each in answers)
        else:  # Signing would take longer than everything else.
            request = create_request_object(wanted)
            await self._emit("request-created", read, waiting, request=request, operation_name=read)
            await self._emit("before-sign", read, waiting, request=request, signing_name=signer.signing_name,
                             region_name=signer.region_name, signature_version=signer.signature_version,
                             request_signer=signer, operation_name=read)
            body, is_own = request.data, not request.context.get("signing", {}).get("request_credentials")
        is_same = (is_own and signer._credentials is source and (request.url, body) == (wanted["url"], wanted["body"])
                   and header(request, "X-Amz-Target") == wanted["headers"]["X-Amz-Target"]
                   and not getattr(request, "params", None))
        return request.headers if is_same else None

    async def _rehearse_response(self, model: Any, context: Any, response: Any, parsed: Any, waiting: Blocking) -> bool:
        shown, added = dict(response), dict[str, Any]()
        await self._emit("before-parse", model.name, waiting, operation_model=model, response_dict=shown,
                         customized_response_dict=added)
        if shown != response:
            return False
        parsed.update(added)
        await self._emit("response-received", model.name, waiting, response_dict=shown, parsed_response=parsed,
                         context=context, exception=None)
        return True
