"""Queued locks, watches, counters and prefixes under the nemesis, with the simulator's workers and checks.

Four workers run beside each process of clients, and share its faults. One uses the C++ library with stepping clocks.
The others use the packages of Python, Go and JavaScript with the cache, through the gateways in the coordinators. All
use the same lock and keys. The faults aim at the lock's holder. A worker that is killed while it waits stays in the
lock's queue. The packages' workers also update a sum and follow its feed (nemesis_services.py). With
--sdks, those of the last process call through a balancer that cuts their connections.
"""

import collections
import contextlib
import functools
import os
import re
import subprocess
import sys
import threading
import time
from pathlib import Path

from cluster import BIN, ROOT, await_true
from nemesis_faults import CLIENT_PROCESSES
from nemesis_gateways import HEAL_SECONDS
from nemesis_services import violation_of_services
from network import NetworkCluster
from suite import install_requirements
from toolchains import OUTPUT, go

WORKER = f"{BIN}/key-value-worker"
SOURCES = Path(ROOT, "tests/cluster/key_value")
BALANCER_PORT = 7999  # in the namespace of each process of clients
MARKS = ("idle", "services")  # The checker in C++ does not read these lines.


@functools.cache
def prepare_workers() -> dict[str, list[str]]:
    """Returns the command of each language. The first call needs the package registries."""
    # The other tests of Go also use the race detector, so they share the compiled libraries.
    go("build", "-race", "-o", OUTPUT / "key-value-worker", folder=SOURCES / "go")
    path = f"{ROOT}/client/python:{install_requirements(SOURCES / 'python-client.txt')}"
    return {"C++": [WORKER, "run"], "Go": [str(OUTPUT / "key-value-worker")],
            "JavaScript": ["node", str(SOURCES / "javascript/worker.mjs")],
            "Python": ["env", f"PYTHONPATH={path}", sys.executable, "-B", str(SOURCES / "python_worker.py")]}


class KeyValueLoad:
    """Runs from its construction until the cluster ends."""

    def __init__(self, cluster: NetworkCluster, has_balancer: bool) -> None:
        self.cluster = cluster
        self.files: list[Path] = []  # by the id of the worker
        self.languages: list[str] = []  # likewise
        self.workers: dict[str, dict[int, subprocess.Popen[bytes]]] = {}  # those that run, by their process of clients
        self.offset_file, self.has_ended = Path(cluster.directory, "raw-clock-offset"), threading.Event()
        self.write_offset()
        (writer := threading.Thread(target=self.keep_offset, daemon=True)).start()
        cluster.beneath.callback(writer.join)
        cluster.beneath.callback(self.has_ended.set)
        self.cuts, self.balanced = Path(cluster.directory, "balancer.cuts"), CLIENT_PROCESSES[-1:] * has_balancer
        for name in self.balanced:
            with self.cuts.open("a") as cuts:
                cluster.beneath.enter_context(subprocess.Popen(
                    [*cluster.network.enter(name), sys.executable, str(Path(__file__).with_name("cutting_balancer.py")),
                     str(BALANCER_PORT), cluster.coordinators], stdin=subprocess.PIPE, stdout=cuts))
        for name in CLIENT_PROCESSES:
            self.start(name)
            cluster.beneath.callback(self.kill, name)

    def write_offset(self) -> None:
        """Node cannot read the raw clock, so its worker adds this offset to the monotonic one."""
        took_ns = 10 ** 9
        while took_ns > 100_000:
            before_ns, raw_ns = time.monotonic_ns(), time.clock_gettime_ns(time.CLOCK_MONOTONIC_RAW)
            took_ns = time.monotonic_ns() - before_ns
        self.offset_file.with_suffix(".new").write_text(str(raw_ns - before_ns))
        self.offset_file.with_suffix(".new").replace(self.offset_file)

    def keep_offset(self) -> None:
        while not self.has_ended.wait(0.5):
            with contextlib.suppress(FileNotFoundError):
                self.write_offset()

    def start(self, name: str) -> None:
        self.workers[name] = {}
        for language, words in prepare_workers().items():
            number = len(self.files)
            self.files.append(Path(self.cluster.directory, f"key-value-{number}.events"))
            self.languages.append(language)
            is_balanced = language != "C++" and name in self.balanced
            addresses = f"127.0.0.1:{BALANCER_PORT}" if is_balanced else self.cluster.coordinators
            with self.files[-1].open("w") as events:
                command = [*self.cluster.network.enter(name), *words, addresses, str(number)]
                self.workers[name][number] = subprocess.Popen(
                    command, stdin=subprocess.PIPE, stdout=events,
                    env={**os.environ, "RINGLEADER_BIN": BIN, "RAW_CLOCK_OFFSET": str(self.offset_file)})

    def kill(self, name: str) -> None:
        for process in self.workers[name].values():
            with process:
                process.kill()

    def running(self) -> dict[int, subprocess.Popen[bytes]]:
        return {number: process for workers in self.workers.values() for number, process in workers.items()}

    def check_alive(self) -> None:
        for number, process in self.running().items():
            code = process.poll()
            assert code is None, f"a key-value worker in {self.languages[number]} ended with {code}"

    def lines(self, mark: str = "") -> list[str]:
        """Returns the lines that begin with one of MARKS, or else the events. Leaves out an unfinished line."""
        return [line for file in self.files for line in file.read_text().split("\n")[:-1]
                if (line.startswith(mark) if mark else not line.startswith(MARKS))]

    def hits(self, language: str) -> int:
        """Returns the cache hits of the idle workers. Those in C++ report none."""
        reports = [line.split() for line in self.lines("idle") if " " in line]
        return sum(int(hits) for _, worker, hits in reports if self.languages[int(worker)] == language)

    def counts(self, language: str = "") -> collections.Counter[str]:
        events = (line.split() for line in self.lines())
        return collections.Counter(kind for kind, worker, *_ in events if language in ("", self.languages[int(worker)]))

    def holder(self) -> str:
        """Returns the running process that has acquired the lock last."""
        def newest_token(name: str) -> int:
            events = "".join(self.files[number].read_text() + "\n" for number in self.workers[name])
            return max(map(int, re.findall(r"^a \d+ (\d+) ", events, re.M)), default=0)

        return max(self.workers, key=newest_token)

    def violation(self) -> str:
        counter = self.cluster.ringctl("kv", "get", "checked", "counter").stdout
        finals = [f"{kind} 0 {self.cluster.ringctl('kv', 'get', 'pairs', key, check=False).stdout or 0} 0"
                  for kind, key in (("S", "sum"), ("Z", "pair/z"))]
        result = subprocess.run([WORKER, "check", counter, *map(str, self.running())], capture_output=True,
                                text=True, input="\n".join(self.lines() + finals))
        return result.stdout or (f"the checker ended with {result.returncode}" if result.returncode else "")

    def services_violation(self) -> str:
        final = int(self.cluster.ringctl("kv", "get", "services", "sum", check=False).stdout or 0)
        followers = [number for number in self.running() if self.languages[number] != "C++"]
        return violation_of_services(self.lines("services"), final, followers)

    def updates(self, language: str) -> int:
        return sum(self.languages[int(line.split()[2])] == language for line in self.lines("services updated"))

    def finish(self) -> list[str]:
        """Returns what was wrong. The cluster has healed."""
        self.check_alive()
        acquired = self.counts()["a"]
        try:
            await_true(HEAL_SECONDS, lambda: self.counts()["a"] > acquired, lambda: "the lock's queue is stuck")
            for process in self.running().values():
                assert process.stdin is not None
                process.stdin.close()
            await_true(HEAL_SECONDS, lambda: len(self.lines("idle")) == len(self.running()),
                       lambda: "a worker is busy")
            await_true(HEAL_SECONDS, lambda: not self.violation().startswith("last value"), self.violation, every=1)
            assert not (violation := self.violation()), violation
            await_true(HEAL_SECONDS, lambda: not self.services_violation(), self.services_violation, every=1)
        except AssertionError as error:
            return [f"key-value: {error}"]
        failures = []
        if self.balanced:
            print(f"key-value: the balancer has cut {(cuts := self.cuts.read_text().count('cut'))} connections")
            failures += [] if cuts else ["key-value: the balancer has cut no connection"]
        for language in prepare_workers():
            counts = self.counts(language)
            print(f"key-value in {language}: {counts['a']} locks acquired, {counts['l']} lost, "
                  f"{counts['f']} fenced writes, {counts['+'] + counts['I']} increments, {counts['P']} transactions, "
                  f"{counts['k'] + counts['q'] + counts['p']} values watched, {counts['e']} checked reads"
                  + (f", {self.hits(language)} hits, {self.updates(language)} updates" if language != "C++" else ""),
                  flush=True)
            if language != "C++" and not self.updates(language):
                failures.append(f"key-value: no update has succeeded in {language}")
            if language != "C++" and not self.hits(language):
                failures.append(f"key-value: no read was a hit in {language}")
            if not all(counts[kind] for kind in "aIP"):
                failures.append(f"key-value: no lock, no increment or no transaction has succeeded in {language}")
        return failures
