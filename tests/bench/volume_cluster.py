"""The cluster, the clients and the events of tests/bench/volume, which scaling/volume_test.py also uses."""

import contextlib
import json
import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import harness_path  # noqa: F401
from cluster import BIN, Cluster, await_true, free_port, is_even
from dynamodb_servers import CREATE, call, memory_mib

ITEM_BYTES = 1000
BATCH_ITEMS = 25
EVENT_SECONDS_MAX = 7200
# When each request was due, by the monotonic clock, and its latency; both in seconds.
Samples = list[tuple[float, float]]


class VolumeCluster(Cluster):
    """Nodes with a memory budget, whose disks can be slowed, and a coordinator."""

    def __init__(self, memory: str, partitions: int = 0, open_files: int = 0, nodes: int = 3) -> None:
        self.endpoint = f"127.0.0.1:{free_port()}"
        self.node_options = ["--memory", memory] if memory else []
        super().__init__(nodes=nodes, replicas=nodes, partitions=partitions, node_options=self.node_options)
        self.commands["coordinator-0"] += ["--dynamodb-listen", self.endpoint,
                                           "--backup-location", f"{self.directory}/backups"]
        self.open_files = open_files
        self.cgroups: dict[str, Path] = {}
        self.ended_peak_mib = 0.0
        self.growth_began = 0.0

    def confine(self, name: str, limit_bytes: int) -> None:
        """Limits a node's memory and page cache from its next start on. Needs root."""
        lines = [line.split(":") for line in Path("/proc/self/cgroup").read_text().splitlines()]
        version_1 = next((f"memory{path}" for _, kind, path in lines if kind == "memory"), "")
        group = self.cgroups[name] = Path("/sys/fs/cgroup", version_1, f"{Path(self.directory).name}-{name}")
        group.mkdir()
        self.beneath.callback(group.rmdir)
        (group / ("memory.limit_in_bytes" if version_1 else "memory.max")).write_text(str(limit_bytes))

    def launcher(self, name: str) -> list[str]:
        if not name.startswith("node"):
            return []
        faults = Path(self.directory, f"{name}.disk-faults")
        faults.write_bytes(bytes(5))
        words = ["env", f"LD_PRELOAD={BIN}/libdisk_faults.so", f"RING_DISK_FAULTS={faults}"]
        if name in self.cgroups:
            words[:0] = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', f"{self.cgroups[name]}/cgroup.procs"]
        return ["prlimit", f"--nofile={self.open_files}", *words] if self.open_files else words

    def delay_syncs(self, name: str, milliseconds: int) -> None:
        with open(f"{self.directory}/{name}.disk-faults", "r+b") as file:
            file.write(bytes([0, 0, 0, milliseconds // 10]))

    def limit_disk(self, name: str, megabytes_per_second: int) -> None:
        with open(f"{self.directory}/{name}.disk-faults", "r+b") as file:
            file.write(bytes([0, 0, 0, 0, megabytes_per_second]))

    def table_file_bytes(self, name: str) -> int:
        """Counts a file once, also if several replicas have links to it."""
        sizes = {}
        for folder, _, files in os.walk(f"{self.directory}/{name}"):
            for file in (each for each in files if each.endswith(".ldb")):
                with contextlib.suppress(FileNotFoundError):
                    status = os.stat(f"{folder}/{file}")
                    sizes[status.st_ino] = status.st_size
        return sum(sizes.values())

    def snapshot_bytes(self, name: str) -> float:
        return float(self.metric(name, 'ringleader_snapshot_bytes_total{direction="received"}'))

    def table_written_bytes(self, name: str) -> float:
        return float(self.metric(name, "ringleader_storage_table_written_bytes_total"))

    def call(self, operation: str, **request: Any) -> Any:
        return json.loads(call(f"http://{self.endpoint}/", operation, json.dumps(request)))

    def peak_mib(self) -> float:
        running = (self.processes[name] for name in self.node_addresses if self.processes[name].poll() is None)
        return max([self.ended_peak_mib, *(memory_mib(process.pid, "VmHWM") for process in running)])

    def written_bytes(self, name: str) -> float:
        """Returns what the node has written to its log and its tables, once its compactions have ended."""
        totals = [-1.0]

        def has_settled() -> bool:
            totals.append(self.table_written_bytes(name))
            return totals[-1] == totals[-2]

        await_true(EVENT_SECONDS_MAX, has_settled, lambda: "compactions go on", every=0.5)
        log = ("ringleader_log_written_bytes_total", "ringleader_log_zeroed_bytes_total")
        return float(totals[-1] + sum(self.metric(name, each) for each in log))

    @contextlib.contextmanager
    def stopped(self, name: str, received_per_missed: list[float]) -> Iterator[None]:
        """Restarts a node as the manual's upgrade does, and appends its received bytes for each byte missed."""
        witness = next(other for other in self.node_addresses if other != name)
        self.ended_peak_mib = self.peak_mib()
        self.terminate(name)
        before = self.appended_bytes(witness)
        yield
        self.start(name)
        self.await_health(EVENT_SECONDS_MAX)
        received = self.metric(name, "ringleader_transport_bytes_received_total")
        received_per_missed.append(received / (self.appended_bytes(witness) - before))

    def appended_bytes(self, name: str) -> float:
        copied = self.metric(name, "ringleader_log_reclaimed_bytes_total")
        return float(self.metric(name, "ringleader_log_payload_bytes_total") - copied)

    def grow(self) -> None:
        self.add_node("node-3", *self.node_options)

        # The cluster may split for the new node first, so the number of replicas is not known yet.
        def is_done() -> bool:
            partitions = len(self.partitions())
            if partitions == 1:
                self.growth_began = time.monotonic()
            return partitions > 1 and self.is_settled() and is_even(self.replicas_by_node(), 4, 3 * partitions)

        await_true(EVENT_SECONDS_MAX, is_done, lambda: f"replicas by node: {self.replicas_by_node()}", every=2)

    def split(self) -> None:
        parent = self.partitions()[0]["partition"]
        self.ringctl("partition", "split", parent)
        await_true(EVENT_SECONDS_MAX, lambda: all(row["partition"] != parent for row in self.partitions()),
                   lambda: "the partition has not split")
        self.await_health(EVENT_SECONDS_MAX)

    def miss_split(self) -> float:
        """Keeps a follower down for 10 s across a split. Returns its snapshots' bytes against the partition's."""
        row = max(self.status()["partitions"], key=lambda each: int(each.get("bytes", 0)))
        listed = next(each for each in self.partitions() if each["partition"] == row["partition"])
        followers = set(listed["nodes"].replace(",", " ").split()) - {listed["leader"]}
        name = next(each for each in self.node_addresses if str(self.node_id(each)) in followers)
        self.ended_peak_mib = self.peak_mib()
        # A split begins only while all replicas seem healthy, which a paused one does for a moment.
        self.pause(name)
        self.ringctl("partition", "split", row["partition"])
        self.kill(name)
        time.sleep(10)
        self.start(name)
        self.await_health(EVENT_SECONDS_MAX)
        await_true(EVENT_SECONDS_MAX, self.is_settled, self.partitions)
        return self.snapshot_bytes(name) / int(row["bytes"])


class Table:
    """A table whose content follows from the number of its writes (volume_client.cc)."""

    def __init__(self, cluster: VolumeCluster, name: str, items: int) -> None:
        self.cluster, self.name, self.items, self.writes = cluster, name, items, 0
        cluster.call("CreateTable", **{**json.loads(CREATE), "TableName": name})
        await_true(60, lambda: self.describe()["TableStatus"] == "ACTIVE", lambda: "the table is not active")

    def describe(self) -> Any:
        return self.cluster.call("DescribeTable", TableName=self.name)["Table"]

    def command(self, work: str, first: int, rate: float = 0) -> list[str]:
        return [f"{BIN}/volume-client", f"--work={work}", f"--endpoint={self.cluster.endpoint}",
                f"--table={self.name}", f"--items={self.items}", f"--first={first}", f"--rate={rate}"]

    def load(self) -> None:
        subprocess.run(self.command("load", self.writes), stdout=subprocess.DEVNULL, check=True)
        self.writes += self.items

    def delete(self, count: int, rate: float) -> None:
        subprocess.run([*self.command("delete", 0, rate), f"--count={count}"], stdout=subprocess.DEVNULL, check=True)

    def enable_stream(self) -> None:
        self.cluster.call("UpdateTable", TableName=self.name,
                          StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        await_true(60, lambda: self.describe()["TableStatus"] == "ACTIVE", lambda: "the table is not active")

    def verify(self) -> None:
        subprocess.run(self.command("verify", self.writes - self.items), stdout=subprocess.DEVNULL, check=True)

    @contextlib.contextmanager
    def requests(self, work: str, rate: float) -> Iterator[Samples]:
        """Puts, gets or loads batches during the block, and fills the list at its end. A failed request is an error."""
        samples: Samples = []
        # A get is for an item that has changed since its last get, so no cache answers it.
        first = self.writes + (self.items // 2 if work == "get" else 0)
        with tempfile.TemporaryFile() as output:
            with subprocess.Popen([*self.command(work, first, rate), f"--count={2**50}"], stdout=output) as client:
                try:
                    yield samples
                finally:
                    client.terminate()
            output.seek(0)
            samples += ((float(due), float(latency)) for due, latency in map(bytes.split, output))
        self.writes += len(samples) * {"get": 0, "put": 1, "load": BATCH_ITEMS}[work]
        assert client.returncode == 0, f"a {work} of {self.name} failed"

    def peak_rate(self, seconds: float) -> float:
        with self.requests("put", 0) as samples:
            time.sleep(seconds)
        return len(samples) / seconds

    def backfill(self) -> None:
        index = {"IndexName": "by-tag", "KeySchema": [{"AttributeName": "tag", "KeyType": "HASH"}],
                 "Projection": {"ProjectionType": "KEYS_ONLY"}}
        self.cluster.call("UpdateTable", TableName=self.name, GlobalSecondaryIndexUpdates=[{"Create": index}],
                          AttributeDefinitions=[{"AttributeName": "tag", "AttributeType": "S"}])
        await_true(EVENT_SECONDS_MAX, lambda: self.describe()["GlobalSecondaryIndexes"][0]["IndexStatus"] == "ACTIVE",
                   lambda: "the index is not active", every=1)

    def verify_index(self) -> None:
        count, request = 0, {"TableName": self.name, "IndexName": "by-tag", "Select": "COUNT"}
        while "LastEvaluatedKey" in (page := self.cluster.call("Scan", **request)):
            count += page["Count"]
            request["ExclusiveStartKey"] = page["LastEvaluatedKey"]
        assert count + page["Count"] == self.items, f"the index has {count + page['Count']} entries"

    def back_up(self) -> None:
        self.cluster.ringctl("backup", "create", self.name, seconds=EVENT_SECONDS_MAX)
