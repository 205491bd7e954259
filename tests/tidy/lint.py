"""Runs clang-tidy, flake8, mypy and shellcheck on the sources that lint_exempt.txt does not list.

clang-tidy needs a configured build/ with its generated headers. Each linter counts as one test.
"""

import argparse
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
EXEMPT_LIST = ROOT / "tests/tidy/lint_exempt.txt"
BUILD = ROOT / "build"
LANGUAGES_BY_SUFFIX = {".cc": "c++", ".h": "c++", ".py": "python", ".sh": "shell"}
# Only special test programs are compiled with these.
SPECIAL_DEFINITIONS = ("-DRINGLEADER_MUTANTS", "-DRINGLEADER_CLAIMED_VERSIONS")


def exempt_paths() -> set[str]:
    return {line for line in EXEMPT_LIST.read_text().splitlines() if line and not line.startswith("#")}


def new_paths() -> list[str]:
    listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", "-z"], cwd=ROOT, check=True,
                            capture_output=True, text=True).stdout.split("\0")
    return sorted(path for path in set(listed) - exempt_paths() if (ROOT / path).is_file())


def language_of(path: str) -> str | None:
    """Returns the language by the file's suffix or, for a script without one, by its first line."""
    if suffix := Path(path).suffix:
        return LANGUAGES_BY_SUFFIX.get(suffix)
    with open(ROOT / path, "rb") as file:
        first_line = file.readline(100)
    if re.match(rb"#!.*\bpython3?\b", first_line):
        return "python"
    return "shell" if re.match(rb"#!.*\b(ba)?sh\b", first_line) else None


def is_test(path: str) -> bool:
    return path.endswith("_test.py") or Path(path).name.startswith("test_")


def findings_of(command: list[str]) -> str:
    """Returns the command's output if it fails, and an empty string otherwise."""
    result = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return "" if result.returncode == 0 else result.stdout or f"{command[0]} ended with {result.returncode}\n"


def compiler_flags(database: list[dict[str, str]]) -> list[str]:
    """Returns the include paths and definitions of all targets together, which suit every file."""
    flags: dict[str, None] = {}
    for entry in database:
        words = shlex.split(entry["command"].replace(" -isystem ", " -isystem"))
        flags.update((word, None) for word in words
                     if word.startswith(("-I", "-D", "-isystem")) and word not in SPECIAL_DEFINITIONS)
    return ["-std=c++20", "-w", *flags]


def translation_units(paths: list[str], database: list[dict[str, str]]) -> list[list[str]]:
    """Groups the sources as the unity build does, because parsing their common headers takes most of the time."""
    remaining = {path for path in paths if path.endswith(".cc")}
    units = []
    for entry in database:
        if "/Unity/" in entry["file"]:
            text = Path(entry["file"]).read_text()
            units.append(sorted(path for path in remaining if f'"{ROOT / path}"' in text))
            remaining -= set(units[-1])
    sources = "".join((ROOT / path).read_text() for path in paths if path.endswith(".cc"))
    unreached_headers = [path for path in paths if path.endswith(".h") and f'"{path}"' not in sources]
    return [unit for unit in [*units, unreached_headers] if unit] + [[path] for path in sorted(remaining)]


def clang_tidy(paths: list[str]) -> str:
    database = json.loads((BUILD / "compile_commands.json").read_text())
    flags = compiler_flags(database)
    only_these = "/(" + "|".join(path.replace(".", r"\.") for path in paths) + ")$"

    def check(unit: list[str]) -> str:
        with tempfile.NamedTemporaryFile("w", suffix=".cc") as source:
            source.write("".join(f'#include "{ROOT / path}"\n' for path in unit))
            source.flush()
            return findings_of(["clang-tidy", "--quiet", f"--config-file={ROOT / '.clang-tidy'}",
                                f"--header-filter={only_these}", source.name, "--", *flags])

    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return "".join(pool.map(check, translation_units(paths, database)))


def flake8(paths: list[str]) -> str:
    return findings_of(["flake8", *paths])


def mypy(paths: list[str]) -> str:
    # One run for each file, because scripts in different folders may share a module name.
    return "".join(findings_of(["mypy", "--disallow-untyped-defs", "--ignore-missing-imports",
                                "--follow-imports=silent", f"--cache-dir={BUILD / 'mypy'}", path])
                   for path in paths if not is_test(path))


def shellcheck(paths: list[str]) -> str:
    return findings_of(["shellcheck", "--external-sources", *paths])


LINTERS = [("c++", clang_tidy), ("python", flake8), ("python", mypy), ("shell", shellcheck)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("paths", nargs="*", metavar="PATH", help="check only these files")
    chosen = [os.path.relpath(path, ROOT) for path in parser.parse_args().paths]
    languages = {path: language_of(path) for path in chosen or new_paths()}
    passed = failed = 0
    for language, linter in LINTERS:
        paths = [path for path in languages if languages[path] == language]
        if not paths:
            continue
        findings = linter(paths)
        print(findings, end="", flush=True)
        passed += not findings
        failed += bool(findings)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
