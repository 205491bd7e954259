"""Writes the archive of a release whose servers were killed during transactions, a split and a restore.

    RINGLEADER_TEST_BIN=PROGRAMS python3 tests/cluster/compat/make_fixture.py killed-COMMIT.tar.xz

The archive has three coordinators and three nodes. Two of the coordinators have lost their directories at different
times, so each of the three starts from another checkpoint of the metadata. expected.json has what the release reported.
"""

import json
import random
import shutil
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any

import harness_path  # noqa: F401
from cluster import await_true
from endpoint import GatewayCluster, definitions, key_schema

ACCOUNTS, BALANCE, ITEMS = 20, 100, 3000
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}


def create(cluster: GatewayCluster, name: str, **more: Any) -> None:
    cluster.call("CreateTable", TableName=name, KeySchema=key_schema("id"), AttributeDefinitions=definitions("id"),
                 BillingMode="PAY_PER_REQUEST", **more)
    cluster.await_active(name)


def fill(cluster: GatewayCluster, table: str, count: int) -> None:
    path = Path(cluster.directory, "items.jsonl")
    path.write_text("".join(json.dumps({"id": str(number), "n": BALANCE}) + "\n" for number in range(count)))
    cluster.ringctl("import", table, str(path))


def rejoin(cluster: GatewayCluster, name: str) -> None:
    cluster.kill(name)
    shutil.rmtree(Path(cluster.directory, name))
    cluster.start(name)
    await_true(120, lambda: any(Path(cluster.directory, name).rglob("metadata")), lambda: "it got no checkpoint")
    cluster.await_health(120)


def transfer(cluster: GatewayCluster) -> None:
    """Moves amounts between accounts until the servers are gone."""
    while all(process.poll() is None for process in cluster.processes.values()):
        actions = [{"Update": {"TableName": "accounts", "Key": {"id": {"S": str(number)}},
                               "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": amount}}}}
                   for number, amount in zip(random.sample(range(ACCOUNTS), 3), ("2", "-1", "-1"))]
        try:
            cluster.call("TransactWriteItems", TransactItems=actions)
        except Exception:  # a conflict, or the end of the servers
            continue


def split(cluster: GatewayCluster) -> list[str]:
    return ["partition", "split", cluster.partitions()[0]["partition"]]


def main(archive: str) -> None:
    cluster = GatewayCluster(partitions=2)
    with cluster:
        create(cluster, "accounts", StreamSpecification=STREAM)
        fill(cluster, "accounts", ACCOUNTS)
        rejoin(cluster, "coordinator-1")
        create(cluster, "gone", StreamSpecification=STREAM)
        cluster.ringctl(*split(cluster))
        cluster.call("DeleteTable", TableName="gone")
        create(cluster, "source")
        fill(cluster, "source", ITEMS)
        backup = cluster.call("CreateBackup", TableName="source", BackupName="first")["BackupDetails"]["BackupArn"]
        await_true(120, lambda: "AVAILABLE" in str(cluster.call("DescribeBackup", BackupArn=backup)), lambda: backup)
        rejoin(cluster, "coordinator-2")
        status, words = cluster.status(), split(cluster)
        for _ in range(6):
            threading.Thread(target=transfer, args=(cluster,), daemon=True).start()
        cluster.call("RestoreTableFromBackup", TargetTableName="restored", BackupArn=backup)
        # The paused node takes no part in the split, and so starts with the parent alone.
        cluster.pause("node-2")
        cluster.ringctl(*words)
        state = cluster.describe("restored")["TableStatus"]
        partitions = [row["partition"] for row in cluster.partitions()]
        for process in cluster.processes.values():
            process.kill()
        for process in cluster.processes.values():
            process.wait()
        assert state == "CREATING", "the restore was faster than the split; run this again"
        expected = {"cluster_version": status["cluster_version"], "partitions": partitions, "accounts": ACCOUNTS,
                    "sum": ACCOUNTS * BALANCE, "items": ITEMS, "nodes": [node["id"] for node in status["nodes"]]}
        Path(cluster.directory, "expected.json").write_text(json.dumps(expected) + "\n")
        subprocess.run(["tar", "-cJf", archive, "-C", cluster.directory, "expected.json", "backups", *cluster.commands],
                       check=True)


if __name__ == "__main__":
    main(sys.argv[1])
