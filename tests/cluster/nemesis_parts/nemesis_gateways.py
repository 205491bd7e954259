"""The nemesis's checked load through the DynamoDB and Redis ports.

Transactions move money between accounts and record each transfer. The table, its global index, its stream and every
restore of it must agree with the transfers that were acknowledged. Redis locks must never have two holders.
"""

import collections
import contextlib
import http.client
import itertools
import json
import random
import socket
import threading
import time
import traceback
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from cluster import Cluster, await_true

Json = dict[str, Any]
TABLE = "bank"
INDEX = "by-transfer"
ACCOUNTS = [f"account-{number}" for number in range(12)]
REQUEST_SECONDS = 15
HEAL_SECONDS = 600
LOCK_MILLISECONDS = {"short": 700, "long": 8000}
# Expiry is kept in whole milliseconds.
LOCK_SLACK_SECONDS = 0.005
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"


class NoAnswer(Exception):
    """The request may or may not have been executed."""


class Refusal(Exception):
    def __init__(self, body: Json) -> None:
        super().__init__(str(body))
        self.type = body["__type"].split("#")[1]


class Ports:
    """The gateways of a cluster that has not started yet. Each request goes to a random one."""

    def __init__(self, cluster: Cluster) -> None:
        self.dynamodb: list[str] = []
        self.redis: list[str] = []
        for name, command in cluster.commands.items():
            if name.startswith("coordinator"):
                self.dynamodb.append(cluster.new_address(name))
                self.redis.append(cluster.new_address(name))
                command += ["--dynamodb-listen", self.dynamodb[-1], "--redis-listen", self.redis[-1],
                            "--backup-location", f"{cluster.directory}/backups"]

    def call(self, operation: str, **request: Any) -> Json:
        is_stream = operation in ("DescribeStream", "GetShardIterator", "GetRecords")
        headers = {"X-Amz-Target": f"DynamoDB{'Streams' * is_stream}_20120810.{operation}",
                   "Content-Type": "application/x-amz-json-1.0"}
        try:
            with contextlib.closing(http.client.HTTPConnection(random.choice(self.dynamodb),
                                                               timeout=REQUEST_SECONDS)) as connection:
                connection.request("POST", "/", json.dumps(request), headers)
                response = connection.getresponse()
                body: Json = json.loads(response.read() or "{}")
        except (OSError, http.client.HTTPException) as error:
            raise NoAnswer(repr(error)) from error
        if response.status >= 500 or "Throttling" in body.get("__type", "") or "Throughput" in body.get("__type", ""):
            raise NoAnswer(str(body))
        if response.status != 200:
            raise Refusal(body)
        return body

    def insist(self, operation: str, **request: Any) -> Json:
        """Repeats a request until it is answered."""
        deadline = time.monotonic() + HEAL_SECONDS
        while True:
            try:
                return self.call(operation, **request)
            except NoAnswer:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.2)

    def scan(self, table: str, **more: Any) -> dict[str, Json]:
        items: dict[str, Json] = {}
        while True:
            page = self.insist("Scan", TableName=table, **more)
            items.update({item["id"]["S"]: item for item in page["Items"]})
            if "LastEvaluatedKey" not in page:
                return items
            more["ExclusiveStartKey"] = page["LastEvaluatedKey"]

    def command(self, *words: Any) -> bytes:
        """Returns the first line of a Redis reply, or nothing after a network error."""
        host, port = random.choice(self.redis).split(":")
        try:
            with socket.create_connection((host, int(port)), REQUEST_SECONDS) as link, link.makefile("rb") as replies:
                link.sendall((f"*{len(words)}\r\n" + "".join(f"${len(str(w))}\r\n{w}\r\n" for w in words)).encode())
                return replies.readline().strip()
        except OSError:
            return b""


def number(item: Json, name: str) -> int:
    return int(item.get(name, {"N": 0})["N"])


def check_books(what: str, items: dict[str, Json], required: set[str], forbidden: set[str]) -> None:
    """Checks that the balances are exactly those of the recorded transfers."""
    expected: collections.Counter[str] = collections.Counter()
    for item in items.values():
        if "amount" in item:
            expected[item["from"]["S"]] -= number(item, "amount")
            expected[item["to"]["S"]] += number(item, "amount")
    wrong = [name for name in ACCOUNTS if number(items.get(name, {}), "balance") != expected[name]]
    assert not wrong, f"{what} holds parts of transactions: the balances of {wrong} contradict the transfers"
    assert required <= items.keys(), f"{what} lacks acknowledged transfers: {sorted(required - items.keys())[:5]}"
    assert not forbidden & items.keys(), f"{what} has canceled transfers: {sorted(forbidden & items.keys())[:5]}"


class StreamFollower:
    """Rebuilds the table from its stream, and checks that each record continues the one before."""

    def __init__(self, ports: Ports, arn: str) -> None:
        self.ports, self.arn = ports, arn
        self.items: dict[str, Json] = {}
        self.sequences: dict[str, str] = {}
        self.finished: set[str] = set()

    def shards(self) -> list[Json]:
        shards: list[Json] = []
        more: Json = {}
        while True:
            page = self.ports.call("DescribeStream", StreamArn=self.arn, **more)["StreamDescription"]
            shards += page["Shards"]
            if "LastEvaluatedShardId" not in page:
                return shards
            more = {"ExclusiveStartShardId": page["LastEvaluatedShardId"]}

    def read_shard(self, shard: str) -> None:
        start = ({"ShardIteratorType": "AFTER_SEQUENCE_NUMBER", "SequenceNumber": self.sequences[shard]}
                 if shard in self.sequences else {"ShardIteratorType": "TRIM_HORIZON"})
        iterator = self.ports.call("GetShardIterator", StreamArn=self.arn, ShardId=shard, **start)["ShardIterator"]
        while iterator:
            page = self.ports.call("GetRecords", ShardIterator=iterator)
            for change in (record["dynamodb"] for record in page["Records"]):
                key = change["Keys"]["id"]["S"]
                assert change.get("OldImage") == self.items.get(key), \
                    f"the stream skips or repeats a change of {key}: {change} follows {self.items.get(key)}"
                self.items[key], self.sequences[shard] = change["NewImage"], change["SequenceNumber"]
            iterator = page.get("NextShardIterator")
            if iterator and not page["Records"]:
                return
        self.finished.add(shard)

    def read(self) -> None:
        for shard in self.shards():
            if shard["ShardId"] not in self.finished and shard.get("ParentShardId") in {None, *self.finished}:
                self.read_shard(shard["ShardId"])


@dataclass
class Grant:
    """A lock that was granted before `answered`, and could not end before `until`."""

    name: str
    answered: float
    until: float


def overlapping_grants(grants: list[Grant]) -> list[tuple[Grant, Grant]]:
    """Returns the pairs of which neither can have ended before the other was granted."""
    ordered = sorted(grants, key=lambda grant: grant.answered)
    return [(first, second) for place, first in enumerate(ordered)
            for second in itertools.takewhile(lambda later: later.answered < first.until, ordered[place + 1:])
            if first.name == second.name and first.answered < second.until]


class GatewayLoad:
    """Runs on threads of its own from its construction until finish()."""

    def __init__(self, ports: Ports) -> None:
        self.ports = ports
        self.stopped = threading.Event()
        self.failures: list[str] = []
        self.counts: collections.Counter[str] = collections.Counter()
        self.acknowledged: dict[str, float] = {}  # the time of day of each transfer's answer
        self.canceled: set[str] = set()
        self.grants: list[Grant] = []
        self.stream = StreamFollower(ports, self.create_table())
        steps = [(self.transfer, 0.05), (self.transfer, 0.05), (self.audit, 0.5), (self.stream.read, 1.0),
                 (self.restore, 5.0), *[(self.lock, 0.1)] * 3]
        self.threads = [threading.Thread(target=self.repeat, args=step, daemon=True) for step in steps]
        for thread in self.threads:
            thread.start()

    def create_table(self) -> str:
        self.ports.call(
            "CreateTable", TableName=TABLE, BillingMode="PAY_PER_REQUEST",
            KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "transfer")],
            GlobalSecondaryIndexes=[{"IndexName": INDEX, "Projection": {"ProjectionType": "ALL"},
                                     "KeySchema": [{"AttributeName": "transfer", "KeyType": "HASH"}]}],
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"})
        arn: str = self.await_active(TABLE)["LatestStreamArn"]
        self.ports.insist("UpdateContinuousBackups", TableName=TABLE,
                          PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
        return arn

    def await_active(self, table: str) -> Json:
        def describe() -> Json:
            return self.ports.insist("DescribeTable", TableName=table)["Table"]
        await_true(HEAL_SECONDS, lambda: describe()["TableStatus"] == "ACTIVE", describe)
        return describe()

    def repeat(self, step: Callable[[], None], pause_seconds: float) -> None:
        try:
            while not self.stopped.wait(pause_seconds):
                with contextlib.suppress(NoAnswer):
                    step()
        except Exception:
            self.failures.append(traceback.format_exc())

    def transfer(self) -> None:
        name, amount = str(uuid.uuid4()), random.randint(1, 100)
        source, target = random.sample(ACCOUNTS, 2)
        record = {"id": {"S": name}, "transfer": {"S": name}, "from": {"S": source}, "to": {"S": target},
                  "amount": {"N": str(amount)}}
        updates = [{"Update": {"TableName": TABLE, "Key": {"id": {"S": account}},
                               "UpdateExpression": "ADD balance :change SET transfer = :name",
                               "ExpressionAttributeValues": {":change": {"N": str(change)}, ":name": {"S": name}}}}
                   for account, change in ((source, -amount), (target, amount))]
        try:
            self.ports.call("TransactWriteItems",
                            TransactItems=[*updates, {"Put": {"TableName": TABLE, "Item": record}}])
            self.acknowledged[name] = time.time()
        except Refusal as refusal:
            if refusal.type != "TransactionCanceledException":
                raise
            self.canceled.add(name)

    def audit(self) -> None:
        try:
            answer = self.ports.call("TransactGetItems", TransactItems=[
                {"Get": {"TableName": TABLE, "Key": {"id": {"S": name}}}} for name in ACCOUNTS])
        except Refusal as refusal:
            if refusal.type != "TransactionCanceledException":
                raise
            return
        total = sum(number(each.get("Item", {}), "balance") for each in answer["Responses"])
        assert total == 0, f"a read transaction has seen a part of a transfer: {answer}"
        self.counts["audits"] += 1

    def restorable_until(self) -> float:
        described = self.ports.insist("DescribeContinuousBackups", TableName=TABLE)["ContinuousBackupsDescription"]
        return float(described["PointInTimeRecoveryDescription"].get("LatestRestorableDateTime", 0))

    def restore(self) -> None:
        until = self.restorable_until()
        if not until:
            return
        name = f"restored-{uuid.uuid4()}"
        try:
            self.ports.insist("RestoreTableToPointInTime", SourceTableName=TABLE, TargetTableName=name,
                              UseLatestRestorableTime=True, GlobalSecondaryIndexOverride=[])
        except Refusal as refusal:
            if refusal.type not in ("TableAlreadyExistsException", "TableInUseException"):  # an earlier attempt's
                raise
        self.await_active(name)
        required = {transfer for transfer, answered in self.acknowledged.copy().items() if answered < until}
        items = self.ports.scan(name, ConsistentRead=True)
        check_books(f"the restore of a history that was restorable until {until}", items, required,
                    self.canceled.copy())
        self.counts["restores"] += 1
        with contextlib.suppress(Refusal):  # an earlier attempt has deleted it
            self.ports.insist("DeleteTable", TableName=name)

    def lock(self) -> None:
        name, milliseconds = random.choice(list(LOCK_MILLISECONDS.items()))
        token, sent = uuid.uuid4(), time.monotonic()
        if self.ports.command("SET", name, token, "NX", "PX", milliseconds) != b"+OK":
            return
        grant = Grant(name, time.monotonic(), sent + milliseconds / 1000 - LOCK_SLACK_SECONDS)
        self.grants.append(grant)
        if random.random() < 0.5:
            time.sleep(random.uniform(0, 0.3))
            grant.until = min(grant.until, time.monotonic())
            self.ports.command("EVAL", RELEASE, 1, name, token)

    def check_table(self) -> None:
        check_books("the table", self.ports.scan(TABLE, ConsistentRead=True), set(self.acknowledged), self.canceled)

    def check_index(self) -> None:
        await_true(HEAL_SECONDS, lambda: self.ports.scan(TABLE, IndexName=INDEX) == self.ports.scan(
            TABLE, ConsistentRead=True), lambda: "the global index differs from the table")

    def check_stream(self) -> None:
        """The stream must have everything at once, because an empty page stands for its present end."""
        items = self.ports.scan(TABLE, ConsistentRead=True)
        self.stream.read()
        assert self.stream.items == items, f"the stream yields {len(self.stream.items)} of {len(items)} items"

    def check_last_restore(self) -> None:
        last = max(self.acknowledged.values(), default=0)
        await_true(HEAL_SECONDS, lambda: self.restorable_until() > last, lambda: "the history does not advance")
        self.restore()

    def check_locks(self) -> None:
        overlaps = overlapping_grants(self.grants)
        assert not overlaps, f"{len(overlaps)} times a Redis lock had two holders: {overlaps[:3]}"

    def finish(self) -> list[str]:
        """Stops the load on a healed cluster, checks everything, and returns what was wrong."""
        self.stopped.set()
        for thread in self.threads:
            thread.join()
        for check in (self.check_table, self.check_index, self.check_stream, self.check_last_restore, self.check_locks):
            try:
                check()
            except Exception:
                self.failures.append(traceback.format_exc())
        self.counts.update({"transfers": len(self.acknowledged), "locks": len(self.grants)})
        print("gateways: " + ", ".join(f"{count} {what}" for what, count in sorted(self.counts.items())), flush=True)
        return self.failures + [f"the gateways completed no {what}" for what in ("transfers", "audits", "locks")
                                if not self.counts[what]]
