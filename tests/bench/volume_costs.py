"""The events of tests/bench/volume that count bytes: a new node, deletes and a limited disk."""

import collections
import contextlib
import threading
import time
from collections.abc import Callable, Iterator

from volume_cluster import BATCH_ITEMS, EVENT_SECONDS_MAX, Table, VolumeCluster

Figures = dict[str, float]
DISK_MEGABYTES_PER_SECOND = 60
# At that speed, level 0 fills and empties about twice in this time.
LIMITED_DISK_SECONDS = 150
DELETES_SECONDS = 60


@contextlib.contextmanager
def sampled(measure: Callable[[], float]) -> Iterator[list[tuple[float, float]]]:
    """Measures twice a second during the block. The list has each time and value."""
    samples = [(time.monotonic(), measure())]
    has_ended = threading.Event()

    def run() -> None:
        while not has_ended.wait(0.5):
            samples.append((time.monotonic(), measure()))

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield samples
    finally:
        has_ended.set()
        thread.join()


def await_calm(measure: Callable[[], float], seconds: float = 20) -> None:
    """Returns when the figure has not fallen by a hundredth for that long."""
    deadline = time.monotonic() + EVENT_SECONDS_MAX
    lowest, since = measure(), time.monotonic()
    while time.monotonic() < since + seconds:
        assert time.monotonic() < deadline, "the space still falls"
        time.sleep(1)
        if (now := measure()) < 0.99 * lowest:
            lowest, since = now, time.monotonic()


def grow(cluster: VolumeCluster) -> Figures:
    """Adds a fourth node. The figures are those of the worst old node, and include the writes of any load."""
    old = list(cluster.node_addresses)
    data = max(map(cluster.table_file_bytes, old))
    written = [cluster.table_written_bytes(name) for name in old]

    def fullest() -> float:
        return max(map(cluster.table_file_bytes, old))

    with sampled(fullest) as space:
        cluster.grow()
        await_calm(fullest)
    # A single extra node waits for a minute before anything splits.
    began = max(space[0][0], cluster.growth_began)
    back = max((when for when, used in space if used > 1.1 * space[-1][1]), default=began)
    held = next(int(node["bytes"]) for node in cluster.status()["node_usage"]
                if int(node["node"]) == cluster.node_id("node-3"))
    return {"Bytes that a fourth node receives for each byte that it holds": cluster.snapshot_bytes("node-3") / held,
            "Tables that a node writes meanwhile, against the data":
                max(cluster.table_written_bytes(name) - before for name, before in zip(old, written)) / data,
            "Peak size of a node's tables meanwhile, against the data": max(used for _, used in space) / data,
            "Seconds from the first split until the space is back": back - began}


def delete_most(table: Table) -> Figures:
    """Deletes nine tenths of the items at a steady rate."""
    cluster = table.cluster
    cluster.written_bytes("node-0")
    written, used = cluster.table_written_bytes("node-0"), cluster.table_file_bytes("node-0")
    count = table.items * 9 // 10
    table.delete(count, count / (DELETES_SECONDS * max(table.items / 500_000, 1)))
    await_calm(lambda: cluster.table_file_bytes("node-0"))
    cluster.written_bytes("node-0")
    freed = used - cluster.table_file_bytes("node-0")
    return {"Tables written for each byte that deletes free": (cluster.table_written_bytes("node-0") - written) / freed,
            "Part of the space that deleting nine tenths frees": freed / used}


def limit_disk(memory: str, items: int) -> Figures:
    """Overwrites one partition on a single node, whose disk is the limit.

    It sends batches, because 64 single puts wait for the log's syncs and do not saturate that disk.
    """
    with VolumeCluster(memory, partitions=1, nodes=1) as cluster:
        table = Table(cluster, "bench", items)
        table.load()
        cluster.written_bytes("node-0")
        cluster.limit_disk("node-0", DISK_MEGABYTES_PER_SECOND)
        with table.requests("load", 0) as samples:
            time.sleep(LIMITED_DISK_SECONDS)
        ends = collections.Counter(int(due + latency - samples[0][0]) for due, latency in samples)
        # The first seconds only fill level 0.
        rates = [BATCH_ITEMS * ends[second] for second in range(LIMITED_DISK_SECONDS // 5, LIMITED_DISK_SECONDS - 1)]
        mean = sum(rates) / len(rates)
        print("items in each second:", *rates, flush=True)

        def is_slowed(part: float) -> bool:
            cluster.written_bytes("node-0")
            with sampled(lambda: cluster.metric("node-0", "ringleader_storage_write_debt")) as debts, \
                    table.requests("load", part * mean):
                time.sleep(LIMITED_DISK_SECONDS)
            return any(debt > 0 for _, debt in debts)

        return {"Items a second on a limited disk": mean,
                "The worst second on that disk, against the mean": min(rates) / mean,
                "The load that is never slowed, against that mean":
                    next((part for part in (0.8, 0.65, 0.5) if not is_slowed(part)), 0)}
