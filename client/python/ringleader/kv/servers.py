"""Chooses the server and the connection of each attempt. Only the loop uses it, apart from `retire_soon`."""

import contextlib
import random
from typing import NamedTuple

from ..caching.fork_gate import fork_gate
from .channels import Channel
from .errors import ValidationError
from .exchange import Exchange
from .loop import Loop
from .native import now
from .sockets import read_certificates

# A younger channel may still be in its handshake, which a slow server would never finish if each failure ended it.
_REPLACE_AFTER_S = 2


class Route(NamedTuple):
    """A channel with its two queues."""

    channel: Channel
    calls: Exchange
    watches: Exchange


class Servers:
    """The channels of one client. All calls go to one server until an attempt fails there."""

    def __init__(self, addresses: list[str], folder: str) -> None:
        self._addresses, self._folder = addresses, folder
        self._context = read_certificates(folder) if folder else None
        self._current = random.SystemRandom().randrange(len(addresses))
        self._turns = [0] * len(addresses)
        self._routes: list[list[Route]] = []  # by address; a server may limit the streams of one channel
        self._loop: Loop | None = None

    def choose(self, loop: Loop) -> Route:
        if loop is not self._loop:
            self._loop, self._routes = loop, [[] for _ in self._addresses]
        routes = self._routes[self._current]
        for route in reversed(routes):
            if not route.channel.is_retired and route.channel.has_room():
                return route
        if self._folder:
            # A renewal may be replacing the files at this moment.
            with contextlib.suppress(ValidationError):
                self._context = fork_gate.run(read_certificates, self._folder)
        channel = Channel(loop, self._addresses[self._current], self._turns[self._current], self._context)
        fresh = Route(channel, Exchange(loop, channel), Exchange(loop, channel))
        routes[:] = [*(route for route in routes if not route.channel.is_retired), fresh]
        return fresh

    def avoid(self, failed: Route, code: str) -> None:
        """Directs the next attempt and the waiting calls elsewhere. Attempts that fail together count once."""
        at, channel = self._current, failed.channel
        if failed not in self._routes[at]:
            return
        self._current = (at + 1) % len(self._addresses)
        # Behind a load balancer or a name with several addresses, only a new connection reaches another server.
        is_busy = code in ("RESOURCE_EXHAUSTED", "ABORTED")
        if channel.is_retired or not is_busy and now() - channel.opened_at > _REPLACE_AFTER_S:
            self._turns[at] += 1
            routes, self._routes[at] = self._routes[at], []
            for route in routes:
                route.channel.retire()
                route.calls.evict()
                route.watches.evict()

    def retire(self) -> None:
        """Closes each channel after its calls, including the waiting ones."""
        for routes in self._routes:
            while routes:
                routes.pop().channel.retire()

    def retire_soon(self) -> None:
        """Any thread may call it."""
        if self._loop:
            self._loop.post(self.retire)
