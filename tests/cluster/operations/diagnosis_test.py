"""Protects `ringctl top`, `slow` and `doctor`: each names the cause of a slow or failing cluster."""

import contextlib
import json
import os
import re
import resource
import socket
import subprocess
import threading
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

import redis
from cluster import BIN, Cluster, await_true, free_port
from endpoint import definitions, index, key_schema, strings
from gateway_process import Gateway, aws_client, create_table
from secured import SecuredTest, allow, table_arn


class SlowDiskCluster(Cluster):
    def launcher(self, name: str) -> list[str]:
        if name != "node-0":
            return []
        Path(self.directory, "faults").write_bytes(bytes(4))
        return ["env", f"LD_PRELOAD={BIN}/libdisk_faults.so", f"RING_DISK_FAULTS={self.directory}/faults"]

    def delay_syncs(self, milliseconds: int) -> None:
        with open(f"{self.directory}/faults", "r+b") as file:
            file.write(bytes((0, 0, 0, milliseconds // 10)))


class DiagnosisTest(unittest.TestCase):
    cluster: SlowDiskCluster
    db: Any
    store: Any

    @classmethod
    def setUpClass(cls) -> None:
        port, redis_port = free_port(), free_port()
        cls.cluster = SlowDiskCluster(nodes=1, replicas=1, partitions=1, coordinator_options=(
            "--dynamodb-listen", f"127.0.0.1:{port}", "--redis-listen", f"127.0.0.1:{redis_port}",
            "--enforce-throughput"))
        cls.cluster.commands["coordinator-0"] += ["--backup-location", f"{cls.cluster.directory}/backups"]
        cls.enterClassContext(cls.cluster)
        cls.db, cls.store = aws_client(port), redis.Redis(host="127.0.0.1", port=redis_port)
        create_table(cls.db, "things")

    def await_output(self, pattern: str, produce: Callable[[], str]) -> None:
        outputs: list[str] = []

        def matches() -> bool:
            outputs.append(produce())
            return re.search(pattern, outputs[-1]) is not None

        await_true(120, matches, lambda: f"{pattern} in {outputs[-1]}")

    def run_ringctl(self, *words: str) -> str:
        return str(self.cluster.ringctl(*words, check=False).stdout)

    def explain_put(self, key: str) -> str:
        response = self.db.put_item(TableName="things", Item=strings(id=key))
        return self.run_ringctl("slow", "--request-id", response["ResponseMetadata"]["RequestId"])

    def start_gateway(self, name: str) -> Any:
        gateway = Gateway(self.cluster, name, "--stop-delay-s", "0").start()
        self.addCleanup(self.cluster.terminate, name)
        return aws_client(gateway.dynamodb_port)

    def test_top_names_the_hot_keys_of_all_protocols(self) -> None:
        db = self.start_gateway("hot")
        create_table(db, "songs")
        db.put_item(TableName="songs", Item=strings(id="hit"))

        def read_and_list() -> str:
            for number in range(200):
                db.get_item(TableName="songs", Key=strings(id="hit" if number % 4 else f"other-{number}"))
            return self.run_ringctl("top", "--table", "songs", "--limit", "1")

        self.await_output(r'songs +[1-9][\d. ]+"hit"', read_and_list)
        self.assertGreater(self.cluster.metric("hot", 'ringleader_gateway_cache_reads_total{result="hit"'), 0)

        def write_and_list() -> str:
            self.store.set(b"\x1b[2J\xff", 1)
            for route in ("direct", "coordinators"):
                self.cluster.ringctl("--route", route, "put", "things", json.dumps({"id": route}))
            return self.run_ringctl("top", "--limit", "100")

        for row in (r'redis/0 .*"\\x1b\[2J\\xff"', 'things .*"direct"', 'things .*"coordinators"'):
            self.await_output(row, write_and_list)

    def test_a_throttled_index_is_named(self) -> None:
        ample, scarce = ({"ReadCapacityUnits": units, "WriteCapacityUnits": units} for units in (10_000, 1))
        self.db.create_table(TableName="orders", KeySchema=key_schema("id"), ProvisionedThroughput=ample,
                             AttributeDefinitions=definitions("id", "state"),
                             GlobalSecondaryIndexes=[{**index("by-state", "state"), "ProvisionedThroughput": scarce}])

        def put_and_list() -> str:
            try:
                self.db.put_item(TableName="orders", Item=strings(id="1", state="open", text=os.urandom(20_000).hex()))
            except self.db.exceptions.ClientError as error:
                return f"{error}\n{self.run_ringctl('top', '--throttled')}"
            return ""

        self.await_output("(?s)the index by-state of the table orders.*orders/index/by-state", put_and_list)

    def test_slow_and_doctor_name_a_slow_disk(self) -> None:
        self.store.set("counter", 0)
        self.cluster.delay_syncs(200)
        self.addCleanup(self.cluster.delay_syncs, 0)
        self.await_output(r'dynamodb PutItem  things  "late"\n.*\n  disk \d+ ms', lambda: self.explain_put("late"))

        def count_and_explain() -> str:
            self.store.incr("counter")
            return self.run_ringctl("slow", "--request-id", str(self.store.slowlog_get(1)[0]["id"]))

        self.await_output(r'redis incrby  redis/0  "counter"\n.*\n  disk \d+ ms', count_and_explain)
        self.await_output(r"\(disks\): The disk of node 1 takes",
                          lambda: self.explain_put("late") + self.run_ringctl("doctor"))

    def test_a_request_id_finds_one_request_and_one_replica_has_no_replication(self) -> None:
        other = Gateway(self.cluster, "other", "--stop-delay-s", "0").start()
        self.addCleanup(self.cluster.terminate, "other")
        self.store.set("slow", 0)
        self.cluster.delay_syncs(200)
        self.addCleanup(self.cluster.delay_syncs, 0)
        printed = subprocess.check_output([f"{BIN}/table-client", "--gtest_filter=*RequestIds"], text=True,
                                          env={**os.environ, "RING_COORDINATORS": self.cluster.coordinators})
        ids = [("grpc", re.findall(r"put with id (\d+)", printed)[0])]
        for store in (self.store, redis.Redis(host="127.0.0.1", port=other.redis_port)):
            store.incr("slow")
            ids.append(("redis", str(store.slowlog_get(1)[0]["id"])))
        for protocol, request in ids:
            self.assertEqual(re.findall(r"ms  (\w+) ", self.run_ringctl("slow", "--request-id", request)), [protocol])
        self.assertNotIn("replication", self.run_ringctl("slow", "--limit", "100"))

    def test_slow_names_a_dead_cache_client(self) -> None:
        db = self.start_gateway("holder")

        def cache_and_write() -> str:
            for _ in range(20):
                db.get_item(TableName="things", Key=strings(id="held"), ConsistentRead=True)
            self.cluster.pause("holder")
            try:
                return self.explain_put("held")
            finally:
                self.cluster.resume("holder")

        self.db.put_item(TableName="things", Item=strings(id="held"))
        self.await_output(r'"held"\n.*\n  lease \d+ ms.*lease held by ring-gateway@.*127.0.0.1:\d+', cache_and_write)

    def test_used_up_descriptors_are_unhealthy(self) -> None:
        pid = self.cluster.processes["node-0"].pid
        host, port = self.cluster.node_addresses["node-0"].split(":")
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        with contextlib.ExitStack() as stack:
            stack.callback(resource.prlimit, pid, resource.RLIMIT_NOFILE, limits)
            resource.prlimit(pid, resource.RLIMIT_NOFILE, (len(os.listdir(f"/proc/{pid}/fd")) + 5, limits[1]))

            def connect_and_check() -> str:
                for _ in range(10):
                    stack.enter_context(socket.create_connection((host, int(port))))
                return self.run_ringctl("health") + self.run_ringctl("doctor")

            self.await_output(r"(?s)NOT healthy.*problem \(files\): The file descriptors of node 1", connect_and_check)
        self.cluster.await_health(120)

    def test_doctor_wants_a_backup_and_one_copy_cannot_stop(self) -> None:
        self.assertRegex(self.run_ringctl("doctor"), r"(?s)\(placement\).*\(backups\): The cluster has no backup")
        self.cluster.ringctl("backup", "create", "things", "--name", "first")
        self.assertNotIn("(backups)", self.run_ringctl("doctor"))
        for node, cause in (("1", "cluster replicas 3"), ("9", "there is no node 9")):
            self.assertIn(cause, self.cluster.ringctl("node", "stop-check", node, "--wait", check=False).stderr)

    def test_without_a_metadata_leader_a_known_table_is_described(self) -> None:
        db = self.start_gateway("alone")
        self.cluster.pause("coordinator-0")
        self.addCleanup(self.cluster.await_health, 120)
        self.addCleanup(self.cluster.resume, "coordinator-0")
        self.assertEqual(db.describe_table(TableName="things")["Table"]["KeySchema"], key_schema("id"))
        self.assertIn("Nothing could be checked", self.run_ringctl("--timeout-ms", "500", "doctor"))


class KeysAreDataTest(SecuredTest):
    redis_port = free_port()
    coordinator_options = ["--redis-listen", f"127.0.0.1:{redis_port}"]

    def test_only_a_reader_of_a_key_sees_it(self) -> None:
        self.create_table("notes", "id")
        tenant = self.create_user(
            "tenant", allow("ringleader:DescribeCluster"),
            allow("dynamodb:GetItem", table_arn("notes"),
                  Condition={"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "own-item"}}),
            allow("ringleader:RedisRead", Condition={"ForAllValues:StringLike": {"ringleader:RedisKey": "own-*"}}))
        store = redis.Redis(host="127.0.0.1", port=self.redis_port, username=self.root.key_id,
                            password=self.root.secret, ssl=True, ssl_ca_certs=f"{self.cluster.secrets}/client/ca.pem")
        shown: dict[str, str] = {}

        def write_and_list() -> bool:
            self.cluster.pause("node-0")  # makes the first put slow
            resume = threading.Timer(1, self.cluster.resume, ["node-0"])
            resume.start()
            for owner in ("private", "own"):
                self.dynamodb.put_item(TableName="notes", Item=strings(id=f"{owner}-item"))
                store.set(f"{owner}-key", "private-value")
            resume.join()
            shown.update({command: self.ringctl(tenant, command).stdout for command in ("top", "slow")})
            return all("private-item" in self.ringctl(self.root, command).stdout for command in shown)

        await_true(120, write_and_list, lambda: shown)
        for command, text in shown.items():
            self.assertIn("(hidden)", text)
            self.assertNotIn("private-", text + self.ringctl(tenant, "--output", "json", command).stdout)
        self.assertEqual(sorted(re.findall('"(.*)"', shown["top"])), ["own-item", "own-key"])

        bundle = Path(self.cluster.directory, "bundle.json")
        self.ringctl(self.root, "doctor", "--bundle", str(bundle))
        processes = json.loads(bundle.read_text())["reports"]["processes"]
        self.assertEqual(["certificate_expiry" in each["metrics"] for each in processes], [True, True])
        self.assertIn("--master-keys=set", processes[0]["settings"])
        for text in (bundle.read_text(), *(self.cluster.log(name, lines=10_000) for name in self.cluster.commands)):
            self.assertNotIn("private-", text)
            self.assertNotIn(self.root.secret, text)
