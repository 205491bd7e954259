"""Runs the producers and workers of job queue libraries, for backlog_test.py and tests/bench/queues.

Each library has a program with two forms: `add PORT QUEUE FIRST COUNT PAUSE` and `work PORT QUEUE CONCURRENCY`. It
prints a line with `added`, `done` or `failed` and the number of a job.
"""

import contextlib
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator

from redis_cluster import HERE, RedisCluster, await_true

BACKLOG_MIN = 50
PROGRAMS = {"bullmq": ["node", "bullmq_jobs.mjs"], "sidekiq": ["ruby", "-W0", "sidekiq_jobs.rb"],
            "celery": [sys.executable, "-B", "-W", "ignore", "celery_jobs.py"]}


class JobQueue(contextlib.ExitStack):
    """One queue. Leaving its context ends its processes."""

    def __init__(self, library: str, name: str) -> None:
        super().__init__()
        self.library, self.name = library, name
        self.added: set[int] = set()
        self.done: dict[int, float] = {}  # with the time of completion
        self.failures: list[str] = []
        self.workers: list[subprocess.Popen[str]] = []

    def read(self, lines: Iterable[str]) -> None:
        for line in lines:
            if line.startswith("added "):
                self.added.add(int(line.split()[1]))
            elif line.startswith("done "):
                self.done[int(line.split()[1])] = time.monotonic()
            elif line.startswith("failed "):
                self.failures.append(line)

    def start(self, role: str, port: int, *numbers: float) -> subprocess.Popen[str]:
        command = [*PROGRAMS[self.library], role, str(port), self.name, *map(str, numbers)]
        process = self.enter_context(subprocess.Popen(command, cwd=HERE, stdout=subprocess.PIPE, text=True))
        reader = threading.Thread(target=self.read, args=[process.stdout])
        reader.start()
        self.callback(reader.join)
        self.callback(process.kill)
        return process

    def fill(self, port: int, jobs: int) -> None:
        assert self.start("add", port, 0, jobs, 0).wait() == 0, "the producer has failed"
        await_true(60, lambda: len(self.added) == jobs, lambda: len(self.added), every=0.01)

    def work(self, port: int, concurrency: int) -> None:
        self.workers.append(self.start("work", port, concurrency))

    def await_jobs(self, is_enough: Callable[[], bool]) -> None:
        """Waits for as long as jobs keep completing."""
        while not is_enough():
            before = len(self.done)
            await_true(180, lambda: len(self.done) > before or is_enough(),
                       lambda: f"{before} of {len(self.added)} jobs are done; {self.failures[:3]}", every=0.1)
        assert not self.failures, self.failures[:3]
        assert all(worker.poll() is None for worker in self.workers), "a worker has exited"

    @contextlib.contextmanager
    def with_backlog(self, port: int) -> Iterator[None]:
        """Pauses the workers in the middle of their jobs. If they were too fast, it adds jobs first."""
        for worker in self.workers:
            worker.send_signal(signal.SIGSTOP)
        try:
            if len(self.added) - len(self.done) < 2 * BACKLOG_MIN:
                first = 10**9 + len(self.added)
                assert self.start("add", port, first, 2 * BACKLOG_MIN, 0).wait() == 0, "the producer has failed"
            yield
            await_true(60, lambda: len(self.added) - len(self.done) >= BACKLOG_MIN, lambda: "no backlog was left")
        finally:
            for worker in self.workers:
                worker.send_signal(signal.SIGCONT)

    def await_all(self) -> None:
        self.await_jobs(lambda: self.added <= set(self.done))


def drain_backlog(cluster: RedisCluster, library: str, jobs: int, kills: int) -> None:
    """Drains a backlog through two gateways, beside two producers and while nodes are killed in turn."""
    nodes = list(cluster.node_addresses)
    with JobQueue(library, f"mixed-{library}") as queue:
        queue.fill(cluster.ports[0], jobs)
        producers = []
        for number, port in enumerate(cluster.ports[:2]):
            queue.work(port, 16)
            producers.append(queue.start("add", port, (number + 1) * 10**8, 10**7, 0.2))
        for number in range(kills):
            queue.await_jobs(lambda: len(queue.done) > jobs * number // kills)
            with queue.with_backlog(cluster.ports[0]):
                cluster.kill(nodes[number % len(nodes)])
            try:
                goal = len(queue.done) + 20
                queue.await_jobs(lambda: len(queue.done) >= goal)
            finally:
                cluster.start(nodes[number % len(nodes)])
            cluster.await_health(120)
        queue.await_jobs(lambda: len(queue.done) >= jobs)
        for producer in producers:
            assert producer.poll() is None, "a producer has exited"
            producer.kill()
        queue.await_all()
