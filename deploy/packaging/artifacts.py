"""Writes each part of a release. Every function gets empty folders of its own."""

import gzip
import platform
import re
import shutil
import subprocess
import tarfile
from dataclasses import dataclass
from pathlib import Path

from bundle import MODULES, PROGRAMS, ROOT, Bundle, output_of

MACHINE = platform.machine()
NODE_MACHINES = {"x86_64": "x64", "aarch64": "arm64"}
DEBIAN_PYTHON = "/usr/bin/python3"
WRAPPED_PROGRAMS = ("ringleader", "ringctl")


@dataclass
class Release:
    bundle: Bundle
    stage: Path
    output: Path
    is_fast: bool

    @property
    def name(self) -> str:
        return f"ringleader-{self.bundle.version}"

    @property
    def compression(self) -> int:
        return 1 if self.is_fast else 9

    def copy_sources(self, source: str, target: str = "") -> None:
        shutil.copytree(ROOT / source, self.stage / target, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("__pycache__", "node_modules", "target", "build", "*.egg-info"))

    def write_tar(self, file_name: str, top_folder: str) -> None:
        def for_any_user(entry: tarfile.TarInfo) -> tarfile.TarInfo:
            entry.uid = entry.gid = 0
            entry.uname = entry.gname = "root"
            entry.mode = 0o755 if entry.mode & 0o100 else 0o644
            entry.mtime = int(entry.mtime)
            return entry

        with tarfile.open(self.output / file_name, "w:gz", compresslevel=self.compression) as tar:
            tar.add(self.stage, top_folder, filter=for_any_user)


def copy_with_linked_files(page: Path, stage: Path) -> None:
    """The manual links to files outside docs/, such as design pages and alert rules."""
    copy = stage / page.relative_to(ROOT)
    if copy.exists() or page.is_dir():
        return
    copy.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(page, copy)
    if page.suffix == ".md":
        for link in re.findall(r"\]\(([\w./-]+)[)#]", page.read_text(encoding="utf-8")):
            copy_with_linked_files((page.parent / link).resolve(), stage)


def copy_contracts(stage: Path) -> None:
    """Copies all .proto files, because those that the manual links to import others."""
    for contract in (ROOT / "proto").rglob("*.proto"):
        copy_with_linked_files(contract, stage)


def archive(release: Release) -> None:
    name = f"{release.name}-linux-{release.bundle.machine}"
    release.bundle.copy(release.stage, PROGRAMS, list(MODULES.values()))
    for page in (ROOT / "README.md", *(ROOT / "docs").rglob("*.md")):
        copy_with_linked_files(page, release.stage)
    copy_contracts(release.stage)
    release.write_tar(f"{name}.tar.gz", name)
    shutil.copy(release.stage / "NOTICES.txt", release.output / f"{name}-NOTICES.txt")


def npm(release: Release) -> None:
    release.copy_sources("client/javascript")
    system = f"linux-{NODE_MACHINES.get(release.bundle.machine, release.bundle.machine)}"
    release.bundle.copy(release.stage / system, WRAPPED_PROGRAMS, [MODULES["node"]])
    release.write_tar(f"{release.name}-npm-{system}.tgz", "package")


def wheel(release: Release) -> None:
    release.copy_sources("client/python")
    # This wheel has no programs, and installs on any system. Its folder keeps it out of `pip install dist/*.whl`.
    build_wheel(release, "any", release.output / "portable")
    machine = release.bundle.machine
    release.bundle.copy(release.stage / f"ringleader/linux-{machine}", WRAPPED_PROGRAMS, [MODULES["python"]])
    build_wheel(release, f"manylinux_{release.bundle.glibc.replace('.', '_')}_{machine}", release.output)


def build_wheel(release: Release, platform_tag: str, folder: Path) -> None:
    """Uses the backend of pyproject.toml from Debian's packages, and so downloads nothing."""
    compression = "stored" if release.is_fast else "deflated"
    (release.stage / "setup.cfg").write_text(f"[bdist_wheel]\nplat_name={platform_tag}\ncompression={compression}\n")
    output_of(DEBIAN_PYTHON, "-m", "pip", "wheel", "--quiet", "--no-build-isolation", "--no-index", "--no-deps",
              "--no-cache-dir", "--wheel-dir", folder, release.stage)


def go(release: Release) -> None:
    release.copy_sources("client/go")
    release.write_tar(f"{release.name}-go.tar.gz", "ringleader-go")


def java(release: Release) -> None:
    release.copy_sources("client/java")
    pom = release.stage / "pom.xml"
    pom.write_text(pom.read_text().replace("0-SNAPSHOT", release.bundle.version))
    subprocess.run(["mvn", "--batch-mode", "--quiet", "--file", pom, "package"], check=True)
    name = f"ringleader-cache-{release.bundle.version}"
    shutil.copy(release.stage / f"target/{name}.jar", release.output)
    shutil.copy(pom, release.output / f"{name}.pom")


def debian(release: Release) -> None:
    output_of(ROOT / "deploy/build-packages", "--built", release.bundle.build, "--release", "--output", release.output,
              *(["--fast"] if release.is_fast else []))


def image(release: Release) -> None:
    release.copy_sources("deploy/docker", "deploy/docker")
    shutil.copy(ROOT / "deploy/print-root-env", release.stage / "deploy")
    release.bundle.copy_programs(release.stage / "build/bin", PROGRAMS)
    general, local = (f"{name}:{release.bundle.version}" for name in ("ringleader", "ringleader-local"))
    folder = release.stage / "deploy/docker"
    build = ("docker", "build", "--quiet", "--network", "host")
    output_of(*build, "--tag", general, "--file", folder / "Dockerfile", "--target", "prebuilt", release.stage)
    output_of(*build, "--tag", local, "--file", folder / "local.Dockerfile", "--build-arg", f"BASE={general}", folder)
    output_of("docker", "save", "--output", release.stage / "images.tar", general, local)
    target = release.output / f"{release.name}-images-{MACHINE}.tar.gz"
    with open(release.stage / "images.tar", "rb") as saved, gzip.open(target, "wb", release.compression) as packed:
        shutil.copyfileobj(saved, packed)


def chart(release: Release) -> None:
    release.copy_sources("deploy/helm/ringleader")
    manifest = release.stage / "Chart.yaml"
    manifest.write_text(re.sub(r"(?m)^(version|appVersion): .*", rf"\1: {release.bundle.version}",
                               manifest.read_text()))
    release.write_tar(f"{release.name}-chart.tgz", "ringleader")


PARTS = {part.__name__: part for part in (archive, npm, wheel, go, java, debian, image, chart)}
