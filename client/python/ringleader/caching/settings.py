"""The options of cache(), with their checks."""

import os
import re
from collections.abc import Sequence
from typing import NamedTuple


class Settings(NamedTuple):
    coordinators: str
    bytes_max: int
    certificates: str
    agent: str | None
    skip_hooks: bool
    trust_route: bool
    name: str  # the option of a client of buckets, or empty

    @staticmethod
    def checked(coordinators: str | Sequence[str] | None, bytes_max: int, certificates: str | os.PathLike[str] | None,
                agent: str | None, skip_hooks: bool, trust_route: bool, name: str = "") -> "Settings":
        if "\0" in name:
            raise ValueError(f"name must not contain a null character, as {name!r} does")
        if agent is not None and not (isinstance(agent, str) and 1 <= len(agent.encode()) <= 64):
            raise ValueError(f"agent must be a name of 1 to 64 bytes, not {agent!r}")
        given = coordinators or os.environ.get("RING_COORDINATORS") or []
        addresses = given.split(",") if isinstance(given, str) else given
        if not addresses and agent is None:
            raise ValueError('cache() needs coordinators, such as ["127.0.0.1:7000"], or RING_COORDINATORS')
        if not isinstance(addresses, Sequence) or not all(map(_is_address, addresses)):
            raise ValueError(f"coordinators must be gRPC addresses of the form host:port, not {given!r}")
        if type(bytes_max) is not int or not 1 << 20 <= bytes_max <= 1 << 40:
            raise ValueError(f"bytes_max must be an integer from 1 MiB to 1 TiB, not {bytes_max!r}")
        folder = certificates or os.environ.get("RING_CERTIFICATES")
        return Settings(",".join(addresses), bytes_max, os.path.abspath(folder) if folder else "", agent, skip_hooks,
                        trust_route, name)


def _is_address(text: object) -> bool:
    return isinstance(text, str) and re.fullmatch(r"[^\s,/]+:\d{1,5}", text) is not None
