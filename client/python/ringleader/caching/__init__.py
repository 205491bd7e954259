"""The cache for boto3 and aiobotocore (docs/cache.md).

`Front` answers hits before the SDK. `Shortcut` answers inside it: misses, and the hits that the application's hooks
must see. `Transport` learns where requests go, and asks the agent. Clients with equal options share a `Store`.
"""

import contextlib
import inspect
import os
from collections.abc import Sequence
from typing import Any

from ..program import StartError
from . import forks
from .board import library
from .connection import ANSWER
from .front import Front
from .settings import Settings
from .statistics import Statistics
from .transport import Transport
from .waiting import TIMEOUT_S, Asyncio, Blocking, run_now

__all__ = ["Cache", "Statistics", "cache"]


class Cache:
    """The cache of one client. It is thread-safe, and keeps working in a forked child."""

    def __init__(self, client: Any, settings: Settings) -> None:
        self._client = client
        waiting = Asyncio() if inspect.iscoroutinefunction(client._make_request) else Blocking()
        self._transport = Transport(settings, waiting)
        self._counters = self._transport.counters
        self._front = Front(self._transport, waiting, settings.skip_hooks)
        # It loads now, so that no read waits for it. The first read reports an error.
        with contextlib.suppress(StartError, OSError, ImportError):
            library()
        try:
            self._transport.install(client)
            self._front.install(client)
        except (AttributeError, ImportError) as error:
            self._counters.fail(f"this version of botocore is not supported: {error}")
            self.close()

    def statistics(self) -> Statistics:
        """Returns the counts of this process. A forked child starts counting at zero."""
        forks.check()
        counts, store = self._counters, self._transport.store
        link = store.latest.link if store.latest else None
        return Statistics(counts.hits, counts.misses, counts.bypassed, counts.failures, len(store.results),
                          store.results.size, link.pid if link else None, counts.last_failure, dict(counts.reasons),
                          counts.slow_hits)

    def prometheus_text(self) -> str:
        """Returns the statistics in the text format of Prometheus."""
        return self.statistics().prometheus_text()

    def agent_prometheus_text(self) -> str:
        """Returns the agent's metrics, or nothing without an agent."""
        return run_now(self._ask_for_metrics(Blocking()))

    async def agent_prometheus_text_async(self) -> str:
        """Does the same without blocking the event loop of asyncio."""
        return await self._ask_for_metrics(Asyncio())

    async def _ask_for_metrics(self, waiting: Blocking) -> str:
        if (binding := self._transport.store.latest) is None:
            return ""
        reply = await self._transport.ask(binding, self._transport.keys(), "Metrics", b"", TIMEOUT_S, waiting)
        return reply.body.decode() if reply.kind == ANSWER else ""

    def close(self) -> None:
        """Makes the client a plain one again. The agent ends with its last user. It may be called again."""
        self._front.close()
        self._transport.close()
        if vars(self._client).get("_ringleader_cache") is self:
            del self._client._ringleader_cache

    def __enter__(self) -> "Cache":
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


def _client_of(given: Any) -> Any:
    """A bound method leads from a wrapper that forwards attributes to the client itself."""
    client = getattr(getattr(given, "meta", None), "client", given)
    client = getattr(getattr(client, "can_paginate", None), "__self__", None)
    if getattr(getattr(getattr(client, "meta", None), "service_model", None), "service_name", None) != "dynamodb":
        hint = "; call it inside `async with`" if hasattr(given, "__aenter__") and client is None else ""
        raise TypeError("cache() takes a DynamoDB client, resource or table of boto3, aiobotocore or aioboto3, "
                        f"not {type(given)}{hint}")
    return client


def cache(client: Any, coordinators: str | Sequence[str] | None = None, *, bytes_max: int = 64 << 20,
          certificates: str | os.PathLike[str] | None = None, agent: str | None = None,
          skip_hooks: bool = False, trust_route: bool = False) -> Cache:
    """Makes a client, resource or table answer repeated reads from memory. The results are never stale.

    `coordinators` are gRPC addresses, and `certificates` is the client folder of a secured cluster. They default to
    RING_COORDINATORS and RING_CERTIFICATES. Instead, `agent` may name a `ringleader agent` that you run yourself.
    The agent gets half of `bytes_max`, and each process the other half. `skip_hooks` makes hits faster, because they
    no longer run your own event handlers. `trust_route` promises that the URL alone selects the cluster, whatever your
    HTTP session and your headers do. A client that has a cache already keeps it, with its options.
    """
    client = _client_of(client)
    settings = Settings.checked(coordinators, bytes_max, certificates, agent, skip_hooks, trust_route)
    # A copy of a client has the attributes of its original.
    if getattr(vars(client).get("_ringleader_cache"), "_client", None) is not client:
        client._ringleader_cache = Cache(client, settings)
    return client._ringleader_cache
