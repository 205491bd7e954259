"""Prepares the tests of the Python client. Import it before the package and gRPC."""

import os
import subprocess
import sys
import textwrap
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cluster import BIN, ROOT, await_true
from suite import install_requirements

HERE = Path(__file__).resolve().parent
WAIT_S = 120
PACKAGE = Path(ROOT, "client/python")
# RING_TEST_GRPC names a folder with other versions of the requirements.
REQUIREMENTS = os.environ.get("RING_TEST_GRPC") or install_requirements(HERE / "python-client.txt")
sys.path[:0] = [str(PACKAGE), REQUIREMENTS]

os.environ.update(PYTHONPATH=f"{PACKAGE}:{REQUIREMENTS}", PYTHONDONTWRITEBYTECODE="1", RINGLEADER_BIN=BIN)
os.environ.pop("RING_CERTIFICATES", None)


def until(is_so: Callable[[], object], explain: Callable[[], object] = lambda: "the condition does not hold") -> None:
    await_true(WAIT_S, is_so, explain, every=0.05)


def state_where(watch: Any, is_wanted: Callable[[Any], object]) -> Any:
    deadline = time.monotonic() + WAIT_S
    while not is_wanted(state := watch.next(max(0, deadline - time.monotonic()))):
        pass
    return state


def spawn(test: unittest.TestCase, program: str, *arguments: str) -> "subprocess.Popen[str]":
    """Starts a Python program, and returns when it has printed `ready`. It is killed at the end of the test."""
    process = test.enterContext(subprocess.Popen([sys.executable, "-u", "-c", textwrap.dedent(program), *arguments],
                                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
    test.addCleanup(process.kill)
    test.assertEqual(process.stdout and process.stdout.readline(), "ready\n")
    return process
