"""Builds the targets of the suites, and runs each command as soon as its own targets exist.

One thread builds, in the order of the suites. Commands run in two lanes, the longest first. Those of real processes
mostly wait, so several run for each core. The others keep a core busy, and run at the lowest priority, like the builds.
"""

import os
import re
import shlex
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from running.commands import STOPPED, Counts, Ended, Launcher, counts_of
from suites import Command, Suite, folder_of

FAILURE = re.compile(r"^(?:FAIL: |ERROR: |To repeat: |\[  FAILED  \] |not ok |\w*Error: |stopped after ).{0,300}", re.M)
# A build yields the processor to the suites of real processes, so it may have to outlast the longest of them.
BUILD_SECONDS_MAX = 14400
IDLE = 19  # the niceness of work that keeps a core busy


@dataclass(eq=False)
class Job:
    """One command of a suite."""
    suite: Suite
    words: Command
    expected_seconds: float
    started: float | None = None  # by time.monotonic()
    seconds: float | None = None  # None until it has ended
    processor_seconds: float = 0
    counts: Counts = field(default_factory=Counts)
    failures: list[str] = field(default_factory=list)  # lines of its output

    @property
    def name(self) -> str:
        return f"{self.suite.name}: " + " ".join(word for word in self.words if not word.endswith("python3"))

    @property
    def repetition(self) -> str:
        """Returns the command that runs this job alone."""
        return shlex.join(self.words)

    @property
    def targets(self) -> set[tuple[str, str]]:
        return set(self.suite.targets_of(self.words))


def take_turns(one: Suite, other: Suite) -> bool:
    return (one.exclusive and other.exclusive) or (one.waits and other.waits and (one.alone or other.alone))


def slots_of_lanes() -> dict[bool, int]:
    """Returns the number of commands that run at once, by Suite.waits."""
    cores = len(os.sched_getaffinity(0))
    return {True: min(2 * cores, 8), False: max(cores // 2, min(cores, 2))}


class Schedule:
    """Runs the jobs once. `on_end` gets each ended job with its output, from one thread at a time."""

    def __init__(self, jobs: list[Job], launcher: Launcher, on_end: Callable[[Job, str], None]) -> None:
        self.jobs = jobs
        self.launcher = launcher
        self.on_end = on_end
        self.slots = slots_of_lanes()
        self.changed = threading.Condition()
        # The following are guarded by `changed`.
        self.waiting = sorted(jobs, key=lambda job: -job.expected_seconds)
        self.is_built: dict[tuple[str, str], bool] = {}  # by preset and target; False if the build has failed
        self.build_seconds: dict[str, float] = {}  # of the processors, by suite
        self.is_building = any(job.targets for job in jobs)

    def run(self) -> None:
        lanes = [waits for waits, slots in self.slots.items() for _ in range(slots)]
        with ThreadPoolExecutor(len(lanes) + 1) as pool:
            threads = [pool.submit(self.build), *(pool.submit(self.work, waits) for waits in lanes)]
            for thread in threads:
                thread.add_done_callback(lambda done: self.launcher.stop() if done.exception() else None)
            for thread in threads:
                thread.result()

    def build(self) -> None:
        for suite in {job.suite.name: job.suite for job in self.jobs}.values():
            for preset in suite.presets():
                missing = {target for job in self.jobs if job.suite is suite for target in job.targets
                           if target[0] == preset and target not in self.is_built}
                if missing and not self.launcher.stopped.is_set():
                    self.build_targets(suite, preset, missing)
        with self.changed:
            self.is_building = False
            self.changed.notify_all()

    def build_targets(self, suite: Suite, preset: str, targets: set[tuple[str, str]]) -> None:
        started = time.monotonic()
        words = ["env", f"BUILD_FOLDER={folder_of(preset)}", "deploy/build", *(name for _, name in targets)]
        ended = self.launcher.run(words, BUILD_SECONDS_MAX, IDLE, shows_output=True)
        if self.launcher.stopped.is_set():
            return
        is_built = ended.exit_code == 0
        with self.changed:
            if (seconds := time.monotonic() - started) > 10 or not is_built:
                print(f"build for {suite.name}: {'ok' if is_built else 'FAILED'} in {seconds:.0f} s", flush=True)
            self.build_seconds[suite.name] = self.build_seconds.get(suite.name, 0) + ended.processor_seconds
            self.is_built |= dict.fromkeys(targets, is_built)
            self.changed.notify_all()

    def is_ready(self, job: Job) -> bool:
        return job.targets <= set(self.is_built)

    def next_of(self, jobs: list[Job]) -> Job | None:
        """Returns the first of the waiting jobs that may start now."""
        running = [each for each in self.jobs if each.started is not None and each.seconds is None]
        # Exclusive jobs take turns, so together they may last longer than all the others. Those of them that run
        # alone come first, because the lane empties while one waits.
        for job in sorted(filter(self.is_ready, jobs), key=lambda each: -each.suite.exclusive * (1 + each.suite.alone)):
            if not any(take_turns(job.suite, each.suite) for each in running):
                return job
            if job.suite.alone:  # Later jobs would keep the lane busy, and it would start last.
                break
        return None

    def take(self, waits: bool) -> Job | None:
        """Returns the lane's next job, or None when it has no more."""
        with self.changed:
            while not self.launcher.stopped.is_set():
                own = [job for job in self.waiting if job.suite.waits == waits]
                if job := self.next_of(own):
                    self.waiting.remove(job)
                    job.started = time.monotonic()
                    return job
                if not own:
                    break
                self.changed.wait(1)
        return None

    def has_real_processes(self) -> bool:
        """Returns whether jobs run that can take nearly all processor time from the other lane."""
        return any(job.suite.waits and job.started is not None and job.seconds is None for job in self.jobs)

    def work(self, waits: bool) -> None:
        while job := self.take(waits):
            started = time.monotonic()
            ended = Ended(1, "Error: its programs were not built\n")
            if all(self.is_built[target] for target in job.targets):
                ended = self.launcher.run(job.words, job.suite.seconds_max, 0 if waits else IDLE,
                                          is_starved=lambda: not waits and self.has_real_processes())
            with self.changed:
                self.changed.notify_all()
                if ended.exit_code != 0 and self.launcher.stopped.is_set():
                    return
                job.seconds, job.processor_seconds = time.monotonic() - started, ended.processor_seconds
                job.counts = counts_of(ended.output, ended.exit_code)
                job.failures = FAILURE.findall(ended.output)[:20]
                if ended.exit_code == STOPPED:  # Its last lines tell a command that hung from one that was slow.
                    job.failures += [line[:300] for line in ended.output.splitlines()[-12:-1]]
                self.on_end(job, ended.output)

    def seconds_left(self) -> float:
        """Estimates the time of the remaining commands, at the speed of those that have ended."""
        # The constant keeps the first short commands from deciding the speed.
        speed = (60 + sum(job.seconds or 0 for job in self.jobs)) / (
            60 + sum(job.expected_seconds for job in self.jobs if job.seconds is not None))
        now = time.monotonic()
        left = {job: max(speed * job.expected_seconds - (now - (job.started or now)), 0)
                for job in self.jobs if job.seconds is None}
        lanes = [sum(seconds if job.suite.alone else seconds / slots
                     for job, seconds in left.items() if job.suite.waits == waits)
                 for waits, slots in self.slots.items()]
        return max(*lanes, sum(seconds for job, seconds in left.items() if job.suite.exclusive), *left.values())
