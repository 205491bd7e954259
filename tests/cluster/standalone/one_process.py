"""Runs `ringleader start` on free ports."""

import os
import subprocess
from typing import Any

import boto3
from cluster import BIN

ANY_PORT = ("--dynamodb-listen", "127.0.0.1:0")


def refusal(*options: str) -> tuple[int, str]:
    """Returns the exit code and the message of a start that fails."""
    ended = subprocess.run([f"{BIN}/ringleader", "start", *options], capture_output=True, text=True, timeout=120)
    return ended.returncode, ended.stderr


class OneProcess:
    def __init__(self, *options: str, ports: Any = ANY_PORT, **environment: str) -> None:
        self.process = subprocess.Popen([f"{BIN}/ringleader", "start", *ports, *options], stdout=subprocess.PIPE,
                                        text=True, env={**os.environ, **environment})
        self.printed: dict[str, str] = {}

    def __enter__(self) -> "OneProcess":
        for line in self.process.stdout or ():
            if line == "Ringleader is ready.\n":
                return self
            name, _, value = line.partition(" ")
            self.printed[name] = value.strip()
        raise AssertionError(f"it ended with {self.process.wait()}")

    def __exit__(self, *error: object) -> None:
        self.process.terminate()
        self.process.communicate(timeout=120)

    def client(self, service: str = "dynamodb", **more: str) -> Any:
        return boto3.client(service, endpoint_url=self.printed["DynamoDB"], **more)

    def ringctl(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([f"{BIN}/ringctl", "--coordinators", self.printed["gRPC"], *words], capture_output=True,
                              text=True, timeout=120)
