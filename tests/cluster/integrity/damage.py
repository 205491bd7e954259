"""A table of known items, and ways to damage the files of real servers."""

import base64
import json
import random
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from cluster import Cluster, await_true

NODES = ("node-0", "node-1", "node-2")


def value_of(number: int) -> bytes:
    """Returns bytes that do not compress, so that a test finds them in a table file."""
    return random.Random(number).randbytes(3000)


class KnownCluster(Cluster):
    def __init__(self, *node_options: str, flushes: bool = False, partitions: int = 1, **shape: Any) -> None:
        early = ("--replay-bytes", "65536") if flushes else ()
        super().__init__(partitions=partitions, node_options=(*early, *node_options), **shape)
        self.items: dict[str, str] = {}

    def load(self, count: int) -> None:
        if not self.items:
            self.ringctl("table", "create", "things", "--key", "id")
        numbers = range(len(self.items), len(self.items) + count)
        new = {f"item-{n}": base64.b64encode(value_of(n)).decode() for n in numbers}
        path = Path(self.directory, "items.jsonl")
        path.write_text("".join(json.dumps({"Item": {"id": {"S": key}, "v": {"B": new[key]}}}) + "\n" for key in new))
        self.ringctl("import", "things", str(path))
        self.items |= new

    def scan(self) -> dict[str, str] | None:
        """Returns the items of a consistent scan, or None if it fails."""
        path = Path(self.directory, "scan.jsonl")
        if self.ringctl("--timeout-ms", "3000", "export", "things", str(path), "--dynamodb-json",
                        check=False).returncode != 0:
            return None
        rows = [row.get("Item", row) for row in map(json.loads, path.read_text().splitlines())]
        return {row["id"]["S"]: row["v"]["B"] for row in rows}

    def await_items(self) -> None:
        """The first scan that succeeds must be complete and correct."""
        def is_served() -> bool:
            found = self.scan()
            assert found is None or found == self.items, f"{len(found)} of {len(self.items)} items, or wrong ones"
            return found is not None

        await_true(180, is_served, self.health)

    def output(self, *words: str) -> str:
        result = self.ringctl(*words, check=False)
        return result.stdout + result.stderr

    def health(self) -> str:
        return self.output("health")

    def await_output(self, text: str, *words: str) -> None:
        await_true(180, lambda: text in self.output(*words), lambda: self.output(*words))

    def files(self, name: str, pattern: str) -> list[Path]:
        return sorted(path for path in Path(self.directory, name).glob(pattern) if path.is_file())

    def find_item(self, name: str, number: int) -> tuple[Path, int]:
        """Waits until a table file of the node holds the item. Returns the file and the offset."""
        places: list[tuple[Path, int]] = []

        def is_flushed() -> bool:
            for path in self.files(name, "groups/*.*/[0-9]*/*.ldb"):
                content = path.read_bytes()
                if value_of(number)[100:200] in content and content.endswith(bytes.fromhex("57fb808b247547db")):
                    places.append((path, content.index(value_of(number)[100:200])))
            return bool(places)

        await_true(120, is_flushed, lambda: f"{name} has not flushed item {number}")
        return places[0]

    def kill_all(self, names: Iterable[str]) -> None:
        for name in names:
            self.kill(name)

    def start_all(self, names: Iterable[str]) -> None:
        for name in names:
            self.start(name)


def flip(path: Path, offset: int, mask: bytes = b"\x01") -> None:
    with open(path, "r+b") as file:
        file.seek(offset)
        old = file.read(len(mask))
        file.seek(offset)
        file.write(bytes(a ^ b for a, b in zip(old, mask)))
