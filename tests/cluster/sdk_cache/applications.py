"""Runs application.py and application.mjs, so that one test covers both languages."""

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
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cluster import BIN, ROOT, await_true

HERE = Path(__file__).resolve().parent
LANGUAGES = ("python", "javascript")
WAIT_S = 120
SOURCES = {"RINGLEADER_BIN": BIN, "PYTHONPATH": f"{ROOT}/client/python", "PYTHONDONTWRITEBYTECODE": "1"}
Read = tuple[str, dict[str, Any]]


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
def manual_agent(coordinators: str, *options: str, **environment: str) -> Iterator[str]:
    """Yields the name of a running agent."""
    name = str(uuid.uuid4())
    with subprocess.Popen([f"{BIN}/ringleader", "agent", "--name", name, "--coordinators", coordinators, *options],
                          stdout=subprocess.PIPE, env={**os.environ, **environment}) as process:
        try:
            assert process.stdout and process.stdout.readline() == b"The agent is ready.\n"
            yield name
        finally:
            process.terminate()
    assert process.returncode == 0, process.returncode


class Application:
    def __init__(self, language: str, endpoint: str, environment: dict[str, str] | None = None,
                 platform: str = "linux", **options: Any) -> None:
        pretend = f"data:text/javascript,Object.defineProperty(process,'platform',{{value:'{platform}'}})"
        words = {"python": [sys.executable, "application.py"],
                 "javascript": ["node", "--import", pretend, "application.mjs"]}[language]
        setup = {"endpoint": endpoint, "options": options, "platform": platform}
        self.errors = tempfile.TemporaryFile()
        self.process: Any = subprocess.Popen(
            [*words, json.dumps(setup)], cwd=HERE, env={**os.environ, **SOURCES, **(environment or {})}, text=True,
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

        def is_found() -> bool:
            found.extend(re.findall(rf"^ringleader_client_cache_{name} (\S+)", self.ask("metrics"), re.M))
            return bool(found)

        await_true(WAIT_S, is_found, lambda: self.statistics, every=0.05)
        return float(found[0])

    def agent_pid(self) -> int:
        self.agent_metric("items")
        return self.statistics["agent_pid"]

    def await_hit(self, read: Read) -> int | str:
        """Repeats the read until it is a hit, and returns that hit's value."""
        before, values = self.statistics["hits"], []

        def is_hit() -> bool:
            values.append(self.read(read))
            return self.statistics["hits"] > before

        await_true(WAIT_S, is_hit, lambda: f"{values[-1]} {self.statistics} {self.ask('metrics')}", every=0.01)
        return values[-1]

    def await_failure(self, read: Read, value: int | str, cause: str) -> None:
        """Repeats the read until the cache reports the cause. Each read must return the value."""
        def has_failed() -> bool:
            assert (found := self.read(read)) == value, found
            return cause in (self.statistics["last_failure"] or "")

        await_true(WAIT_S, has_failed, lambda: self.statistics, every=0.05)
