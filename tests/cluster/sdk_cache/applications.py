"""Runs the drivers (drivers/README.md), so that one test covers every plug-in."""

import contextlib
import json
import os
import re
import select
import signal
import subprocess
import sys
import tempfile
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from cluster import BIN, ROOT, await_true
from suite import install_packages, install_requirements
from toolchains import go_driver, java, java_driver

HERE = Path(__file__).resolve().parent
WAIT_S = 120
SOURCES = {"RINGLEADER_BIN": BIN, "PYTHONPATH": f"{ROOT}/client/python", "PYTHONDONTWRITEBYTECODE": "1"}
Read = tuple[str, dict[str, Any]]


def python_packages(name: str) -> str:
    """Installs requirements/NAME.txt from PyPI into the build folder, and returns the folder for PYTHONPATH."""
    return install_requirements(HERE / "requirements" / f"{name}.txt")


def node_packages(name: str) -> Path:
    install_packages(str(HERE / name))
    return HERE / name


def blocks(page: str, language: str) -> list[str]:
    """Returns the code blocks of a page of the manual."""
    return re.findall(rf"^```{language}\n(.*?)^```", Path(ROOT, "docs", page).read_text(), re.M | re.S)


class Launch(NamedTuple):
    words: list[Any]
    folder: Path = HERE
    python_path: str = ""


class Driver(NamedTuple):
    prepare: Callable[[], Launch]  # It installs and builds what the driver needs.
    forks: bool = False
    # The plug-in's warning if the package has no agent for the platform that the setup names. Empty: it cannot pretend.
    foreign_platform: str = "no program for darwin"


BOTO3, NODE = [sys.executable, HERE / "drivers/boto3_driver.py"], ["node", HERE / "drivers/driver.mjs"]
HALT_ON_RACE = ["env", "GORACE=halt_on_error=1"]
DRIVERS = {
    "python": Driver(lambda: Launch(BOTO3), forks=True),
    "python-current": Driver(lambda: Launch(BOTO3, python_path=python_packages("current")), forks=True),
    "asyncio": Driver(lambda: Launch([sys.executable, HERE / "drivers/asyncio_driver.py"],
                                     python_path=python_packages("current"))),
    "javascript": Driver(lambda: Launch(NODE)),
    "javascript-current": Driver(lambda: Launch(NODE, node_packages("recent_sdk"))),
    # A data race ends the driver, and so fails the scenario.
    "go": Driver(lambda: Launch([*HALT_ON_RACE, go_driver("-race"), "client"]), foreign_platform=""),
    "go-option": Driver(lambda: Launch([*HALT_ON_RACE, go_driver("-race"), "option"]), foreign_platform=""),
    "java": Driver(lambda: Launch([*java(java_driver()), "Driver", "sync"]), foreign_platform=""),
    "java-async": Driver(lambda: Launch([*java(java_driver()), "Driver", "async"]), foreign_platform=""),
}


def create_table(client: Any, name: str = "") -> str:
    name = name or f"table-{uuid.uuid4()}"
    client.create_table(TableName=name, BillingMode="PAY_PER_REQUEST",
                        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
    client.get_waiter("table_exists").wait(TableName=name, WaiterConfig={"Delay": 0.1, "MaxAttempts": 10 * WAIT_S})
    return name


def put(client: Any, table: str, value: int, key: str = "a", padding: int = 0) -> None:
    client.put_item(TableName=table, Item={"id": {"S": key}, "n": {"N": str(value)}, "padding": {"S": "x" * padding}})


def reads_of(table: str, key: str = "a") -> list[Read]:
    """Returns a GetItem, a BatchGetItem and a Query of one item."""
    return [("GetItem", {"TableName": table, "Key": {"id": {"S": key}}, "ConsistentRead": True}),
            ("BatchGetItem", {"RequestItems": {table: {"Keys": [{"id": {"S": "absent"}}, {"id": {"S": key}}],
                                                       "ConsistentRead": True}}}),
            ("Query", {"TableName": table, "KeyConditionExpression": "id = :id", "ConsistentRead": True,
                       "ExpressionAttributeValues": {":id": {"S": key}}})]


def value_of(result: Any) -> int | str:
    """Returns the item's number, 0 if there is no item, or the name of the error."""
    if isinstance(result, str):
        return result
    items = [result.get("Item"), *result.get("Items", []), *sum(result.get("Responses", {}).values(), [])]
    return sum(int(item["n"]["N"]) for item in items if item)


@contextlib.contextmanager
def paused(pid: int) -> Iterator[None]:
    """Stops the process, or a process group if the number is negative."""
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def ending(pid: int) -> Iterator[None]:
    """Asserts that the block makes the process end."""
    with open(os.pidfd_open(pid)) as process:
        yield
        assert select.select([process], [], [], WAIT_S)[0], f"process {pid} has not ended"


@contextlib.contextmanager
def manual_agent(coordinators: str, *options: str, under: Any = (), **environment: str) -> Iterator[str]:
    """Yields the name of a running agent. `under` is a command that executes it."""
    name = str(uuid.uuid4())
    words = [*under, f"{BIN}/ringleader", "agent", "--name", name, "--coordinators", coordinators, *options]
    with subprocess.Popen(words, stdout=subprocess.PIPE, env={**os.environ, **environment}) as process:
        try:
            assert process.stdout and process.stdout.readline() == b"The agent is ready.\n"
            yield name
        finally:
            process.terminate()
    assert process.returncode == 0, process.returncode


class Application:
    def __init__(self, driver: str, endpoint: str, environment: dict[str, str] | None = None, platform: str = "linux",
                 under: Any = (), **options: Any) -> None:
        launch = DRIVERS[driver].prepare()
        setup = {"endpoint": endpoint, "options": options, "platform": platform}
        variables = {**os.environ, **SOURCES, "PLUG_INS": f"{ROOT}/client", "AWS_ENDPOINT_URL_STS": endpoint,
                     "PYTHONPATH": ":".join(filter(None, [f"{ROOT}/client/python", launch.python_path])),
                     **(environment or {})}
        self.errors = tempfile.TemporaryFile()
        self.process: Any = subprocess.Popen(
            [*under, *launch.words, json.dumps(setup)], cwd=launch.folder, env=variables, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.errors, start_new_session=True)
        self.statistics: dict[str, Any] = {"hits": 0}

    def __enter__(self) -> "Application":
        return self

    def __exit__(self, *error: object) -> None:
        with self.process, self.errors:
            self.process.kill()

    def error_output(self) -> str:
        return os.pread(self.errors.fileno(), 1 << 20, 0).decode()

    def exchange(self, line: str) -> Any:
        print(line, file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], 5 * WAIT_S)[0], f"no answer to {line[:200]}"
        answer = self.process.stdout.readline()
        assert answer, self.error_output()
        if not answer.strip():
            return None
        result, self.statistics = json.loads(answer)
        return result

    def ask(self, *command: Any) -> Any:
        return self.exchange(json.dumps(command))

    def read(self, read: Read) -> int | str:
        return value_of(self.ask("call", *read))

    def agent_metric(self, name: str) -> float:
        """Waits out a backoff, which a loaded machine may cause at any time."""
        found: list[str] = []
        name = re.escape(name)

        def is_found() -> bool:
            found.extend(re.findall(rf"^ringleader_client_cache_{name} (\S+)", self.ask("metrics"), re.M))
            return bool(found)

        await_true(WAIT_S, is_found, lambda: self.statistics, every=0.05)
        return float(found[0])

    def agent_pid(self) -> int:
        self.agent_metric("items")
        return self.statistics["agent_pid"]

    def await_hit(self, read: Read, only: int | None = None) -> int | str:
        """Repeats the read until it is a hit, and returns that hit's value. No read may return another than `only`."""
        before, values = self.statistics["hits"], []

        def is_hit() -> bool:
            values.append(self.read(read))
            assert only in (None, values[-1]), f"{values[-1]} instead of {only}: {self.statistics}"
            return self.statistics["hits"] > before

        await_true(WAIT_S, is_hit, lambda: f"{values[-1]} {self.statistics} {self.ask('metrics')}", every=0.01)
        return values[-1]

    def await_failure(self, read: Read, value: int | str, cause: str) -> None:
        """Repeats the read until the cache reports the cause. Each read must return the value."""
        def has_failed() -> bool:
            assert (found := self.read(read)) == value, found
            return cause in (self.statistics["last_failure"] or "")

        await_true(WAIT_S, has_failed, lambda: self.statistics, every=0.05)
