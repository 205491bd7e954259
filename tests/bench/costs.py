"""Counts what servers spend: processor time, TCP packets and syncs. The packets are those of the whole machine."""

import contextlib
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from dynamodb_servers import processor_s

SYNCS = "syscalls:sys_enter_fsync,syscalls:sys_enter_fdatasync"
PERF_STARTS_WITHIN_S = 0.3


def packets() -> int:
    names, values = (line.split() for line in Path("/proc/net/snmp").read_text().splitlines() if line[:4] == "Tcp:")
    return int(values[names.index("OutSegs")])


@contextlib.contextmanager
def counted(pids: list[int]) -> Iterator[dict[str, float]]:
    """Fills the result at its end. Counting syncs needs root and Debian's linux-perf."""
    costs: dict[str, float] = {}
    with subprocess.Popen(["perf", "stat", "-x", ",", "-e", SYNCS, "-p", ",".join(map(str, pids))],
                          stderr=subprocess.PIPE, text=True) as perf:
        time.sleep(PERF_STARTS_WITHIN_S)
        before = sum(map(processor_s, pids)), packets()
        try:
            yield costs
            costs.update(processor_us=1e6 * (sum(map(processor_s, pids)) - before[0]), packets=packets() - before[1])
        finally:
            perf.send_signal(signal.SIGINT)
        printed = perf.communicate()[1]
    counts = [line.split(",")[0] for line in printed.splitlines() if ",syscalls:" in line]
    if not counts:
        sys.exit(f"perf cannot count syncs: {printed}")
    costs["syncs"] = sum(int(count) for count in counts if count.isdigit())
