"""A cluster with two gateways and a network namespace for each site, and the faults of its machines. Needs root."""

import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cluster import BIN, await_true
from gateway_process import await_readiness
from layouts import NODES_BY_LAYOUT, SiteNetwork
from name_server import NameServer, with_resolver
from network import NetworkCluster
from small_disk import LoopDisk

PARTITIONS = 8
GATEWAYS = ("gateway-0", "gateway-1")
DYNAMODB_PORT, REDIS_PORT = 8000, 6379
DISK_MEGABYTES = 4096


class LogPipe:
    """A named pipe that takes the standard error of processes."""

    def __init__(self, path: str) -> None:
        os.mkfifo(path)
        self.path, self.descriptor = path, os.open(path, os.O_RDWR | os.O_NONBLOCK)

    def launcher(self) -> list[str]:
        return ["sh", "-c", 'exec "$@" 2>"$0"', self.path]

    def fill(self) -> None:
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(self.descriptor, b"\n")

    def drain(self) -> bytes:
        text = b""
        with contextlib.suppress(BlockingIOError):
            while True:
                text += os.read(self.descriptor, 1 << 16)
        return text


@contextlib.contextmanager
def frozen(mount_point: str) -> Iterator[None]:
    """Hangs every write to a file system. It refuses a directory, because that would freeze the machine's disk."""
    assert os.path.ismount(mount_point), f"{mount_point} has no disk of its own"
    subprocess.run(["fsfreeze", "--freeze", mount_point], check=True)
    try:
        yield
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", mount_point], check=True)


class SickCluster(NetworkCluster):
    """Call enter_clients_namespace() first. The gateways take their map from coordinator-0."""

    network: SiteNetwork

    def __init__(self, secure: bool = False, layout: str = "hosts") -> None:
        super().__init__(nodes=NODES_BY_LAYOUT[layout], coordinators=3, partitions=PARTITIONS, secure=secure,
                         network=SiteNetwork(layout))
        self.wrappers: dict[str, list[str]] = {}
        if layout == "zones":
            for name in self.node_addresses:
                self.commands[name] += ["--zone", self.network.site_of(name)]

    def use_names(self) -> NameServer:
        """Makes the nodes advertise names such as node-0.test. The processes must not have started."""
        for name in [*self.commands, *GATEWAYS]:
            self.wrappers[name] = with_resolver(Path(self.directory, "resolv.conf"))
        for name, address in self.node_addresses.items():
            self.commands[name] += ["--advertise", f"{name}.test:{address.split(':')[1]}"]
        return NameServer(self.network.addresses)

    def create_secrets(self) -> None:
        hosts = ",".join(self.network.add(name) for name in (*GATEWAYS, "coordinator-0"))
        subprocess.run([f"{BIN}/ringctl", "security", "init", self.secrets, "--hosts", hosts], check=True,
                       capture_output=True)

    def launcher(self, name: str) -> list[str]:
        return [*self.network.enter(name), *self.wrappers.get(name, [])]

    def give_own_disk(self, name: str) -> str:
        """Returns the mount point. The process must not have started."""
        return str(self.beneath.enter_context(LoopDisk(f"{self.directory}/{name}", DISK_MEGABYTES)).path)

    def give_log_pipe(self, name: str) -> LogPipe:
        pipe = LogPipe(f"{self.directory}/{name}.pipe")
        self.beneath.callback(os.close, pipe.descriptor)
        self.wrappers[name] = pipe.launcher()
        return pipe

    def __enter__(self) -> "SickCluster":
        with contextlib.ExitStack() as undo:
            super().__enter__()
            undo.push(self)
            for name in GATEWAYS:
                self.start_gateway(name)
            self.await_even_leaders()
            undo.pop_all()
        return self

    def start_gateway(self, name: str) -> None:
        host = self.network.add(name)
        self.commands[name] = [
            f"{BIN}/ring-gateway", "--coordinators", self.coordinators, "--name", name, "--gateway-threads", "1",
            "--listen", self.new_address(name), "--admin-listen", self.admin_address(name),
            "--dynamodb-listen", f"{host}:{DYNAMODB_PORT}", "--redis-listen", f"{host}:{REDIS_PORT}",
            *(["--secrets", f"{self.secrets}/gateway"] if self.secure else ["--insecure"])]
        self.start(name)
        await_readiness(self, name, 200, "")

    def await_even_leaders(self) -> None:
        share = PARTITIONS // len(self.node_addresses)
        await_true(240, lambda: min(self.leaders_by_node().values()) >= share and self.is_settled(),
                   self.leaders_by_node)

    def findings(self) -> str:
        """Returns the alarms and the warnings."""
        status: dict[str, Any] = self.status()
        return " ".join([*status.get("alarms", []), *status.get("warnings", [])])

    def transfer_one_leadership(self) -> None:
        row = self.partitions()[0]
        self.ringctl("partition", "transfer", row["partition"], "--to", str(int(row["leader"]) % 3 + 1), check=False)
