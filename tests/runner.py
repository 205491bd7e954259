"""Installs packages, builds the presets and runs the suites of suites.py; called by tests/run.

A command counts its tests in its output: GoogleTest's summary, or a closing line `N passed, N failed[, N skipped]`.
A command that exits non-zero without counting a failure counts as one failed test, so that a crash is never green.

After the release build, two groups run side by side. Suites of real processes mostly wait, so two of their commands
run at a time. The other suites and their builds use the processor, and run one at a time at the lowest priority.
When they are done, a third command of real processes takes their place.
"""

import argparse
import contextlib
import glob
import os
import queue
import re
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True
from suites import QUICK, SUITES, Suite  # noqa: E402  (beside this file)

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
OUR_COUNT = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.M)
GTEST_PASSED = re.compile(r"^\[  PASSED  \] (\d+) tests?\.", re.M)
GTEST_FAILED = re.compile(r"^\[  FAILED  \] (\d+) tests?, listed below", re.M)
GTEST_SKIPPED = re.compile(r"^\[  SKIPPED \] (\d+) tests?, listed below", re.M)
FAILURE = re.compile(r"^(?:FAIL: |ERROR: |\[  FAILED  \] |\w*Error: |stopped after ).{0,300}", re.M)


def test_programs(pattern):
    paths = sorted(glob.glob(f"{ROOT}/build*/bin/tests/*"))
    return [[path] for path in paths if re.fullmatch(pattern, os.path.relpath(path, ROOT)) and os.access(path, os.X_OK)]


class Counts:
    def __init__(self):
        self.passed = self.failed = self.skipped = 0
        self.failures: list[str] = []

    def add(self, output, exit_code):
        failed_before = self.failed
        ours = OUR_COUNT.findall(output)
        if ours:
            passed, failed, skipped = ours[-1]
            self.passed += int(passed)
            self.failed += int(failed)
            self.skipped += int(skipped or 0)
        else:
            self.passed += sum(map(int, GTEST_PASSED.findall(output)))
            self.failed += sum(map(int, GTEST_FAILED.findall(output)))
            self.skipped += sum(map(int, GTEST_SKIPPED.findall(output)))
        if exit_code != 0 and self.failed == failed_before:
            self.failed += 1


def run(command, seconds_max, quiet, is_idle=False):
    """Runs one command; returns (exit code, output). Prints the output as it comes, or only on failure."""
    environment = dict(os.environ, TSAN_OPTIONS="halt_on_error=1:second_deadlock_stack=1",
                       UBSAN_OPTIONS="print_stacktrace=1")
    try:
        process = subprocess.Popen(["nice", "-n", "19", *command] if is_idle else command,
                                   cwd=ROOT, env=environment, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, text=True, errors="replace")
    except OSError as error:
        print(f"cannot start {command[0]}: {error}", flush=True)
        return 127, ""
    try:
        output, _ = process.communicate(timeout=seconds_max)
    except subprocess.TimeoutExpired:
        process.kill()
        output, _ = process.communicate()
        output += f"\nstopped after {seconds_max} s\n"
        process.returncode = 124
    if process.returncode != 0 or not quiet:
        print(output, end="", flush=True)
    return process.returncode, output


def build(preset, target, built, is_idle=False):
    if preset is None or (preset, target) in built:
        return True
    started = time.monotonic()
    configured = run(["cmake", "--preset", preset], 600, quiet=True)[0] == 0
    environment = dict(os.environ, BUILD_FOLDER="build" if preset == "release" else f"build-{preset}")
    command = ["timeout", "--foreground", "4500", "nice", "-n", "19" if is_idle else "0", "deploy/build", target]
    ok = configured and subprocess.run(command, cwd=ROOT, env=environment, stdin=subprocess.DEVNULL).returncode == 0
    built.add((preset, target))
    print(f"build {preset}: {'ok' if ok else 'FAILED'} in {time.monotonic() - started:.0f} s", flush=True)
    return ok


COUNTS_LOCK = threading.Lock()


def run_command(suite: Suite, words: list[str], counts: Counts) -> None:
    started = time.monotonic()
    # A command that yields the processor needs more time.
    exit_code, output = run(words, suite.seconds_max * (1 if suite.waits else 2), True, not suite.waits)
    own = Counts()
    own.add(output, exit_code)
    own.passed += words == ["true"] and exit_code == 0
    if own.passed + own.failed + own.skipped == 0:
        own.failed = 1
        print(f"{suite.name}: no test was run", flush=True)
    name = " ".join(word.removeprefix(f"{ROOT}/") for word in words[:3] if not word.endswith("python3"))
    with COUNTS_LOCK:
        counts.passed += own.passed
        counts.failed += own.failed
        counts.skipped += own.skipped
        if own.failed:
            counts.failures.append("\n  ".join([f"Failed: {suite.name}: {name}", *FAILURE.findall(output)[:10]]))
        print(f"{suite.name}: {name}: {own.passed} passed, {own.failed} failed in {time.monotonic() - started:.0f} s",
              flush=True)


def run_in_turn(suites: list[Suite], counts: Counts, built: set) -> None:
    for suite in suites:
        is_built = build(suite.preset, suite.target, built, is_idle=True)
        commands = [words for command in suite.commands
                    for words in (test_programs(command) if isinstance(command, str) else [command])]
        for words in commands if is_built and commands else [["false"]]:
            run_command(suite, words, counts)


def run_suites(suites: list[Suite], counts: Counts) -> None:
    built: set = set()
    # deploy/up builds too, so nothing else may build in that folder afterwards.
    targets = {suite.target for suite in suites if suite.preset == "release"}
    if "ring-sim-mutants" in targets:
        targets.add("all")
    if not all(build("release", target, built) for target in sorted(targets)):
        counts.failed += 1
        return
    waiting: queue.SimpleQueue = queue.SimpleQueue()
    for suite in suites:
        for words in suite.commands if suite.waits and not suite.exclusive else []:
            waiting.put((suite, words))

    def work(own: list[Suite]) -> None:
        run_in_turn(own, counts, built)
        with contextlib.suppress(queue.Empty):
            while True:
                run_command(*waiting.get_nowait(), counts)

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(work, [[suite for suite in suites if not suite.waits],
                             [suite for suite in suites if suite.exclusive], []]))


def chosen_suites(arguments: argparse.Namespace) -> list[Suite]:
    if arguments.suites or arguments.quick:
        return [QUICK] * arguments.quick + [suite for suite in SUITES if suite.name in arguments.suites]
    return [suite for suite in SUITES if arguments.all or not suite.slow]


def main():
    parser = argparse.ArgumentParser(prog="tests/run", description="Builds and runs the tests that CI runs.")
    parser.add_argument("suites", nargs="*", metavar="SUITE", help="only these")
    extent = parser.add_mutually_exclusive_group()
    extent.add_argument("--quick", action="store_true", help=QUICK.description)
    extent.add_argument("--all", action="store_true", help="also run the slow suites")
    parser.add_argument("--list", action="store_true", help="describe the suites and stop")
    arguments = parser.parse_args()
    names = [suite.name for suite in SUITES]
    if arguments.list:
        for suite in SUITES:
            print(f"{suite.name:16} {suite.description}{' (slow)' if suite.slow else ''}")
        return 0
    unknown = [name for name in arguments.suites if name not in names]
    if unknown:
        parser.error(f"no suite is called {', '.join(unknown)}; there are {', '.join(names)}")
    suites = chosen_suites(arguments)
    groups = {group for suite in suites for group in suite.groups()} if arguments.suites or arguments.quick else {"test"}
    if code := subprocess.run([f"{ROOT}/deploy/install-packages", *sorted(groups)]).returncode:
        return code
    counts = Counts()
    # Some unit tests use fixed names in GoogleTest's folder, where another user's run may have left files.
    with tempfile.TemporaryDirectory(prefix="ringleader-unit-", ignore_cleanup_errors=True) as folder:
        os.environ["TEST_TMPDIR"] = folder + "/"
        run_suites(suites, counts)
    if os.environ.get("CI") and counts.skipped:
        print(f"{counts.skipped} skipped: in CI nothing may be")
        counts.failed += counts.skipped
        counts.skipped = 0
    for failure in counts.failures:
        print(failure)
    skipped = f", {counts.skipped} skipped" if counts.skipped else ""
    print(f"{counts.passed} passed, {counts.failed} failed{skipped}")
    return 0 if counts.failed == 0 and counts.passed > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
