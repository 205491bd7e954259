"""One run of some suites: it reuses the passes whose inputs are unchanged, runs the rest, and reports."""

import math
import os
import re
import time
from pathlib import Path

from running.commands import Counts, Launcher
from running.ctest import unit_commands
from running.history import History
from running.inputs import Inputs, touch_backdated_files
from running.schedule import Job, Schedule
from suites import Suite, folder_of

BUILD_SETTING = re.compile(r"^(?:RINGLEADER_\w+|CMAKE_BUILD_TYPE|CMAKE_CXX_COMPILER|CMAKE_CXX_FLAGS\w*):.*", re.M)
# These variables select other programs or other cases.
TEST_VARIABLE = re.compile(r"RING|REDIS_TEST_|LISTING_|GTEST_|DAMAGE_|CARELESS_|[AL]SAN_OPTIONS|(\w+_)?SEEDS?$")


def minutes(seconds: float) -> str:
    return f"{seconds / 60:.1f} min" if seconds >= 60 else f"{seconds:.0f} s"


def force_rebuild_of_backdated_files(root: Path) -> None:
    # CMake writes this file only when it first configures a folder, before any object exists.
    configured = [path.stat().st_mtime for path in root.glob("build*/CMakeFiles/*/CMakeSystem.cmake")]
    if paths := touch_backdated_files(root, min(configured, default=math.inf)):
        print(f"touched {len(paths)} files that may have been replaced by older ones, such as {paths[0]}", flush=True)


class Run:
    def __init__(self, suites: list[Suite], launcher: Launcher, reuses: bool = True) -> None:
        self.suites = suites
        self.launcher = launcher
        self.reuses = reuses
        self.history = History(launcher.root / "build/test-history.json")
        force_rebuild_of_backdated_files(launcher.root)
        self.inputs = Inputs(launcher.root)
        self.counts = Counts()
        self.jobs: list[Job] = []
        self.digests: dict[Job, str] = {}

    def cache_of(self, preset: str) -> Path:
        return self.launcher.root / folder_of(preset) / "CMakeCache.txt"

    def configure(self, preset: str) -> bool:
        words = ["cmake", "--preset", preset]
        if not self.cache_of(preset).with_name("cmake_install.cmake").exists():
            words.append("--fresh")  # A failed attempt may have chosen another generator.
        elif preset == "release":
            words = ["cmake", "-B", folder_of(preset)]  # It keeps its generator and settings, such as those of `quick`.
        ended = self.launcher.run(words, 600)
        print(ended.output if ended.exit_code != 0 else "", end="")
        return ended.exit_code == 0

    def inputs_of(self, job: Job) -> list[str]:
        return self.inputs.of(job.words, job.suite.reads_whole_tree)

    def digest_of(self, job: Job) -> str:
        """Returns an empty text if the job depends on files outside the checkout."""
        if not self.inputs.digests or "RINGLEADER_TEST_BIN" in os.environ:
            return ""
        settings = BUILD_SETTING.findall(self.cache_of(job.suite.preset).read_text()) if job.suite.preset else []
        variables = sorted(item for item in os.environ.items() if TEST_VARIABLE.match(item[0]))
        return self.inputs.digest(self.inputs_of(job), repr((job.words, settings, variables)))

    def plan(self) -> None:
        reused = 0
        for suite in self.suites:
            commands = suite.commands + unit_commands(suite, self.launcher.root)
            for words in commands:
                job = Job(suite, words, suite.seconds / len(commands))
                job.expected_seconds = self.history.seconds(job.name) or job.expected_seconds
                self.digests[job] = self.digest_of(job)
                if self.reuses and (passed := self.history.passed(job.name, self.digests[job])):
                    self.counts.passed += passed
                    reused += 1
                else:
                    self.jobs.append(job)
        if reused:
            print(f"reused the passes of {reused} commands with {self.counts.passed} tests, whose inputs are "
                  "unchanged; --again runs them", flush=True)

    def log_of(self, job: Job) -> Path:
        folder = self.launcher.root / "build/test-logs"
        folder.mkdir(parents=True, exist_ok=True)
        return folder / (re.sub(r"\W+", "-", job.name)[:200] + ".log")

    def report(self, schedule: Schedule, job: Job, output: str) -> None:
        counts, seconds = job.counts, job.seconds or 0
        self.counts.add(counts)
        # The command may have read other content if a file changed during the run.
        is_pass = counts == Counts(counts.passed) and self.inputs.are_unchanged(self.inputs_of(job))
        self.history.record(job.name, seconds, self.digests[job] if is_pass else "", counts.passed)
        self.log_of(job).write_text(output)
        ended = sum(each.seconds is not None for each in self.jobs)
        left = f"; about {minutes(schedule.seconds_left())} left" + (", and a build" if schedule.is_building else "")
        print(f"{output if counts.failed else ''}[{ended}/{len(self.jobs)}] {job.name}: {counts} in {seconds:.0f} s"
              f" ({job.processor_seconds:.0f} s of a processor){left if ended < len(self.jobs) else ''}", flush=True)

    def print_times(self, schedule: Schedule, seconds: float) -> None:
        print(f"\nThe run took {minutes(seconds)}. Minutes of each suite's commands, of their processor time, and "
              "of that of its build:")
        for suite in self.suites:
            if jobs := [job for job in self.jobs if job.suite is suite and job.seconds is not None]:
                times = (sum(job.seconds or 0 for job in jobs), sum(job.processor_seconds for job in jobs),
                         schedule.build_seconds.get(suite.name, 0))
                print(*(f"{each / 60:6.1f}" for each in times), f" {suite.name}")

    def print_failures(self) -> None:
        for job in self.jobs:
            if job.counts.failed:
                print("\n  ".join([f"Failed: {job.repetition}", *job.failures]))
        unfinished = [job for job in self.jobs if job.seconds is None]
        if unfinished:
            resumes = " The same command resumes." if self.reuses and all(self.digests.values()) else ""
            print(f"Stopped: {len(unfinished)} commands have not run, and count as failed.{resumes}")
            self.counts.failed += len(unfinished)
        if os.environ.get("CI") and self.counts.skipped:
            for job in filter(lambda each: each.counts.skipped, self.jobs):
                print(f"Skipped tests, which CI does not allow: {job.repetition}")
            self.counts = Counts(self.counts.passed, self.counts.failed + self.counts.skipped)

    def run(self) -> Counts:
        started = time.monotonic()
        if not all(map(self.configure, sorted({preset for suite in self.suites for preset in suite.presets()}))):
            return Counts(failed=1)
        self.plan()
        schedule: Schedule = Schedule(self.jobs, self.launcher, lambda job, output: self.report(schedule, job, output))
        schedule.run()
        self.print_times(schedule, time.monotonic() - started)
        self.print_failures()
        return self.counts
