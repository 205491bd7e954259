"""Prepares the tests of a sub-folder, for tests/cluster/run and for pytest."""

import contextlib
import importlib
import sys
from collections.abc import Iterator
from pathlib import Path

from suite import install_packages

HERE = Path(__file__).resolve().parent
FOLDERS = ("dynamodb", "gateways", "integrity", "jobs", "operations", "redis", "regions", "sdk_cache", "sick",
           "standalone", "throttling")
# The modules of these folders share one cluster, and run in this order. Unlisted modules follow.
FIRST = {
    "dynamodb": "items tables http clients transactions streams partiql faults transfers scaling copy model",
    "redis": "differential behaviour libraries failover access scripts collections messages blocking tools eviction "
             "queue_failover leader contention housekeeping connection migration backlog",
}


def modules_of(folder: str) -> list[str]:
    first = [f"{name}_test" for name in FIRST.get(folder, "").split()]
    others = {path.stem for path in (HERE / folder).glob("*_test.py")} - set(first)
    # outage_test comes last, because it leaves this machine's network.
    return first + sorted(others, key=lambda name: (name == "outage_test", name))


def add_import_paths(folder: str) -> None:
    """Lets a test import the harness of any folder by its plain name."""
    # Some module names exist in several folders, so the folder's own come first.
    sys.path.insert(0, str(HERE / folder))
    sys.path += [str(HERE / other) for other in ("access", *FOLDERS)]


@contextlib.contextmanager
def prepared(folder: str, names: list[str]) -> Iterator[None]:
    """Provides the packages, the environment and the shared cluster that the named modules expect."""
    if (HERE / folder / "package-lock.json").exists():
        install_packages(str(HERE / folder))
    harness = importlib.import_module("redis_cluster" if folder == "redis" else "endpoint")
    with contextlib.ExitStack() as stack:
        if folder != "redis":
            stack.enter_context(harness.isolate_environment())
        if folder in FIRST or any(name.startswith(("backups_test", "buckets_test")) for name in names):
            stack.enter_context(harness.shared_cluster())
        yield
