"""Gives the nemesis servers with 16 reported cores, whose data is beyond their caches on a modelled disk."""

import contextlib
import subprocess
from collections.abc import Iterator

from cluster import BIN, Cluster
from network import NetworkCluster


def model_large_machines(cluster: NetworkCluster) -> None:
    """Must be called before the cluster starts."""
    launcher = cluster.launcher
    libraries = ":".join(f"{BIN}/lib{name}.so" for name in ("disk_faults", "network_disk", "many_cores"))
    settings = [f"LD_PRELOAD={libraries}", "REPORTED_CORES=16", "DISK_CACHE_MIB=1", "DISK_READ_US=2000"]
    cluster.launcher = lambda name: [*launcher(name), *settings]  # type: ignore
    for node in cluster.node_addresses:
        words = cluster.commands[node]
        words[words.index("--memtables-bytes") + 1] = str(16 << 20)
        words += ["--cache-bytes", str(1 << 20)]


@contextlib.contextmanager
def cold_reads(cluster: Cluster, table: str) -> Iterator[None]:
    """Keeps pushing the checked items of `table` out of the memtables and the caches."""
    words = [f"{BIN}/ring-bench", f"--endpoints={cluster.coordinators}", f"--table={table}", "--keys=10000",
             "--value-bytes=4000", "--mix=get=3,put=1", "--warm-up-s=0"]
    subprocess.run([*words, "--load=true", "--seconds=1"], stdout=subprocess.DEVNULL, timeout=600, check=True)
    with subprocess.Popen([*words, "--rate=300", "--outstanding=200", "--seconds=3600"]) as load:
        try:
            yield
            assert load.poll() is None, "the cold reads have ended by themselves"
        finally:
            load.kill()
    parked = sum(cluster.metric(node, "ringleader_storage_parked_requests_total") for node in cluster.node_addresses)
    print(f"the running nodes have parked {parked:.0f} requests", flush=True)
    assert parked > 0, "no request waited for the disk"
