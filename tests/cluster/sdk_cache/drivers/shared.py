"""The parts of the two Python drivers that do not wait (README.md)."""

import base64
import json
import sys
from typing import Any

import botocore.credentials

import ringleader

SETUP = json.loads(sys.argv[1])
sys.platform = SETUP.get("platform", sys.platform)


def cached(client: Any) -> Any:
    names = {"bytesMax": "bytes_max", "trustRoute": "trust_route"}
    return ringleader.cache(client, **{names.get(name, name): value for name, value in SETUP["options"].items()})


def decoded(value: Any, name: str = "") -> Any:
    if isinstance(value, dict):
        return {place: decoded(each, place) for place, each in value.items()}
    if isinstance(value, list):
        return [decoded(each, name) for each in value]
    return base64.b64decode(value) if name in ("B", "BS") else value


def consumed(value: Any) -> Any:
    """Returns the value in the wire format, and empties it."""
    copy: Any
    if isinstance(value, dict):
        copy = {name: consumed(each) for name, each in value.items() if name != "ResponseMetadata"}
    elif isinstance(value, list):
        copy = [consumed(each) for each in value]
    else:
        return base64.b64encode(value).decode() if isinstance(value, bytes) else value
    value.clear()
    return copy


class Commands:
    def __init__(self, client: Any, credentials_type: Any = botocore.credentials.Credentials) -> None:
        self.client, self.cache, self.credentials_type = client, cached(client), credentials_type
        self.observed: list[Any] = []
        self.target: str | None = None
        self.plain_send = type(client._endpoint.http_session).send

    def rotate(self, key_id: str, secret: str, token: str) -> None:
        self.client._request_signer._credentials = self.credentials_type(key_id, secret, token or None)

    def observe(self) -> int:
        def add_header(request: Any, **_: Any) -> None:
            request.headers["x-trace"] = str(len(self.observed))

        register = self.client.meta.events.register
        register("before-call", lambda context, **_: context.update(began=1), "begin")
        register("request-created", add_header, "header")
        register("after-call", lambda context, **_: self.observed.append(context["began"]), "end")
        return len(self.observed)

    def redirect(self, target: str | None) -> None:
        def change(params: Any, **_: Any) -> None:
            if self.target:
                params["Key"] = {"id": {"S": self.target}}

        self.target = target
        self.client.meta.events.register("before-parameter-build.dynamodb.GetItem", change, "redirect")

    def tenant(self, name: str) -> None:
        def add_header(request: Any, **_: Any) -> None:
            request.headers["x-tenant"] = self.tenant_name

        self.tenant_name = name
        self.client.meta.events.register("before-sign", add_header, "tenant")

    def reroute(self, endpoint: str | None) -> None:
        def send(session: Any, request: Any) -> Any:
            request.url = endpoint or request.url
            return self.plain_send(session, request)

        type(self.client._endpoint.http_session).send = send

    def metrics(self) -> Any:
        return self.cache.prometheus_text() + self.cache.agent_prometheus_text()

    def close(self) -> None:
        self.cache.close()

    def answer(self, result: Any) -> None:
        print(json.dumps([result, vars(self.cache.statistics())]), flush=True)
