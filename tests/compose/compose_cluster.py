"""The compose cluster in the test's Docker engine, operated with the manual's own commands."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from docker_engine import ROOT, Engine

from cluster import BIN, free_port
from suite import install_requirements

# Debian packages compose v1. RING_TEST_COMPOSE names another program, such as v2.
COMPOSE = os.environ.get("RING_TEST_COMPOSE", "docker-compose")
IMAGE = "ringleader:serving"
LAST_RELEASE = "2aa870e4"
REQUIREMENTS = Path(__file__).with_name("requirements.txt")
PROGRAMS = ("ring-node", "ring-coordinator", "ring-gateway", "ringleader", "ringctl")
ENGINE_FOLDER = f"{ROOT}/build/compose"
MANUAL = "docs/operations/compose.md"
PARTITIONS = 16
# Only a failing test waits this long.
WAIT_S = 300
REPORT_S = 20


def documented(page: str, text: str) -> str:
    """Returns the one shell block of a page of the manual that contains `text`."""
    blocks = re.findall(r"^```sh\n(.*?)^```", Path(ROOT, page).read_text(encoding="utf-8"), re.M | re.S)
    found = [block for block in blocks if text in block]
    assert len(found) == 1, f"{page} has {len(found)} shell blocks that contain '{text}'; the test needs one"
    return found[0]


def documented_line(page: str, text: str) -> str:
    """Returns the first line of that block that contains `text`."""
    return next(line for line in documented(page, text).splitlines() if text in line)


def parse_yaml(text: str) -> Any:
    """Uses Debian's Python, which has PyYAML for compose."""
    program = "import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin), sys.stdout)"
    return json.loads(subprocess.check_output(["/usr/bin/python3", "-c", program], input=text, text=True))


def link_programs(engine: Engine) -> Path:
    """Returns a folder for PATH, in which scripts find the test's versions of Docker and Compose."""
    folder = Path(engine.environment["DOCKER_CONFIG"], "cli-plugins")
    folder.mkdir(parents=True, exist_ok=True)
    for name, program in (("docker", engine.command), ("docker-compose", COMPOSE)):
        if (path := shutil.which(program)) and not (folder / name).exists():
            (folder / name).symlink_to(path)
    return folder


def await_that(what: str, state: Callable[[], object]) -> None:
    """Waits until `state` returns True. Any other value describes what is still wrong."""
    reported = time.monotonic()
    deadline = reported + WAIT_S
    while (last := state()) is not True:
        assert time.monotonic() < deadline, f"{what}: not within {WAIT_S} s; the last state was {last}"
        if time.monotonic() - reported > REPORT_S:
            print(f"still waiting until {what}: {last}", flush=True)
            reported = time.monotonic()
        time.sleep(1)


class ComposeCluster:
    """A copy of the compose files and the programs, with free ports. The manual's commands write into that copy."""

    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self.started = time.monotonic()
        self.checkout = Path(tempfile.mkdtemp(prefix="ring-compose-"))
        self.outdated_files: list[str] = []  # of an earlier release, which an update of the checkout deletes
        self.copy_files()
        # `up` must build its image from this checkout, and find no upgrade that an earlier test has begun.
        subprocess.run([engine.command, "rmi", "--no-prune", IMAGE, "ringleader:next", "ringleader:previous"],
                       env=engine.environment, capture_output=True)
        self.ports = {kind: [free_port() for _ in range(3)] for kind in ("GRPC", "ADMIN", "DYNAMODB", "REDIS")}
        self.prometheus_port = free_port()
        self.balancer_ports = {"DYNAMODB": free_port(), "REDIS": free_port()}
        self.coordinators = ",".join(f"127.0.0.1:{port}" for port in self.ports["GRPC"])
        self.environment = {
            **{name: value for name, value in engine.environment.items() if not name.startswith(("RING_", "AWS_"))},
            **{f"RING_COMPOSE_{kind}_{number}": str(port)
               for kind, ports in self.ports.items() for number, port in enumerate(ports)},
            **{f"RING_COMPOSE_{kind}": str(port) for kind, port in self.balancer_ports.items()},
            "RING_COMPOSE_PROMETHEUS": str(self.prometheus_port), "RING_COMPOSE_PARTITIONS": str(PARTITIONS),
            "RING_IMAGE_TARGET": "prebuilt", "PATH": f"{BIN}:{link_programs(engine)}:{os.environ['PATH']}",
            "RING_COORDINATORS": self.coordinators, "RING_ROUTE": "coordinators",
            "AWS_ACCESS_KEY_ID": "local", "AWS_SECRET_ACCESS_KEY": "local", "AWS_DEFAULT_REGION": "us-east-1",
            "AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.devnull,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "NO_PROXY": "127.0.0.1"}

    def copy_files(self) -> None:
        ignored = shutil.ignore_patterns("backups", "secrets", "root.env", "*.pem", "alertmanager.yml", "node_modules",
                                         "serving-*")
        for name in self.outdated_files:
            (self.checkout / name).unlink(missing_ok=True)
        for name in ("deploy", "examples"):
            shutil.copytree(f"{ROOT}/{name}", self.checkout / name, symlinks=True, ignore=ignored, dirs_exist_ok=True)
        for name in (".dockerignore", "compose.yaml"):
            shutil.copy(f"{ROOT}/{name}", self.checkout)
        self.reset_settings()

    def check_out(self, release: str, programs: str) -> None:
        shutil.rmtree(self.checkout / "deploy")
        self.shell(f"git -C {ROOT} archive {release} .env .dockerignore compose.yaml deploy examples | tar -x")
        # Only today's packages are in the cached layers, and today's programs may stand in for the release's.
        dockerfile, packages = "deploy/docker/Dockerfile", re.compile(r"^RUN apt-get .*?[^\\]$", re.M | re.S)
        todays = packages.findall(Path(ROOT, dockerfile).read_text())[0]
        released = self.checkout / dockerfile
        released.write_text(packages.sub(lambda _: todays, released.read_text(), count=1))
        self.copy_programs(programs)
        self.outdated_files = self.shell(
            f"git -C {ROOT} diff --name-only --no-renames --diff-filter=DT {release} -- deploy").split()

    def reset_settings(self) -> None:
        """Leaves out the settings of a developer's own cluster."""
        (self.checkout / ".env").write_text("COMPOSE_PROJECT_NAME=ringleader\n")

    def __enter__(self) -> "ComposeCluster":
        return self

    def __exit__(self, error_type: object, *_: object) -> None:
        if error_type is not None:
            print(self.run(COMPOSE, "--profile", "more", "logs", "--tail", "15", "--no-color", check=False).stdout)
        shutil.rmtree(self.checkout)

    def build_package_layers(self) -> None:
        # Compose's own builds have no network in this engine, so they must find the packages in cached layers.
        # This build also shows that a checkout without programs reaches the compiling stage.
        self.engine.build("-f", "deploy/docker/Dockerfile", "--target", "prebuilt", "-t", "ringleader-runtime", ".",
                          folder=self.checkout)
        for name, file in (("prometheus", "docker/prometheus.Dockerfile"), ("balancer", "haproxy/Dockerfile")):
            # The second tag keeps the layers when BuildKit takes over the first.
            self.engine.build("-f", f"deploy/{file}", "-t", f"ringleader-{name}", "-t", f"ringleader-{name}:layers",
                              f"deploy/{os.path.dirname(file)}")

    def build_earlier_package_layers(self) -> None:
        for name, file in (("prometheus", "docker/prometheus.Dockerfile"), ("balancer", "haproxy/Dockerfile")):
            self.shell(f"mkdir -p earlier; git -C {ROOT} archive {LAST_RELEASE} deploy | tar -xC earlier")
            self.engine.build("-f", f"deploy/{file}", "-t", f"ringleader-{name}:earlier",
                              f"deploy/{os.path.dirname(file)}", folder=self.checkout / "earlier")

    def copy_sources(self) -> None:
        self.run("bash", "-e", "-o", "pipefail", "-c", """git -C "$0" ls-files -coz --exclude-standard |
            tar -C "$0" -c --null --ignore-failed-read -T - | tar -x""", ROOT)
        self.reset_settings()
        self.build_on_the_host_network("dockerfile: examples/Dockerfile", "dockerfile: deploy/docker/Dockerfile")

    def build_on_the_host_network(self, *entries: str) -> None:
        """Lets the builds with these entries get their packages, although this engine has no default bridge.

        An override file would make Compose v1 take the services in a random order, and look for their image too early.
        """
        path = self.checkout / "compose.yaml"
        text = path.read_text()
        for entry in entries:
            assert text.count(entry) == 1, f"compose.yaml must have '{entry}' once"
            separator = "\n      " if f"{entry}\n" in text else ", "
            text = text.replace(entry, f"{entry}{separator}network: host")
        path.write_text(text)

    def use_default_ports(self) -> None:
        """For a test that enter_namespace has started. The manual's commands then run unchanged."""
        self.ports = {kind: [first, first + 1, first + 2]
                      for kind, first in (("GRPC", 7000), ("ADMIN", 9000), ("DYNAMODB", 8000), ("REDIS", 6379))}
        self.prometheus_port = 9090
        self.balancer_ports = {"DYNAMODB": 8200, "REDIS": 6479}
        self.environment = {name: value for name, value in self.environment.items()
                            if not name.startswith(("RING_", "COMPOSE_"))}
        self.environment.update(RING_IMAGE_TARGET="prebuilt", COMPOSE_HTTP_TIMEOUT="300")

    def source_root_env(self) -> None:
        exported = self.shell("unset RING_COORDINATORS; . deploy/secure/root.env; env -0")
        self.environment = dict(pair.split("=", 1) for pair in exported.split("\0") if pair)

    def copy_programs(self, folder: str = BIN) -> None:
        (self.checkout / "build/bin").mkdir(parents=True, exist_ok=True)
        for name in PROGRAMS:
            self.run("strip", "-o", f"build/bin/{name}", f"{folder}/{name}")  # Each build sends them to the engine.
        shutil.copy(f"{ROOT}/build/cmake_install.cmake", self.checkout / "build")  # The README installs the library.

    def change_release(self, folder: str = ".") -> None:
        """Makes the checkout build an image that no cache has."""
        self.shell(f"echo '# {time.time()}' >> {folder}/deploy/docker/entrypoint")

    def report(self, text: str) -> None:
        print(f"{time.monotonic() - self.started:6.1f} s  {text}", flush=True)

    def run(self, *words: str, check: bool = True, stdin: str = "",
            seconds: int = 6 * WAIT_S) -> subprocess.CompletedProcess[str]:
        # Unlike subprocess, `timeout` also ends the children of a shell.
        result = subprocess.run(["timeout", str(seconds), *words], cwd=self.checkout, env=self.environment,
                                input=stdin, capture_output=True, text=True)
        assert not check or result.returncode == 0, \
            f"{' '.join(words)} ended with {result.returncode}:\n{result.stdout[-3000:]}{result.stderr[-3000:]}"
        return result

    def failure(self, *words: str) -> str:
        """Returns the output of a command that must fail."""
        result = self.run(*words, check=False)
        assert result.returncode != 0, f"{' '.join(words)} has succeeded:\n{result.stdout}{result.stderr}"
        return result.stdout + result.stderr

    def shell(self, script: str) -> str:
        """Runs commands of the manual, with this cluster's ports and compose program. Returns their output."""
        script = script.replace("docker compose", COMPOSE)
        for kind, default in (("GRPC", 7000), ("DYNAMODB", 8000), ("REDIS", 6379)):
            for number, port in enumerate(self.ports[kind]):
                script = re.sub(rf"127\.0\.0\.1:{default + number}\b", f"127.0.0.1:{port}", script)
        return self.run("bash", "-e", "-c", script).stdout

    def compose(self, *words: str) -> str:
        return self.run(COMPOSE, *words).stdout

    def ringctl(self, *words: str, stdin: str = "") -> str:
        """Runs a command that must succeed, with ringctl's longest time limit."""
        return self.run("env", "RING_TIMEOUT_MS=60000", "ringctl", *words, stdin=stdin).stdout

    def listed(self, noun: str) -> list[dict[str, str]]:
        return json.loads(self.ringctl("--output", "json", noun, "list"))

    def await_health(self) -> None:
        def state() -> object:
            result = self.run("ringctl", "health", check=False)
            return result.returncode == 0 or result.stdout + result.stderr

        await_that("the cluster is healthy", state)

    def await_gateways(self, count: int) -> None:
        def state() -> object:
            listed = json.loads(self.ringctl("--output", "json", "status")).get("gateways", [])
            return sum(each.get("state") == "STATE_READY" for each in listed) == count or listed

        await_that(f"{count} gateways are ready", state)

    def servers(self) -> dict[str, str]:
        """Returns the container ids of the running nodes and coordinators, by service."""
        lines = self.engine.docker("ps", "--format", '{{.Label "com.docker.compose.service"}} {{.ID}}').splitlines()
        return dict(line.split() for line in lines if line.startswith(("node-", "coordinator-")))

    def image_id(self, name: str) -> str:
        return str(self.engine.docker("inspect", "--format", "{{.Id}}", name).strip())

    def server_images(self) -> set[str]:
        containers = self.engine.docker("ps", "--quiet", "--filter", "name=node|coordinator|gateway").split()
        return set(self.engine.docker("inspect", "--format", "{{.Image}}", *containers).split())

    @contextlib.contextmanager
    def steady_load(self, step: str, *endpoints: str) -> Iterator[dict[str, dict[str, float]]]:
        """Fails if a request fails during the block. By default it uses the DynamoDB and Redis ports of HAProxy.

        The yielded dictionary has the summary of steady_load.py after the block.
        """
        secure = "s" if "RING_CERTIFICATES" in self.environment else ""
        usual = [f"http{secure}://127.0.0.1:{self.ports['DYNAMODB'][0]}",
                 f"http{secure}://127.0.0.1:{self.balancer_ports['DYNAMODB']}",
                 f"redis{secure}://127.0.0.1:{self.balancer_ports['REDIS']}"]
        if "steady" not in self.ringctl("table", "list"):
            self.ringctl("table", "create", "steady", "--key", "id")
        command = [sys.executable, f"{ROOT}/tests/compose/steady_load.py", "steady", *(endpoints or usual)]
        environment = {**self.environment, "no_proxy": "*", "PYTHONPATH": install_requirements(REQUIREMENTS)}
        summary: dict[str, dict[str, float]] = {}
        with subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as load:
            try:
                assert load.stdout is not None and load.stdout.readline() == "running\n", "the load does not start"
                yield summary
                printed = load.communicate()[0].strip()
                self.report(f"{step}: {printed}")
                assert load.returncode == 0, f"a request has failed in the step '{step}'"
                summary.update(json.loads(printed))
            finally:
                load.kill()

    def query(self, query: str) -> list[dict[str, str]]:
        """Returns the labels of each series in the result of a PromQL query."""
        url = f"http://127.0.0.1:{self.prometheus_port}/api/v1/query?{urllib.parse.urlencode({'query': query})}"
        with urllib.request.urlopen(url, timeout=30) as answer:
            return [row["metric"] for row in json.load(answer)["data"]["result"]]

    def await_metric(self, query: str) -> None:
        """Waits until a PromQL query, such as a comparison, has a result."""
        def state() -> object:
            try:
                return bool(self.query(query)) or "an empty result"
            except OSError as error:  # Prometheus is still starting.
                return error

        await_that(f"Prometheus shows {query}", state)

    def await_scrapes(self, nodes: int, since: float) -> None:
        """Waits until Prometheus has scraped every server after `since`, in seconds since 1970."""
        for job, count in (("coordinator", 3), ("node", nodes), ("gateway", 2)):
            up = f'up{{job="ringleader-{job}"}}'
            self.await_metric(f"count({up} == 1 and timestamp({up}) > {since}) == {count}")


def enter_namespace(with_earlier_releases: bool = False) -> None:
    """Runs this program again in a network namespace that has the default ports and Docker's bridge to itself.

    The clients and the Debian packages of the images are installed beforehand, outside it.
    """
    if "RING_TEST_INSIDE" not in os.environ:
        install_requirements(REQUIREMENTS)
        with Engine(ENGINE_FOLDER) as engine, ComposeCluster(engine) as outside:
            outside.build_package_layers()
            if with_earlier_releases:
                outside.build_earlier_package_layers()
            engine.build("-f", "examples/Dockerfile", "--target", "prebuilt", "-t", "ringleader-chat-runtime", ".",
                         folder=outside.checkout)
            # `up` must build these from the present programs.
            outside.run(engine.command, "rmi", "ringleader", "ringleader-chat", check=False)
        os.execvp("unshare", ["unshare", "--net", "env", "RING_TEST_INSIDE=1", sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
