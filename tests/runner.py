"""Builds the presets and runs the suites; called by tests/run, which installs what this needs.

A suite is a preset to build, the targets it needs and a way to find its commands. A command counts its tests in
its output: GoogleTest's summary, or a closing line `N passed, N failed[, N skipped]`. A command that
exits non-zero without counting a failure counts as one failed test, so that a crash is never green.

After the release build, two groups run side by side. Suites of real processes mostly wait, so two of their commands
run at a time. The other suites and their builds use the processor, and run one at a time at the lowest priority.
"""

import argparse
import glob
import os
import re
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
OUR_COUNT = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.M)
GTEST_PASSED = re.compile(r"^\[  PASSED  \] (\d+) tests?\.", re.M)
GTEST_FAILED = re.compile(r"^\[  FAILED  \] (\d+) tests?, listed below", re.M)
GTEST_SKIPPED = re.compile(r"^\[  SKIPPED \] (\d+) tests?, listed below", re.M)
FAILURE = re.compile(r"^(?:FAIL: |ERROR: |\[  FAILED  \] |\w*Error: |stopped after ).{0,300}", re.M)


@dataclass
class Suite:
    name: str
    preset: str | None  # built before it runs; None: nothing to build
    target: str = "all"
    commands: list = field(default_factory=list)  # each a list of words, or a pattern of test programs
    seconds_max: int = 1500
    slow: bool = False  # runs only with --all, or when it is named
    waits: bool = False  # its commands run real processes, beside other commands
    exclusive: bool = False  # it changes the machine's network or is upset by that, so only one such command runs at a time


def test_programs(pattern):
    paths = sorted(glob.glob(f"{ROOT}/build*/bin/tests/*"))
    return [[path] for path in paths if re.fullmatch(pattern, os.path.relpath(path, ROOT)) and os.access(path, os.X_OK)]


# The test programs that the target quick_checks leaves out (cmake/targets.cmake).
SLOW_CHECKS = "unit_(nearest|replication|simulation)"


SUITES = [
    # Style, and the tools that say which seeds were run and what they met.
    Suite("tidy", None, commands=[["python3", "tests/tidy/tidy_test.py"], ["python3", "tests/tidy/tidy.py"],
                                  ["python3", "tests/simulation/tools/records_test.py"]]),
    Suite("unit", "release", commands=[r"build/bin/tests/.*"]),
    # clang-tidy, flake8, mypy and shellcheck on new files, and the lock analysis. clang reads the build's generated headers.
    Suite("lint", "release", commands=[["python3", "tests/tidy/lint_test.py"], ["python3", "tests/tidy/lint.py"]],
          seconds_max=1800),
    Suite("simulation", "release", commands=[["python3", "tests/simulation/tools/suite.py", "build/bin/ring-sim", "1", "134"],
                                              # Clocks beyond the bound: a stale read has to be seen.
                                              ["python3", "tests/simulation/tools/clocks.py", "build/bin/ring-sim", "1", "20"]]),
    Suite("clocks", "release", commands=[["python3", "tests/simulation/tools/clocks.py", "build/bin/ring-sim", "1", "60"]], slow=True),
    # Deliberate faults in the production code: a few are found, and no product has any.
    Suite("mutants", "release", target="ring-sim-mutants", commands=[["python3", "tests/simulation/tools/mutants.py", "suite", "build"]], slow=True),
    # One bad block on one of three disks; 5000 and 2000 of them take some minutes by hand.
    Suite("storage", "release", commands=[["build/bin/storage-faults", "--random", "120", "--aimed", "160"],
                                           # A bad block was sent to a peer in a snapshot, and back, for ever.
                                           ["build/bin/storage-faults", "--first", "101026", "--random", "1", "--aimed", "0"]]),
    # Every state of the client cache's protocol within bounds; without any of its safety steps a stale read is found.
    Suite("model", "release", target="lease-check", commands=[["build/bin/lease-check"]]),
    # An application outside this repository builds against the installed client library.
    Suite("install", "release", commands=[["sh", "tests/unit/client/install_test.sh", "build"]]),
    # An application includes this repository with FetchContent. It compiles the client library again.
    Suite("subproject", None, commands=[["sh", "tests/unit/client/subproject_test.sh"]], slow=True),
    # Real processes on loopback under faults, growth, real data; bad input, full disks; the coordinators' door.
    Suite("cluster", "release", waits=True, commands=[["python3", f"tests/cluster/{name}_test.py"]
                                          for name in ("processes", "upgrade", "compat", "faults", "moves", "data", "doors", "limits",
                                                       "indexes", "recovery", "sizes", "import", "scaling", "volume")]),
    # Damaged logs, blocks and files of real servers, and a stream that fills a disk; needs root.
    Suite("integrity", "release", waits=True, commands=[["tests/cluster/run", "integrity"]]),
    Suite("damaged-files", "release", waits=True, slow=True, seconds_max=3600,
          commands=[["env", "DAMAGE_ALL=1", "tests/cluster/run", "integrity", "files_test"]]),
    # Encryption in transit and at rest, securing a running cluster, and gRPC's standard services.
    Suite("encryption", "release", waits=True, commands=[["python3", f"tests/cluster/{name}_test.py"]
                                             for name in ("tls", "encryption", "standard_services")]),
    # Authentication, policies, MFA and the audit trail, on every path. Debian's Python has boto3.
    Suite("access", "release", waits=True, commands=[["/usr/bin/python3", f"tests/cluster/access/{name}_test.py"] for name in ("matrix", "policies", "iam", "copies", "triggers", "tenants", "web_identity", "certificates")]),
    # The DynamoDB API through real SDKs and the AWS command line.
    Suite("dynamodb", "release", waits=True, commands=[["tests/cluster/run", "dynamodb"]]),
    # ring-gateway: readiness, stops, access control, and checked load behind HAProxy.
    Suite("gateways", "release", waits=True, commands=[["tests/cluster/run", "gateways"]]),
    # 100 simulated nodes and 50 gateways form a cluster and lose a zone.
    Suite("large", "release", commands=[["build/bin/ring-sim", "--world", "large", "--seed", "1"]], slow=True,
          seconds_max=1800),
    # Backups, restores, imports and exports.
    Suite("jobs", "release", waits=True,
          commands=[["tests/cluster/run", "jobs", os.path.basename(path)[:-3]]
                    for path in sorted(glob.glob(f"{ROOT}/tests/cluster/jobs/*_test.py"))]),
    # Global tables between open and secured regions, and the loss of one; needs root.
    Suite("regions", "release", waits=True,
          commands=[["tests/cluster/run", "regions", f"{name}_test"] for name in ("replicas", "bad_day", "secured", "outage")]),
    # The Redis port against redis-server, through client libraries, and while nodes die.
    Suite("redis", "release", waits=True, commands=[["tests/cluster/run", "redis"]]),
    # `ringleader start`, and tables from templates.
    Suite("standalone", "release", waits=True, commands=[["tests/cluster/run", "standalone"]]),
    # An operator's mistakes, and top, slow and doctor; needs root.
    Suite("operations", "release", waits=True,
          commands=[["tests/cluster/run", "operations", f"{name}_test"]
                    for name in ("guards", "diagnosis", "outage")]),
    # The manual's walk-through on three machines, and its list of metrics; needs root.
    Suite("walkthrough", "release", waits=True, slow=True,
          commands=[["tests/cluster/run", "operations", "walkthrough_test"]]),
    Suite("careless", "release", waits=True, slow=True,
          commands=[["env", f"CARELESS_SEED={seed}", "tests/cluster/run", "operations", "careless_test"]
                    for seed in (1, 2, 3)]),
    # The web console: its types, and its pages in headless Chromium on an open and a secured cluster.
    # Chromium aborts its requests when Docker adds a network interface, so they do not run together.
    Suite("console", "release", waits=True, exclusive=True, commands=[["tests/cluster/console/run"]]),
    # The manual's links, generated references and commands.
    Suite("docs", "release", waits=True, commands=[["python3", os.path.relpath(path, ROOT)]
                                       for path in sorted(glob.glob(f"{ROOT}/tests/docs/*_test.py"))]),
    # The same as `cluster`, at random and two at a time; needs root. Nothing in it depends on speed.
    Suite("nemesis", "release", waits=True, exclusive=True, commands=[["python3", "tests/cluster/network_test.py"],
                                          ["python3", "tests/cluster/nemesis", "--minutes", "1", "--faults",
                                           "split,kill,pause,partition,one-way,client-pause,client-partition", "--seed", "1"]]),
    # A real Prometheus scrapes real processes; what dashboard and alerts name exists.
    Suite("metrics", "release", waits=True, commands=[["python3", "tests/cluster/metrics_test.py"], ["python3", "tests/cluster/alerts_test.py"]]),
    # What people run: systemd's units, containers in a Docker engine of the test's own, and deploy/up.
    Suite("compose", "release", waits=True, exclusive=True, commands=[["python3", "tests/compose/units_test.py"], ["python3", "tests/compose/compose_test.py"],
                                              ["python3", "tests/compose/build_test.py"], ["tests/compose/up_test.sh"]]),
    # The archive, the npm package, the wheel and the images of deploy/release; both need root.
    Suite("release", "release", waits=True, commands=[["/usr/bin/python3", "tests/packages/release_test.py"]]),
    Suite("images", "release", waits=True, exclusive=True, commands=[["python3", "tests/packages/images_test.py"]], slow=True),
    # The Debian packages, installed in a clean root; needs root.
    Suite("packages", "release", waits=True, exclusive=True, commands=[["python3", "tests/packages/packages_test.py"]], slow=True, seconds_max=1800),
    # The address and undefined-behaviour sanitizers: most unit tests, then the remaining ones and the simulator.
    Suite("asan", "asan", target="quick_checks", commands=[rf"build-asan/bin/tests/(?!{SLOW_CHECKS}).*"]),
    Suite("asan-simulation", "asan", target="checks", slow=True, seconds_max=1800,
          commands=[rf"build-asan/bin/tests/{SLOW_CHECKS}.*",
                    ["python3", "tests/simulation/tools/suite.py", "build-asan/bin/ring-sim", "1", "10"]]),
    Suite("tsan", "tsan", target="threaded_checks", commands=[r"build-tsan/bin/tests/.*"], slow=True),
    # Real servers under the sanitizers. The thread sanitizer gets one process, whose parts need no gRPC between them.
    Suite("asan-servers", "asan", target="cluster_programs", slow=True, seconds_max=3600,
          commands=[["tests/cluster/sanitized", "asan", folder] for folder in ("dynamodb", "redis", "jobs")]),
    Suite("tsan-server", "tsan", target="ringleader", slow=True,
          commands=[["tests/cluster/sanitized", "tsan", "standalone", "threads_test"]]),
    # The kept corpus of every target, then new inputs for 10 s each.
    Suite("fuzz", "fuzz", target="fuzz_targets", commands=[["python3", "tests/fuzz/run", "--seconds", "10"]], slow=True),
    # Compiling every library is the test: clang's thread-safety analysis is an error.
    Suite("thread-safety", "clang", target="libraries", commands=[["true"]], slow=True),
]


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
    ok = configured and run(["cmake", "--build", "--preset", preset, "--target", target], 4500, True, is_idle)[0] == 0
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
    with ThreadPoolExecutor(1) as computing, ThreadPoolExecutor(2) as waiting:
        runs = [computing.submit(run_in_turn, [suite for suite in suites if not suite.waits], counts, built),
                waiting.submit(run_in_turn, [suite for suite in suites if suite.exclusive], counts, built)]
        runs += [waiting.submit(run_command, suite, words, counts)
                 for suite in suites if suite.waits and not suite.exclusive for words in suite.commands]
        for each in runs:
            each.result()


def main():
    parser = argparse.ArgumentParser(prog="tests/run", description="Builds and runs the tests that CI runs.")
    parser.add_argument("suites", nargs="*", metavar="SUITE", help="only these")
    parser.add_argument("--all", action="store_true",
                        help=f"also run the slow suites: {', '.join(suite.name for suite in SUITES if suite.slow)}")
    parser.add_argument("--list", action="store_true", help="name the suites and stop")
    arguments = parser.parse_args()
    names = [suite.name for suite in SUITES]
    if arguments.list:
        print("\n".join(names))
        return 0
    unknown = [name for name in arguments.suites if name not in names]
    if unknown:
        parser.error(f"no suite is called {', '.join(unknown)}; there are {', '.join(names)}")
    counts = Counts()
    run_suites([suite for suite in SUITES
                if suite.name in arguments.suites or (not arguments.suites and (arguments.all or not suite.slow))], counts)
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
