"""`ringctl export` holds one moment, and rescues what it can if it has none (docs/operations/import-export.md).

An export to a pipe that nobody reads stops in the middle of its table, so no test depends on speed.
"""

import contextlib
import itertools
import json
import os
import random
import select
import signal
import subprocess
import unittest
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster import BIN, Cluster, await_true, free_port, in_depth

ACCOUNTS = 1000
PADDING = "x" * 8000  # makes the table several pages long


class Bank(Cluster):
    """A cluster without a backup location, whose table `accounts` has 100 in each account."""

    def __init__(self, **options: Any) -> None:
        super().__init__(partitions=2, **options)
        self.gateway = f"127.0.0.1:{free_port()}"
        self.commands["coordinator-0"] += ["--dynamodb-listen", self.gateway]
        self.ids = [f"account-{number}" for number in range(ACCOUNTS)]
        self.numbers = itertools.count(ACCOUNTS)

    def __enter__(self) -> "Bank":
        super().__enter__()
        self.ringctl("table", "create", "accounts", "--key", "id")
        self.ringctl("import", "accounts", stdin="".join(
            json.dumps({"id": each, "balance": 100, "padding": PADDING}) + "\n" for each in self.ids))
        return self

    def transact(self, *actions: tuple[str, dict[str, Any]]) -> None:
        body = {"TransactItems": [{kind: {"TableName": "accounts", **action}} for kind, action in actions]}
        urllib.request.urlopen(urllib.request.Request(
            f"http://{self.gateway}", json.dumps(body).encode(),
            {"X-Amz-Target": "DynamoDB_20120810.TransactWriteItems", "Content-Type": "application/x-amz-json-1.0"}),
            timeout=120).close()

    def transfer(self, draw: random.Random) -> None:
        """Moves 1 between two accounts of the first half, and one of the second half to a new key."""
        payer, payee = draw.sample(self.ids[:ACCOUNTS // 2], 2)
        moved, new_id = draw.randrange(ACCOUNTS // 2, ACCOUNTS), f"account-{next(self.numbers)}"
        self.transact(
            *(("Update", {"Key": {"id": {"S": key}}, "UpdateExpression": "ADD balance :n",
                          "ExpressionAttributeValues": {":n": {"N": amount}}})
              for key, amount in ((payer, "-1"), (payee, "1"))),
            ("Delete", {"Key": {"id": {"S": self.ids[moved]}}}),
            ("Put", {"Item": {"id": {"S": new_id}, "balance": {"N": "100"}, "padding": {"S": PADDING}}}))
        self.ids[moved] = new_id

    @contextlib.contextmanager
    def blocked_export(self, *options: str) -> Iterator[subprocess.Popen[str]]:
        """Yields an export that has written its first item, and waits for its pipe."""
        words = [f"{BIN}/ringctl", "--coordinators", self.coordinators, *options, "export", "accounts"]
        with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as export:
            try:
                assert export.stdout is not None
                select.select([export.stdout], [], [])
                yield export
            finally:
                export.kill()

    def export(self) -> list[tuple[str, int]]:
        result = self.ringctl("--timeout-ms", "60000", "export", "accounts", check=False)
        assert result.stderr.endswith(" items exported\n") and "scanned twice" not in result.stderr, result.stderr
        return balances(result.stdout)

    def jobs(self) -> list[dict[str, str]]:
        return list(json.loads(self.ringctl("--output", "json", "job", "list").stdout))


def balances(text: str) -> list[tuple[str, int]]:
    return sorted((item["id"], item["balance"]) for item in map(json.loads, text.splitlines()))


class ExportTest(unittest.TestCase):
    def test_an_export_holds_its_moment_through_transfers_a_split_and_a_new_metadata_leader(self) -> None:
        with Bank(coordinators=3) as bank:
            draw = random.Random(1)
            for _ in range(20):
                bank.transfer(draw)
            expected = bank.export()
            self.assertEqual([key for key, _ in expected], sorted(bank.ids))
            with bank.blocked_export("--timeout-ms", "60000") as export:
                for partition in bank.partitions():
                    for _ in range(100):
                        bank.transfer(draw)
                    bank.ringctl("partition", "split", partition["partition"])
                for _ in range(100):
                    bank.transfer(draw)
                leader = bank.metadata_leader()
                bank.kill(leader)
                output, errors = export.communicate(timeout=300)
            self.assertEqual((export.returncode, errors), (0, f"{ACCOUNTS} items exported\n"))
            self.assertEqual(balances(output), expected)
            bank.start(leader)
            bank.await_health(60)
            await_true(120, lambda: not bank.jobs(), bank.jobs)

    def test_exports_beside_running_transfers_and_a_split_find_the_sum_unchanged(self) -> None:
        with Bank() as bank, ThreadPoolExecutor() as pool:
            is_running, draw = True, random.Random(2)

            def keep_transferring() -> None:
                while is_running:
                    bank.transfer(draw)

            transfers = pool.submit(keep_transferring)
            try:
                split = pool.submit(bank.ringctl, "partition", "split", bank.partitions()[1]["partition"])
                seen = set()
                while len(seen) < 5 and not transfers.done() or not split.done():
                    found = bank.export()
                    self.assertEqual((len(dict(found)), sum(amount for _, amount in found)), (ACCOUNTS, 100 * ACCOUNTS))
                    seen.add(tuple(found))
            finally:
                is_running = False
            transfers.result()
            split.result()

    @in_depth
    def test_an_export_that_is_ended_leaves_nothing_behind(self) -> None:
        with Bank(nodes=1, replicas=1) as bank:
            with bank.blocked_export() as export:
                (job,) = bank.jobs()
                self.assertEqual((job["kind"], job["table"]), ("snapshot", "accounts"))
                bank.ringctl("job", "cancel", job["job"])
                self.assertRegex(export.communicate()[1], "the snapshot has ended.*the output is incomplete")
                self.assertEqual(export.returncode, 1)
            with bank.blocked_export() as waiting:
                (kept,) = bank.jobs()
                with bank.blocked_export():
                    self.assertEqual(len(bank.jobs()), 2)
                # The killed export's lease ends, and that of the older one is renewed.
                await_true(180, lambda: [job["job"] for job in bank.jobs()] == [kept["job"]], bank.jobs)
                self.assertEqual(len(waiting.communicate()[0].splitlines()), ACCOUNTS)
            await_true(60, lambda: not bank.jobs(), bank.jobs)
            bank.ringctl("health")
            with bank.blocked_export() as export:
                bank.ringctl("table", "delete", "accounts")
                self.assertRegex(export.communicate()[1], "gone|deleted")
                self.assertEqual(export.returncode, 1)

    def test_a_signal_removes_the_unfinished_file(self) -> None:
        with Bank(nodes=1, replicas=1) as bank:
            folder = Path(bank.directory, "exports")
            folder.mkdir()
            bank.pause("node-0")
            with subprocess.Popen([f"{BIN}/ringctl", "--coordinators", bank.coordinators, "--timeout-ms", "60000",
                                   "export", "accounts", folder / "accounts.json", "--eventual"]) as export:
                await_true(60, lambda: os.listdir(folder), lambda: "no file", every=0.01)
                export.terminate()
                bank.resume("node-0")
            self.assertEqual((export.returncode, os.listdir(folder)), (-signal.SIGTERM, []))

    def test_without_a_snapshot_only_an_unchanged_table_is_exported(self) -> None:
        with Bank(coordinators=3) as bank:
            bank.kill("coordinator-1")
            bank.kill("coordinator-2")
            self.assertEqual(len(balances(bank.ringctl("--timeout-ms", "5000", "export", "accounts").stdout)), ACCOUNTS)
            with bank.blocked_export("--timeout-ms", "5000") as export:
                draw = random.Random(3)
                for _ in range(100):
                    bank.transfer(draw)
                errors = export.communicate()[1]
            self.assertEqual(export.returncode, 1)
            self.assertRegex(errors, "no metadata leader.*\n.*written to during an export.*--eventual")

    def test_an_eventual_export_saves_every_partition_that_is_left_of_an_uneven_ring(self) -> None:
        with Cluster(nodes=2, replicas=1, partitions=1) as cluster:
            cluster.ringctl("table", "create", "things", "--key", "id")
            cluster.ringctl("import", "things", stdin="".join(f'{{"id": "{number}"}}\n' for number in range(1000)))
            cluster.ringctl("partition", "split", cluster.partitions()[0]["partition"], "--at", "80f0000000000000")
            cluster.await_even(2, 2)
            lower = min(cluster.partitions(), key=lambda row: int(row["partition"]))
            (lost,) = (name for name in cluster.node_addresses if str(cluster.node_id(name)) == lower["nodes"])
            cluster.kill(lost)
            for route in ("direct", "coordinators"):
                rescue = cluster.ringctl("--route", route, "--timeout-ms", "3000", "export", "things", "--eventual",
                                         check=False)
                self.assertIn(f"1 of 2 partitions could not be read: {lower['partition']}.", rescue.stderr)
                self.assertEqual(rescue.returncode, 1)
                self.assertIn(len(set(rescue.stdout.splitlines())), range(420, 580))
