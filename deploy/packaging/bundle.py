"""Copies built programs and their shared libraries into a folder that works in any place."""

import functools
import re
import subprocess
from collections.abc import Sequence
from pathlib import Path

import older_glibc

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = ("ringleader", "ringctl", "ring-node", "ring-coordinator", "ring-gateway")
# The interpreters load these for the SDK cache. They need only glibc.
MODULES = {"python": "ringleader-board.so", "node": "ringleader-board.node"}
# The static libraries, header-only libraries and scripts that are compiled into the programs.
EMBEDDED_PACKAGES = ("libleveldb-dev", "liblua5.1-0-dev", "lua-cjson-dev", "lua-bitop-dev", "libboost1.81-dev",
                     "libcli11-dev", "libxxhash-dev", "libjs-chart.js")
NOTICE = """Ringleader's programs contain or load the following libraries. The files in lib/ are copies from
Debian, and you may replace them. `apt-get source NAME=VERSION` or https://snapshot.debian.org/ gives their source.
They are unchanged, except that libstdc++ and libgcc_s ask for version 2.34 of glibc instead of a later one.
libringleader-glibc.so is part of Ringleader, and supplies the two functions that they then lack.
"""


class ReleaseError(Exception):
    pass


def output_of(*words: str | Path) -> str:
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True).stdout


class Bundle:
    def __init__(self, build: Path) -> None:
        self.build = build
        self.programs = [build / "bin" / name for name in PROGRAMS]
        self.version = re.findall(r"project\(ringleader VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[0]
        for program in self.programs:
            if not program.exists():
                raise ReleaseError(f"{program} is missing. Build it, or leave out --built")
            if self.version not in output_of(program, "--version").split():
                raise ReleaseError(f"{program} is not of version {self.version}. Build it again")

    @functools.cached_property
    def libraries(self) -> dict[Path, str]:
        """Returns the Debian package of each library. glibc is left out, because it must match the system's loader."""
        paths = sorted(map(Path, set(re.findall(r"=> (/\S+)", output_of("ldd", *self.programs)))))
        # dpkg knows a file under either /lib or /usr/lib.
        listed = output_of("dpkg-query", "--search", *(f"*/{path.parent.name}/{path.resolve().name}" for path in paths))
        owners = {Path(line).name: line.partition(":")[0] for line in listed.splitlines()}
        return {path: owners[path.resolve().name] for path in paths if owners[path.resolve().name] != "libc6"}

    @functools.cached_property
    def glibc(self) -> str:
        """Returns the oldest version of glibc that has every symbol in use."""
        needed = {f"GLIBC_2.{older_glibc.OLDEST_MINOR}"}
        for path in (*self.programs, *self.libraries):
            replaced = older_glibc.replaceable_versions(path) if path in self.libraries else set()
            needed |= set(re.findall(r"\bGLIBC_2\.\d+", output_of("objdump", "--private-headers", path))) - replaced
        return "2.%d" % max(int(version.split(".")[1]) for version in needed)

    @functools.cached_property
    def notices(self) -> str:
        listed = output_of("dpkg-query", "--show", "--showformat=${source:Package}=${source:Version} ${Package}\n",
                           *sorted({*self.libraries.values(), *EMBEDDED_PACKAGES}))
        texts = {source: Path("/usr/share/doc", package, "copyright").read_text(encoding="utf-8", errors="replace")
                 for source, package in map(str.split, listed.splitlines())}
        cited = "".join(texts.values())
        texts.update((str(path), path.read_text()) for path in sorted(Path("/usr/share/common-licenses").iterdir())
                     if str(path) in cited)
        return NOTICE + "".join(f"\n===== {title} =====\n\n{text}" for title, text in texts.items())

    def copy_programs(self, folder: Path, names: Sequence[str]) -> None:
        """Keeps their symbols, so that stack traces and profiles name functions."""
        folder.mkdir(parents=True)
        for name in names:
            output_of("strip", "--strip-debug", "-o", folder / name, self.build / "bin" / name)

    def copy(self, folder: Path, names: Sequence[str], modules: Sequence[str] = ()) -> None:
        self.copy_programs(folder / "bin", [*names, *modules])
        for name in names:
            # Unlike RUNPATH, RPATH also applies to the libraries' own dependencies, and precedes LD_LIBRARY_PATH.
            output_of("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib", folder / "bin" / name)
            output_of("patchelf", "--add-needed", older_glibc.LIBRARY, folder / "bin" / name)
        (folder / "lib").mkdir()
        older_glibc.build_library(folder / "lib")
        for path in self.libraries:
            (folder / "lib" / path.name).write_bytes(older_glibc.with_older_versions(path))
        (folder / "NOTICES.txt").write_text(self.notices, encoding="utf-8")
        (folder / "GLIBC").write_text(f"{self.glibc}\n")
