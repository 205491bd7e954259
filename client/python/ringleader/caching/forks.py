"""Lets objects replace their locks and sockets in a forked child."""

import os
import weakref
from typing import Protocol


class ForkAware(Protocol):
    def after_fork(self) -> None:
        """Runs in the child, while it has only one thread."""


watchers: "weakref.WeakSet[ForkAware]" = weakref.WeakSet()


def _notify() -> None:
    for watcher in list(watchers):
        watcher.after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_notify)
