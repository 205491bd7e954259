"""Ringleader's buckets, watches and locks (`connect`), a cache for boto3 (`cache`), and a server for tests (`start`).

    with ringleader.start(tables="template.yaml") as server:
        boto3.client("dynamodb", **server.client_config).list_tables()
"""

import collections
import importlib
import os
import pkgutil
import subprocess
import sys
import threading
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from .caching import Cache, Statistics, cache
from .kv.changes import Change, ChangeBatch
from .kv.codecs import Codec
from .kv.credentials import Credentials, CredentialsSource
from .kv.errors import (AccessDeniedError, CodecError, ConditionFailedError, Error, FenceLostError, LostError,
                        NotFoundError, PositionLostError, UnavailableError, UnknownOutcomeError, ValidationError)
from .kv.values import Count, Duration, Entry, Holder, Page, PrefixState, Value
from .program import StartError, program_path

if TYPE_CHECKING:
    from . import aio as aio  # noqa: F401
    from .kv.client import Client

__all__ = ["AccessDeniedError", "Cache", "Change", "ChangeBatch", "Codec", "CodecError", "ConditionFailedError",
           "Count", "Credentials", "Entry", "Error", "FenceLostError", "Holder", "LostError", "NotFoundError", "Page",
           "PositionLostError", "PrefixState", "Ringleader", "StartError", "Statistics", "UnavailableError",
           "UnknownOutcomeError", "ValidationError", "Value", "cache", "connect", "start"]

# Stubs that an application generates from our other .proto files belong to this package too.
__path__ = pkgutil.extend_path(__path__, __name__)

_ADDRESS_LINES = ("DynamoDB", "Console", "Redis", "gRPC", "Admin", "Data")
_ERROR_LINES_MAX = 100

if not TYPE_CHECKING:
    def __getattr__(name: str) -> Any:
        """Imports `ringleader.aio` at its first use, because it needs Protobuf."""
        if name == "aio":
            return importlib.import_module(".aio", __name__)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def connect(addresses: str | Sequence[str] | None = None, *, timeout: Duration = 10,
            certificates: str | os.PathLike[str] | None = None, credentials: CredentialsSource | None = None,
            name: str | None = None, cache: bool = False, cache_bytes: int = 64 << 20,
            agent: str | None = None) -> "Client":
    """Returns a client for buckets, watches and locks. It connects at its first call, and needs `ringleader[kv]`.

    `addresses` are the gRPC addresses of coordinators or gateways; the default is RING_COORDINATORS, and then
    127.0.0.1:7000. `timeout` limits each call with all its attempts. `name` is shown by `ringctl` and in
    the metrics; the default is RINGLEADER_CLIENT_NAME, and then PROGRAM@HOST.

    A secured cluster needs the folder `certificates`, whose default is RING_CERTIFICATES. `credentials` default to
    those of AWS_ACCESS_KEY_ID, and then to those of the AWS profile.

    With `cache`, repeated reads come from memory, and are never stale. `cache_bytes` and `agent` are the options
    `bytes_max` and `agent` of `ringleader.cache`.
    """
    from .kv.client import Client
    from .kv.connection import Connection
    return Client(Connection(addresses, timeout, certificates, credentials, name), cache, cache_bytes, agent)


class Ringleader:
    """A running process. It ends with the Python process at the latest.

    `client_config` has the keyword arguments for boto3's client() and resource(). `env` has the environment variables
    that direct the AWS SDKs, Redis clients and ringctl to the process.
    """

    def __init__(self, process: subprocess.Popen[str], printed: Mapping[str, str]) -> None:
        self._process = process
        # A full pipe would block the server.
        self._forwarder = threading.Thread(target=self._forward_output, daemon=True)
        self._forwarder.start()
        self.pid = process.pid
        self.endpoint = printed.get("DynamoDB", "")
        self.redis_url = printed.get("Redis", "")
        self.console_url = printed.get("Console", "")
        self.grpc_address = printed["gRPC"]
        region = os.environ.get("AWS_DEFAULT_REGION") or "us-east-1"
        self.client_config = {"endpoint_url": self.endpoint, "region_name": region, "aws_access_key_id": "local",
                              "aws_secret_access_key": "local"}
        self.env = {"AWS_ENDPOINT_URL_DYNAMODB": self.endpoint, "AWS_ENDPOINT_URL_DYNAMODB_STREAMS": self.endpoint,
                    "AWS_DEFAULT_REGION": region, "AWS_ACCESS_KEY_ID": "local", "AWS_SECRET_ACCESS_KEY": "local",
                    "REDIS_URL": self.redis_url, "RING_COORDINATORS": self.grpc_address}

    def _forward_output(self) -> None:
        for line in self._process.stdout or ():
            os.write(2, line.encode())

    def stop(self) -> None:
        """Ends the process and deletes its temporary data. It may be called again."""
        with self._process:
            self._process.terminate()
            self._forwarder.join()

    def __enter__(self) -> "Ringleader":
        return self

    def __exit__(self, *error: object) -> None:
        self.stop()


def _await_addresses(process: subprocess.Popen[str]) -> dict[str, str]:
    printed: dict[str, str] = {}
    messages: collections.deque[str] = collections.deque(maxlen=_ERROR_LINES_MAX)
    for line in process.stdout or ():
        if line == "Ringleader is ready.\n":
            return printed
        name, _, value = line.partition(" ")
        if name in _ADDRESS_LINES:
            printed[name] = value.strip()
        else:
            messages.append(line)
            sys.stderr.write(line)
    raise StartError(f"Ringleader ended with exit code {process.wait()} before it was ready:\n{''.join(messages)}")


def start(tables: str | os.PathLike[str] | Iterable[str | os.PathLike[str]] = (),
          seed: Mapping[str, str | os.PathLike[str]] | None = None, parameters: Mapping[str, str] | None = None,
          args: Sequence[str] = ()) -> Ringleader:
    """Starts a process on free ports, and returns when its tables exist. Raises StartError otherwise.

    `tables` are the paths of templates, `parameters` their parameters, and `seed` has a file of items for each table.
    `args` are further options of `ringleader start`.
    """
    lists = {"tables": [os.fspath(path) for path in ([tables] if isinstance(tables, (str, os.PathLike)) else tables)],
             "seed": [f"{table}={os.fspath(path)}" for table, path in (seed or {}).items()],
             "parameters": [f"{name}={value}" for name, value in (parameters or {}).items()]}
    words = [f"--{name}={','.join(values)}" for name, values in lists.items() if values]
    # A variable such as RING_DATA must not direct a test to real data.
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("RING_")}
    process = subprocess.Popen([program_path("ringleader"), "start", "--stop-with-stdin", *words, *args],
                               env={**inherited, "RING_DYNAMODB_LISTEN": "127.0.0.1:0"}, stdin=subprocess.PIPE,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace")
    try:
        return Ringleader(process, _await_addresses(process))
    except BaseException:
        process.kill()
        process.communicate()
        raise
