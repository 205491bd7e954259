#!/usr/bin/env python3
"""Unpacks Debian's libraries for another processor into a folder, against which the cross compiler builds.

They are not installed, because some conflict with the machine's own, such as libsimdjson-dev. This needs no root.
Usage: deploy/packaging/sysroot.py ARCHITECTURE FOLDER
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

INSTALL_PACKAGES = Path(__file__).resolve().parents[1] / "install-packages"
DATABASE = "var/lib/dpkg"


def download(architecture: str, packages: list[str], folder: Path) -> list[Path]:
    """Uses the machine's sources and keys, but not its lists of available and installed packages."""
    for name in ("lists/partial", "archives/partial"):
        (folder / name).mkdir(parents=True)
    # The machine's hooks would act on the machine.
    (folder / "apt.conf").write_text("#clear APT::Update;\n#clear APT::Architectures;\n#clear DPkg;\n")
    options = {"APT::Architecture": architecture, "APT::Architectures::": architecture, "Dir::State": folder,
               "Dir::State::status": os.devnull, "Dir::Cache": folder, "Debug::NoLocking": 1,
               "APT::Sandbox::User": "root"}
    apt = ["apt-get", "-qq", "-c", str(folder / "apt.conf"), *(f"-o{name}={value}" for name, value in options.items())]
    # A source other than Debian's may fail. If Debian's does, the next command names the missing packages.
    subprocess.run([*apt, "update"], check=False)
    subprocess.run([*apt, "install", "--download-only", "--no-install-recommends", *packages], check=True)
    return sorted(folder.glob("archives/*.deb"))


def unpack(package: Path, root: Path) -> None:
    """Also records the package, so that `dpkg-query --admindir` finds its version and its files."""
    files = subprocess.check_output(["dpkg-deb", "--vextract", package, root], text=True)
    fields = subprocess.check_output(["dpkg-deb", "--field", package, "Package", "Version", "Source", "Architecture",
                                      "Maintainer", "Description"], text=True)
    listed = "".join(f"{name[1:].rstrip('/')}\n" for name in files.splitlines() if name != "./")
    (root / DATABASE / "info" / f"{package.name.partition('_')[0]}.list").write_text(listed)
    with open(root / DATABASE / "status", "a") as status:
        status.write(f"{fields}Status: install ok installed\n\n")


def make(architecture: str, root: Path) -> None:
    wanted = subprocess.check_output([INSTALL_PACKAGES, "--print", "libraries"], text=True)
    stamp = root / "PACKAGES"
    if stamp.exists() and stamp.read_text() == wanted:
        return
    print(f"sysroot: downloading Debian's libraries for {architecture} into {root}", file=sys.stderr)
    shutil.rmtree(root, ignore_errors=True)
    (root / DATABASE / "info").mkdir(parents=True)
    # Packages rely on /lib being the same folder as /usr/lib.
    (root / "usr/lib").mkdir(parents=True)
    for package in download(architecture, [*wanted.split(), "libc6-dev", "libstdc++6"], root / "apt"):
        unpack(package, root)
    shutil.rmtree(root / "apt")
    if (root / "lib").exists():
        shutil.copytree(root / "lib", root / "usr/lib", symlinks=True, dirs_exist_ok=True)
        shutil.rmtree(root / "lib")
    (root / "lib").symlink_to("usr/lib")
    for link in list(filter(Path.is_symlink, root.rglob("*"))):
        if (target := link.readlink()).is_absolute():
            link.unlink()
            link.symlink_to(os.path.relpath(root / target.relative_to("/"), link.parent))
    stamp.write_text(wanted)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    try:
        make(sys.argv[1], Path(sys.argv[2]).resolve())
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"sysroot: {error}")
