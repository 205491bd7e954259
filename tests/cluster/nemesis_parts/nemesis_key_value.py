"""Queued locks, watches, counters and prefixes under the nemesis, with the simulator's workers and checks.

One worker with stepping clocks runs beside each process of clients, and shares its faults. Those aim at the lock's
holder, which is any of the workers by chance. A worker that is killed while it waits stays in the lock's queue.
"""

import collections
import re
import subprocess
from pathlib import Path

from cluster import BIN, await_true
from nemesis_faults import CLIENT_PROCESSES
from nemesis_gateways import HEAL_SECONDS
from network import NetworkCluster

WORKER = f"{BIN}/key-value-worker"


class KeyValueLoad:
    """Runs from its construction until the cluster ends."""

    def __init__(self, cluster: NetworkCluster) -> None:
        self.cluster = cluster
        self.files: list[Path] = []  # by the id of the worker
        self.ids: dict[str, int] = {}
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        for name in CLIENT_PROCESSES:
            self.start(name)
            cluster.beneath.callback(self.kill, name)

    def start(self, name: str) -> None:
        self.ids[name] = len(self.files)
        self.files.append(Path(self.cluster.directory, f"key-value-{self.ids[name]}.events"))
        with self.files[-1].open("w") as events:
            command = [*self.cluster.network.enter(name), WORKER, "run", self.cluster.coordinators, str(self.ids[name])]
            self.processes[name] = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=events)

    def kill(self, name: str) -> None:
        with self.processes[name] as process:
            process.kill()

    def check_alive(self) -> None:
        for name, process in self.processes.items():
            assert process.poll() is None, f"the key-value worker of the {name} ended with {process.returncode}"

    def lines(self) -> list[str]:
        """Leaves out a line that is still being written."""
        return [line for file in self.files for line in file.read_text().split("\n")[:-1]]

    def counts(self) -> collections.Counter[str]:
        return collections.Counter(line[0] for line in self.lines())

    def holder(self) -> str:
        """Returns the running process that has acquired the lock last."""
        def newest_token(name: str) -> int:
            return max(map(int, re.findall(r"^a \d+ (\d+) ", self.files[self.ids[name]].read_text(), re.M)), default=0)

        return max(self.ids, key=newest_token)

    def violation(self) -> str:
        counter = self.cluster.ringctl("kv", "get", "checked", "counter").stdout
        finals = [f"{kind} 0 {self.cluster.ringctl('kv', 'get', 'ordered', key, check=False).stdout or 0} 0"
                  for kind, key in (("S", "sum"), ("Z", "pair/z"))]
        result = subprocess.run([WORKER, "check", counter, *map(str, self.ids.values())], capture_output=True,
                                text=True, input="\n".join(line for line in self.lines() + finals if line != "idle"))
        return result.stdout or (f"the checker ended with {result.returncode}" if result.returncode else "")

    def finish(self) -> list[str]:
        """Returns what was wrong. The cluster has healed."""
        self.check_alive()
        acquired = self.counts()["a"]
        try:
            await_true(HEAL_SECONDS, lambda: self.counts()["a"] > acquired, lambda: "the lock's queue is stuck")
            for process in self.processes.values():
                assert process.stdin is not None
                process.stdin.close()
            await_true(HEAL_SECONDS, lambda: self.lines().count("idle") == len(self.ids), lambda: "a worker is busy")
            await_true(HEAL_SECONDS, lambda: not self.violation().startswith("last value"), self.violation, every=1)
            assert not (violation := self.violation()), violation
        except AssertionError as error:
            return [f"key-value: {error}"]
        counts = self.counts()
        print(f"key-value: {counts['a']} locks acquired, {counts['w']} waits, {counts['l']} lost, "
              f"{counts['f']} fenced writes, {counts['+'] + counts['I']} increments, {counts['P']} transactions, "
              f"{counts['k'] + counts['q'] + counts['p']} values watched", flush=True)
        return []
