"""Lets `pytest tests/cluster/FILE -k NAME` run a test as tests/cluster/run does."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from folders import FOLDERS, add_import_paths, prepared


def pytest_pycollect_makemodule(module_path: Path) -> None:
    if module_path.parent.name in FOLDERS:
        add_import_paths(module_path.parent.name)


@pytest.fixture(scope="module", autouse=True)
def prepared_folder(request: pytest.FixtureRequest) -> Iterator[None]:
    if request.path.parent.name not in FOLDERS:
        yield
        return
    with prepared(request.path.parent.name, [request.path.stem]):
        yield
