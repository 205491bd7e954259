"""Encryption at rest with real processes, and securing a running cluster by rolling restarts."""

import base64
import json
import os
import re
import subprocess
import threading
import unittest
from pathlib import Path

from cluster import Cluster, await_true, free_port

PLANTED = "planted-7f3a9c51e8"
# Small enough that items soon reach table files and replicas need snapshots.
FLUSH_EARLY = ["--replay-bytes", "65536"]


def files_holding(directory: str, needle: bytes) -> set[str]:
    found = set()
    for path in Path(directory).rglob("*"):
        try:
            if path.is_file() and needle in path.read_bytes():
                found.add(str(path.relative_to(directory)))
        except FileNotFoundError:
            pass  # compacted meanwhile
    return found


def plant(cluster: Cluster, table: str) -> None:
    """Writes items until every node has some in a table file. Random filling keeps LevelDB from compressing them."""
    def tables() -> set[Path]:
        return set(Path(cluster.directory).glob("node-*/groups/*/**/*.ldb"))

    before = tables()
    rows = [{"id": f"{number}", "value": PLANTED, "filling": base64.b64encode(os.urandom(3000)).decode()}
            for number in range(100)]
    cluster.ringctl("table", "create", table, "--key", "id:S")
    cluster.ringctl("import", table, "-", stdin="".join(json.dumps(row) + "\n" for row in rows))
    await_true(60, lambda: len({path.relative_to(cluster.directory).parts[0] for path in tables() - before}) == 3,
               lambda: "not every node has flushed")


def count_planted(cluster: Cluster, table: str) -> int:
    return int(cluster.ringctl("export", table, "-").stdout.count(PLANTED))


def aws_dynamodb(cluster: Cluster, endpoint: str, *words: str) -> str:
    environment = {"PATH": "/usr/bin:/bin", "HOME": cluster.directory, "AWS_EC2_METADATA_DISABLED": "true",
                   "AWS_ACCESS_KEY_ID": "local", "AWS_SECRET_ACCESS_KEY": "local", **cluster.client_environment()}
    return subprocess.check_output(
        ["aws", "dynamodb", *words, "--region", "us-east-1", "--output", "text",
         "--endpoint-url", f"{'https' if cluster.secure else 'http'}://{endpoint}"], env=environment, text=True).strip()


def encryption_status(cluster: Cluster, endpoint: str, table: str) -> str:
    return aws_dynamodb(cluster, endpoint, "describe-table", "--table-name", table,
                        "--query", "Table.SSEDescription.Status")


def restart(cluster: Cluster, name: str) -> None:
    if cluster.terminate(name) != 0:
        raise AssertionError(cluster.log(name))
    cluster.start(name)

    def is_ready() -> bool:
        try:
            return bool(cluster.page(name, "/readyz")[0] == 200)
        except OSError:
            return False

    await_true(60, is_ready, lambda: cluster.log(name))
    cluster.await_health(60)


class Writer(threading.Thread):
    """Puts new items by both routes until it is stopped, and records which were acknowledged."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(daemon=True)
        self.cluster = cluster
        self.stopping = threading.Event()
        self.acknowledged: list[str] = []
        self.errors: list[str] = []

    def run(self) -> None:
        while not self.stopping.wait(0.1):
            number = len(self.acknowledged) + len(self.errors)
            result = self.cluster.ringctl("--route", ("auto", "coordinators")[number % 2], "--timeout-ms", "60000",
                                          "put", "writes", json.dumps({"id": str(number), "value": PLANTED}),
                                          check=False)
            if result.returncode == 0:
                self.acknowledged.append(str(number))
            else:
                self.errors.append(result.stderr)

    def await_progress(self) -> None:
        wanted = len(self.acknowledged) + 2
        await_true(120, lambda: len(self.acknowledged) >= wanted, lambda: self.errors[-3:], every=0.05)


class EncryptionTest(unittest.TestCase):
    def assert_refused(self, cluster: Cluster, name: str, message: str) -> None:
        cluster.start(name)
        self.assertEqual(cluster.processes[name].wait(timeout=60), 2, cluster.log(name))
        self.assertIn(message, cluster.log(name, lines=1))

    def assert_secrets_stay_in_their_files(self, cluster: Cluster) -> None:
        secrets = [("coordinator/root.credentials", cluster.root_keys()[1].encode())]
        for name in ("master.keys", "coordinator/access.keys"):
            for key in re.findall(r"\b[0-9a-f]{64}\b", Path(cluster.secrets, name).read_text()):
                secrets += [(name, key.encode()), (name, bytes.fromhex(key))]
        for name in ("authority/ca.key", "node/identity.pem", "coordinator/identity.pem", "gateway/identity.pem",
                     "client/identity.pem"):
            encoded = Path(cluster.secrets, name).read_text().split("-----")[2]
            secrets += [(name, encoded.split()[1].encode()), (name, base64.b64decode(encoded)[36:68])]
        for name, secret in secrets:
            places = {f"secrets/{name}"}
            if name.endswith(("root.credentials", "access.keys")):  # gateways verify signatures too
                places.add(f"secrets/gateway/{Path(name).name}")
            self.assertLessEqual(files_holding(cluster.directory, secret), places)

    def test_a_secured_cluster_keeps_values_and_secrets_out_of_its_files_through_a_rotation(self) -> None:
        with Cluster(partitions=1, secure=True, node_options=FLUSH_EARLY) as cluster:
            plant(cluster, "before")
            cluster.add_node("node-3", *FLUSH_EARLY)
            cluster.ringctl("node", "drain", str(cluster.node_id("node-0")))
            await_true(120,
                       lambda: any(Path(cluster.directory).glob("node-3/groups/*/**/*.ldb")) and cluster.is_settled(),
                       lambda: "node-3 has not received a snapshot")

            master = Path(cluster.secrets, "master.keys")
            first_key = master.read_text()
            cluster.ringctl("security", "add-key", str(master))
            await_true(120, lambda: all(cluster.metric(name, "ringleader_master_key_number") == 2
                                        for name in cluster.commands), lambda: "a process keeps the first key")
            both_keys = master.read_text()
            for keys, is_failing in ((first_key, 1), (both_keys, 0)):
                master.write_text(keys)
                await_true(120, lambda: all(cluster.metric(name, "ringleader_master_keys_failing") == is_failing
                                            for name in cluster.commands), lambda: f"not all show {is_failing}")
                self.assertEqual("file of master keys" in cluster.ringctl("doctor", check=False).stdout, is_failing)
            cluster.ringctl("put", "before", json.dumps({"id": "after the rotation", "value": PLANTED}))
            for name in cluster.commands:
                cluster.kill(name)
            self.assertEqual(files_holding(cluster.directory, PLANTED.encode()), set())
            self.assert_secrets_stay_in_their_files(cluster)

            second_key = master.read_text().splitlines()[-1]
            for name in ("node-1", "coordinator-0"):
                for keys, message in ((first_key, "needs master key 2"), (f"2 {'0' * 64}", "the wrong key")):
                    master.write_text(keys)
                    self.assert_refused(cluster, name, message)
                master.unlink()
                self.assert_refused(cluster, name, "master.keys")
                command = cluster.commands[name]
                cluster.commands[name] = [word for word in command if word not in ("--master-keys", str(master))]
                self.assert_refused(cluster, name, "is encrypted")
                cluster.commands[name] = command
            master.write_text(second_key)
            for name in cluster.commands:
                cluster.start(name)
            cluster.await_health(60)
            self.assertEqual(count_planted(cluster, "before"), 101)

    def test_an_open_cluster_is_secured_by_rolling_restarts_without_losing_a_write(self) -> None:
        cluster = Cluster(coordinators=3, partitions=2, node_options=FLUSH_EARLY)
        endpoint = f"127.0.0.1:{free_port()}"
        cluster.commands["coordinator-0"] += ["--dynamodb-listen", endpoint]
        with cluster:
            plant(cluster, "tablename")
            cluster.ringctl("table", "create", "writes", "--key", "id:S")
            self.assertEqual({Path(name).suffix for name in files_holding(cluster.directory, PLANTED.encode())},
                             {".ldb", ".segment"})
            self.assertEqual(encryption_status(cluster, endpoint, "writes"), "None")
            cluster.create_secrets()
            writer = Writer(cluster)
            writer.start()
            self.addCleanup(writer.stopping.set)
            open_commands = dict(cluster.commands)
            for stage in ("accept", "prefer", "require"):
                for name, command in open_commands.items():
                    cluster.commands[name] = [*command, "--secrets", f"{cluster.secrets}/{name.split('-')[0]}",
                                              "--master-keys", f"{cluster.secrets}/master.keys", "--tls", stage]
                    restart(cluster, name)
                    writer.await_progress()
                    if (stage, name) == ("accept", "node-0"):
                        self.assertEqual(encryption_status(cluster, endpoint, "writes"), "UPDATING")
                if stage == "prefer":
                    cluster.secure = True  # the clients move to TLS
                    writer.await_progress()
            writer.stopping.set()
            writer.join()

            self.assertEqual(writer.errors, [])
            stored = {json.loads(line)["id"] for line in cluster.ringctl("export", "writes", "-").stdout.splitlines()}
            self.assertEqual(stored, set(writer.acknowledged))
            self.assertEqual(count_planted(cluster, "tablename"), 100)
            self.assertEqual(encryption_status(cluster, endpoint, "writes"), "ENABLED")
            for wanted, status in (("Enabled=false", "None"), ("Enabled=true", "ENABLED")):
                self.assertEqual(aws_dynamodb(cluster, endpoint, "update-table", "--table-name", "writes",
                                              "--sse-specification", wanted,
                                              "--query", "TableDescription.SSEDescription.Status"), status)
            self.assertEqual(files_holding(cluster.directory, PLANTED.encode()), set())
            self.assertEqual([name for name in files_holding(cluster.directory, b"tablename")
                              if "/log/" in name or "/groups/" in name], [])
            plain = cluster.ringctl("--timeout-ms", "1000", "status", check=False,
                                    environment={"RING_CERTIFICATES": ""})
            self.assertIn("cannot connect", plain.stderr)
