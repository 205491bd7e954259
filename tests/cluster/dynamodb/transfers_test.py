"""Protects that transactions stay atomic, and streams exact, while nodes and coordinators are killed."""

import collections
import concurrent.futures
import itertools
import random
import threading
import time
import unittest
import uuid
from typing import Any

from botocore import exceptions

from endpoint import GatewayCluster, Json, await_true, strings
from sdk import all_records, await_stream, client, streaming

ACCOUNTS = [f"account-{number}" for number in range(12)]
OPENING_BALANCE = 100
RETRYABLE = ("InternalServerError", "ServiceUnavailable", "ThrottlingException")


class Teller:
    """Sends transactions through all gateways in turn, and repeats each until its outcome is known."""

    def __init__(self, cluster: GatewayCluster, table: str, seed: int) -> None:
        self.gateways = itertools.cycle([client(cluster, gateway=number) for number in range(len(cluster.gateways))])
        self.table = table
        self.random = random.Random(seed)
        self.transfers: dict[str, dict[str, int]] = {}  # the amounts by account, of each acknowledged token
        self.audits = 0

    def send(self, operation: str, **request: Any) -> Json | None:
        """Returns None if the transaction was canceled."""
        deadline = time.monotonic() + 240
        while time.monotonic() < deadline:
            try:
                return getattr(next(self.gateways), operation)(**request)
            except exceptions.ClientError as error:
                if error.response["Error"]["Code"] == "TransactionCanceledException":
                    return None
                if error.response["Error"]["Code"] not in RETRYABLE:
                    raise
            except (exceptions.ConnectionError, exceptions.HTTPClientError):
                pass
            time.sleep(0.05)
        raise TimeoutError(f"{operation} has no outcome")

    def transfer(self) -> None:
        token, amount = str(uuid.uuid4()), self.random.randint(1, 60)
        amounts = dict(zip(self.random.sample(ACCOUNTS, 2), (-amount, amount)))
        actions = [{"Update": {
            "TableName": self.table, "Key": strings(id=account), "ConditionExpression": "balance >= :needed",
            "UpdateExpression": "SET transfer = :token ADD balance :amount",
            "ExpressionAttributeValues": {":token": {"S": token}, ":amount": {"N": str(change)},
                                          ":needed": {"N": str(-change)}}}} for account, change in amounts.items()]
        if self.send("transact_write_items", TransactItems=actions, ClientRequestToken=token) is not None:
            self.transfers[token] = amounts

    def audit(self) -> dict[str, int] | None:
        read = self.send("transact_get_items", TransactItems=[
            {"Get": {"TableName": self.table, "Key": strings(id=account)}} for account in ACCOUNTS])
        if read is None:
            return None
        balances = {account: balance(each["Item"]) for account, each in zip(ACCOUNTS, read["Responses"])}
        assert sum(balances.values()) == OPENING_BALANCE * len(ACCOUNTS) and min(balances.values()) >= 0, balances
        self.audits += 1
        return balances

    def run(self, stop: threading.Event) -> None:
        while not stop.is_set():
            self.transfer()
            self.audit()
            time.sleep(self.random.uniform(0, 0.05))  # lets an audit find all accounts unchanged


def balance(item: Json) -> int:
    return int(item["balance"]["N"])


class TransferTest(unittest.TestCase):
    def kill_each_process(self, cluster: GatewayCluster, tellers: list[Teller],
                          running: list[concurrent.futures.Future[None]]) -> None:
        def counts() -> tuple[int, int]:
            for each in running:
                if each.done():
                    each.result()
            return sum(len(each.transfers) for each in tellers), sum(each.audits for each in tellers)

        def await_progress() -> None:
            before = counts()
            await_true(240, lambda: all(now >= then + 10 for now, then in zip(counts(), before)), counts, every=0.05)
        for number in range(3):
            victims = (f"node-{number}", f"coordinator-{number}")
            await_progress()
            for victim in victims:
                cluster.kill(victim)
            await_progress()
            for victim in victims:
                cluster.start(victim)
            cluster.await_health(180)

    def check_stream(self, records: list[Json], transfers: dict[str, dict[str, int]], final: dict[str, int]) -> None:
        """Each record continues the previous one of its item, and together they are the acknowledged transfers."""
        latest: dict[str, Json] = {}
        recorded: dict[str, dict[str, int]] = collections.defaultdict(dict)
        for record in records:
            old, new = record["dynamodb"].get("OldImage"), record["dynamodb"]["NewImage"]
            account = new["id"]["S"]
            self.assertEqual(old, latest.get(account))
            latest[account] = new
            if old is not None:
                self.assertNotIn(account, recorded[new["transfer"]["S"]])
                recorded[new["transfer"]["S"]][account] = balance(new) - balance(old)
        self.assertEqual(recorded, transfers)
        self.assertEqual({account: balance(item) for account, item in latest.items()}, final)

    def test_the_sum_is_conserved_and_the_stream_equals_the_history(self) -> None:
        with GatewayCluster() as cluster, concurrent.futures.ThreadPoolExecutor(4) as pool:
            table = cluster.create_table("id", **streaming())
            streams, arn = client(cluster, "dynamodbstreams"), cluster.describe(table)["LatestStreamArn"]
            await_stream(streams, arn)
            for account in ACCOUNTS:
                cluster.call("PutItem", TableName=table,
                             Item={**strings(id=account), "balance": {"N": str(OPENING_BALANCE)}})
            tellers, stop = [Teller(cluster, table, seed) for seed in range(4)], threading.Event()
            running = [pool.submit(teller.run, stop) for teller in tellers]
            try:
                self.kill_each_process(cluster, tellers, running)
            finally:
                stop.set()
            for each in running:
                each.result()
            await_true(120, lambda: tellers[0].audit() is not None, lambda: "no lock remains")
            transfers = {token: amounts for teller in tellers for token, amounts in teller.transfers.items()}
            records = all_records(client(cluster, "dynamodbstreams"), arn)
            self.check_stream(records, transfers, tellers[0].audit() or {})
