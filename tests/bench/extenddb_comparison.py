"""The part of tests/bench/dynamodb that compares a secured cluster with ExtendDB on a replicated PostgreSQL."""

import argparse
import contextlib
import dataclasses
import json
import os
import secrets
import shutil
import signal
import statistics
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import boto3
from botocore.config import Config

import harness_path  # noqa: F401
from cluster import Cluster, await_true, free_port
from dynamodb_servers import distinct_text
from overload_stores import generator

CALLS = ["PutItem", "UpdateItem", "TransactWriteItems", "GetItem", "Query"]
CALLERS = (1, 32)
COLLECTION_ITEMS = 10
POLICY = json.dumps({"Version": "2012-10-17",
                     "Statement": [{"Effect": "Allow", "Action": "dynamodb:*", "Resource": "*"}]})


@dataclasses.dataclass
class Store:
    """A DynamoDB port on loopback with TLS, and the keys of a principal."""

    name: str
    port: int
    authority: str
    key_id: str
    secret: str

    def client(self, service: str = "dynamodb") -> Any:
        return boto3.Session(self.key_id, self.secret, region_name="us-east-1").client(
            service, endpoint_url=f"https://127.0.0.1:{self.port}", verify=self.authority, config=Config(proxies={}))

    def load(self, operation: str, request: Any, callers: int, **options: int) -> Any:
        """Runs open_load as a closed loop. In the request, <N> becomes a random number below N, and <0> counts up."""
        flags = {"op": operation, "port": self.port, "ca": self.authority, "workers": callers, "timeout": "30s",
                 **options}
        return json.loads(subprocess.check_output(
            [generator(), *(f"-{name}={value}" for name, value in flags.items())], input=json.dumps(request), text=True,
            env={"AWS_ACCESS_KEY_ID": self.key_id, "AWS_SECRET_ACCESS_KEY": self.secret}))


def start_ringleader(stack: contextlib.ExitStack, partitions: int) -> Store:
    port = free_port()
    cluster = stack.enter_context(Cluster(partitions=partitions, secure=True,
                                          coordinator_options=("--dynamodb-listen", f"127.0.0.1:{port}")))
    root = Store("Ringleader", port, f"{cluster.secrets}/client/ca.pem", *cluster.root_keys())
    iam = root.client("iam")
    iam.create_user(UserName="bench")
    iam.put_user_policy(UserName="bench", PolicyName="tables", PolicyDocument=POLICY)
    key = iam.create_access_key(UserName="bench")["AccessKey"]
    return dataclasses.replace(root, key_id=key["AccessKeyId"], secret=key["SecretAccessKey"])


def start_postgres(stack: contextlib.ExitStack) -> int:
    """Starts a primary and two standbys, and returns the primary's port once its commits wait for one of them."""
    programs = max(Path("/usr/lib/postgresql").glob("*/bin"), key=lambda path: float(path.parent.name))
    directory = stack.enter_context(tempfile.TemporaryDirectory())
    user = "nobody" if os.getuid() == 0 else None  # PostgreSQL refuses to run as root.
    if user:
        shutil.chown(directory, user)
    how: dict[str, Any] = {"user": user, "cwd": directory, "env": {"LANG": "C.UTF-8"}}
    primary = free_port()
    login = ["-h", "127.0.0.1", "-p", str(primary), "-U", "postgres"]

    def start(name: str, port: int) -> None:
        process = stack.enter_context(subprocess.Popen(
            [programs / "postgres", "-D", name, "-p", str(port), "-k", directory, "--listen_addresses=127.0.0.1",
             "--shared_buffers=512MB", "--max_wal_size=8GB", "--max_connections=200", "--log_min_messages=panic",
             "--synchronous_standby_names=ANY 1 (*)"], **how))
        stack.callback(process.send_signal, signal.SIGQUIT)

    def standbys() -> str:
        query = "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'"
        return str(subprocess.run([programs / "psql", *login, "-Atc", query], capture_output=True, text=True,
                                  **how).stdout.strip())

    subprocess.check_output([programs / "initdb", "-D", "primary", "-U", "postgres", "-A", "trust"], **how)
    start("primary", primary)
    await_true(60, lambda: standbys() == "0", lambda: "PostgreSQL accepts connections")
    for name in ("standby-1", "standby-2"):
        subprocess.check_output([programs / "pg_basebackup", *login, "-D", name, "-R", "-c", "fast"], **how)
        start(name, free_port())
    await_true(60, lambda: standbys() == "2", lambda: f"PostgreSQL has {standbys()} of 2 synchronous standbys")
    return primary


def start_extenddb(stack: contextlib.ExitStack, program: str) -> Store:
    database, port = start_postgres(stack), free_port()
    home = stack.enter_context(tempfile.TemporaryDirectory())
    password = secrets.token_hex()
    environment = {"HOME": home, "EXTENDDB_ADMIN_USER": "admin", "EXTENDDB_ADMIN_PASSWORD": password,
                   "EXTENDDB__SERVER__PORT": str(port)}

    def run(*words: str) -> str:
        return subprocess.check_output([os.path.abspath(program), *words], cwd=home, env=environment, text=True)

    def manage(*words: str) -> str:
        return run("manage", "--user", "admin", "--password", password, *words, "--account-id", "123456789012")

    def kill_daemon() -> None:
        for path in Path(home, ".extenddb/run").glob("*.pid"):
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(path.read_text()), signal.SIGKILL)

    print(run("version").strip())
    run("init", "--pg-host", "127.0.0.1", "--pg-port", str(database), "--pg-user", "postgres")
    # Each caller gets a database connection, as ExtendDB's manual advises.
    settings = Path(home, "extenddb.toml")
    settings.write_text(settings.read_text().replace("# pool_size = 20", f"pool_size = {max(CALLERS)}"))
    stack.callback(kill_daemon)
    run("serve")
    manage("create-account", "--account-name", "bench")
    manage("create-user", "--user-name", "bench")
    manage("put-user-policy", "--user-name", "bench", "--policy-name", "tables", "--policy-document", POLICY)
    key = json.loads(manage("create-access-key", "--user-name", "bench"))
    return Store("ExtendDB", port, f"{home}/.extenddb/tls/cert.pem", key["access_key_id"], key["secret_access_key"])


def key_of(name: str, sort: str = "0") -> dict[str, Any]:
    return {"id": {"S": name}, "at": {"N": sort}}


def item_of(name: str, sort: str = "0") -> dict[str, Any]:
    """Every put changes its item, because a node writes nothing for a put of the item that it already has."""
    return {**key_of(name, sort), "version": {"N": "<1000000000>"}, "text": {"S": distinct_text(1000)}}


def query_of(name: str) -> dict[str, Any]:
    return {"TableName": "bench", "ConsistentRead": True, "KeyConditionExpression": "id = :id",
            "ExpressionAttributeValues": {":id": {"S": name}}}


def requests_of(items: int) -> dict[str, Any]:
    """A transaction has a token, as from an SDK, and so many keys that it hardly ever meets another."""
    return {"PutItem": {"TableName": "bench", "Item": item_of(f"<{items}>")},
            "UpdateItem": {"TableName": "bench", "Key": key_of(f"<{items}>"), "UpdateExpression": "ADD version :one",
                           "ExpressionAttributeValues": {":one": {"N": "1"}}},
            "TransactWriteItems": {"ClientRequestToken": f"<{10**18}>", "TransactItems": [
                {"Put": {"TableName": "bench", "Item": item_of(f"{side}<{10**9}>")}} for side in "ab"]},
            "GetItem": {"TableName": "bench", "ConsistentRead": True, "Key": key_of(f"<{items}>")},
            "Query": query_of(f"list-<{items // COLLECTION_ITEMS}>")}


def fill(store: Store, items: int) -> None:
    """Writes that many single items, and as many again in collections."""
    client = store.client()
    client.create_table(
        TableName="bench", BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": "at", "KeyType": "RANGE"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"},
                              {"AttributeName": "at", "AttributeType": "N"}])
    client.get_waiter("table_exists").wait(TableName="bench", WaiterConfig={"Delay": 1, "MaxAttempts": 60})
    collections = items // COLLECTION_ITEMS
    for each, count in [(item_of("<0>"), items),
                        *((item_of("list-<0>", str(sort)), collections) for sort in range(COLLECTION_ITEMS))]:
        result = store.load("PutItem", {"TableName": "bench", "Item": each}, max(CALLERS), count=count, seconds=600)
        if result["outcomes"] != {"ok": count}:
            raise SystemExit(f"{store.name} was not filled: {result['outcomes']}, {result['examples']}")
    assert client.query(**query_of(f"list-{collections - 1}"))["Count"] == COLLECTION_ITEMS
    assert "Item" in client.get_item(TableName="bench", ConsistentRead=True, Key=key_of(str(items - 1)))


def rate(store: Store, operation: str, request: Any, callers: int, seconds: int) -> float:
    """Returns the successes a second, after one second in which the connections open."""
    result = store.load(operation, request, callers, seconds=seconds + 1, skip=1)
    if set(result["outcomes"]) != {"ok"}:
        print(f"  {store.name}: {operation}: {result['outcomes']}, {result['examples']}")
    return float(result["goodput"])


def compare_with_extenddb(arguments: argparse.Namespace) -> None:
    requests = requests_of(arguments.items)
    with contextlib.ExitStack() as stack:
        stores = [start_ringleader(stack, arguments.partitions), start_extenddb(stack, arguments.extenddb)]
        for store in stores:
            fill(store, arguments.items)
        for operation in arguments.calls:
            for callers in CALLERS:
                rounds = [[rate(store, operation, requests[operation], callers, arguments.seconds) for store in stores]
                          for _ in range(arguments.rounds)]
                ours, theirs = (statistics.median(each[side] for each in rounds) for side in range(2))
                print(f"{operation}, {callers} at a time: Ringleader {ours:.0f}/s, ExtendDB {theirs:.0f}/s, ratio "
                      f"{ours / theirs:.1f} (rounds: {', '.join(f'{a / b:.1f}' for a, b in rounds)})", flush=True)
