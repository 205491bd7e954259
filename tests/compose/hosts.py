"""Empty hosts for docs/operations/three-hosts.md, each with its own network, mounts, name, engine and checkout.

Usage: python3 tests/compose/hosts.py [COUNT]  As root, this keeps COUNT hosts (by default 3) until standard input ends
or it is interrupted, so that the page can be followed by hand. It prints a command for each, which runs a shell there.
"""

import contextlib
import json
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import harness_path  # noqa: F401
from compose_cluster import ENGINE_FOLDER, ComposeCluster, await_that, documented, enter_namespace
from docker_engine import Engine, output

PAGE = "docs/operations/three-hosts.md"
OPERATOR = "1234:1234"


def build_program_layers() -> None:
    """Builds the layers of the programs once for all hosts."""
    with Engine(ENGINE_FOLDER) as engine, ComposeCluster(engine) as cluster:
        cluster.copy_programs()
        engine.build("-f", "deploy/docker/Dockerfile", "--target", "prebuilt", "--build-arg",
                     "RING_IMAGE_TARGET=prebuilt", "-t", "ringleader:layers", ".", folder=cluster.checkout)


@contextlib.contextmanager
def network() -> Iterator[str]:
    """Creates the switch, at which the caller has the address 10.0.0.100. Yields the hosts' shared folder."""
    output("sh", "-ec", "ip link add switch address 02:00:00:00:00:01 type bridge;"
           "ip address add 10.0.0.100/24 dev switch; ip link set switch up")
    try:
        with tempfile.TemporaryDirectory() as share:
            output("chown", OPERATOR, share)
            yield share
    finally:
        output("ip", "link", "delete", "switch")


class Host(contextlib.ExitStack):
    """The host dbNUMBER at 10.0.0.NUMBER, with `share` at /mnt/backups. Closing it destroys it."""

    def __init__(self, number: int, share: str) -> None:
        super().__init__()
        self.number, self.share, self.address = number, share, f"10.0.0.{number}"
        holder = self.enter_context(subprocess.Popen(["unshare", "--net", "--mount", "--uts", "sh", "-c",
                                                      "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert holder.stdout is not None and holder.stdout.readline()
        self.enter = ("nsenter", f"--target={holder.pid}", "--net", "--mount", "--uts")
        output("sh", "-ec", f"ip link add host{number} type veth peer name eth0 netns {holder.pid};"
               f"ip link set host{number} master switch up")
        self.callback(output, "ip", "link", "delete", f"host{number}")
        self.as_root(f"ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up;"
                     f"hostname db{number}; mount -t tmpfs tmpfs /mnt; mkdir /mnt/backups; mount --make-rshared /")
        self.mount_share()
        # The engines share the files of the cached layers, because they have no network to install packages.
        folder = self.enter_context(tempfile.TemporaryDirectory(dir=ENGINE_FOLDER))
        output("sh", "-ec", f"mkdir {folder}/engine; cd {ENGINE_FOLDER}/engine; cp -al overlay2 {folder}/engine;"
               f"cp -a image {folder}/engine")
        self.engine = self.enter_context(Engine(folder, has_bridge=True, launcher=self.enter))
        self.cluster = ComposeCluster(self.engine)
        self.callback(shutil.rmtree, self.cluster.checkout)
        self.cluster.use_default_ports()
        self.cluster.copy_programs()
        self.folder = self.cluster.checkout / "deploy/hosts"

    def as_root(self, script: str) -> str:
        return str(output(*self.enter, "sh", "-ec", script))

    def mount_share(self) -> None:
        self.as_root(f"mount --bind {self.share} /mnt/backups; mount --make-private /mnt/backups;"
                     "mount --make-shared /mnt/backups")

    def plug(self, is_connected: bool) -> None:
        """Without its switch, the host drops all packets and closes no connection."""
        output("ip", "link", "set", f"host{self.number}", *(("master", "switch") if is_connected else ("nomaster",)))

    def shell(self, script: str) -> str:
        return self.cluster.shell("cd deploy/hosts\n" + script.replace("run --rm", "run --rm -T"))

    def follow(self, text: str) -> str:
        return self.shell(documented(PAGE, text))

    def get(self, url: str, *options: str) -> str:
        return self.cluster.run(*self.enter, "curl", "-sG", "--noproxy", "*", url, *options, check=False).stdout

    def await_labels(self, query: str, label: str, values: list[str]) -> None:
        """Waits until a query of this host's Prometheus has one series for each value."""
        def state() -> object:
            answer = self.get("http://127.0.0.1:9090/api/v1/query", "--data-urlencode", f"query={query}")
            rows = json.loads(answer)["data"]["result"] if answer.startswith("{") else None
            return rows is not None and sorted(row["metric"].get(label, "") for row in rows) == sorted(values) or rows

        await_that(f"{query} shows {values}", state)

    def write_login(self) -> Path:
        """Returns a script that runs Bash, with the given arguments, in this host's checkout."""
        names = ("PATH", "DOCKER_HOST", "DOCKER_CONFIG", "DOCKER_BUILDKIT", "RING_IMAGE_TARGET", "COMPOSE_HTTP_TIMEOUT",
                 "AWS_EC2_METADATA_DISABLED")
        words = [*self.enter, "env", "-i", "-C", str(self.cluster.checkout), f"HOME={self.engine.run}",
                 *(f"{name}={self.cluster.environment[name]}" for name in names), "bash"]
        login = Path(self.engine.run, "login")
        login.write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
        login.chmod(0o755)
        return login


def main(count: str = "3") -> None:
    enter_namespace()
    build_program_layers()
    with network() as share, contextlib.ExitStack() as stack, contextlib.suppress(KeyboardInterrupt):
        for number in range(1, int(count) + 1):
            host = stack.enter_context(Host(number, share))
            print(f"db{number} at {host.address}, checkout {host.cluster.checkout}: {host.write_login()}", flush=True)
        print("ready", flush=True)
        sys.stdin.read()


if __name__ == "__main__":
    main(*sys.argv[1:])
