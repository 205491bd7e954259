"""Installs the packages that tests need from npm, PyPI and conda-forge, and makes our own."""

import fcntl
import filecmp
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from cluster import BIN, ROOT, SHARED
from running.confinement import MARKER


def install_packages(folder: str) -> None:
    """Installs the npm packages of the folder's lock file, unless they are there."""
    lock, installed = f"{folder}/package-lock.json", f"{folder}/node_modules/installed-lock.json"
    with open(lock) as guard:
        fcntl.flock(guard, fcntl.LOCK_EX)  # Two suites may share the folder.
        if not os.path.exists(installed) or not filecmp.cmp(lock, installed, shallow=False):
            subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=folder, check=True,
                           timeout=900)
            shutil.copy(lock, installed)


def install_requirements(requirements: Path) -> str:
    """Installs a list of packages from PyPI into the build folder, and returns the folder for PYTHONPATH."""
    digest = hashlib.sha256(requirements.read_bytes() + sys.version.encode()).hexdigest()[:8]
    folder = Path(BIN).parent / f"python-{requirements.stem}-{digest}"
    with open(requirements) as guard:
        fcntl.flock(guard, fcntl.LOCK_EX)
        if not (folder / "installed").exists():
            subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--upgrade", "--no-warn-conflicts",
                            "--root-user-action=ignore", "--target", folder, "-r", requirements], check=True,
                           timeout=900)
            (folder / "installed").touch()
    return str(folder)


def conda_package(package: str, *options: str) -> str:
    """Installs a package that Debian lacks from conda-forge into the build folder, and returns its prefix."""
    prefix = os.path.join(os.path.dirname(BIN), package.replace("=", "-"))
    os.makedirs(os.path.dirname(prefix), exist_ok=True)
    with open(f"{prefix}.lock", "w") as guard:
        fcntl.flock(guard, fcntl.LOCK_EX)  # A second installation would delete the files of a running program.
        if os.path.exists(f"{prefix}/installed"):
            return prefix
        if not shutil.which("micromamba"):
            raise unittest.SkipTest(f"needs micromamba, to install {package}")  # In CI, a skip counts as a failure.
        subprocess.run(["micromamba", "create", "-y", "-q", "-p", prefix, "-c", "conda-forge", *options, package],
                       check=True, timeout=900)
        open(f"{prefix}/installed", "w").close()
    return prefix


def released_files(part: str) -> Path:
    """Returns a folder with one part of deploy/release, which the modules of a run share, or RING_TEST_DIST."""
    if "RING_TEST_DIST" in os.environ:
        return Path(os.environ["RING_TEST_DIST"])
    folder = Path(os.environ.get(MARKER) or SHARED.enter_context(tempfile.TemporaryDirectory()), f"released-{part}")
    with open(f"{folder}.lock", "w") as guard:
        fcntl.flock(guard, fcntl.LOCK_EX)
        if not (folder / "SHA256SUMS").exists():
            subprocess.run([sys.executable, f"{ROOT}/deploy/release", "--built", f"{BIN}/..", "--fast", "--output",
                            folder, part], check=True, timeout=1400)
    return folder
