"""The state that all caches with equal options share, so that a new client has hits at once."""

import contextlib
import threading
import time
import weakref
from collections.abc import Callable

from .launcher import Launcher
from .link import Link, link_to
from .results import Result, Results
from .routes import Binding, Keys, Route, Routes
from .settings import Settings
from .statistics import Warnings

_LINGER_S = 60


class Store:
    """It lives, and keeps its agents alive, while a cache refers to it. Thread-safe."""

    def __init__(self, settings: Settings) -> None:
        self.results, self.routes, self.warnings = Results(settings.bytes_max // 2), Routes(), Warnings()
        self.latest: Binding | None = None  # the newest that has an agent
        self.bucket_link: Link | None = None  # keeps the agent of the buckets alive
        self.was_acquired = True
        self._settings = settings
        self._clusters: set[str] = set()

    def find(self, origin: str, keys: Keys, shape: str, request: bytes,
             ask_endpoint: Callable[[Binding], None]) -> Result | str:
        """Returns a result and counts its hit on the board, or returns why none may be served."""
        grant, now = self.routes.grants.get((origin, keys)), time.monotonic()
        if grant is None or now >= grant.until:
            return "credentials_changed" if self.routes.grants else "first_read"
        if now >= grant.binding.due and not grant.binding.holds(now, ask_endpoint):
            return "starting"
        if (kept := self.results.find((grant.scope, shape, request))) is None:
            return "first_read"
        if not kept.is_current():
            return "invalidated"
        kept.is_used = True
        return kept

    def learn(self, route: Route, key_id: str, label: str, took_s: float) -> Binding:
        """Notes that a request on the route has got status 200 and the label."""
        binding = self.routes.find(route, key_id)
        if binding and binding.label == label:
            binding.note_response(took_s)
        else:
            cluster = label.partition("/")[0]
            link = link_to(Launcher(self._settings, label), cluster) if label else None
            if binding or cluster not in self._clusters:  # The other routes may have moved too.
                self.routes = Routes()
            self._clusters.add(cluster)
            binding = Binding(label, link)
            self.latest = binding if link else self.latest
        self.routes.add(route, key_id, binding)
        return binding


_stores: dict[Settings, "weakref.ref[Store]"] = {}


def _linger(store: Store) -> None:
    """Keeps the store alive until a whole period has passed without a new client."""
    while store.was_acquired:
        store.was_acquired = False
        threading.Event().wait(_LINGER_S)


def store_for(settings: Settings) -> Store:
    fresh = Store(settings)
    if (store := _stores.setdefault(settings, weakref.ref(fresh))()) is None:
        # A program that needs an ended store again makes short-lived clients.
        store, _stores[settings] = fresh, weakref.ref(fresh)
        with contextlib.suppress(RuntimeError):
            threading.Thread(target=_linger, args=(store,), name="ringleader-store", daemon=True).start()
    store.was_acquired = True
    return store
