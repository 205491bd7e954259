"""Lets copies of Debian 12's libraries load with glibc 2.34, by supplying their newer functions from older_glibc.c."""

import re
import subprocess
import sys
from pathlib import Path

LIBRARY = "libringleader-glibc.so"
SUPPLIED = {"arc4random", "_dl_find_object"}
OLDEST_MINOR = 34


def build_library(compiler: str, folder: Path) -> None:
    subprocess.run([compiler, "-O2", "-Wall", "-shared", "-fPIC", "-o", folder / LIBRARY,
                    Path(__file__).with_suffix(".c")], check=True)


def replaceable_versions(objdump: str, library: Path) -> set[str]:
    """Returns the newer versions of glibc from which the library needs only supplied functions."""
    listed = subprocess.check_output([objdump, "--dynamic-syms", library], text=True)
    needed = re.findall(r"\*UND\*.*\((GLIBC_2\.(\d+))\) +(\S+)", listed)
    return ({version for version, minor, _ in needed if int(minor) > OLDEST_MINOR}
            - {version for version, _, name in needed if name not in SUPPLIED})


def elf_hash(name: str) -> bytes:
    value = 0
    for letter in name.encode():
        value = (value << 4) + letter
        value = (value ^ (value >> 24 & 0xf0)) & 0x0fffffff
    return value.to_bytes(4, sys.byteorder)


def with_older_versions(objdump: str, library: Path) -> bytes:
    """Renames those versions to 2.34. No glibc has the functions under that name, so every system uses ours."""
    content, oldest = library.read_bytes(), f"GLIBC_2.{OLDEST_MINOR}"
    for version in replaceable_versions(objdump, library):
        for old, new in ((version.encode(), oldest.encode()), (elf_hash(version), elf_hash(oldest))):
            if content.count(old) != 1:
                raise OSError(f"{library} does not name {version} exactly once, so it cannot be adapted")
            content = content.replace(old, new)
    return content
