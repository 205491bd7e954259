"""Shared parts of the scripts that run tests."""

import fcntl
import filecmp
import os
import shutil
import subprocess
import sys
import unittest


def install_packages(folder: str) -> None:
    """Installs the npm packages of the folder's lock file, unless they are there."""
    lock, installed = f"{folder}/package-lock.json", f"{folder}/node_modules/installed-lock.json"
    with open(lock) as guard:
        fcntl.flock(guard, fcntl.LOCK_EX)  # Two suites may share the folder.
        if not os.path.exists(installed) or not filecmp.cmp(lock, installed, shallow=False):
            subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=folder, check=True,
                           timeout=900)
            shutil.copy(lock, installed)


def run_modules(modules: list[str]) -> int:
    """Runs the named modules, classes or tests. Returns the exit code."""
    suite = unittest.defaultTestLoader.loadTestsFromNames(modules)
    result = unittest.TextTestRunner(stream=sys.stdout, verbosity=2).run(suite)
    # A test counts once, however many of its subtests fail.
    failed = len({getattr(test, "test_case", test).id() for test, _ in result.failures + result.errors})
    skipped = len(result.skipped)
    print(f"{max(result.testsRun - failed - skipped, 0)} passed, {failed} failed"
          + (f", {skipped} skipped" if skipped else ""))
    return 1 if failed else 0
