"""Overloads the table of a round's history, so that the checked writes share their queues with an excess of puts."""

import contextlib
import json
import subprocess
from collections.abc import Iterator

from cluster import BIN, Cluster


@contextlib.contextmanager
def overloaded(cluster: Cluster, table: str, multiple: float) -> Iterator[None]:
    """Measures the capacity beside the other clients, and then offers a multiple of it. 0 offers nothing."""
    if not multiple:
        yield
        return
    words = [f"{BIN}/ring-bench", f"--endpoints={cluster.coordinators}", f"--table={table}", "--keys=1000",
             "--value-bytes=1000", "--warm-up-s=1", "--output=json"]
    report = json.loads(subprocess.run([*words, "--seconds=3"], stdout=subprocess.PIPE, timeout=300).stdout)
    rate = int(multiple * report["operations"]["put"]["per_second"])
    print(f"offering {rate} further puts a second", flush=True)
    with subprocess.Popen([*words, f"--rate={rate}", "--outstanding=100000", "--timeout-ms=2000",
                           "--seconds=3600"]) as load:
        try:
            yield
            assert load.poll() is None, "the overload has ended by itself"
        finally:
            load.kill()
