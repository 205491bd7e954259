"""A real cluster of processes on loopback for tests: free ports, a directory of its own, kill, pause, restart.

Every process is started here and ended here, by its pid; nothing else on the machine is touched.
"""

import configparser
import contextlib
import functools
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Container, Iterator
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BIN = os.environ.get("RINGLEADER_TEST_BIN") or os.path.join(ROOT, "build", "bin")
RUNNING: list["Cluster"] = []  # A failed test shows their logs.
SHARED = contextlib.ExitStack()  # tests/one closes it.

PORTS_PER_BLOCK = 100
PORT_CLAIMS: list[socket.socket] = []


def unused_ports() -> Iterator[int]:
    """Yields ports outside the range from which connections take their own. It claims them in blocks, with an
    abstract socket for each, so that tests in other processes never take the port of a killed server."""
    with open("/proc/sys/net/ipv4/ip_local_port_range") as file:
        first, last = map(int, file.read().split())
    # The archives in compat/ have stored ports of two blocks.
    blocks = [block for block in range(10000, 65536 - PORTS_PER_BLOCK, PORTS_PER_BLOCK) if block not in (18000, 18100)]
    outside = [block for block in blocks if block > last or block + PORTS_PER_BLOCK <= first] or list(blocks)
    for block in random.sample(outside, len(outside)):
        PORT_CLAIMS.append(socket.socket(socket.AF_UNIX))
        try:
            PORT_CLAIMS[-1].bind(f"\0ringleader-test-ports-{block}")
        except OSError:
            PORT_CLAIMS.pop().close()
            continue
        yield from range(block, block + PORTS_PER_BLOCK)


UNUSED_PORTS = unused_ports()
PORTS_LOCK = threading.Lock()


def free_port():
    """Returns a port on which nothing listens, and never the same one twice."""
    with PORTS_LOCK:
        for port in UNUSED_PORTS:
            with contextlib.suppress(OSError), socket.socket() as probe:
                probe.bind(("127.0.0.1", port))
                return port
    raise AssertionError("no free port was found")


def await_true(seconds, is_so, explain, every=0.3):
    """Until is_so() holds; explain() says what is there instead when the time is over."""
    began = time.monotonic()
    deadline = began + seconds
    while not is_so():
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds} s: {explain()}")
        # Most conditions start a process, so a long wait looks less often.
        time.sleep(max(every, min((time.monotonic() - began) / 10, 2)))


def is_even(counts, nodes, total):
    """Every node has the even share of `total` within a tenth, or within one where a tenth is less than a whole."""
    quota = total / nodes
    slack = max(1.0, 0.1 * quota)
    return len(counts) == nodes and all(abs(count - quota) <= slack for count in counts.values())


def unless_sanitized(test):
    """Leaves a test out of tests/cluster/sanitized. A skip would count as a failure in CI."""
    return None if BIN.endswith(("/build-asan/bin", "/build-tsan/bin")) else test


def in_depth(test):
    """Marks a test or a class that only `tests/run --all` runs, because it is long or varies a main test."""
    test.is_in_depth = True
    return test


def launcher_of_tests() -> list[str]:
    """Returns the words with which a command of the tests gets the programs and the cases that this one uses."""
    sanitizer = re.search(r"/build-(asan|tsan)/bin$", BIN)
    names = ["SEED", "CARELESS_SEED", "DAMAGE_ALL"] + ["RINGLEADER_TEST_BIN"] * (not sanitizer)
    settings = [f"{name}={os.environ[name]}" for name in names if name in os.environ]
    return ["env"] * bool(settings) + settings + (["tests/cluster/sanitized", sanitizer[1]] if sanitizer else [])


class SharedCluster:
    """A class attribute whose cluster starts at its first use, and serves all tests until tests/one ends."""

    def __init__(self, create: Callable[[], "Cluster"]) -> None:
        self.started = functools.cache(lambda: SHARED.enter_context(create()))
        self.lock = threading.Lock()  # The first uses may come from several threads.

    def __get__(self, *_: object) -> Any:
        with self.lock:
            return self.started()


def require_preloaded_libraries(words: list[str]) -> None:
    """The dynamic loader only warns of a missing library, and the test would then run without its fault."""
    for word in map(str, words):
        if word.startswith("LD_PRELOAD="):
            for path in word.removeprefix("LD_PRELOAD=").replace(":", " ").split():
                assert os.path.isfile(path), f"cannot preload {path}: build it, in a folder whose path has no space"


class Cluster:
    """with Cluster(nodes=3) as cluster: ..."""

    log_lines = 15  # that a failure shows of each log

    def __init__(self, nodes=3, coordinators=1, partitions=16, replicas=3, node_options=(),
                 coordinator_options=(), secure=False):
        self.directory = tempfile.mkdtemp(prefix="ringleader-test-")
        self.secrets = f"{self.directory}/secrets"
        self.secure = secure
        if secure:
            self.create_secrets()
        self.coordinator_addresses = [self.new_address(f"coordinator-{number}") for number in range(coordinators)]
        self.coordinators = ",".join(self.coordinator_addresses)
        self.beneath = contextlib.ExitStack()  # what the processes stand on: ends after them
        self.processes = {}
        self.commands = {}
        self.admin_addresses = {}
        for number in range(coordinators):
            self.commands[f"coordinator-{number}"] = [
                f"{BIN}/ring-coordinator", "--id", str(number), "--coordinators", self.coordinators,
                "--data", f"{self.directory}/coordinator-{number}", "--partitions", str(partitions),
                "--replicas", str(replicas), "--admin-listen", self.admin_address(f"coordinator-{number}"),
                *self.security_options("coordinator"), *coordinator_options]
        self.node_addresses = {}
        for number in range(nodes):
            self.define_node(f"node-{number}", *node_options)

    def define_node(self, name, *options):
        self.node_addresses[name] = self.new_address(name)
        self.commands[name] = [f"{BIN}/ring-node", "--coordinators", self.coordinators,
                               "--data", f"{self.directory}/{name}", "--listen", self.node_addresses[name],
                               "--admin-listen", self.admin_address(name), *self.security_options("node"), *options]

    def create_secrets(self) -> None:
        subprocess.run([f"{BIN}/ringctl", "security", "init", self.secrets], check=True, capture_output=True)

    def security_options(self, role: str) -> list[str]:
        return ["--secrets", f"{self.secrets}/{role}", "--master-keys", f"{self.secrets}/master.keys"] if self.secure else []

    def root_keys(self) -> tuple[str, str]:
        """Returns root's access key id and secret."""
        profiles = configparser.ConfigParser()
        profiles.read(f"{self.secrets}/coordinator/root.credentials")
        return profiles["default"]["aws_access_key_id"], profiles["default"]["aws_secret_access_key"]

    def client_environment(self) -> dict[str, str]:
        """Returns the variables with which ringctl and the AWS tools act as root in a secured cluster."""
        if not self.secure:
            return {}
        key_id, secret = self.root_keys()
        return {"RING_CERTIFICATES": f"{self.secrets}/client", "AWS_CA_BUNDLE": f"{self.secrets}/client/ca.pem",
                "AWS_ACCESS_KEY_ID": key_id, "AWS_SECRET_ACCESS_KEY": secret, "AWS_REGION": "us-east-1",
                "AWS_DEFAULT_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true"}

    def add_node(self, name, *options):
        self.define_node(name, *options)
        self.start(name)

    def __enter__(self):
        try:
            for name in self.commands:
                self.start(name)
            self.await_health(60)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, *exception):
        if self in RUNNING:
            RUNNING.remove(self)
        for name, process in self.processes.items():
            if process.poll() is None:
                process.send_signal(signal.SIGCONT)
                if os.environ.get("RING_TEST_ORDERLY_STOP"):  # A killed process writes no coverage counters.
                    process.terminate()
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        process.wait(30)
                process.kill()
                process.wait()
        crashed = list(filter(self.has_crashed, self.processes))
        if exception[0] is not None or crashed:
            print(self.ends_of_logs())
        self.beneath.close()
        shutil.rmtree(self.directory, ignore_errors=True)
        assert not crashed, f"{', '.join(crashed)} crashed"

    def ends_of_logs(self) -> str:
        return "".join(f"--- {name}{self.ending(name)}: the end of its log\n{self.log(name, self.log_lines)}\n"
                       for name in self.commands)

    def has_crashed(self, name: str) -> bool:
        """Replication hides the loss of one server, so a test may not notice a failed CHECK by itself."""
        signals = (signal.SIGABRT, signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE)
        return name in self.processes and -(self.processes[name].poll() or 0) in signals

    def admin_address(self, name):
        """Where the process of that name serves /metrics, /healthz and /readyz."""
        if name not in self.admin_addresses:
            self.admin_addresses[name] = self.new_address(name)
        return self.admin_addresses[name]

    def new_address(self, name):
        """host:port for the process of that name; its namespace says otherwise in network.py."""
        return f"127.0.0.1:{free_port()}"

    def launcher(self, name):
        """Words before the command of the process of that name, which replace themselves by it."""
        return []

    def start(self, name):
        assert not self.has_crashed(name), f"{name} crashed"
        if self not in RUNNING:
            RUNNING.append(self)
        words = [*self.launcher(name), *self.commands[name]]
        require_preloaded_libraries(words)
        # The gateway's default port belongs to whoever else uses this machine. A --dynamodb-listen flag overrides this.
        environment = {**os.environ, "RING_DYNAMODB_LISTEN": "none"}
        with open(f"{self.directory}/{name}.log", "a") as log:
            self.processes[name] = subprocess.Popen(words, stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                                                    env=environment)

    def kill(self, name):
        self.processes[name].kill()
        self.processes[name].wait()

    def terminate(self, name, seconds=60):
        """SIGTERM; returns the exit code."""
        self.processes[name].terminate()
        return self.processes[name].wait(timeout=seconds)

    def pause(self, name):
        """Returns when all threads have stopped. They keep serving until one of them has received the signal."""
        process = self.processes[name]
        process.send_signal(signal.SIGSTOP)
        if process.returncode is None:
            with contextlib.suppress(ChildProcessError):
                os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self, name):
        self.processes[name].send_signal(signal.SIGCONT)

    def ending(self, name):
        """Words on how the process of that name ended, if it did by itself."""
        code = self.processes[name].returncode if name in self.processes else None
        return "" if code in (None, -signal.SIGKILL) else f" (ended with {code})"

    def page(self, name, path):
        """(HTTP status, text) of a page of the process's admin server."""
        try:
            with urllib.request.urlopen(f"http://{self.admin_addresses[name]}{path}", timeout=20) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def metric(self, name, metric):
        """The sum of a metric of the process over those of its labels that stand in `metric`."""
        lines = self.page(name, "/metrics")[1].splitlines()
        return sum(float(line.rsplit(" ", 1)[1]) for line in lines if line.startswith(metric))

    def log(self, name, lines=15):
        if not os.path.exists(f"{self.directory}/{name}.log"):
            return ""
        # A message may quote what a damaged file holds.
        with open(f"{self.directory}/{name}.log", errors="backslashreplace") as file:
            return "".join(file.readlines()[-lines:])

    def ringctl(self, *words, seconds=120, check=True, stdin=None, environment=None):
        result = subprocess.run([f"{BIN}/ringctl", "--coordinators", self.coordinators, *words], text=True, errors="backslashreplace",
                                capture_output=True, timeout=seconds, input=stdin,
                                env={**os.environ, **self.client_environment(), **(environment or {})})
        if check and result.returncode != 0:
            raise AssertionError(f"ringctl {' '.join(words)} ended with {result.returncode}:\n"
                                 f"{result.stdout}{result.stderr}")
        return result

    def await_health(self, seconds):
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            result = self.ringctl("health", check=False)
            if result.returncode == 0:
                return
            time.sleep(0.3)
        raise AssertionError(f"not healthy within {seconds} s: {result.stdout}{result.stderr}")

    # --- What the coordinators say ----------------------------------------------------------------

    def status(self):
        return json.loads(self.ringctl("--output", "json", "status").stdout)

    def partitions(self):
        """Rows of `partition list`, all values strings."""
        return json.loads(self.ringctl("--output", "json", "partition", "list").stdout)

    def metadata_leader(self):
        """The name of the coordinator that leads."""
        for coordinator in self.status()["coordinators"]:
            if coordinator.get("leader"):
                return f"coordinator-{self.coordinator_addresses.index(coordinator['address'])}"
        raise AssertionError("no coordinator leads")

    def node_id(self, name):
        """The newest id that the cluster knows this node's address by."""
        return max(int(node["id"]) for node in self.status()["nodes"] if node["address"] == self.node_addresses[name])

    def places(self):
        """(partition, node) of every replica."""
        return {(int(row["partition"]), int(node.split()[0]))
                for row in self.partitions() for node in row["nodes"].split(", ") if node}

    def replicas_by_node(self):
        counts = {}
        for _, node in self.places():
            counts[node] = counts.get(node, 0) + 1
        return counts

    def leaders_by_node(self):
        counts = {int(node["id"]): 0 for node in self.status()["nodes"] if node.get("alive")}
        for row in self.partitions():
            if row["leader"] != "-":
                counts[int(row["leader"])] = counts.get(int(row["leader"]), 0) + 1
        return counts

    def lead(self, name: str, partitions: Container[str] | None = None, seconds: float = 120) -> None:
        """Makes the node lead the partitions with these ids, or all of them."""
        node = str(self.node_id(name))

        def leads() -> bool:
            others = [row["partition"] for row in self.partitions()
                      if row["leader"] != node and (partitions is None or row["partition"] in partitions)]
            for partition in others:
                self.ringctl("partition", "transfer", partition, "--to", node, check=False)
            return not others

        await_true(seconds, leads, self.partitions, every=0.05)

    def is_settled(self):
        """Every partition has its replicas, all of them voters, and none moves."""
        rows = self.partitions()
        return all(not row["moving"] and "learner" not in row["nodes"] and row["quorum"] == "yes" for row in rows) and all(
            int(one.get("replicas_alive", 0)) >= int(one.get("replicas_wanted", 0)) for one in self.status()["partitions"])

    def await_even(self, nodes, replicas):
        """Until the nodes share the replicas evenly and nothing moves, in five looks in a row: between two moves nothing moves either."""
        looks = 0

        def is_so():
            nonlocal looks
            looks = looks + 1 if self.is_settled() and is_even(self.replicas_by_node(), nodes, replicas) else 0
            return looks == 5

        await_true(240, is_so, lambda: f"replicas by node: {self.replicas_by_node()}")

    def exported(self, table):
        """The items of a table as a list of objects."""
        path = f"{self.directory}/{table}.export"
        self.ringctl("export", table, path)
        with open(path) as file:
            return [json.loads(line) for line in file]
