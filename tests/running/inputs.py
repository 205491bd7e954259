"""Decides which files a command depends on, and hashes them.

Every file that git does not ignore is an input of every command, with three exceptions:

- The source of a C++ unit test is an input only of the unit test programs.
- A Python test module is an input only if the command reaches it: the command names it, or a reached file does.
- The manual is an input only if a reached file names a page or its folder.

A command of a suite that reads the whole tree has no exceptions.
"""

import hashlib
import re
import subprocess
from pathlib import Path

SCRIPT_SUFFIXES = ("", ".py", ".sh", ".js", ".mjs")
MODULE_NAME = re.compile(r"^\s*(?:from|import) (\w+)|\b(\w+_test)\b", re.M)
SCRIPT_PATH = re.compile(r"[\w./-]+")
NAMES_MANUAL = re.compile(r"""\.md["']|["'/]docs["'/]""")
# An editor writes a new file and then renames it, which also changes its status after its content.
RENAME_SECONDS_MAX = 1


def is_manual(path: str) -> bool:
    return path.endswith(".md") or path.startswith("docs/")


def tracked_files(root: Path) -> list[str]:
    """Returns nothing outside a git checkout."""
    try:
        listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", "-z"], cwd=root, check=True,
                                capture_output=True, text=True).stdout
    except (OSError, subprocess.CalledProcessError):
        return []
    return sorted({path for path in listed.split("\0") if (root / path).is_file()})


def touch_backdated_files(root: Path, since: float) -> list[str]:
    """Gives the current time to the files that were replaced after `since` by older ones, and returns their paths.

    `mv` and `cp -p` keep a file's modification time, so Make and Ninja would keep the objects of its former content.
    """
    backdated = []
    for path in tracked_files(root):
        status = (root / path).stat()
        if status.st_ctime > max(since, status.st_mtime + RENAME_SECONDS_MAX):
            (root / path).touch()
            backdated.append(path)
    return backdated


class Inputs:
    """The state of the checkout's files at the time of its construction. Thread-safe."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.stamps: dict[str, tuple[int, int] | None] = {}
        self.digests: dict[str, bytes] = {}
        self.scripts: dict[str, str] = {}
        for path in tracked_files(root):
            self.stamps[path] = self.stamp_of(path)
            content = (root / path).read_bytes()
            is_executable = (root / path).stat().st_mode & 0o100
            self.digests[path] = hashlib.sha256(f"{path}\0{is_executable}\0".encode() + content).digest()
            if path.startswith("tests/") and Path(path).suffix in SCRIPT_SUFFIXES:
                self.scripts[path] = content.decode(errors="replace")
        self.named = {path: self.named_in(text) for path, text in self.scripts.items()}

    def stamp_of(self, path: str) -> tuple[int, int] | None:
        try:
            status = (self.root / path).stat()
        except FileNotFoundError:
            return None
        return status.st_ctime_ns, status.st_size

    def named_in(self, text: str) -> set[str]:
        """Returns the scripts of the tests that a text imports, or names by their file names."""
        modules = {imported or test for imported, test in MODULE_NAME.findall(text)}
        names = {f"{module}.py" for module in modules}
        # The import of a package reaches all its modules.
        packages = tuple(path.removesuffix("__init__.py") for path in self.scripts
                         if path.endswith("/__init__.py") and path.split("/")[-2] in modules)
        paths = set(SCRIPT_PATH.findall(text))
        # A name without a suffix, such as "run", is also an ordinary word, so only its whole path counts.
        names |= {path.rsplit("/", 1)[-1] for path in paths if "." in path}
        return {path for path in self.scripts
                if path in paths or path.rsplit("/", 1)[-1] in names or path.startswith(packages)}

    def reached_by(self, words: list[str]) -> set[str]:
        reached: set[str] = set()
        waiting = self.named_in(" ".join(words))
        # Without a module, a script such as tests/cluster/console/run may use any file of its folder.
        if not any(path.endswith("_test.py") for path in waiting):
            folders = {str(Path(path).parent) for path in waiting}
            waiting |= {path for path in self.scripts if any(path.startswith(f"{each}/") for each in folders)}
        while waiting:
            path = waiting.pop()
            reached.add(path)
            waiting |= self.named[path] - reached
        return reached

    def of(self, words: list[str], reads_whole_tree: bool) -> list[str]:
        reached = self.reached_by(words)
        reads_manual = any(NAMES_MANUAL.search(self.scripts[path]) for path in reached)
        is_unit_test = any("/bin/tests/" in word for word in words)

        def is_input(path: str) -> bool:
            if path.startswith("tests/") and path.endswith("_test.cc"):
                return is_unit_test
            if path.startswith("tests/") and path.endswith("_test.py"):
                return path in reached
            return reads_manual or not is_manual(path)
        return [path for path in self.digests if reads_whole_tree or is_input(path)]

    def digest(self, paths: list[str], setup: str) -> str:
        return hashlib.sha256(setup.encode() + b"".join(self.digests[path] for path in paths)).hexdigest()

    def are_unchanged(self, paths: list[str]) -> bool:
        return all(self.stamp_of(path) == self.stamps[path] for path in paths)
