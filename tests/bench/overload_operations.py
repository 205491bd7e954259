"""The parts of tests/bench/overload that operate a loaded cluster. Each raises an error if an operation fails."""

import argparse
import json
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import harness_path  # noqa: F401
import redis  # type: ignore[import]
from endpoint import isolate_environment
from gateway_process import aws_client
from overload_stores import KEYS, PUT, QUERY, LoadedCluster, seconds_until_normal

SEGMENTS = 32


def scan_in_parallel(cluster: LoadedCluster) -> None:
    with isolate_environment(), ThreadPoolExecutor(SEGMENTS) as pool:
        scan = aws_client(cluster.gateway.dynamodb_port).get_paginator("scan")  # it does not retry
        counts = pool.map(lambda segment: sum(page["Count"] for page in scan.paginate(
            TableName="busy", Segment=segment, TotalSegments=SEGMENTS, ProjectionExpression="id")), range(SEGMENTS))
        assert sum(counts) == KEYS + 6000


def run_pipeline(cluster: LoadedCluster) -> None:
    pipeline = redis.Redis("127.0.0.1", cluster.gateway.redis_port).pipeline(transaction=False)
    for number in range(5000):
        pipeline.incr(number)
    assert pipeline.execute() == [1] * 5000


def jobs(arguments: argparse.Namespace) -> None:
    """Runs bulk work on a table whose queries and puts each arrive at their whole capacity."""
    rows = "".join(json.dumps({"id": f"imported-{number}", "at": 0}) + "\n" for number in range(KEYS))
    with LoadedCluster(programs=arguments.programs) as cluster, ThreadPoolExecutor(2) as pool:
        cluster.fill()
        loads = [(*each, cluster.offer(*each, 0, 2)["goodput"]) for each in (("Query", QUERY), ("PutItem", PUT))]
        done = threading.Event()

        def saturate(operation: str, request: object, rate: int) -> None:
            while not done.is_set():
                cluster.offer(operation, request, rate, 20)

        steps: dict[str, Callable[[], object]] = {
            "a parallel Scan": lambda: scan_in_parallel(cluster),
            "an import": lambda: cluster.ringctl("import", "busy", stdin=rows, seconds=600),
            "a Redis pipeline": lambda: run_pipeline(cluster),
            "a backup": lambda: cluster.ringctl("backup", "create", "busy", seconds=600),
            "ringctl": lambda: [print(cluster.ringctl(*words.split()).stdout)
                                for words in ("health", "top --limit 2", "slow --limit 2")],
            "a backfill": lambda: cluster.ringctl("table", "update", "busy", "--global-index",
                                                  "by_id,key=id:S,keys-only", "--wait", seconds=900)}
        running = [pool.submit(saturate, *load) for load in loads]
        try:
            time.sleep(3)
            for name, step in steps.items():
                began = time.monotonic()
                step()
                print(f"{name} took {time.monotonic() - began:.1f} s", flush=True)
                assert all(cluster.page(server, "/readyz")[0] == 200 for server in cluster.processes)
        finally:
            done.set()
        for future in running:
            future.result()


def restarts(arguments: argparse.Namespace) -> None:
    """Kills a server for 3 s at 0.7 of the capacity of puts. Callers use TLS, and make three attempts."""
    with LoadedCluster(secure=True, programs=arguments.programs) as cluster, ThreadPoolExecutor(1) as pool:
        rate = int(0.7 * cluster.offer("PutItem", PUT, 0, arguments.seconds)["goodput"])
        for name in ("node-0", "gateway"):
            load = pool.submit(cluster.offer, "PutItem", PUT, rate, 24, attempts=3)
            time.sleep(3)
            cluster.kill(name)
            time.sleep(3)
            cluster.start(name)
            result = load.result()
            print(f"{name} is back: 99% succeed again after {seconds_until_normal(result['good'][6:], rate)} "
                  f"of 20 s; {result['outcomes']}", flush=True)
