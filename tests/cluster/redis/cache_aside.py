"""An application that reads Zipf-distributed keys from a cache, and writes those that it misses."""

import itertools
import json
import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from redis_cluster import Wire

# The number of fields and the bytes of each. A large hash has pages.
SHAPES = {"strings": (0, 10_000), "small": (0, 500), "hashes": (10, 300), "large": (100, 1000)}
NOISE = random.Random(1).randbytes(1 << 20)


def value_bytes(shape: str) -> int:
    fields, size = SHAPES[shape]
    return max(fields, 1) * size


def write_of(shape: str, key: str) -> list[Any]:
    fields, size = SHAPES[shape]
    starts = [random.randrange(len(NOISE) - size) for _ in range(max(fields, 1))]
    values = [NOISE[start:start + size] for start in starts]
    return ["HSET", key, *itertools.chain(*enumerate(values))] if fields else ["SET", key, *values]


def info(wire: Wire, section: str, name: str) -> int:
    return int(wire.call("INFO", section)[1].split(f"\n{name}:".encode())[1].split()[0])


def stored(ringctl: Callable[..., Any], table: str = "ringleader:redis:0") -> int:
    """Returns the bytes that the nodes' last passes have found, including expired items and unused pages."""
    return int(json.loads(ringctl("--output", "json", "table", "describe", table).stdout)[0]["bytes"])


class ZipfKeys:
    """Draws from twenty times as many keys as fit."""

    def __init__(self, fitting: int) -> None:
        self.chance = random.Random(1)
        self.weights = list(itertools.accumulate(rank ** -0.9 for rank in range(1, 20 * fitting)))

    def draw(self, count: int) -> list[str]:
        ranks = self.chance.choices(range(len(self.weights)), cum_weights=self.weights, k=count)
        return [f"key:{rank:09}" for rank in ranks]


@dataclass
class CacheAside:
    wire: Wire
    shape: str
    reads: int = 0
    hits: int = 0
    writes: int = 0
    refused: int = 0

    def use(self, keys: list[str]) -> None:
        replies = self.wire.pipeline([["HGET", key, 0] if SHAPES[self.shape][0] else ["GET", key] for key in keys])
        if errors := [text for kind, text in replies if kind == "-"]:
            raise AssertionError(f"a read has failed: {errors[0]}")
        missed = dict.fromkeys(key for key, (_, value) in zip(keys, replies) if value is None)
        self.reads += len(keys)
        self.hits += len(keys) - len(missed)
        self.writes += len(missed)
        self.refused += sum(kind == "-" for kind, _ in self.wire.pipeline([write_of(self.shape, k) for k in missed]))
