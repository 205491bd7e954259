"""The suites of tests/run: what each one installs, builds and runs.

A suite finds its files by a pattern, so a new `*_test.py` needs no entry here. tests/tidy/suites_test.py fails if no
suite runs a test file. Suites of real processes start in the order of this list, so the longest commands come first.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

TESTS = Path(__file__).resolve().parent
Command = list[str]
# Debian's Python has boto3 and redis-py.
DEBIAN_PYTHON = "/usr/bin/python3"
RUN = "tests/cluster/run"
# The test programs that the target quick_checks leaves out (cmake/targets.cmake).
SLOW_CHECKS = "unit_(nearest|replication|simulation|coordinator|gateway|job_rules|backup|regions|triggers)"


@dataclass
class Suite:
    name: str
    description: str
    commands: Sequence[Command | str]  # a text is a regular expression for the paths of test programs
    needs: str = ""  # groups of deploy/install-packages, besides those of the build
    preset: str | None = "release"  # None: nothing is built
    target: str = "all"
    seconds_max: int = 1500
    slow: bool = False  # runs only with --all, or when it is named
    waits: bool = False  # its commands run real processes, beside other commands
    exclusive: bool = False  # it changes the machine's network or is upset by that, so such suites take turns

    def groups(self) -> list[str]:
        return self.needs.split() + (["build"] if self.preset else [])


def files(folder: str, only: str = "", without: str = "") -> list[str]:
    """Returns the folder's test modules. The arguments list names without `_test.py`."""
    found = sorted(path.name.removesuffix("_test.py") for path in (TESTS / folder).glob("*_test.py"))
    return [f"{name}_test" for name in only.split() or found if name not in without.split()]


def scripts(folder: str, only: str = "", without: str = "", python: str = "python3") -> list[Command]:
    return [[python, f"tests/{folder}/{module}.py"] for module in files(folder, only, without)]


def modules(folder: str, without: str = "") -> list[Command]:
    """Returns one command for each module of a folder of tests/cluster/run."""
    return [[RUN, folder, module] for module in files(f"cluster/{folder}", without=without)]


def seeds(tool: str, count: int, build: str = "build") -> Command:
    return ["python3", f"tests/simulation/tools/{tool}.py", f"{build}/bin/ring-sim", "1", str(count)]


SCENARIOS = "build/bin/tests/unit_simulation_cluster"
LONG_SCENARIOS = "*ForAnHour"
ENCRYPTION = "tls encryption standard_services"
METRICS = "metrics alerts"
STORAGE_FAULTS = [["build/bin/storage-faults", "--random", "120", "--aimed", "160"],
                  # A bad block was sent to a peer in a snapshot, and back, for ever.
                  ["build/bin/storage-faults", "--first", "101026", "--random", "1", "--aimed", "0"]]

QUICK = Suite("quick", "run most unit tests, a few simulated clusters and a real one; needs no root or Docker",
              [r"build/bin/tests/(?!unit_(nearest|simulation)).*", *STORAGE_FAULTS,
               ["build/bin/ring-sim", "--world", "cluster", "--seeds", "1-10"], *scripts("cluster", "table")])

SUITES = [
    Suite("tidy", "Layering, lengths, banned calls and formatting; the tools of the tests",
          [*scripts("tidy", without="lint"), ["python3", "tests/tidy/tidy.py"], *scripts("simulation/tools")],
          "format", preset=None),
    Suite("unit", "The unit tests",
          [rf"(?!{SCENARIOS}$)build/bin/tests/.*", [SCENARIOS, f"--gtest_filter=-{LONG_SCENARIOS}"]]),
    Suite("long-scenarios", "Unit tests that simulate an hour of load",
          [[SCENARIOS, f"--gtest_filter={LONG_SCENARIOS}"]], slow=True),
    Suite("lint", "clang-tidy, flake8, mypy and shellcheck on new files; clang's lock analysis",
          [*scripts("tidy", "lint"), ["python3", "tests/tidy/lint.py"]], "lint examples", seconds_max=1800),
    Suite("simulation", "Whole clusters in virtual time, under seeded faults",
          [seeds("suite", 134), seeds("clocks", 20)]),
    Suite("clocks", "Clocks beyond their bound, where the checker must find a stale read", [seeds("clocks", 60)],
          slow=True),
    Suite("mutants", "The simulator finds deliberate bugs, and no product contains them",
          [["python3", "tests/simulation/tools/mutants.py", "suite", "build"]], "git", target="ring-sim-mutants",
          slow=True),
    Suite("large", "100 simulated nodes and 50 gateways lose a zone",
          [["build/bin/ring-sim", "--world", "large", "--seed", "1"]], slow=True, seconds_max=1800),
    Suite("storage", "One bad block on one of three disks", STORAGE_FAULTS),
    Suite("model", "Every state of the cache protocol, within bounds", [["build/bin/lease-check"]],
          target="lease-check"),
    Suite("install", "An application builds against the installed C++ library",
          [["sh", "tests/unit/client/install_test.sh", "build"]]),
    Suite("subproject", "An application builds the C++ library with FetchContent",
          [["sh", "tests/unit/client/subproject_test.sh"]], "build git", preset=None, slow=True),

    Suite("redis", "The Redis port against redis-server, through libraries, and while nodes die", [[RUN, "redis"]],
          "sdks redis haproxy", waits=True),
    Suite("integrity", "Damaged logs, blocks and files of real servers; needs root", [[RUN, "integrity"]], "sdks",
          waits=True),
    Suite("damaged-files", "The loss of every kind of file; needs root",
          [["env", "DAMAGE_ALL=1", RUN, "integrity", "files_test"]], "sdks", waits=True, slow=True, seconds_max=3600),
    Suite("dynamodb", "The DynamoDB API through the SDKs and the AWS command line", [[RUN, "dynamodb"]], "sdks",
          waits=True),
    Suite("sdk_cache", "The cache of the Python and JavaScript SDKs", [[RUN, "sdk_cache"]], "sdks packaging prometheus",
          waits=True),
    Suite("release", "The archive, the npm package and the wheel; needs root",
          scripts("packages", without="examples images packages", python=DEBIAN_PYTHON), "sdks packaging", waits=True),
    Suite("examples", "The chat service in three languages, on the installed packages",
          scripts("packages", "examples", python=DEBIAN_PYTHON), "examples sdks packaging", waits=True),
    Suite("cluster", "Real processes under faults, growth, upgrades, bad input and full disks; needs root",
          scripts("cluster", without=f"{ENCRYPTION} {METRICS} network"), "sdks", waits=True),
    Suite("encryption", "TLS, encryption at rest, and gRPC's standard services", scripts("cluster", ENCRYPTION), "sdks",
          waits=True),
    Suite("access", "Authentication, policies, MFA and the audit trail, on every path",
          scripts("cluster/access", python=DEBIAN_PYTHON), "sdks", waits=True),
    Suite("gateways", "ring-gateway: readiness, stops, and checked load behind HAProxy", [[RUN, "gateways"]],
          "sdks haproxy prometheus", waits=True),
    Suite("regions", "Global tables, and the loss of a region; needs root", modules("regions"), "sdks network",
          waits=True),
    Suite("jobs", "Backups, restores, imports, exports and triggers", modules("jobs"), "sdks", waits=True),
    Suite("standalone", "`ringleader start`, and tables from templates", [[RUN, "standalone"]], "sdks", waits=True),
    Suite("operations", "An operator's mistakes, and top, slow and doctor; needs root",
          modules("operations", without="walkthrough careless"), "sdks network", waits=True),
    Suite("walkthrough", "The manual's walk-through on three machines; needs root",
          [[RUN, "operations", "walkthrough_test"]], "sdks network haproxy", waits=True, slow=True),
    Suite("careless", "An operator who runs commands at random",
          [["env", f"CARELESS_SEED={seed}", RUN, "operations", "careless_test"] for seed in (1, 2, 3)], "sdks network",
          waits=True, slow=True),
    Suite("docs", "The manual's links, references, commands and C++ snippets", scripts("docs"), "sdks", waits=True),
    Suite("metrics", "A real Prometheus, the alerts and the dashboard", scripts("cluster", METRICS), "sdks prometheus",
          waits=True),

    # Chromium aborts its requests when Docker adds a network interface.
    Suite("console", "The web console in headless Chromium", [["tests/cluster/console/run"]], "sdks browser",
          waits=True, exclusive=True),
    Suite("nemesis", "A minute of random faults on real processes; needs root",
          [*scripts("cluster", "network"),
           ["python3", "tests/cluster/nemesis", "--minutes", "1", "--faults",
            "split,kill,pause,partition,one-way,client-pause,client-partition", "--seed", "1"]],
          "sdks network", waits=True, exclusive=True),
    Suite("compose", "The compose files, the README, the tutorial, systemd's units and deploy/up; needs root",
          [*scripts("compose"), ["tests/compose/up_test.sh"]], "examples sdks packaging docker", waits=True,
          exclusive=True),
    Suite("images", "The images of deploy/release; needs root", scripts("packages", "images"), "sdks packaging docker",
          waits=True, exclusive=True, slow=True),
    Suite("packages", "The Debian packages in a clean system; needs root", scripts("packages", "packages"),
          "sdks packaging", waits=True, exclusive=True, slow=True, seconds_max=1800),

    Suite("asan", "The unit tests of parsers and libraries under the address and undefined-behaviour sanitizers",
          [rf"build-asan/bin/tests/(?!{SLOW_CHECKS}).*"], preset="asan", target="quick_checks"),
    Suite("asan-simulation", "The other unit tests and the simulator under those sanitizers",
          [rf"build-asan/bin/tests/{SLOW_CHECKS}.*", seeds("suite", 10, "build-asan")], preset="asan", target="checks",
          slow=True, seconds_max=1800),
    Suite("asan-servers", "Real servers under those sanitizers",
          [["tests/cluster/sanitized", "asan", *tests.split()]
           for tests in ("dynamodb", "redis", "jobs", "sdk_cache agent_test clients_test")],
          "sdks redis haproxy prometheus", preset="asan", target="cluster_programs", slow=True, seconds_max=3600),
    Suite("tsan", "Threaded unit tests under the thread sanitizer", [r"build-tsan/bin/tests/.*"], preset="tsan",
          target="threaded_checks", slow=True),
    # The parts of one process need no gRPC between them, which the sanitizer cannot follow.
    Suite("tsan-server", "`ringleader start` under the thread sanitizer",
          [["tests/cluster/sanitized", "tsan", "standalone", "threads_test"]], "sdks", preset="tsan",
          target="ringleader", slow=True),
    Suite("fuzz", "Each fuzzer's corpus, and 10 s of new inputs", [["python3", "tests/fuzz/run", "--seconds", "10"]],
          "clang", preset="fuzz", target="fuzz_targets", slow=True),
    Suite("thread-safety", "Every library compiles with clang, one file at a time", [["true"]], "clang", preset="clang",
          target="libraries", slow=True),
]
