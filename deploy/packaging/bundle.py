"""Copies built programs and their shared libraries into a folder that works in any place."""

import functools
import platform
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
EMBEDDED_PACKAGES = ("libleveldb-dev", "liblua5.1-0-dev", "lua-cjson-dev", "lua-bitop-dev", "libcli11-dev",
                     "libxxhash-dev", "libjs-chart.js")
BOOST_HEADER = "/usr/include/boost/version.hpp"  # the name of its package depends on the Debian release
# The processor of each value of the field e_machine in a program's header.
ELF_MACHINES = {62: "x86_64", 183: "aarch64"}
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
            if f"Ringleader {self.version} (".encode() not in program.read_bytes():
                raise ReleaseError(f"{program} is not of version {self.version}. Build it again")
        with open(self.programs[0], "rb") as file:
            self.machine = ELF_MACHINES.get(int.from_bytes(file.read(20)[18:], "little"), platform.machine())
        self.triplet = f"{self.machine}-linux-gnu"
        # A cross build has its own copy of Debian's packages (sysroot.py).
        self.system = build / "sysroot" if (build / "sysroot").exists() else Path("/")

    def tool(self, name: str) -> str:
        return f"{self.triplet}-{name}"

    def query_packages(self, *words: str) -> str:
        return output_of("dpkg-query", f"--admindir={self.system / 'var/lib/dpkg'}", *words)

    def headers_of(self, path: Path) -> str:
        return output_of(self.tool("objdump"), "--private-headers", path)

    def needed_libraries(self) -> set[Path]:
        """Follows the dependencies as the loader does. ldd would have to run the programs."""
        found: set[Path] = set()
        waiting = list(self.programs)
        while waiting:
            user = waiting.pop()
            for name in re.findall(r"NEEDED +(\S+)", self.headers_of(user)):
                path = self.system / "usr/lib" / self.triplet / name
                if not path.exists():
                    raise ReleaseError(f"{user} needs {name}, which is not in {path.parent}")
                if path not in found:
                    found.add(path)
                    waiting.append(path)
        return found

    @functools.cached_property
    def libraries(self) -> dict[Path, str]:
        """Returns the Debian package of each library. glibc is left out, because it must match the system's loader."""
        paths = sorted(self.needed_libraries())
        # dpkg knows a file under either /lib or /usr/lib.
        listed = self.query_packages("--search", *(f"*/lib/{self.triplet}/{path.resolve().name}" for path in paths))
        owners = {Path(line).name: line.partition(":")[0] for line in listed.splitlines()}
        return {path: owners[path.resolve().name] for path in paths if owners[path.resolve().name] != "libc6"}

    @functools.cached_property
    def glibc(self) -> str:
        """Returns the oldest version of glibc that has every symbol in use."""
        needed = {f"GLIBC_2.{older_glibc.OLDEST_MINOR}"}
        for path in (*self.programs, *self.libraries):
            replaced = older_glibc.replaceable_versions(self.tool("objdump"), path) if path in self.libraries else set()
            needed |= set(re.findall(r"\bGLIBC_2\.\d+", self.headers_of(path))) - replaced
        return "2.%d" % max(int(version.split(".")[1]) for version in needed)

    @functools.cached_property
    def notices(self) -> str:
        boost = self.query_packages("--search", BOOST_HEADER).partition(":")[0]
        listed = self.query_packages("--show", "--showformat=${source:Package}=${source:Version} ${Package}\n",
                                     *sorted({*self.libraries.values(), *EMBEDDED_PACKAGES, boost}))
        texts = {source: (self.system / "usr/share/doc" / package / "copyright").read_text("utf-8", "replace")
                 for source, package in map(str.split, listed.splitlines())}
        cited = "".join(texts.values())
        texts.update((str(path), path.read_text()) for path in sorted(Path("/usr/share/common-licenses").iterdir())
                     if str(path) in cited)
        return NOTICE + "".join(f"\n===== {title} =====\n\n{text}" for title, text in texts.items())

    def copy_programs(self, folder: Path, names: Sequence[str]) -> None:
        """Keeps their symbols, so that stack traces and profiles name functions."""
        folder.mkdir(parents=True)
        for name in names:
            output_of(self.tool("strip"), "--strip-debug", "-o", folder / name, self.build / "bin" / name)

    def copy(self, folder: Path, names: Sequence[str], modules: Sequence[str] = ()) -> None:
        self.copy_programs(folder / "bin", [*names, *modules])
        for name in names:
            # Unlike RUNPATH, RPATH also applies to the libraries' own dependencies, and precedes LD_LIBRARY_PATH.
            output_of("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib", folder / "bin" / name)
            output_of("patchelf", "--add-needed", older_glibc.LIBRARY, folder / "bin" / name)
        (folder / "lib").mkdir()
        older_glibc.build_library(self.tool("gcc"), folder / "lib")
        for path in self.libraries:
            (folder / "lib" / path.name).write_bytes(older_glibc.with_older_versions(self.tool("objdump"), path))
        (folder / "NOTICES.txt").write_text(self.notices, encoding="utf-8")
        (folder / "GLIBC").write_text(f"{self.glibc}\n")
