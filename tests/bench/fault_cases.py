"""The faults of tests/bench/faults. Each is a generator: it prepares the store, yields, and then runs its fault.

The fault must last until `wait` returns, and the generator then ends it.
"""

import contextlib
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import harness_path  # noqa: F401
from cluster import BIN
from fault_load import Lane
from fault_stores import NODES, VICTIM, Ringleader, Store
from network import CLIENTS_ADDRESS
from sick_cluster import GATEWAYS, frozen

Wait = Callable[[], None]
FLAP_PERIOD_SECONDS, FLAPS = 20, 5
LOOKUP_SECONDS = 3


def large_packets(store: Store, wait: Wait) -> Iterator[None]:
    store.value_bytes = 4000
    yield
    store.network.cut(VICTIM, NODES, is_large_only=True)
    wait()


def gateway_link(store: Ringleader, wait: Wait) -> Iterator[None]:
    yield
    store.network.cut(VICTIM, GATEWAYS[:1])
    wait()


def node_link(store: Store, wait: Wait) -> Iterator[None]:
    if isinstance(store, Ringleader):
        store.more_lanes.append(Lane("transaction", "", store.transact_and_query))
    yield
    store.network.cut(VICTIM, [NODES[1]])
    wait()


def coordinator_disk(store: Ringleader, wait: Wait) -> Iterator[None]:
    disk = store.give_own_disk("coordinator-0")
    store.more_lanes.append(Lane("new table", "", store.use_new_table, every=2))
    yield
    with frozen(disk):
        time.sleep(5)
        store.cluster.ringctl("partition", "split", "1", check=False)
        wait()


def log_pipe(store: Store, wait: Wait) -> Iterator[None]:
    pipes = [store.give_log_pipe(name) for name in NODES]
    yield
    for pipe in pipes:
        pipe.fill()
    store.move_leadership()
    wait()
    for pipe in pipes:
        pipe.drain()


def delay(store: Store, wait: Wait) -> Iterator[None]:
    yield
    store.network.delay_both_ways(VICTIM, 100)
    wait()


def loss(store: Store, wait: Wait) -> Iterator[None]:
    yield
    store.network.lose([VICTIM], 0.1)
    wait()


def pauses(store: Store, wait: Wait) -> Iterator[None]:
    yield
    waiting = threading.Thread(target=wait)
    waiting.start()
    while waiting.is_alive():
        store.processes[VICTIM].send_signal(signal.SIGSTOP)
        time.sleep(0.2)
        store.processes[VICTIM].send_signal(signal.SIGCONT)
        time.sleep(0.8)


def metadata_link(store: Ringleader, wait: Wait) -> Iterator[None]:
    store.more_lanes.append(Lane("new table", "", store.use_new_table, every=2))
    yield
    store.network.cut(VICTIM, [store.cluster.metadata_leader()])
    wait()


def flaps(store: Store, wait: Wait) -> Iterator[None]:
    yield
    began, waiting = time.monotonic(), threading.Thread(target=wait)
    waiting.start()
    for number in range(FLAPS):
        time.sleep(max(0, began + number * FLAP_PERIOD_SECONDS - time.monotonic()))
        store.network.cut(VICTIM, store.processes)
        time.sleep(3)
        store.network.heal()
    waiting.join()


class NameServer:
    """Answers DNS queries for the names of the namespaces, after a delay that can change."""

    def __init__(self, addresses: dict[str, str]) -> None:
        self.addresses, self.delay_seconds = addresses, 0.0
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((CLIENTS_ADDRESS, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            query, peer = self.socket.recvfrom(512)
            question = query[12:query.index(0, 12) + 5]
            address = self.addresses.get(question[1:1 + question[0]].decode())
            has_record = address is not None and question.endswith(b"\0\1\0\1")
            header = query[:2] + b"\x81\x80\0\1\0" + bytes([has_record]) + bytes(4)
            record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4" + socket.inet_aton(address) if address and has_record else b""
            timer = threading.Timer(self.delay_seconds, self.socket.sendto, [header + question + record, peer])
            timer.daemon = True
            timer.start()


def slow_names(store: Ringleader, wait: Wait) -> Iterator[None]:
    cluster, names = store.cluster, NameServer(store.network.addresses)
    configuration = Path(cluster.directory, "resolv.conf")
    configuration.write_text(f"nameserver {CLIENTS_ADDRESS}\n")
    for name in [*cluster.commands, *GATEWAYS]:
        cluster.wrappers[name] = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"',
                                  str(configuration)]
    for name, address in cluster.node_addresses.items():
        cluster.commands[name] += ["--advertise", f"{name}.test:{address.split(':')[1]}"]
    yield
    names.delay_seconds = LOOKUP_SECONDS
    cluster.terminate(VICTIM)
    cluster.start(VICTIM)
    wait()


def vanishes(store: Store, wait: Wait) -> Iterator[None]:
    yield
    store.network.cut(VICTIM, store.processes)
    wait()


def node_disk(store: Store, wait: Wait) -> Iterator[None]:
    disk = store.give_own_disk(VICTIM)
    yield
    with frozen(disk):
        wait()


def overload(store: Ringleader, wait: Wait) -> Iterator[None]:
    yield
    with subprocess.Popen([f"{BIN}/ring-bench", "--endpoints", store.cluster.coordinators, "--mix", "put=100",
                           "--outstanding", "4096", "--keys", "100000", "--seconds", "86400"],
                          stdout=subprocess.DEVNULL) as load, contextlib.ExitStack() as stack:
        stack.callback(load.kill)
        wait()
        assert load.poll() is None, "ring-bench has ended"


@dataclass
class Case:
    title: str
    run: Callable[[Any, Wait], Iterator[None]]
    has_etcd: bool = True
    seconds: int = 30


CASES = {
    "large-packets": Case("A node's large packets to its peers are dropped", large_packets),
    "gateway-link": Case("The link between a gateway and a node is cut", gateway_link, has_etcd=False),
    "node-link": Case("The link between two nodes is cut", node_link),
    "coordinator-disk": Case("A coordinator's disk hangs, and a partition splits", coordinator_disk, has_etcd=False),
    "log-pipe": Case("The log pipes are full, and a leadership moves", log_pipe),
    "delay": Case("A node has 100 ms of delay each way", delay, seconds=45),
    "loss": Case("A node loses 10% of its packets", loss, seconds=45),
    "pauses": Case("A node pauses for 200 ms in every second", pauses, seconds=45),
    "metadata-link": Case("A node is cut off from the metadata leader", metadata_link, has_etcd=False),
    "flaps": Case("A node's link is down for 3 s in every 20 s", flaps, seconds=FLAPS * FLAP_PERIOD_SECONDS),
    "slow-names": Case("Name lookups take 3 s, and a node restarts", slow_names, has_etcd=False, seconds=45),
    "vanishes": Case("A node vanishes", vanishes),
    "node-disk": Case("A node's disk hangs", node_disk),
    "overload": Case("No fault, but an even overload", overload, has_etcd=False, seconds=600),
}
