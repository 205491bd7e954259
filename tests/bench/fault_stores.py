"""Ringleader and etcd as tests/bench/faults sees them: three nodes in network namespaces, and lanes of requests."""

import base64
import contextlib
import functools
import itertools
import os
import subprocess
import tempfile
import time
import urllib.request
from typing import Any

import harness_path  # noqa: F401
from cluster import await_true
from fault_load import Endpoint, Lane, Refused
from network import Network
from peer_clusters import peers_program
from sick_cluster import DISK_MEGABYTES, DYNAMODB_PORT, GATEWAYS, PARTITIONS, REDIS_PORT, LogPipe, SickCluster
from small_disk import LoopDisk

NODES = ("node-0", "node-1", "node-2")
VICTIM = NODES[0]  # it leads something when a fault begins
TABLE = "items"
ETCD_CLIENT_PORT, ETCD_PEER_PORT = 2379, 2380


class Store:
    """`start` follows the calls that prepare disks and pipes. `stack` ends everything."""

    network: Network
    processes: dict[str, "subprocess.Popen[bytes]"]

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        self.value_bytes = 20
        self.broken_promises: list[str] = []

    def victims(self) -> list[str]:
        """Returns the servers on the machine or in the zone of VICTIM."""
        return [VICTIM]

    def give_own_disk(self, name: str) -> str:
        raise NotImplementedError

    def give_log_pipe(self, name: str) -> LogPipe:
        raise NotImplementedError

    def start(self) -> list[Lane]:
        raise NotImplementedError

    def move_leadership(self) -> None:
        raise NotImplementedError

    def findings(self) -> str:
        """Returns what the store itself reports as wrong."""
        raise NotImplementedError


class Ringleader(Store):
    def __init__(self, stack: contextlib.ExitStack, layout: str = "hosts") -> None:
        super().__init__(stack)
        self.cluster = SickCluster(layout=layout)
        self.network, self.processes = self.cluster.network, self.cluster.processes
        self.dynamodb = Endpoint(self.network.add(GATEWAYS[0]), DYNAMODB_PORT)
        self.redis = Endpoint(self.network.add(GATEWAYS[0]), REDIS_PORT)
        self.numbers = itertools.count()
        self.more_lanes: list[Lane] = []

    def victims(self) -> list[str]:
        return self.cluster.network.beside(VICTIM, self.cluster.commands)

    def give_own_disk(self, name: str) -> str:
        return self.cluster.give_own_disk(name)

    def give_log_pipe(self, name: str) -> LogPipe:
        return self.cluster.give_log_pipe(name)

    def move_leadership(self) -> None:
        self.cluster.transfer_one_leadership()

    def findings(self) -> str:
        try:
            return self.cluster.findings()
        except AssertionError:
            return "no status"

    def start(self) -> list[Lane]:
        self.stack.enter_context(self.cluster)
        self.create_table(TABLE, has_index=True)
        for number in range(100):
            self.write(f"key-{number}")
        keys = [self.dynamodb.call("Scan", TableName=TABLE, ConsistentRead=True, Segment=segment,
                                   TotalSegments=PARTITIONS)["Items"][0]["id"]["S"] for segment in range(PARTITIONS)]
        lanes = []
        for key in keys:
            lanes += [Lane("write", key, functools.partial(self.write, key)),
                      Lane("read", key, functools.partial(self.read, key, True)),
                      Lane("write", f"redis-{key}", functools.partial(self.redis.increment, key)),
                      Lane("eventual read", key, functools.partial(self.read, key, False), every=2)]
        return lanes + self.more_lanes

    def create_table(self, name: str, has_index: bool = False) -> None:
        index = {"GlobalSecondaryIndexes": [{"IndexName": "by-mark", "Projection": {"ProjectionType": "KEYS_ONLY"},
                                             "KeySchema": [{"AttributeName": "mark", "KeyType": "HASH"}]}]}
        self.dynamodb.call("CreateTable", TableName=name, BillingMode="PAY_PER_REQUEST", **(index if has_index else {}),
                           KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                           AttributeDefinitions=[{"AttributeName": each, "AttributeType": "S"}
                                                 for each in ("id", "mark")[:1 + has_index]])
        for _ in range(100):
            if self.dynamodb.call("DescribeTable", TableName=name)["Table"]["TableStatus"] == "ACTIVE":
                return
            time.sleep(0.1)
        raise Refused(f"the table {name} is not active")

    def write(self, key: str, table: str = TABLE) -> int:
        answer = self.dynamodb.call(
            "UpdateItem", TableName=table, Key={"id": {"S": key}}, UpdateExpression="ADD n :one SET filler = :filler",
            ExpressionAttributeValues={":one": {"N": "1"}, ":filler": {"S": os.urandom(self.value_bytes // 2).hex()}},
            ReturnValues="UPDATED_NEW")
        return int(answer["Attributes"]["n"]["N"])

    def read(self, key: str, is_consistent: bool) -> int:
        answer = self.dynamodb.call("GetItem", TableName=TABLE, Key={"id": {"S": key}}, ConsistentRead=is_consistent)
        return int(answer["Item"]["n"]["N"])

    def transact_and_query(self) -> int:
        """Writes new items together, and waits until the index has all of them."""
        mark = {"S": f"mark-{next(self.numbers)}"}
        self.dynamodb.call("TransactWriteItems", TransactItems=[
            {"Put": {"TableName": TABLE, "Item": {"id": {"S": f"{mark['S']}-{each}"}, "mark": mark}}}
            for each in range(PARTITIONS)])
        for _ in range(20):
            time.sleep(0.1)
            if self.dynamodb.call("Query", TableName=TABLE, IndexName="by-mark", KeyConditionExpression="mark = :m",
                                  ExpressionAttributeValues={":m": mark})["Count"] == PARTITIONS:
                return 0
        raise Refused("the index lacks items")

    def use_new_table(self) -> int:
        name = f"table-{next(self.numbers)}"
        self.create_table(name)
        for number in range(PARTITIONS):
            self.write(f"key-{number}", name)
        return 0


class Etcd(Store):
    """The requests go to a follower, which stands for a gateway."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        super().__init__(stack)
        self.directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="etcd-faults-"))
        self.network, self.processes = Network(), {}
        self.members = {name: Endpoint(self.network.add(name), ETCD_CLIENT_PORT) for name in NODES}
        self.wrappers: dict[str, list[str]] = {}

    def give_own_disk(self, name: str) -> str:
        return str(self.stack.enter_context(LoopDisk(f"{self.directory}/{name}", DISK_MEGABYTES)).path)

    def give_log_pipe(self, name: str) -> LogPipe:
        pipe = LogPipe(f"{self.directory}/{name}.pipe")
        self.wrappers[name] = pipe.launcher()
        return pipe

    def leader(self) -> str:
        for name, member in self.members.items():
            with contextlib.suppress(OSError, Refused):
                status = member.post("/v3/maintenance/status", {})
                if status.get("leader") == status["header"]["member_id"]:
                    return name
        return ""

    def move_leadership(self, to: str = NODES[2]) -> None:
        with contextlib.suppress(OSError, Refused):
            target = self.members[to].post("/v3/maintenance/status", {})["header"]["member_id"]
            self.members[self.leader()].post("/v3/maintenance/transfer-leadership", {"targetID": target})

    def findings(self) -> str:
        for name, member in self.members.items():
            try:
                urllib.request.urlopen(f"http://{member.host}:{member.port}/health", timeout=3).close()
            except OSError:
                return f"{name} is not healthy"
        return ""

    def start(self) -> list[Lane]:
        peers = {name: f"http://{member.host}:{ETCD_PEER_PORT}" for name, member in self.members.items()}
        for name, member in self.members.items():
            url = f"http://{member.host}:{member.port}"
            self.processes[name] = subprocess.Popen(
                [*self.network.enter(name), *self.wrappers.get(name, []), peers_program(), "etcd", "--name", name,
                 "--data-dir", f"{self.directory}/{name}/data", "--listen-client-urls", url,
                 "--advertise-client-urls", url, "--listen-peer-urls", peers[name],
                 "--initial-advertise-peer-urls", peers[name],
                 "--initial-cluster", ",".join(f"{each}={peer}" for each, peer in peers.items())],
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self.stack.callback(self.processes[name].wait)
            self.stack.callback(self.processes[name].kill)
        await_true(60, self.leader, lambda: "etcd has no leader")
        self.move_leadership(VICTIM)
        await_true(60, lambda: self.leader() == VICTIM, self.leader)
        lanes = []
        for key in (f"key-{number}" for number in range(PARTITIONS)):
            self.write(key)
            lanes += [Lane("write", key, functools.partial(self.write, key)),
                      Lane("read", key, functools.partial(self.read, key, True)),
                      Lane("eventual read", key, functools.partial(self.read, key, False), every=2)]
        return lanes

    def call(self, operation: str, key: str, **more: Any) -> dict[str, Any]:
        return self.members[NODES[1]].post(f"/v3/kv/{operation}", {"key": encode(key.encode()), **more})

    def write(self, key: str) -> int:
        return int(self.call("put", key, value=encode(os.urandom(self.value_bytes)))["header"]["revision"])

    def read(self, key: str, is_consistent: bool) -> int:
        return int(self.call("range", key, serializable=not is_consistent)["kvs"][0]["mod_revision"])


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()
