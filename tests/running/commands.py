"""Runs the commands of the suites, and counts their tests.

A command counts its tests in its output: GoogleTest's summary, or a closing line `N passed, N failed[, N skipped]`.
A command that exits non-zero without counting a failure counts as one failed test, so that a crash is never green.
"""

import contextlib
import os
import re
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

OUR_COUNT = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.M)
GTEST_PASSED = re.compile(r"^\[  PASSED  \] (\d+) tests?\.", re.M)
GTEST_FAILED = re.compile(r"^\[  FAILED  \] (\d+) tests?, listed below", re.M)
GTEST_SKIPPED = re.compile(r"^\[  SKIPPED \] (\d+) tests?, listed below", re.M)
SANITIZER_OPTIONS = {"TSAN_OPTIONS": "halt_on_error=1:second_deadlock_stack=1", "UBSAN_OPTIONS": "print_stacktrace=1"}
# The time that an interrupted command gets to remove its containers and to end its servers.
CLEANUP_SECONDS_MAX = 60
STOPPED = 124  # the exit code of a command that has run out of time


@dataclass
class Counts:
    passed: int = 0
    failed: int = 0
    skipped: int = 0

    def add(self, other: "Counts") -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped

    def __str__(self) -> str:
        return f"{self.passed} passed, {self.failed} failed" + (f", {self.skipped} skipped" if self.skipped else "")


@dataclass
class Ended:
    """The outcome of one command."""
    exit_code: int
    output: str  # empty if it was shown
    processor_seconds: float = 0  # with those of the descendants that were waited for, so without containers


def counts_of(output: str, exit_code: int) -> Counts:
    if ours := OUR_COUNT.findall(output):
        counts = Counts(*(int(number or 0) for number in ours[-1]))
    else:
        counts = Counts(*(sum(map(int, line.findall(output))) for line in (GTEST_PASSED, GTEST_FAILED, GTEST_SKIPPED)))
    if counts.failed == 0 and (exit_code != 0 or counts == Counts()):
        counts.failed = 1
    return counts


def signal_group(process: subprocess.Popen[bytes], number: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, number)


class Launcher:
    """Starts commands in `root`, each in a process group of its own. Thread-safe."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.stopped = threading.Event()

    def stop(self) -> None:
        """Interrupts the running commands, and makes every later one end at once."""
        self.stopped.set()

    def run(self, words: list[str], seconds_max: int, niceness: int = 0, shows_output: bool = False,
            is_starved: Callable[[], bool] = lambda: False) -> Ended:
        """Runs a command to its end. Its time counts from when it was last starved."""
        # A pipe would stay open for as long as a forgotten server of the command lives.
        with tempfile.TemporaryFile() as output:
            process = subprocess.Popen(["nice", "-n", str(niceness), *words], cwd=self.root, process_group=0,
                                       env=os.environ | SANITIZER_OPTIONS, stdin=subprocess.DEVNULL,
                                       stdout=None if shows_output else output, stderr=subprocess.STDOUT)
            processor_seconds = self.await_end(process, seconds_max, is_starved)
            if processor_seconds is None:
                self.interrupt(process)
            output.seek(0)
            text = output.read().decode(errors="replace")
        if processor_seconds is None:
            return Ended(STOPPED, f"{text}\nstopped after {seconds_max} s\n")
        return Ended(process.returncode, text, processor_seconds)

    def await_end(self, process: subprocess.Popen[bytes], seconds_max: int,
                  is_starved: Callable[[], bool]) -> float | None:
        """Returns the processor time of the process, or None if it has not ended."""
        deadline = time.monotonic() + seconds_max
        while time.monotonic() < deadline and not self.stopped.wait(0.1):
            if is_starved():
                deadline = time.monotonic() + seconds_max
            pid, status, usage = os.wait4(process.pid, os.WNOHANG)
            if pid:
                process.returncode = os.waitstatus_to_exitcode(status)
                return usage.ru_utime + usage.ru_stime
        return None

    @staticmethod
    def interrupt(process: subprocess.Popen[bytes]) -> None:
        signal_group(process, signal.SIGINT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(CLEANUP_SECONDS_MAX)
        signal_group(process, signal.SIGKILL)
        process.wait()
