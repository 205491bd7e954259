"""Runs a small program in each language, so that one test covers the buckets, watches and locks of every package.

A driver reads one JSON command on each line, and runs all commands concurrently. A command has an `id`, an `op`, the
id of the command that made its object in `on`, and its arguments. The answer has the id, and a `result` or an `error`,
which is the name of Python's exception without "Error". `cancel` ends the command `on`. Times are in milliseconds,
values are text, and versions and tokens are decimal text. The driver's program ends with its input.

An error also has `bucket` and `key` if the package reports them. A value has `expires_at` only if it has a lifetime. In
a bucket with `codec: "json"`, values are JSON values. These commands differ from the package's calls:

    increment_counter {key, by, ttl}            gives {value, expires_at}
    update {key, ttl, append | remove | fail}   appends text, deletes, or fails with the error "Function"
    commit {steps}                              takes steps such as ["put", key, value] and ["if_held", the lock's id]
    commit_across {steps}                       does so on a client, with a bucket's id before each key
    put_many {prefix, count, size}              starts `count` puts at once, of `size` times "x" under the keys prefix0,
                                                prefix1 and so on; waits for all, and fails with the first error
    get_and_spoil {key}                         gets an object, sets its member "spoiled", and gets it again
"""

import functools
import itertools
import json
import os
import subprocess
import sys
import threading
from collections.abc import Sequence
from concurrent.futures import Future
from typing import Any

from python_client import HERE, WAIT_S

from cluster import BIN
from toolchains import OUTPUT, go

GO_FLAGS = ["-race"]  # A data race ends the driver.


@functools.cache
def command_of(language: str) -> list[Any]:
    if language == "go":
        go("build", *GO_FLAGS, "-o", OUTPUT / "key-value-driver", "./driver", folder=HERE / "go")
        return ["env", "GORACE=halt_on_error=1", OUTPUT / "key-value-driver"]
    return {"python": [sys.executable, HERE / "python_driver.py"],
            "javascript": ["node", HERE / "javascript/driver.mjs"]}[language]


class Failure(Exception):
    def __init__(self, kind: str, message: str, bucket: str | None, key: str | None) -> None:
        super().__init__(f"{kind}: {message}")
        self.kind, self.bucket, self.key = kind, bucket, key


class Remote:
    """A command of a driver, and the object that it makes. Its other attributes are commands on that object."""

    def __init__(self, driver: "Driver", number: int) -> None:
        self.driver, self.number, self.answer = driver, number, Future[Any]()

    def begin(self, op: str, **arguments: Any) -> "Remote":
        return self.driver.begin(op, on=self.number, **arguments)

    def wait(self) -> Any:
        """Returns the result, which may be this object, or raises Failure."""
        result = self.answer.result(WAIT_S)
        return self if result == "object" else result

    def __getattr__(self, op: str) -> Any:
        return lambda **arguments: self.begin(op, **arguments).wait()


class Driver:
    def __init__(self, language: str, under: Sequence[Any] = (), **environment: str) -> None:
        self.process: Any = subprocess.Popen([*under, *command_of(language)], stdin=subprocess.PIPE, text=True,
                                             stdout=subprocess.PIPE,
                                             env={**os.environ, "RINGLEADER_BIN": BIN, **environment})
        self._numbers = itertools.count(1)
        self._writing = threading.Lock()
        self._open: dict[int, Remote] = {}
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        for answer in map(json.loads, self.process.stdout):
            future = self._open.pop(answer["id"]).answer
            if "error" in answer:
                future.set_exception(Failure(*map(answer.get, ("error", "message", "bucket", "key"))))
            else:
                future.set_result(answer.get("result"))
        for remote in list(self._open.values()):
            remote.answer.set_exception(AssertionError("the driver has ended"))

    def begin(self, op: str, **arguments: Any) -> Remote:
        number = next(self._numbers)
        remote = self._open[number] = Remote(self, number)
        with self._writing:
            print(json.dumps({"id": number, "op": op, **arguments}), file=self.process.stdin, flush=True)
        return remote

    def connect(self, *addresses: str, timeout: int = WAIT_S * 1000, **options: Any) -> Remote:
        """With `cancels`, Python uses asyncio."""
        return self.begin("connect", addresses=addresses, timeout=timeout, **options).wait()

    def end(self) -> int:
        self.process.stdin.close()
        return self.process.wait(WAIT_S)

    def __enter__(self) -> "Driver":
        return self

    def __exit__(self, *error: object) -> None:
        self.process.kill()
        self._reader.join(WAIT_S)
        self.process.__exit__(None, None, None)
