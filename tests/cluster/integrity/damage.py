"""A table of known items, and ways to damage the files of real servers."""

import base64
import json
import random
from pathlib import Path

from cluster import Cluster, await_true

NODES = ("node-0", "node-1", "node-2")


def value_of(number):
    """Returns bytes that do not compress, so that a test finds them in a table file."""
    return random.Random(number).randbytes(3000)


class KnownCluster(Cluster):
    def __init__(self, *node_options, flushes=False, partitions=1, **shape):
        early = ("--replay-bytes", "65536") if flushes else ()
        super().__init__(partitions=partitions, node_options=(*early, *node_options), **shape)
        self.items = {}

    def load(self, count):
        if not self.items:
            self.ringctl("table", "create", "things", "--key", "id")
        numbers = range(len(self.items), len(self.items) + count)
        new = {f"item-{n}": base64.b64encode(value_of(n)).decode() for n in numbers}
        path = Path(self.directory, "items.jsonl")
        path.write_text("".join(json.dumps({"Item": {"id": {"S": key}, "v": {"B": new[key]}}}) + "\n" for key in new))
        self.ringctl("import", "things", str(path))
        self.items |= new

    def scan(self):
        """Returns the items of a consistent scan, or None if it fails."""
        path = Path(self.directory, "scan.jsonl")
        if self.ringctl("--timeout-ms", "3000", "export", "things", str(path), "--dynamodb-json",
                        check=False).returncode != 0:
            return None
        rows = [row.get("Item", row) for row in map(json.loads, path.read_text().splitlines())]
        return {row["id"]["S"]: row["v"]["B"] for row in rows}

    def await_items(self):
        """The first scan that succeeds must be complete and correct."""
        scans = []
        await_true(180, lambda: scans.append(self.scan()) or scans[-1] is not None, self.health)
        assert scans[-1] == self.items, f"{len(scans[-1])} of {len(self.items)} items, or wrong ones"

    def output(self, *words):
        result = self.ringctl(*words, check=False)
        return result.stdout + result.stderr

    def health(self):
        return self.output("health")

    def await_output(self, text, *words):
        await_true(180, lambda: text in self.output(*words), lambda: self.output(*words))

    def lead(self, name):
        node = str(self.node_id(name))
        await_true(120, lambda: self.output("partition", "transfer", "1", "--to", node)
                   and self.partitions()[0]["leader"] == node, self.health)

    def files(self, name, pattern):
        return sorted(path for path in Path(self.directory, name).glob(pattern) if path.is_file())

    def find_item(self, name, number):
        """Waits until a table file of the node holds the item. Returns the file and the offset."""
        places = []

        def is_flushed():
            for path in self.files(name, "groups/*.*/[0-9]*/*.ldb"):
                content = path.read_bytes()
                if value_of(number)[100:200] in content and content.endswith(bytes.fromhex("57fb808b247547db")):
                    places.append((path, content.index(value_of(number)[100:200])))
            return places

        await_true(120, is_flushed, lambda: f"{name} has not flushed item {number}")
        return places[0]

    def kill_all(self, names):
        for name in names:
            self.kill(name)

    def start_all(self, names):
        for name in names:
            self.start(name)


def flip(path, offset, mask=b"\x01"):
    with open(path, "r+b") as file:
        file.seek(offset)
        old = file.read(len(mask))
        file.seek(offset)
        file.write(bytes(a ^ b for a, b in zip(old, mask)))
