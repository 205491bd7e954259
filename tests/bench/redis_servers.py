"""The servers that the Redis benchmarks compare, and the processor time that a cluster uses."""

import argparse
import contextlib
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import harness_path  # noqa: F401
from redis_cluster import RedisCluster, Wire, await_true, reference_server

SYNCED = ("--appendonly", "yes", "--appendfsync", "always")
ROLES = ("Lua", "gateway", "nodes")


def add_partitions_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--partitions", type=lambda text: [int(each) for each in text.split(",")], default=[0, 16],
                        metavar="N,N", help="of each cluster that is measured; 0 is a default cluster (default: 0,16)")


def name_of_cluster(partitions: int) -> str:
    return f"{partitions} partitions" if partitions else "default cluster"


@contextlib.contextmanager
def synced_redis(replicas: int) -> Iterator[int]:
    """Yields the port of a Redis that syncs every write. Its replicas do the same, but it does not wait for them."""
    with contextlib.ExitStack() as stack:
        port = stack.enter_context(reference_server(*SYNCED, "--repl-diskless-sync-delay", "0"))
        for _ in range(replicas):
            stack.enter_context(reference_server(*SYNCED, "--replicaof", "127.0.0.1", str(port)))
        with contextlib.closing(Wire(port)) as wire:
            await_true(60, lambda: wire.call("INFO", "replication")[1].count(b"state=online") == replicas,
                       lambda: "the replicas of Redis have not connected", every=0.05)
        yield port


def processor_nanoseconds(cluster: RedisCluster) -> Counter[str]:
    """Returns the processor time so far of each of ROLES. The gateways run in the coordinators."""
    def of_process(pid: object) -> int:
        return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))

    nanoseconds: Counter[str] = Counter()
    for name, process in cluster.processes.items():
        nanoseconds["nodes" if name.startswith("node") else "gateway"] += of_process(process.pid)
        for children in Path(f"/proc/{process.pid}/task").glob("*/children"):
            nanoseconds["Lua"] += sum(map(of_process, children.read_text().split()))
    return nanoseconds
