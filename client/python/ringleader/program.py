"""Finds and runs the programs that deploy/release puts into this package."""

import os
import platform
import sys
from pathlib import Path


class StartError(RuntimeError):
    """Ringleader cannot run on this system, or has ended before it was ready."""


def program_path(name: str, advice: str = "Use the container image ringleader-local instead.") -> str:
    if built := os.environ.get("RINGLEADER_BIN"):
        return os.path.abspath(os.path.join(built, name))
    folder = Path(__file__).parent / f"{sys.platform}-{platform.machine()}"
    if not folder.exists():
        raise StartError(f"This package of Ringleader has no program for {folder.name}. {advice}")
    needed = (folder / "GLIBC").read_text().strip()
    library, found = platform.libc_ver()
    if library != "glibc" or int(found.split(".")[1]) < int(needed.split(".")[1]):
        raise StartError(f"Ringleader needs glibc {needed}, which this system lacks. {advice}")
    return str(folder / "bin" / name)


def _execute(name: str) -> None:
    try:
        os.execv(program_path(name), [name, *sys.argv[1:]])
    except StartError as error:
        sys.exit(str(error))


def ringleader() -> None:
    _execute("ringleader")


def ringctl() -> None:
    _execute("ringctl")
