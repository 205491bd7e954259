"""Runs clang-tidy, flake8, mypy and shellcheck on the sources that lint_exempt.txt does not list, and clang's
lock analysis on the product's sources, old or new, that the suite `address` does not compile with it.

clang-tidy needs a configured build/ with its generated headers. Each linter counts as one test. Both clang tools skip
a file that has passed before with the same content, project headers, compiler flags and configuration; the results are
kept in the user's cache directory.
"""

import argparse
import contextlib
import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
EXEMPT_LIST = ROOT / "tests/tidy/lint_exempt.txt"
BUILD = ROOT / "build"
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "ringleader", "clang-tidy")
PLUGIN_SOURCE = "tests/tidy/project_scope.cc"
# clang parses the library headers again for each unit, so few large units are much faster.
UNIT_SOURCES_MAX = 64
LANGUAGES_BY_SUFFIX = {".cc": "c++", ".h": "c++", ".py": "python", ".sh": "shell"}
# The suite `address` builds the node and the coordinator with clang, which analyses their locks.
OUTSIDE_THE_SERVERS = ("tools/", "client/connection/", "client/serving/board", "gateway/main.cc")
# Only special test programs are compiled with these.
SPECIAL_DEFINITIONS = ("-DRINGLEADER_MUTANTS", "-DRINGLEADER_CLAIMED_VERSIONS")


def exempt_paths() -> set[str]:
    return {line for line in EXEMPT_LIST.read_text().splitlines() if line and not line.startswith("#")}


def all_paths() -> list[str]:
    listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", "-z"], cwd=ROOT, check=True,
                            capture_output=True, text=True).stdout.split("\0")
    return sorted(path for path in set(listed) if (ROOT / path).is_file())


def new_paths() -> list[str]:
    """Leaves out the output of protoc too."""
    return sorted(path for path in set(all_paths()) - exempt_paths() if not path.endswith("_pb2.py"))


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


@functools.cache
def included_by(content: bytes) -> list[Path]:
    """Returns the project's headers and contracts that a file names."""
    names = re.findall(r'^(?:#include|import) ["<]([^">]+)[">]', content.decode(), re.M)
    places = [ROOT / folder / name.replace(".pb.h", ".proto")
              for name in names for folder in ("", "lib", "tools", "client/include", "proto")]
    return [place for place in places if place.is_file()]


def fingerprint(path: str, setup: str) -> str:
    reached, waiting = set(), [ROOT / path]
    while waiting:
        file = waiting.pop()
        if file not in reached:
            reached.add(file)
            waiting += included_by(file.read_bytes())
    digest = hashlib.sha256((setup + path).encode())
    for file in sorted(reached):
        digest.update(file.read_bytes())
    return digest.hexdigest()


def setup_of(program: str, flags: list[str]) -> str:
    version = subprocess.run([program, "--version"], capture_output=True, text=True).stdout
    # Checkouts in different folders share their results.
    return version + (ROOT / ".clang-tidy").read_text() + str(sorted(flag.replace(str(ROOT), "") for flag in flags))


def record_passes(paths: list[str], marks: dict[str, Path], setup: str) -> None:
    PASSED.mkdir(parents=True, exist_ok=True)
    for path in paths:
        # The linter may have read other content if a file changed during the run.
        if marks[path].name == fingerprint(path, setup):
            marks[path].touch()


def translation_units(paths: list[str]) -> list[list[str]]:
    """Groups the files by their top folders. A file that defines main stands alone."""
    groups: dict[str, list[str]] = {}
    for path in paths:
        stands_alone = re.search(r"\bint (main|LLVMFuzzerTestOneInput)\(|^#define (?!RINGLEADER)",
                                 (ROOT / path).read_text(), re.M) and path.endswith(".cc")
        depth = 3 if path.startswith("tests/unit/") else 2 if path.startswith(("tests/", "lib/", "tools/")) else 1
        folder = "/".join(path.split("/")[:depth])
        groups.setdefault(path if stands_alone else folder, []).append(path)
    units = []
    for group in groups.values():
        count = -(-sum(path.endswith(".cc") for path in group) // UNIT_SOURCES_MAX) or 1
        units += [group[len(group) * part // count:len(group) * (part + 1) // count] for part in range(count)]
    return sorted(units, key=len, reverse=True)


def in_parallel(check: Callable[[list[str]], str], units: list[list[str]]) -> str:
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return "".join(pool.map(check, units))


@contextlib.contextmanager
def unit_source(unit: list[str]) -> Iterator[str]:
    """Yields the path of a temporary source that includes all files of the unit."""
    with tempfile.NamedTemporaryFile("w", suffix=".cc") as source:
        source.write("".join(f'#include "{ROOT / path}"\n' for path in unit))
        source.flush()
        yield source.name


@functools.cache
def clang_headers() -> str:
    """Returns the flag that finds the headers of the installed clang-tidy."""
    return f"-isystem{Path(shutil.which('clang-tidy') or '/usr/bin/clang-tidy').resolve().parents[1] / 'include'}"


@functools.cache
def scope_options() -> list[str]:
    """Compiles the plug-in, and returns the options that load it. Without it, clang-tidy is only slower."""
    plugin = PASSED / f"{fingerprint(PLUGIN_SOURCE, setup_of('clang-tidy', []))}.so"
    if not plugin.exists():
        PASSED.mkdir(parents=True, exist_ok=True)
        partial = plugin.with_suffix(f".{os.getpid()}")
        if errors := findings_of(["clang++", "-std=c++17", "-shared", "-fPIC", "-fno-rtti", clang_headers(),
                                  PLUGIN_SOURCE, "-o", str(partial)]):
            print(f"{errors}clang-tidy runs without {PLUGIN_SOURCE}; run `deploy/install-packages lint`")
            return []
        partial.replace(plugin)
    return [f"--load={plugin}"]


def clang_tidy(paths: list[str]) -> str:
    flags = compiler_flags(json.loads((BUILD / "compile_commands.json").read_text()))
    setup = setup_of("clang-tidy", flags)
    marks = {path: PASSED / fingerprint(path, setup) for path in paths}
    scope = scope_options()
    only_these = "/(" + "|".join(path.replace(".", r"\.") for path in paths) + ")$"

    def run(unit: list[str], *options: str) -> str:
        with unit_source(unit) as source:
            return findings_of(["clang-tidy", "--quiet", f"--config-file={ROOT / '.clang-tidy'}", *options,
                                f"--header-filter={only_these}", source, "--", *flags, clang_headers(),
                                "-ferror-limit=1"])

    def check(unit: list[str]) -> str:
        findings = run(unit, *scope)
        # Sources that the build never compiles together may define the same local name.
        if len(unit) > 1 and "[clang-diagnostic-error]" in findings:
            return check(unit[:len(unit) // 2]) + check(unit[len(unit) // 2:])
        # A check may need a library's code to clear a suspicion, so only a full run reports a finding.
        if findings and scope:
            findings = run(unit)
        record_passes([] if findings else unit, marks, setup)
        return findings

    return in_parallel(check, translation_units([path for path in paths if not marks[path].exists()]))


def uses_locks(path: str) -> bool:
    content = (ROOT / path).read_bytes()
    headers = [header.read_bytes() for header in included_by(content)]
    return b"MutexLock" in content or any(b"ABSL_GUARDED_BY" in text for text in [content, *headers])


def lock_analysis(paths: list[str]) -> str:
    """Runs clang's thread-safety analysis on the sources that take a lock or include a guarded field."""
    flags = compiler_flags(json.loads((BUILD / "compile_commands.json").read_text()))
    flags.remove("-w")
    flags += ["-fsyntax-only", "-Wno-everything", "-Werror=thread-safety", "-Werror=thread-safety-beta"]
    setup = setup_of("clang++", flags)
    marks = {path: PASSED / fingerprint(path, setup) for path in paths if uses_locks(path)}

    def check(unit: list[str]) -> str:
        with unit_source(unit) as source:
            findings = findings_of(["clang++", source, *flags])
        # Any other error may come from two sources that define the same local name.
        if findings and len(unit) > 1 and "-Wthread-safety" not in findings:
            return check(unit[:len(unit) // 2]) + check(unit[len(unit) // 2:])
        record_passes([] if findings else unit, marks, setup)
        return findings

    return in_parallel(check, translation_units([path for path in marks if not marks[path].exists()]))


def flake8(paths: list[str]) -> str:
    return findings_of(["flake8", *paths])


def mypy(paths: list[str]) -> str:
    # Modules in different folders may share a name, and every script without a suffix is the module __main__.
    groups: dict[str, list[str]] = {}
    for path in paths:
        if not is_test(path):
            groups.setdefault(os.path.dirname(path) if path.endswith(".py") else path, []).append(path)

    def check(group: list[str]) -> str:
        return findings_of(["mypy", "--disallow-untyped-defs", "--ignore-missing-imports", "--no-namespace-packages",
                            "--follow-imports=silent", f"--cache-dir={BUILD / 'mypy'}", *group])

    return in_parallel(check, list(groups.values()))


def shellcheck(paths: list[str]) -> str:
    return findings_of(["shellcheck", "--external-sources", *paths])


LINTERS = [("c++", clang_tidy), ("python", flake8), ("python", mypy), ("shell", shellcheck)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("paths", nargs="*", metavar="PATH", help="check only these files")
    chosen = [os.path.relpath(path, ROOT) for path in parser.parse_args().paths]
    languages = {path: language_of(path) for path in chosen or new_paths()}
    passed = failed = 0
    runs = [(linter, [path for path in languages if languages[path] == language]) for language, linter in LINTERS]
    unanalysed = chosen or [path for path in all_paths() if path.startswith(OUTSIDE_THE_SERVERS)]
    product = [path for path in unanalysed if path.endswith(".cc") and not path.startswith("tests/")]
    for linter, paths in [*runs, (lock_analysis, product)]:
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
