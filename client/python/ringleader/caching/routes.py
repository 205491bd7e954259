"""Remembers the cluster that each route leads to, and the results that each caller may use."""

import functools
import math
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from .link import Link

Keys = tuple[str, str, str | None]  # the access key id, the secret and the session token
_ENTRIES_MAX = 4096
_PATIENCE_MIN_S = 0.05
_CONFIRM_AFTER_S, _LABEL_LIFE_S = 3, 8
_TIMED_RESPONSES_MIN = 8  # The first responses are slow for other reasons than distance.
# It matches the headers of the SDK and of tracers, which differ between requests and select no cluster.
_is_neutral = functools.lru_cache(256)(re.compile(
    r"^(x-amz|amz-|content-|accept|authorization|user-agent|x-ringleader-|b3|x-b3-|baggage|x-datadog-|x-instana-"
    r"|newrelic|sw8)|trace|span|request-?id|correlation", re.I).search)


def text_of(value: Any) -> str:
    return value.decode("latin-1") if isinstance(value, bytes) else str(value)


def routing_headers(url: str, headers: Any) -> str:
    """Returns the headers by which a proxy might choose a cluster."""
    lines = {f"{name.lower()}:{text_of(value)}" for name, value in headers.items() if not _is_neutral(name)}
    if lines:  # The signer of awscrt adds the URL's own host, without a default port.
        parts = urlsplit(url)
        host = parts.netloc.lower().removesuffix(":443" if parts.scheme == "https" else ":80")
        lines.discard(f"host:{host}")
    return "\n".join(sorted(lines))


class Route(NamedTuple):
    """Everything but the credentials that may select the cluster of a request."""

    network: str
    url: str
    headers: str | None  # None stands for those of the latest request


@dataclass(slots=True, eq=False)
class Binding:
    """The cluster that a route leads to, with the agent of that cluster."""

    label: str
    link: Link | None  # None if the endpoint names no cluster
    responses: int = 0
    fastest_s: float = math.inf
    # The label is due for a confirmation at the first time, and ends at the second.
    due: float = 0
    ends: float = 0
    request: tuple[str, Any] = ("", None)  # the URL and the headers of the latest one

    def confirm(self, sent: float) -> None:
        """Notes that a request of that time has got the label."""
        if sent + _LABEL_LIFE_S > self.ends:
            self.due, self.ends = sent + _CONFIRM_AFTER_S, sent + _LABEL_LIFE_S

    def end(self) -> None:
        self.due = self.ends = 0

    def holds(self, now: float, ask_endpoint: "Callable[[Binding], None]") -> bool:
        """Returns whether the label still counts. `ask_endpoint` must confirm it in the background."""
        if self.due <= now < self.ends:
            self.due = min(now + _CONFIRM_AFTER_S, self.ends)
            ask_endpoint(self)
        return now < self.ends

    def note_response(self, took_s: float) -> None:
        self.responses += 1
        self.fastest_s = min(self.fastest_s, took_s)

    def patience_s(self) -> float:
        """Returns how long a read waits for the agent. It grows with the distance to the cluster."""
        return max(_PATIENCE_MIN_S, 3 * self.fastest_s if self.responses >= _TIMED_RESPONSES_MIN else 0)


class Grant(NamedTuple):
    """A caller may use the results of this scope until then, while the binding holds."""

    scope: int
    until: float
    binding: Binding


def _put(entries: dict[Any, Any], key: object, value: object) -> None:
    if len(entries) >= _ENTRIES_MAX:
        entries.clear()
    entries[key] = value


class Routes:
    """The store replaces this object when an endpoint may have moved, so a late reply cannot restore a grant."""

    def __init__(self) -> None:
        self._bindings: dict[tuple[Route, str | None], Binding] = {}  # None is the key id of the latest request
        self.grants: dict[tuple[str, Keys], Grant] = {}  # by a label or by the origin of a client

    def find(self, route: Route, key_id: str) -> Binding | None:
        latest = self._bindings.get((route, None))
        # The agent of a secured cluster refuses the keys of another one.
        return self._bindings.get((route, key_id), latest if latest and latest.label.endswith("/secured/") else None)

    def unbound_reason(self, route: Route) -> str:
        if not self._bindings:
            return "starting"
        return "credentials_changed" if (route, None) in self._bindings else "other_endpoint"

    def add(self, route: Route, key_id: str, binding: Binding) -> None:
        for each in (route, route._replace(headers=None)):
            _put(self._bindings, (each, key_id), binding)
            _put(self._bindings, (each, None), binding)

    def grant(self, origin: str, keys: Keys, grant: Grant) -> None:
        _put(self.grants, (origin, keys), grant)
