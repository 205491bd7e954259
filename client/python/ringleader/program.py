"""Finds and runs the programs: those that deploy/release puts into this package, or else those on the PATH."""

import contextlib
import os
import platform
import sys
from pathlib import Path


class StartError(RuntimeError):
    """Ringleader cannot run on this system, or has ended before it was ready."""


def _native_program(name: str) -> Path | None:
    """Searches the PATH. It skips scripts, because this package and the npm package install some of the same names."""
    for folder in filter(os.path.isabs, os.get_exec_path()):
        path = Path(folder, name)
        with contextlib.suppress(OSError), open(path, "rb") as file:
            if file.read(4) == b"\x7fELF" and os.access(path, os.X_OK):
                return path.resolve()
    return None


def _installed_path(name: str, system: str, advice: str) -> str:
    """An archive has the cache's modules beside its programs, and a Debian package has them in lib/ringleader."""
    program = (name == "ringctl" and _native_program(name)) or _native_program("ringleader")
    if not program:
        raise StartError(f"This package of Ringleader has no program for {system}, and the PATH has none. Install "
                         f"Ringleader's Debian package, or add the folder bin of its archive to the PATH. {advice}")
    for path in (program.with_name(name), program.parent.parent / "lib/ringleader" / name):
        if path.exists():
            return str(path)
    raise StartError(f"The installation of {program} lacks {name}. Install all of release 0.10.0 or later. {advice}")


def program_path(name: str, advice: str = "The container image ringleader-local runs on any system.") -> str:
    if built := os.environ.get("RINGLEADER_BIN"):
        return os.path.abspath(os.path.join(built, name))
    folder = Path(__file__).parent / f"{sys.platform}-{platform.machine()}"
    if not folder.exists():
        if sys.platform == "linux":
            return _installed_path(name, folder.name, advice)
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
