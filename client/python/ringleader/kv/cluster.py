"""Learns the cluster that a caching client talks to, so that its agent never answers from another one."""

import re
import time

from ..caching.launcher import Launcher
from ..caching.link import link_to
from ..caching.routes import Binding
from ..caching.settings import Settings
from ..caching.store import store_for
from . import headers

_KEY = "ringleader-cluster"
_REFUSAL = re.compile(r"this server belongs to another cluster, (\d+)")


class ClusterMark:
    """Each call names a cluster. A server of another one refuses it without effect, and names its own.

    Only the loop changes it.
    """

    def __init__(self, settings: Settings) -> None:
        self._settings, self.store = settings, store_for(settings)
        self.header = headers.encode([(_KEY, "?")])
        self.binding: Binding | None = None

    def adopt(self, details: str) -> bool:
        """Returns whether the error is such a refusal."""
        if not (refusal := _REFUSAL.match(details)):
            return False
        if (header := headers.encode([(_KEY, refusal[1])])) != self.header:
            cluster = f"{int(refusal[1]):016x}"
            label = f"{cluster}/{'secured' if self._settings.certificates else 'open'}/"
            self.store.bucket_link = link_to(Launcher(self._settings, label), cluster)
            self.header, self.binding = header, Binding(label, self.store.bucket_link)
        return True

    def confirm(self, sent: bytes, sent_at: float) -> None:
        """Notes that a call with these headers has succeeded."""
        if self.binding and sent.endswith(self.header):
            self.binding.confirm(sent_at)
            self.binding.note_response(time.monotonic() - sent_at)
