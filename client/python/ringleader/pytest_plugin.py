"""The fixtures that pytest finds when the package is installed."""

from collections.abc import Iterator
from typing import Any

import pytest

from . import Ringleader, start


def _serve(options: dict[str, Any]) -> Iterator[Ringleader]:
    with start(**options) as server, pytest.MonkeyPatch.context() as patch:
        for name, value in server.env.items():
            patch.setenv(name, value)
        yield server


@pytest.fixture(scope="session")
def ringleader_options() -> dict[str, Any]:
    """The arguments of ringleader.start(). Override this fixture in conftest.py."""
    return {}


@pytest.fixture
def ringleader_server(ringleader_options: dict[str, Any]) -> Iterator[Ringleader]:
    """A new process for each test. Its `env` is set during the test."""
    yield from _serve(ringleader_options)


@pytest.fixture
def ringleader(ringleader_server: Ringleader) -> Ringleader:
    """The name of `ringleader_server` in the manual of 0.13. It hides the module within a test."""
    return ringleader_server


@pytest.fixture(scope="session")
def ringleader_session(ringleader_options: dict[str, Any]) -> Iterator[Ringleader]:
    """One process for all tests of a worker."""
    yield from _serve(ringleader_options)
