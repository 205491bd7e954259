"""The stores and load generators of tests/bench/overload. Servers get one half of the cores, and loads the other."""

import functools
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

import harness_path  # noqa: F401
from cluster import BIN, ROOT, Cluster
from gateway_process import Gateway
from toolchains import go

Result = dict[str, Any]  # at least `goodput` a second, and `p99` of the successes in milliseconds
CORES = sorted(os.sched_getaffinity(0))
SERVER_CORES, LOAD_CORES = CORES[:max(len(CORES) // 2, 1)], CORES[len(CORES) // 2:]
KEYS = 20_000
VALUE = "x" * 1000
WARM_UP_SECONDS = 2


def on(cores: list[int]) -> list[str]:
    return ["taskset", "--cpu-list", ",".join(map(str, cores))]


@functools.cache
def generator() -> str:
    program = f"{ROOT}/build/open-load"
    go("build", "-o", program, ".", folder=Path(__file__).with_name("open_load"))
    return program


def item(key: str = f"<{KEYS}>", value: str = VALUE, sort: str = "0") -> dict[str, Any]:
    """In a request's text, <N> becomes a random number below N, and <0> counts up."""
    return {"id": {"S": key}, "at": {"N": sort}, "value": {"S": value}}


PUT = {"TableName": "busy", "Item": item()}
# The filter's value differs each time, so no cache has the result.
QUERY = {"TableName": "busy", "KeyConditionExpression": "id = :id", "FilterExpression": "unset = :n",
         "ExpressionAttributeValues": {":id": {"S": "list-<20>"}, ":n": {"N": "<0>"}}}


def seconds_until_normal(counts: list[int], rate: int) -> int:
    """Returns the first second from which three in a row have 99% of the rate, or the number of all seconds."""
    return next((at for at in range(len(counts) - 2) if min(counts[at:at + 3]) >= 0.99 * rate), len(counts))


def native_puts(target: list[str], rate: int, seconds: int) -> Result:
    """Runs ring-bench with a timeout of a second. A rate of 0 is a closed loop."""
    words = [*on(LOAD_CORES), f"{BIN}/ring-bench", *target, f"--keys={KEYS}", f"--value-bytes={len(VALUE)}",
             f"--rate={rate}", f"--outstanding={10**6 if rate else 256}", f"--seconds={seconds}", "--timeout-ms=1000",
             f"--warm-up-s={WARM_UP_SECONDS}", "--timeline=true", "--output=json"]
    report = json.loads(subprocess.run(words, stdout=subprocess.PIPE, timeout=600).stdout)
    return {"goodput": sum(each["count"] for each in report["timeline"]) // seconds,
            "p99": report["all"]["p99_us"] / 1000, "outcomes": {"failed": report["failed"]}}


class LoadedCluster(Cluster):
    """Three nodes, a coordinator and a gateway, with the tables `busy` and `light`."""

    def __init__(self, secure: bool = False, programs: str = BIN) -> None:
        super().__init__(partitions=0, secure=secure)
        self.commands["coordinator-0"] += ["--backup-location", f"{self.directory}/backups"]
        self.gateway = Gateway(self, "gateway", "--memory", "512MiB", threads=len(SERVER_CORES))
        for words in self.commands.values():
            words[0] = words[0].replace(BIN, programs)

    def __enter__(self) -> "LoadedCluster":
        super().__enter__()
        for table in ("busy", "light"):
            self.ringctl("table", "create", table, "--key", "id:S", "--sort", "at:N")
        self.ringctl("table", "create", "bench", "--key", "id:S")
        return self

    def launcher(self, name: str) -> list[str]:
        return on(SERVER_CORES)

    def load(self, operation: str, request: Any, **options: Any) -> Result:
        """Runs open_load, whose flags are the options. The operation `redis` takes a command's text."""
        is_redis = operation == "redis"
        options = {"op": operation, "port": self.gateway.redis_port if is_redis else self.gateway.dynamodb_port,
                   "skip": WARM_UP_SECONDS, **options}
        if "rates" in options:
            options["warm"] = min(2000, int(options["rates"].split(",")[0]))
        if self.secure:
            options = {"ca": f"{self.secrets}/client/ca.pem", "pool": 2000, **options}
        words = [*on(LOAD_CORES), generator(), *(f"-{name}={value}" for name, value in options.items())]
        return json.loads(subprocess.check_output(words, input=request if is_redis else json.dumps(request), text=True,
                                                  env={**os.environ, **self.client_environment()}, timeout=900))

    def offer(self, operation: str, request: Any, rate: int, seconds: int, **options: Any) -> Result:
        """A rate of 0 is a closed loop."""
        if rate == 0:
            return self.load(operation, request, seconds=seconds + WARM_UP_SECONDS,
                             **{"workers": 128, "timeout": "30s", **options})
        return self.load(operation, request, rates=",".join([str(rate)] * (seconds + WARM_UP_SECONDS)), **options)

    def fill(self) -> None:
        """Writes single items, and 20 collections of about 300."""
        for each, count in ((item("<0>"), KEYS), (item("list-<20>", sort="<0>"), 6000)):
            self.load("PutItem", {"TableName": "busy", "Item": each}, workers=64, count=count, seconds=300,
                      timeout="30s")

    def executions(self) -> float:
        """Returns the queries that the nodes have evaluated for routers, and the fills that they have received."""
        return sum(self.metric(name, metric) for name in self.node_addresses
                   for metric in ('ringleader_requests_total{operation="query",result="ok"}',
                                  "ringleader_cache_fills_total"))

    def gateway_peak_mib(self) -> int:
        status = Path(f"/proc/{self.processes['gateway'].pid}/status").read_text()
        return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) >> 10
