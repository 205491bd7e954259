"""The faults of tests/bench/faults. Each is a generator: it prepares the store, yields, and then runs its fault.

The fault must last until `wait` returns, and the generator then ends it.
"""

import contextlib
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

import harness_path  # noqa: F401
from cluster import BIN
from fault_load import Lane
from fault_stores import NODES, VICTIM, Ringleader, Store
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
    if isinstance(store, Ringleader):
        cluster, led = store.cluster, store.cluster.leaders_by_node()
        store.broken_promises += [f"{name} still leads" for name in store.victims()
                                  if name in cluster.node_addresses and led[cluster.node_id(name)]]


def loss(store: Store, wait: Wait) -> Iterator[None]:
    yield
    store.network.lose([VICTIM], 0.1)
    wait()


def pauses(store: Store, wait: Wait) -> Iterator[None]:
    yield
    waiting = threading.Thread(target=wait)
    waiting.start()
    while waiting.is_alive():
        for number, seconds in ((signal.SIGSTOP, 0.2), (signal.SIGCONT, 0.8)):
            for name in store.victims():
                store.processes[name].send_signal(number)
            time.sleep(seconds)


def metadata_link(store: Ringleader, wait: Wait) -> Iterator[None]:
    store.more_lanes.append(Lane("new table", "", store.use_new_table, every=2))
    yield
    leader = store.cluster.metadata_leader()
    store.network.cut(NODES[(int(leader[-1]) + 1) % len(NODES)], [leader])
    wait()
    store.broken_promises += [f"node {node['id']} counts as dead" for node in store.cluster.status()["nodes"]
                              if not node.get("alive")]


def drain(store: Ringleader, wait: Wait) -> Iterator[None]:
    cluster = store.cluster
    if "node-3" not in cluster.commands:
        cluster.define_node("node-3", *cluster.openness)
    yield
    store.network.cut(VICTIM, [NODES[1]])
    drained = cluster.node_id("node-3")
    cluster.ringctl("node", "drain", str(drained))
    wait()
    if drained in cluster.replicas_by_node():
        store.broken_promises.append("the drain has not ended")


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


def silent_names(store: Ringleader, wait: Wait) -> Iterator[None]:
    names = store.cluster.use_names()
    yield
    names.is_silent = True
    for name in NODES:
        store.network.cut(name, store.processes)
    time.sleep(5)
    store.network.heal()
    wait()


def slow_names(store: Ringleader, wait: Wait) -> Iterator[None]:
    cluster, names = store.cluster, store.cluster.use_names()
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
    disks = [store.give_own_disk(name) for name in store.victims()]
    yield
    with contextlib.ExitStack() as stack:
        for disk in disks:
            stack.enter_context(frozen(disk))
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
    "silent-names": Case("DNS is down, and all links are cut for 5 s", silent_names, has_etcd=False),
    "drain": Case("A node drains while a link is cut", drain, has_etcd=False, seconds=45),
    "vanishes": Case("A node vanishes", vanishes),
    "node-disk": Case("A node's disk hangs", node_disk),
    "overload": Case("No fault, but an even overload", overload, has_etcd=False, seconds=600),
}
