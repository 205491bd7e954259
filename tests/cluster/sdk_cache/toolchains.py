"""Installs the toolchains of the Go and Java plug-ins, and builds their drivers into the build folder."""

import contextlib
import fcntl
import functools
import hashlib
import json
import os
import platform
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cluster import BIN, ROOT

GO_VERSION = "1.26.8"
GO_IMPORT = "ringleader.invalid/ringleader.git/client/go"
ARCHITECTURE = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
JDK = Path(f"/usr/lib/jvm/java-17-openjdk-{ARCHITECTURE}")
# These options make a short-lived program start with less processor time.
JAVA_OPTIONS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
LIST_LIBRARIES = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath"
DRIVER_SOURCES = Path(__file__).resolve().parent / "drivers"
OUTPUT = Path(BIN).parent / "sdk-cache-drivers"


def run(*words: Any, folder: Path | str = ROOT, **variables: str) -> str:
    ended = subprocess.run(words, cwd=folder, env={**os.environ, **variables}, capture_output=True, text=True,
                           timeout=1400)
    assert ended.returncode == 0, f"{words}:\n{ended.stdout}{ended.stderr}"
    return ended.stdout


@contextlib.contextmanager
def locked(name: str) -> Iterator[None]:
    OUTPUT.mkdir(exist_ok=True)
    with open(OUTPUT / f"{name}.lock", "w") as guard:
        fcntl.flock(guard, fcntl.LOCK_EX)
        yield


@functools.cache
def go_root() -> Path:
    """Returns a Go that the SDK accepts. Debian's is too old for that, but it can download a newer one."""
    root = OUTPUT / f"go{GO_VERSION}"
    with locked("go"), tempfile.TemporaryDirectory(dir=OUTPUT) as scratch:
        if not root.exists():
            module = f"golang.org/toolchain@v0.0.1-go{GO_VERSION}.linux-{ARCHITECTURE}"
            Path(scratch, "go.mod").write_text("module download\n")
            found = json.loads(run("/usr/bin/go", "mod", "download", "-json", module, folder=scratch, GOROOT=""))
            copy = shutil.copytree(found["Dir"], Path(scratch, "go"))
            run("chmod", "-R", "u+w", copy)
            run("chmod", "-R", "+x", copy / "bin", copy / "pkg/tool")
            for hidden in copy.rglob("_go.mod"):
                hidden.rename(hidden.with_name("go.mod"))
            copy.rename(root)
    return root


def go(*words: Any, folder: Path | str, **variables: str) -> str:
    root = go_root()
    return run(root / "bin/go", *words, folder=folder, **{
        "GOROOT": str(root), "PATH": f"{root}/bin:{os.environ['PATH']}", "GOTOOLCHAIN": "local", "GOWORK": "off",
        "GOFLAGS": "-buildvcs=false", "CGO_ENABLED": "1" if "-race" in words else "0", **variables})


def maven(*words: Any, folder: Path | str) -> str:
    return run("/usr/bin/mvn", "--batch-mode", "--quiet", *words, folder=folder, JAVA_HOME=str(JDK),
               MAVEN_OPTS=" ".join([os.environ.get("MAVEN_OPTS", ""), *JAVA_OPTIONS]))


@functools.cache
def go_driver(*flags: str) -> Path:
    program = OUTPUT / "".join(("go-driver", *flags))
    go_root()
    with locked("go"):
        go("build", *flags, "-o", program, folder=DRIVER_SOURCES / "go")
    return program


def digest_of(paths: list[Path]) -> str:
    return hashlib.sha256(b"".join(path.read_bytes() for path in sorted(paths))).hexdigest()[:8]


def java_libraries(pom: Path = DRIVER_SOURCES / "java/pom.xml") -> str:
    """Downloads the libraries that the file names, and returns their class path."""
    listed = OUTPUT / f"java-libraries-{digest_of([pom])}"
    with locked("java"):
        if not listed.exists() or not all(map(os.path.exists, listed.read_text().split(":"))):
            maven(LIST_LIBRARIES, f"-Dmdep.outputFile={listed}", folder=pom.parent)
    return listed.read_text()


@functools.cache
def java_driver() -> str:
    """Returns the driver's class path."""
    sources = [*Path(ROOT, "client/java/src").rglob("*.java"), *DRIVER_SOURCES.glob("java/*.java")]
    libraries, jar = java_libraries(), OUTPUT / f"java-driver-{digest_of(sources)}.jar"
    with locked("java"), tempfile.TemporaryDirectory(dir=OUTPUT) as scratch:
        if not jar.exists():
            run(JDK / "bin/javac", *(f"-J{option}" for option in JAVA_OPTIONS), "-Xlint:all,-path", "-Werror",
                "-proc:none", "-cp", libraries, "-d", f"{scratch}/classes", *sources)
            os.rename(shutil.make_archive(f"{scratch}/driver", "zip", f"{scratch}/classes"), jar)
    return f"{jar}:{libraries}"


def java(class_path: str) -> list[Any]:
    return [JDK / "bin/java", *JAVA_OPTIONS, "-cp", class_path]
