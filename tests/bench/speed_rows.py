"""The rows of tests/bench/compare beyond its rates at one concurrency, and its chart."""

import glob
import re
import statistics
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

TESTS = Path(__file__).resolve().parents[1]
CONCURRENCIES = (1, 4, 16, 64, 256, 1024)

# Runs ring-bench against a store, with options that replace the defaults, and returns its JSON.
Measure = Callable[..., Any]
# The results of each round, by store, operation and outstanding requests.
Sweep = dict[tuple[str, str, int], list[Any]]


def context_switches(pids: list[int]) -> int:
    statuses = (Path(path).read_text() for pid in pids for path in glob.glob(f"/proc/{pid}/task/*/status"))
    return sum(int(count) for status in statuses for count in re.findall(r"ctxt_switches:\s*(\d+)", status))


def sweep(name: str, store: Any, measure: Measure, results: Sweep) -> None:
    for operation in ("put", "get"):
        for outstanding in CONCURRENCIES:
            before = context_switches(store.pids)
            result = measure(store, f"{operation}=1", outstanding=outstanding, warm_up_s=0)
            row = result["operations"][operation]
            row["switches"] = (context_switches(store.pids) - before) / row["count"]
            row["cpu_us"] = 1e6 * result["server_cpu_seconds"] / row["count"]
            results.setdefault((name, operation, outstanding), []).append(row)
    if name == "ringleader":
        result = measure(store, "put=1", outstanding=256, warm_up_s=0, route="coordinators")
        results.setdefault(("coordinator", "put", 256), []).append(result["operations"]["put"])


def median(rows: list[Any], field: str = "per_second") -> float:
    return float(statistics.median(row[field] for row in rows))


def print_sweep(results: Sweep) -> None:
    for (name, operation, outstanding), ours in results.items():
        if name == "ringleader":
            theirs = results["etcd", operation, outstanding]
            print(f"{operation}s, {outstanding} outstanding: {median(ours) / median(theirs):.1f} times etcd "
                  f"({median(ours):.0f} a second, {median(ours, 'cpu_us'):.0f} us of the servers' CPU each)")
    print(f"context switches in the servers for a lone put: {median(results['ringleader', 'put', 1], 'switches'):.0f}")
    share = median(results["coordinator", "put", 256]) / median(results["ringleader", "put", 256])
    print(f"puts through a coordinator, against direct: {share:.2f}", flush=True)


def print_many_keys(new_store: Callable[[], Any], measure: Measure, rounds: int) -> None:
    with new_store() as few, new_store() as many:
        stores = ((few, 300_000), (many, 3_000_000))
        for store, keys in stores:
            measure(store, "get=1", keys=keys, load="true", outstanding=4096)
        runs = [[measure(store, "get=1", keys=keys)["operations"]["get"] for store, keys in stores]
                for _ in range(rounds)]
    rate, tail = (statistics.median(large[field] / small[field] for small, large in runs)
                  for field in ("per_second", "p99_us"))
    print(f"gets over 3 million keys, against 300,000: {rate:.2f} of the rate, {tail:.1f} times the p99", flush=True)


def print_summaries(words: list[str], pattern: str) -> None:
    """Runs another benchmark and prints the lines of its output that match."""
    ran = subprocess.run([sys.executable, TESTS / words[0], *words[1:]], capture_output=True, text=True, check=False)
    print("\n".join(re.findall(pattern, ran.stdout, re.MULTILINE)) or f"{words[0]} failed: {ran.stderr}", flush=True)


def draw(results: Sweep, path: str) -> None:
    import matplotlib
    from matplotlib.figure import Figure

    matplotlib.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "ringleader"})
    figure = Figure(figsize=(9, 3.6), layout="constrained")
    for axes, operation in zip(figure.subplots(1, 2), ("put", "get"), strict=True):
        for name, label in (("ringleader", "Ringleader"), ("etcd", "etcd")):
            rows = [results[name, operation, outstanding] for outstanding in CONCURRENCIES]
            points = [(median(row), median(row, "p50_us") / 1000) for row in rows]
            axes.loglog(*zip(*points, strict=True), marker="o", label=label)
            for outstanding, point in zip(CONCURRENCIES, points, strict=True):
                axes.annotate(str(outstanding), point, xytext=(-4, 6), textcoords="offset points", ha="right", size=8)
        axes.set(xlabel=f"{operation}s per second", ylabel="median latency (ms)")
        for axis in (axes.xaxis, axes.yaxis):
            axis.set_major_formatter("{x:,g}")
            axis.set_minor_formatter("")
        axes.margins(0.12)
        axes.grid(alpha=0.3)
        axes.legend()
    figure.savefig(path, format="svg", metadata={"Date": None, "Creator": None})
