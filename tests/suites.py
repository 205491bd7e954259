"""The suites of tests/run: what each one installs, builds and runs, and in which tier.

A suite finds its files by a pattern, so a new `*_test.py` needs no entry here. tests/tidy/suites_test.py fails if no
suite runs a test file. Targets are built in the order of this list. The quickest unit tests come first, and then the
suites of real processes, which mostly wait, and run beside the remaining builds.
"""

import enum
import re
from dataclasses import dataclass
from pathlib import Path

TESTS = Path(__file__).resolve().parent
ROOT = TESTS.parent
Command = list[str]
ONE = "tests/one"
EMULATE = "tests/systems/emulate"


class Tier(enum.IntEnum):
    """Each tier includes those before it. The default needs only the system's own packages, and no root."""
    DEFAULT = 0
    FULL = 1
    ALL = 2


@dataclass(frozen=True)
class Units:
    """The unit test programs that have a label of CTest, and none of some others (cmake/targets.cmake)."""
    label: str = "unit"
    without: str = ""
    launcher: str = ""  # words before each program
    excluded_tests: tuple[str, ...] = ()  # patterns of GoogleTest


@dataclass
class Suite:
    name: str
    description: str
    commands: list[Command]  # a run adds those of `units`
    seconds: int  # roughly what its commands take together on two cores; a run's own times replace it
    needs: str = ""  # groups of deploy/install-packages, besides those of the build
    tier: Tier = Tier.DEFAULT
    preset: str | None = "release"  # None: nothing is built
    targets: str = ""  # besides the programs that its commands name
    clients: str = ""  # targets of the preset `release`, for a suite of another preset
    seconds_max: int = 1500  # of one command
    waits: bool = False  # its commands run real processes, beside other commands
    exclusive: bool = False  # such commands take turns, most because they change the network or are upset by that
    alone: bool = False  # it needs spare processors, so no other command of real processes runs beside it
    reads_whole_tree: bool = False  # see running/inputs.py
    units: Units | None = None
    group: str = ""  # of GROUPS; each suite of Tier.ALL has one

    def groups(self) -> list[str]:
        return self.needs.split() + (["build"] if self.preset else [])

    def presets(self) -> list[str]:
        return [self.preset, *["release"] * bool(self.clients)] if self.preset else []

    def targets_of(self, words: Command) -> list[tuple[str, str]]:
        """Returns the preset and the name of each target that a command needs."""
        named = [Path(word).name for word in words if re.match(r"build[\w-]*/bin/", word)]
        named += (self.targets or ("cluster_tests" if self.waits else "")).split()
        clients = [("release", name) for name in self.clients.split()]
        return clients + [(self.preset, name) for name in named] if self.preset else []


def folder_of(preset: str) -> str:
    return "build" if preset == "release" else f"build-{preset}"


def files(folder: str, only: str = "", without: str = "") -> list[str]:
    """Returns the folder's test modules. The arguments list names without `_test.py`."""
    found = sorted(path.name.removesuffix("_test.py") for path in (TESTS / folder).glob("*_test.py"))
    return [f"{name}_test" for name in only.split() or found if name not in without.split()]


def has_depth(path: Path) -> bool:
    return bool(re.search(r"\bin_depth\b", path.read_text()))


def scripts(folder: str, only: str = "", without: str = "") -> list[Command]:
    """Returns a command for the main tests of each module. The suite `depth` has their other tests."""
    paths = [f"tests/{folder}/{module}.py" for module in files(folder, only, without)]
    return [[ONE, path, *["--part", "main"] * has_depth(ROOT / path)] for path in paths]


def depth() -> list[Command]:
    paths = sorted([*TESTS.glob("*/*_test.py"), *TESTS.glob("cluster/*/*_test.py")])
    return [[ONE, str(path.relative_to(ROOT)), "--part", "depth"] for path in paths if has_depth(path)]


def folder(name: str, description: str, needs: str = "", only: str = "", without: str = "",
           reads_whole_tree: bool = False) -> Suite:
    """Returns CI's suite for a folder of tests/cluster."""
    commands = scripts(f"cluster/{name}", only, without)
    return Suite(name, description, commands, 30 * len(commands), f"sdks {needs}", Tier.FULL, waits=True,
                 reads_whole_tree=reads_whole_tree)


def sanitized(preset: str, *commands: Command) -> list[Command]:
    return [["tests/cluster/sanitized", preset, *words] for words in commands]


def seeds(tool: str, first: int, last: int, build: str = "build") -> Command:
    return ["python3", f"tests/simulation/tools/{tool}.py", f"{build}/bin/ring-sim", str(first), str(last)]


SCENARIOS = "build/bin/tests/unit_simulation_cluster"
LONG_SCENARIOS = "*ForAnHour"
# qemu-user returns only the first four bytes of TCP_INFO, without the times that these tests check.
NEED_TCP_TIMES = ("*.ARequestKnowsItsWaitInTheSocket*", "*.ACallerThatWantsNoReplyIsServed*")
# gRPC shares containers with our code but does not update their poisoning, and it keeps memory until the exit.
BESIDE_GRPC = "env ASAN_OPTIONS=allow_user_poisoning=0:detect_leaks=0"
SDK_CACHE_DEPTH = "conformance frameworks go_portability other_clients services"
STORAGE_FAULTS = [["build/bin/storage-faults", "--random", "120", "--aimed", "160"],
                  # A bad block was sent to a peer in a snapshot, and back, for ever.
                  ["build/bin/storage-faults", "--first", "101026", "--random", "1", "--aimed", "0"]]
FULL, ALL = Tier.FULL, Tier.ALL
# The groups of `--all`. Each is meant to end within an hour on two cores.
GROUPS = ["sanitizers", "sanitized-servers", "sanitized-soak", "threads", "fuzz", "clang", "mutants", "soak", "faults",
          "depth", "clients", "compose", "deployment", "arm-unit", "arm", "systems"]

SUITES = [
    Suite("unit-first", "The unit tests of the Raft log and of the client's cache", [], 20, units=Units("first")),
    Suite("smoke", "One real cluster: the library, the cache, both APIs, a node's death and a scrape",
          scripts("cluster/core", "smoke"), 30, "clients", targets="ring-node ring-coordinator ringctl ring-history",
          waits=True),
    Suite("tidy", "Layering, lengths, banned calls and formatting; the tools of the tests",
          [*scripts("tidy", without="lint python_types runner workflows"), ["python3", "tests/tidy/tidy.py"],
           *scripts("simulation/tools")], 60, "format", FULL, preset=None, reads_whole_tree=True),
    Suite("runner", "tests/run repeats what has changed, and leaves nothing; the GitHub workflows",
          scripts("tidy", "runner workflows"), 40, "build git sdks lint", FULL, preset=None, waits=True,
          reads_whole_tree=True),

    folder("core", "Kills, restarts, fleets of caching clients, and the harness", without="limits sanitized smoke"),
    folder("tables", "ringctl's tables, imports and exports"),
    folder("repairs", "Counts, bulk changes, copies and the history of an item", reads_whole_tree=True),
    folder("faults", "Faults under checked load, copies of a cluster, and the runbooks of recovery"),
    folder("scaling", "Splits, and changes of the replicas and coordinators", without="growth moves scaling volume"),
    folder("compat", "The data of earlier releases, and rolling upgrades"),
    folder("dynamodb", "The DynamoDB API through the SDKs and the AWS command line"),
    folder("redis", "The Redis port against real Redis servers, through libraries, and while nodes die",
           "redis haproxy"),
    folder("key_value", "Buckets, watches and locks in ringctl and in each language",
           "git packaging go java haproxy nginx", reads_whole_tree=True),
    folder("sdk_cache", "The cache of the SDKs for Python, JavaScript, Go and Java", "git packaging go java prometheus",
           without=SDK_CACHE_DEPTH, reads_whole_tree=True),
    folder("calls", "Each rule of the gateways against each interface: memory, slow readers, departures, retries"),
    folder("throttling", "Each path of the DynamoDB API reports a throttled step at once", only="paths"),
    folder("access", "Authentication, policies, MFA and the audit trail, on every path"),
    folder("standalone", "`ringleader start`, and tables from templates"),
    folder("jobs", "Backups, restores, imports, exports and triggers"),
    folder("integrity", "Damaged logs, blocks and files of real servers"),
    folder("encryption", "TLS, encryption at rest, and gRPC's standard services"),
    folder("gateways", "ring-gateway: readiness, stops, and checked load behind HAProxy", "haproxy prometheus"),
    folder("regions", "Global tables, and the loss of a region", "network"),
    folder("operations", "An operator's mistakes, and top, slow and doctor", "network", without="walkthrough careless"),
    folder("sick", "Real servers with a cut link, dropped large packets, a hung disk, a full log pipe or no DNS",
           "network"),
    folder("monitoring", "A real Prometheus, the alerts and the dashboard", "prometheus"),
    Suite("docs", "The manual's links, references, commands and C++ snippets", scripts("docs"), 100, "sdks", FULL,
          waits=True, reads_whole_tree=True),
    Suite("release", "The archive, the npm package, the wheel and the Debian packages, and the examples on them",
          scripts("packages", without="images"), 400, "examples sdks packaging", FULL, waits=True,
          reads_whole_tree=True),
    Suite("install", "An application builds against the installed C++ library",
          [["sh", "tests/unit/client/install_test.sh", "build"]], 30, tier=FULL, targets="cluster_tests"),
    Suite("helm", "The Helm chart, and its commands as processes", scripts("kubernetes"), 100, "sdks network", FULL,
          waits=True),
    # Chromium aborts its requests when Docker adds a network interface.
    Suite("console", "The web console in headless Chromium", [["tests/cluster/console/run"]], 300, "sdks browser", FULL,
          waits=True, exclusive=True),
    Suite("nemesis", "A minute of random faults on real processes",
          [*scripts("cluster/nemesis_parts"),
           ["python3", "tests/cluster/nemesis", "--minutes", "1", "--faults",
            "split,kill,pause,partition,one-way,client-pause,client-partition", "--seed", "1"]],
          200, "sdks network go packaging", FULL, waits=True, exclusive=True),
    Suite("deploy", "The compose files, HAProxy's files, systemd's units and deploy/build, without containers",
          scripts("compose", "balancer_files build files units"), 30, "sdks packaging docker haproxy", FULL,
          waits=True, reads_whole_tree=True),
    # The kernel may give all containers together the share of one thread, which starves a cluster beside other tests.
    Suite("compose", "The README and the tutorial with compose, and the image",
          scripts("compose", "entrance image"), 300, "examples sdks packaging docker haproxy", FULL,
          waits=True, exclusive=True, alone=True, seconds_max=3000),

    Suite("depth", "The long tests and the variants in CI's modules, which are marked with @in_depth",
          depth(), 3000, "examples sdks git packaging go java redis haproxy nginx prometheus network", ALL,
          waits=True, reads_whole_tree=True, group="depth"),
    Suite("sdk_cache-depth", "Older SDKs, frameworks, services, the other clients of Go and Java, and other systems",
          scripts("cluster/sdk_cache", SDK_CACHE_DEPTH), 1500, "sdks git packaging go java prometheus", ALL,
          waits=True, seconds_max=3000, group="clients"),
    Suite("retries", "The current SDKs under throttling, and redis-py and Jedis during an outage",
          scripts("cluster/throttling", without="paths"), 300, "sdks go java", ALL, waits=True, group="clients"),
    Suite("cluster-load", "Real processes with much data, growth, bad input and full disks",
          [*scripts("cluster/scaling", "moves scaling volume"), *scripts("cluster/core", "limits")], 400, "sdks", ALL,
          waits=True, group="faults"),
    Suite("growth", "A default cluster splits for each of its reasons, and for no other",
          scripts("cluster/scaling", "growth"), 300, "sdks", ALL, waits=True, alone=True, group="faults"),
    Suite("damaged-files", "The loss of every kind of file",
          [["env", "DAMAGE_ALL=1", ONE, "tests/cluster/integrity/files_test.py"]], 1500, "sdks", ALL, waits=True,
          seconds_max=3600, alone=True, group="faults"),
    Suite("walkthrough", "The manual's three hosts without Docker", scripts("cluster/operations", "walkthrough"), 200,
          "sdks network haproxy", ALL, waits=True, alone=True, group="faults"),
    Suite("careless", "An operator who runs commands at random",
          [["env", f"CARELESS_SEED={seed}", ONE, "tests/cluster/operations/careless_test.py"] for seed in (1, 2, 3)],
          600, "sdks network", ALL, waits=True, group="faults"),
    Suite("kcl", "The manual's example for the Kinesis Client Library", scripts("cluster/kcl"), 420, "sdks java", ALL,
          waits=True, group="clients"),
    Suite("nemesis-sdks", "Four SDKs at their defaults count exactly, behind a balancer that cuts connections",
          [["python3", "tests/cluster/nemesis", "--minutes", "2", "--sdks", "--partitions", "0", "--faults",
            "split,kill,pause", "--seed", "1"]], 300, "sdks network go java packaging", ALL, waits=True,
          alone=True, group="clients"),
    Suite("nemesis-overload", "Overload beside slow disks and sick nodes, from one partition and with eight",
          [["python3", "tests/cluster/nemesis", "--minutes", "2", "--overload", "2", "--partitions", partitions,
            "--faults", "split,slow,loss,delay,link,pause", "--seed", "1"] for partitions in ("0", "8")],
          600, "sdks network go packaging", ALL, waits=True, alone=True, group="faults"),
    Suite("nemesis-disk", "Random faults with data beyond the caches on a modelled disk, and 16 reported cores",
          [["python3", "tests/cluster/nemesis", "--minutes", "2", "--slow-disk", "--keys", "500",
            "--faults", "split,kill,pause,partition,client-pause,client-partition", "--seed", "1"]],
          300, "sdks network go packaging", ALL, waits=True, alone=True, group="faults"),
    Suite("nemesis-fleet", "Random faults with 50 more caching clients; some are of RING_TEST_OLD_BIN if that is set",
          [["python3", "tests/cluster/nemesis", "--minutes", "2", "--fleet", "50", "--keys", "200", "--no-gateways",
            "--faults", "split,kill,pause,partition,client-pause,client-partition", "--seed", "1"]],
          300, "sdks network go packaging", ALL, waits=True, exclusive=True, group="faults"),

    Suite("unit-core", "The other unit tests of replication, storage, placement and the cache", [], 60,
          units=Units("core", without="first")),
    Suite("worlds", "Whole clusters in virtual time, under seeded faults: three seeds of each world",
          [seeds("worlds", 1, 3)], 40),
    Suite("simulation", "The seeds that once found a fault, the layouts of machines, and repeatability",
          [seeds("suite", 4, 4)], 150, tier=FULL),
    Suite("seeds", "More seeds of each world", [seeds("suite", 1, 134)], 400, tier=ALL, group="soak"),
    Suite("clocks", "Clocks beyond their bound, where the checker must find a stale read", [seeds("clocks", 1, 60)],
          300, tier=ALL, group="soak"),
    Suite("unit", "The remaining unit tests", [], 100, tier=FULL, units=Units(without="core")),
    Suite("long-scenarios", "Unit tests that simulate an hour of load",
          [[SCENARIOS, f"--gtest_filter={LONG_SCENARIOS}"]], 300, tier=ALL, group="soak"),
    Suite("mutants", "The simulator finds deliberate bugs, and no product contains them",
          [["python3", "tests/simulation/tools/mutants.py", "suite", "build"]], 900, "git", ALL,
          targets="cluster_tests ring-sim ring-sim-mutants unit-mutants", group="mutants"),
    Suite("large", "100 simulated nodes and 50 gateways lose a zone",
          [["build/bin/ring-sim", "--world", "large", "--seed", "1"]], 600, tier=ALL, seconds_max=1800, group="soak"),
    Suite("storage", "One bad block on one of three disks", STORAGE_FAULTS, 30, tier=FULL),
    Suite("model", "Every state of the cache protocol, within bounds", [["build/bin/lease-check"]], 60, tier=ALL,
          group="soak"),

    # deploy/up builds too, so no other target of that folder may follow `all`.
    Suite("up", "deploy/up and deploy/down", [["tests/compose/up_test.sh"]], 100, "sdks network", FULL, targets="all",
          waits=True),
    Suite("subproject", "An application builds the C++ library with FetchContent",
          [["sh", "tests/unit/client/subproject_test.sh"]], 400, "build git", ALL, preset=None, group="clients"),
    Suite("compose-month", "A month of a compose cluster with its alerts, and the volumes of an earlier release",
          scripts("compose", "month earlier_release"), 1200, "examples sdks packaging docker", ALL, targets="all",
          waits=True, exclusive=True, alone=True, seconds_max=3000, group="deployment"),
    Suite("compose-changes", "Growth, upgrades and security under load; an including application; three hosts",
          scripts("compose", "compose no_outage include hosts"), 3000, "examples sdks packaging docker haproxy", ALL,
          targets="all", waits=True, exclusive=True, alone=True, seconds_max=3000, group="compose"),
    Suite("compose-key-value", "An application's buckets, watches and locks on the secured compose cluster",
          scripts("compose", "key_value"), 400, "examples sdks packaging docker", ALL, targets="all", waits=True,
          exclusive=True, alone=True, group="compose"),
    Suite("images", "The images of deploy/release", scripts("packages", "images"), 300, "sdks packaging docker", ALL,
          targets="all", waits=True, exclusive=True, group="deployment"),
    Suite("lint", "clang-tidy, flake8, mypy and shellcheck on new files; the tools' lock analysis",
          [*scripts("tidy", "lint python_types"), ["python3", "tests/tidy/lint.py"]], 850, "lint examples", FULL,
          targets="all", seconds_max=2700, reads_whole_tree=True),

    Suite("address", "clang's lock analysis of the servers; every interface through a failover, under the sanitizer",
          scripts("cluster/core", "sanitized"), 60, "clang sdks packaging", FULL, preset="address",
          targets="ring-node ring-coordinator", clients="ringctl ring-history", waits=True),
    Suite("asan", "The tests of unit-first under the address and undefined-behaviour sanitizers", [], 60, tier=ALL,
          preset="asan", units=Units("first"), group="sanitizers"),
    Suite("asan-worlds", "Two seeds of each world under those sanitizers", [seeds("worlds", 1, 2, "build-asan")], 300,
          tier=ALL, preset="asan", group="sanitizers"),
    Suite("asan-core", "The tests of unit-core under those sanitizers", [], 400, tier=ALL, preset="asan",
          units=Units("core", without="first"), group="sanitizers"),
    Suite("asan-unit", "The remaining unit tests without gRPC under those sanitizers", [], 900, tier=ALL,
          preset="asan", units=Units(without="core grpc"), seconds_max=1800, group="sanitizers"),
    Suite("asan-grpc", "The unit tests with gRPC under those sanitizers", [], 100, tier=ALL, preset="asan",
          units=Units("grpc", launcher=BESIDE_GRPC), group="sanitized-servers"),
    Suite("asan-simulation", "More seeds, and the scenarios of an hour, under those sanitizers",
          [seeds("suite", 1, 10, "build-asan"),
           ["build-asan/bin/tests/unit_simulation_cluster", f"--gtest_filter={LONG_SCENARIOS}"]], 1500, tier=ALL,
          preset="asan", seconds_max=5400, group="sanitized-soak"),
    # Some Redis tests count all reads of their cluster, so each module gets its own, as in the suite `redis`.
    # The clients' own timeouts expire if these slow servers yield the processor.
    Suite("asan-servers", "Real servers under those sanitizers",
          sanitized("asan", *scripts("cluster/dynamodb"), *scripts("cluster/jobs"), *scripts("cluster/redis"),
                    *scripts("cluster/sdk_cache", "agent clients")),
          2400, "sdks redis haproxy prometheus", ALL, preset="asan", targets="cluster_programs", seconds_max=3600,
          waits=True, exclusive=True, alone=True, group="sanitized-servers"),
    Suite("tsan", "Threaded unit tests under the thread sanitizer", [], 600, tier=ALL, preset="tsan",
          units=Units("threaded"), group="threads"),
    # The parts of one process need no gRPC between them, which the sanitizer cannot follow.
    Suite("tsan-server", "`ringleader start` under the thread sanitizer",
          sanitized("tsan", *scripts("cluster/standalone", "threads")), 100, "sdks", ALL, preset="tsan",
          targets="ringleader many_cores network_disk", group="threads"),
    Suite("fuzz", "Each fuzzer's corpus, and 10 s of new inputs", [["python3", "tests/fuzz/run", "--seconds", "10"]],
          200, "clang", ALL, preset="fuzz", targets="fuzz_targets", group="fuzz"),
    Suite("thread-safety", "Every library compiles with clang, one file at a time",
          [["sh", "-c", "cmake --build --preset clang --target libraries && echo 1 passed, 0 failed"]], 1,
          "clang", ALL, preset="clang", targets="libraries", group="clang"),

    Suite("arm64-unit", "The unit tests of the Arm build under qemu-user; the cache also with pages of 64 KiB",
          [[EMULATE, "-p", "65536", "build-arm64/bin/tests/unit_item_cache"]], 900, "arm64", ALL, preset="arm64",
          units=Units(launcher=EMULATE, excluded_tests=NEED_TCP_TIMES), seconds_max=3600, group="arm-unit"),
    Suite("arm64", "The Arm release under qemu-user: clusters, the data and the simulator's traces of both processors",
          scripts("systems", "arm64"), 600, "arm64 machine sdks", ALL, preset="arm64",
          targets="ring-node ring-coordinator ring-gateway ringleader ringctl ring-sim", waits=True, seconds_max=7200,
          group="arm"),
    Suite("debian13", "deploy/up and tests/run in a new Debian 13", scripts("systems", "debian13"), 4000,
          "packaging network", ALL, preset=None, waits=True, exclusive=True, seconds_max=14400, reads_whole_tree=True,
          group="systems"),
]
