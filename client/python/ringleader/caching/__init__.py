"""The cache for boto3 (docs/sdk-cache.md). `Front` answers hits before the SDK, and `Transport` misses behind it."""

import inspect
import os
from collections.abc import Sequence
from typing import Any

from .front import Front
from .results import Results
from .settings import Settings
from .statistics import Counters, Statistics
from .transport import Transport

__all__ = ["Cache", "Statistics", "cache"]


class Cache:
    """The cache of one client. It is thread-safe, and keeps working in a forked child."""

    def __init__(self, client: Any, settings: Settings) -> None:
        self._client = client
        self._counters = Counters()
        self._results = Results(settings.bytes_max // 2)
        self._transport = Transport(settings, self._counters)
        self._front = Front(self._transport, self._results, self._counters, settings.skip_hooks)
        try:
            self._transport.install(client)
            self._front.install(client)
        except (AttributeError, ImportError) as error:
            self._counters.fail(f"this version of botocore is not supported: {error}")
            self.close()

    def statistics(self) -> Statistics:
        """Returns the counts of this process. A forked child starts counting at zero."""
        counts, binding = self._counters, self._transport.binding
        return Statistics(counts.hits, counts.misses, counts.bypassed, counts.failures, len(self._results),
                          self._results.size, binding.link.pid if binding else None, counts.last_failure)

    def prometheus_text(self) -> str:
        """Returns the statistics in the text format of Prometheus."""
        return self.statistics().prometheus_text()

    def agent_prometheus_text(self) -> str:
        """Returns the agent's metrics, which tell why reads are not cached. It is empty without an agent."""
        binding = self._transport.binding
        reply = binding.link.ask("Metrics", b"") if binding else None
        return reply.body.decode() if reply else ""

    def close(self) -> None:
        """Makes the client a plain one again. The agent ends with its last user. It may be called again."""
        self._front.close()
        self._transport.close()
        self._results.clear()
        if vars(self._client).get("_ringleader_cache") is self:
            del self._client._ringleader_cache

    def __enter__(self) -> "Cache":
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


def cache(client: Any, coordinators: str | Sequence[str] | None = None, *, bytes_max: int = 64 << 20,
          certificates: str | os.PathLike[str] | None = None, agent: str | None = None,
          skip_hooks: bool = False) -> Cache:
    """Makes a boto3 client, resource or table answer repeated reads from memory. The results are never stale.

    `coordinators` are gRPC addresses, and `certificates` is the client folder of a secured cluster. They default to
    RING_COORDINATORS and RING_CERTIFICATES. Instead, `agent` may name a `ringleader agent` that you run yourself.
    The agent gets half of `bytes_max`, and each process the other half. `skip_hooks` allows hits although the client
    has event handlers of your own. A client that has a cache already keeps it, with its options.
    """
    client = getattr(getattr(client, "meta", None), "client", client)
    model = getattr(getattr(client, "meta", None), "service_model", None)
    if getattr(model, "service_name", None) != "dynamodb" or inspect.iscoroutinefunction(client._make_api_call):
        raise TypeError(f"cache() takes a synchronous DynamoDB client, resource or table of boto3, not {type(client)}")
    settings = Settings.checked(coordinators, bytes_max, certificates, agent, skip_hooks)
    if "_ringleader_cache" not in vars(client):
        client._ringleader_cache = Cache(client, settings)
    return client._ringleader_cache
