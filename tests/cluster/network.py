"""A cluster of which each process lives in a network namespace of its own, so that its network can be broken alone; needs root.

    enter_clients_namespace()                 # this process, and what it starts, sees no other network from here on
    with NetworkCluster(nodes=3, coordinators=3) as cluster:
        cluster.network.block("node-0", "node-1")   # what node-0 sends to node-1 is lost, and not the other way
        cluster.network.lose(["node-2"], 0.2)
        cluster.network.narrow(["node-2"])
        cluster.network.delay(["node-1"], 60, 40)
        cluster.network.heal()

The clients' namespace holds a bridge, 10.83.0.1; each process's has one end of a veth pair on it. Packets are dropped by
iptables in the receiver's namespace. Links are made narrow and late by tc; where the kernel has no netem, late by VDE's
wirefilter. Namespaces are named after this process and removed at its end.
"""

import atexit
import contextlib
import ctypes
import functools
import os
import subprocess
import tempfile
from collections.abc import Iterable

from cluster import BIN, Cluster, await_true

CLIENTS_ADDRESS = "10.83.0.1"
PREFIX = f"ring-{os.getpid()}"
CLIENTS = f"{PREFIX}-clients"
CLONE_NEWNET = 0x40000000
# A queue of 300 ms before a link of 4 Mbit/s: more than an election timeout's third, and full at 150 KB.
NARROW_LINK = ["tbf", "rate", "4mbit", "burst", "16kb", "latency", "300ms"]


def run(*words, check=True):
    result = subprocess.run(words, capture_output=True, text=True)
    if check and result.returncode != 0:
        raise AssertionError(f"{' '.join(words)}: {result.stderr.strip() or result.stdout.strip()}")
    return result


def add_namespace(name):
    run("ip", "netns", "add", name)
    atexit.register(run, "ip", "netns", "del", name, check=False)
    run("ip", "-n", name, "link", "set", "lo", "up")


def enter_namespace(name):
    with open(f"/run/netns/{name}") as namespace:
        libc = ctypes.CDLL(None, use_errno=True)
        if libc.setns(namespace.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "can't enter a network namespace")


def enter_clients_namespace():
    add_namespace(CLIENTS)
    enter_namespace(CLIENTS)
    # Without a hardware address of its own a bridge takes the lowest of its ports', and is not reached when those change.
    run("ip", "link", "add", "bridge0", "address", "02:00:00:00:00:01", "type", "bridge")
    run("ip", "address", "add", f"{CLIENTS_ADDRESS}/24", "dev", "bridge0")
    run("ip", "link", "set", "bridge0", "up")


@functools.cache
def has_netem():
    return run("unshare", "--net", "tc", "qdisc", "add", "dev", "lo", "root", "netem", check=False).returncode == 0


@contextlib.contextmanager
def running(*words):
    """A program of VDE, for as long as the block lasts. They end with their standard input, so also when this process is killed."""
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
        try:
            yield
        finally:
            if process.poll() is not None:
                raise AssertionError(f"{' '.join(words)}: ended by itself with {process.returncode}: {process.stderr.read()}")
            process.kill()


def await_device(device, state=""):
    def described():
        return run("ip", "-details", "link", "show", device, check=False).stdout
    await_true(60, lambda: (text := described()) and state in text, lambda: described() or f"no {device}", every=0.01)


def plug(device, bridge):
    run("ip", "link", "set", device, "master", bridge, "up")
    await_device(device, "state forwarding")


@contextlib.contextmanager
def through_wirefilter(link, *options):
    """Puts wirefilter between a port of bridge0 and that bridge; its left is the port:

        link - a bridge of its own - tap - hub - wirefilter - tap - bridge0
    """
    bridge, left, right = f"{link}-bridge", f"{link}-left", f"{link}-right"
    with contextlib.ExitStack() as undo:
        hub = f"{undo.enter_context(tempfile.TemporaryDirectory(prefix='ringleader-test-'))}/hub"
        # This bridge must not learn addresses. Until the link is moved, its broadcasts arrive on the wrong port.
        run("ip", "link", "add", bridge, "up", "type", "bridge", "ageing_time", "0")
        undo.callback(run, "ip", "link", "del", bridge)
        undo.enter_context(running("vde_switch", "--hub", "--tap", left, "--sock", hub))
        await_device(left)
        await_true(60, lambda: os.path.exists(f"{hub}/ctl"), lambda: f"no hub in {hub}", every=0.01)
        undo.enter_context(running("wirefilter", "--vde-plug", f"{hub}:tap://{right}", *options))
        await_device(right)
        plug(right, "bridge0")
        plug(left, bridge)
        undo.callback(plug, link, "bridge0")
        plug(link, bridge)
        yield


class Network:
    def __init__(self):
        self.addresses = {"clients": CLIENTS_ADDRESS}
        self.links = {}  # each process's port of the bridge
        self.filtered = set()
        self.shaped = contextlib.ExitStack()  # what makes links narrow or late

    def add(self, name):
        """A namespace for the process of that name; returns its address."""
        if name not in self.addresses:
            number = len(self.addresses) + 1
            address, link, namespace = f"10.83.0.{number}", f"link{number}", self.namespace(name)
            add_namespace(namespace)
            run("ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", namespace)
            run("ip", "link", "set", link, "master", "bridge0", "up")
            run("ip", "-n", namespace, "address", "add", f"{address}/24", "dev", "eth0")
            run("ip", "-n", namespace, "link", "set", "eth0", "up")
            self.addresses[name], self.links[name] = address, link
        return self.addresses[name]

    @staticmethod
    def namespace(name):
        return CLIENTS if name == "clients" else f"{PREFIX}-{name}"

    def enter(self, name):
        return ["nsenter", f"--net=/run/netns/{self.namespace(name)}", "--"]

    def block(self, sender, receiver):
        """Nothing that `sender` sends reaches `receiver`; "clients" is whoever is no process of the cluster."""
        self.filter(receiver, "-s", self.addresses[sender])

    def cut(self, name: str, others: Iterable[str], is_large_only: bool = False) -> None:
        """Drops the packets in both directions: all, or those above 1,400 bytes."""
        size = ("-m", "length", "--length", "1401:") if is_large_only else ()
        for other in sorted(set(others) - {name}):
            self.filter(other, "-s", self.addresses[name], *size)
            self.filter(name, "-s", self.addresses[other], *size)

    def lose(self, names, part):
        """That part of the packets to each of them is lost."""
        for name in names:
            self.filter(name, "-i", "eth0", "-m", "statistic", "--mode", "random", "--probability", str(part))

    def narrow(self, names):
        """What each of them sends queues before NARROW_LINK."""
        for name in names:
            self.shape(name, *NARROW_LINK)

    def delay(self, names, delay_ms, jitter_ms):
        """Each packet that they send is `delay_ms` late, give or take `jitter_ms`, and may overtake others. What is under way at
        healing is lost."""
        for name in names:
            if has_netem():
                self.shape(name, "netem", "delay", f"{delay_ms}ms", f"{jitter_ms}ms")
            else:
                self.shaped.enter_context(through_wirefilter(self.links[name], "--nofifo", "--delay", f"LR{delay_ms}+{jitter_ms}"))

    def delay_both_ways(self, name: str, delay_ms: int) -> None:
        self.shaped.enter_context(through_wirefilter(self.links[name], "--delay", str(delay_ms)))

    def heal(self):
        for name in self.filtered:
            run(*self.enter(name), "iptables", "-w", "-F", "INPUT")
        self.filtered.clear()
        self.shaped.close()

    def shape(self, name, *discipline):
        run("tc", "-n", self.namespace(name), "qdisc", "add", "dev", "eth0", "root", *discipline)
        self.shaped.callback(run, "tc", "-n", self.namespace(name), "qdisc", "del", "dev", "eth0", "root")

    def filter(self, name, *what):
        self.filtered.add(name)
        run(*self.enter(name), "iptables", "-w", "-A", "INPUT", *what, "-j", "DROP")


class NetworkCluster(Cluster):
    """After enter_clients_namespace()."""

    def __init__(self, node_options=(), coordinator_options=(), network=None, **arguments):
        self.network = network or Network()
        # Addresses other than loopback, in namespaces that nobody else is in.
        self.openness = () if arguments.get("secure") else ("--insecure",)
        super().__init__(node_options=(*self.openness, *node_options),
                         coordinator_options=(*self.openness, *coordinator_options), **arguments)
        self.beneath.callback(self.network.heal)

    def new_address(self, name):
        self.ports = getattr(self, "ports", 7000) + 1
        return f"{self.network.add(name)}:{self.ports}"

    def launcher(self, name):
        faults = f"{self.directory}/{name}.disk-faults"
        if not os.path.exists(faults):
            self.break_disk(name, (0, 0, 0))
        return [*self.network.enter(name), "env", f"LD_PRELOAD={BIN}/libdisk_faults.so", f"RING_DISK_FAULTS={faults}"]

    def break_disk(self, name, rates):
        """Of 255 reads, writes and syncs of the process's files, how many fail from now on (disk_faults.cc)."""
        with open(f"{self.directory}/{name}.disk-faults", "r+b" if self.processes.get(name) else "wb") as file:
            file.write(bytes(rates))
