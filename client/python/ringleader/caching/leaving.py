"""Lets the agents release their leases before this process exits, which may kill them."""

import atexit
import contextlib
import time

from .connection import Connection

_WAIT_S_MAX = 0.3  # the shortest lease term

agents: set[str] = set()  # the names of those that this process has used


@atexit.register
def _leave() -> None:
    end = time.monotonic() + _WAIT_S_MAX
    for name in list(agents):
        with contextlib.suppress(OSError):
            Connection(name).leave(end)
