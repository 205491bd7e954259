"""A DynamoDB table with a stream, as awkward as AWS is documented or reported to be. A seed chooses the faults.

| Behaviour | Source |
| --- | --- |
| Runs of empty pages before a record | API reference, GetRecords |
| Records on a shard's last page | gravitational/teleport, pull request 53795 |
| Times are rounded down to the second | API reference, StreamRecord |
| Iterators expire | API reference, GetShardIterator |
| Shards close and split | API reference, DescribeStream; estuary/connectors, issue 3418 |
| Children are listed late | DynamoDBStreamsProxy of awslabs/dynamodb-streams-kinesis-adapter |
| A listed shard has expired | ironSource/node-dynamodb-stream, issue 16 |
| Throttling, server errors and unprocessed keys | API reference, errors of Scan, GetRecords and BatchGetItem |
| Temporary keys expire | STS API reference, Credentials |
"""

import json
import random
import threading
import time
import zlib
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from endpoint import Json, definitions, key_schema, strings
from stand_in import Reply, Request

DAY = 86400
FAULTS = ["ThrottlingException", "LimitExceededException", "ProvisionedThroughputExceededException",
          "InternalServerError", "ExpiredTokenException"]


class Refusal(Exception):
    pass


@dataclass
class Shard:
    id: str
    slots: range  # of the keys' hashes
    parent: str = ""
    entries: list[Json | None] = field(default_factory=list)  # None is an empty page
    is_closed: bool = False
    has_expired: bool = False
    listed_from: int = 0  # the number of the first listing that has it


class AwkwardSource:
    def __init__(self, name: str, seed: int = 0, fault_rate: float = 0, view: str = "NEW_IMAGE") -> None:
        self.name, self.random, self.fault_rate, self.view = name, random.Random(seed), fault_rate, view
        self.arn = f"arn:aws:dynamodb:eu-west-1:999988887777:table/{name}"
        self.lock = threading.RLock()
        self.created = time.time() - 2 * DAY
        self.items: dict[str, Json] = {}
        self.shards: dict[str, Shard] = {}
        self.version = self.listings = self.key_number = 0
        self.calls: Counter[str] = Counter()
        self.denied: set[str] = set()
        self.described: Json = {}
        self.exports: dict[str, Json] = {}  # further members of a description, by the export's id
        self.before: Callable[[str, Json], Any] = lambda operation, request: None
        self.add_shard(range(4), age=1.2 * DAY)

    def add_shard(self, slots: range, parent: str = "", age: float = 0) -> Shard:
        shard = Shard(f"shardId-{int((time.time() - age) * 1000):020}-{len(self.shards):08x}", slots, parent)
        return self.shards.setdefault(shard.id, shard)

    def shard_of(self, key: str) -> Shard:
        slot = zlib.crc32(key.encode()) % 4
        return next(shard for shard in self.shards.values() if not shard.is_closed and slot in shard.slots)

    def write(self, key: str, deletes: bool = False, age: float = 0, empty_pages: int = 0) -> None:
        with self.lock:
            self.version += 1
            entries = self.shard_of(key).entries
            entries += [None] * empty_pages
            change = {"Keys": strings(id=key), "SequenceNumber": f"{len(entries):021}",
                      "ApproximateCreationDateTime": int(time.time() - age)}
            self.items[key] = {**strings(id=key), "version": {"N": str(self.version)}}
            if deletes:
                del self.items[key]
            elif self.view == "NEW_IMAGE":
                change["NewImage"] = self.items[key]
            entries.append({"eventName": "REMOVE" if deletes else "MODIFY", "dynamodb": change})

    def roll(self, key: str, splits: bool = False, late: int = 0, empty_pages: int = 0) -> Shard:
        """Closes the key's shard and returns it. The next `late` listings lack its children."""
        with self.lock:
            shard = self.shard_of(key)
            shard.entries += [None] * empty_pages
            shard.is_closed = True
            half = len(shard.slots) // 2 if splits else 0
            for number, slots in enumerate(filter(None, (shard.slots[:half], shard.slots[half:]))):
                self.add_shard(slots, shard.id).listed_from = self.listings + 1 + late + (number if late else 0)
            return shard

    def answer(self, request: Request) -> Reply:
        if request.method == "GET":  # the container's credentials
            return Reply({"AccessKeyId": f"key{self.key_number}", "SecretAccessKey": "secret", "Token": "token"})
        operation, body = request.headers["x-amz-target"].split(".")[1], json.loads(request.body or "{}")
        self.before(operation, body)
        with self.lock:
            self.calls[operation] += 1
            try:
                if self.random.random() < self.fault_rate:
                    fault = self.random.choice(FAULTS)
                    self.key_number += fault == "ExpiredTokenException"
                    raise Refusal(fault)
                if request.scope()[0] != f"key{self.key_number}":
                    raise Refusal("ExpiredTokenException")
                if operation in self.denied:
                    raise Refusal("AccessDeniedException")
                return Reply(getattr(self, operation, lambda _: {})(body))
            except Refusal as refusal:
                return Reply({"__type": f"com.amazonaws#{refusal}"}, 500 if "Internal" in str(refusal) else 400)

    def DescribeTable(self, _: Json) -> Json:
        return {"Table": {"TableArn": self.arn, "CreationDateTime": self.created, "KeySchema": key_schema("id"),
                          "AttributeDefinitions": definitions("id", "kind"), "LatestStreamArn": f"{self.arn}/stream/1",
                          "StreamSpecification": {"StreamEnabled": True, "StreamViewType": self.view},
                          **self.described}}

    def DescribeExport(self, request: Json) -> Json:
        return {"ExportDescription": {**request, **self.exports.get(request["ExportArn"].split("/")[-1], {})}}

    def Scan(self, request: Json) -> Json:
        after = request.get("ExclusiveStartKey", strings(id=""))["id"]["S"]
        keys = sorted(key for key in self.items
                      if key > after and zlib.crc32(key.encode()) % request["TotalSegments"] == request["Segment"])[:3]
        last = {"LastEvaluatedKey": strings(id=keys[-1])} if keys else {}
        return {"Items": [self.items[key] for key in keys], **last}

    def GetItem(self, request: Json) -> Json:
        return {"Item": self.items.get(request["Key"]["id"]["S"])}

    def BatchGetItem(self, request: Json) -> Json:
        keys = request["RequestItems"][self.name]["Keys"]
        count = self.random.randint(1, len(keys))
        found = [self.items[key["id"]["S"]] for key in reversed(keys[:count]) if key["id"]["S"] in self.items]
        return {"Responses": {self.name: found},
                "UnprocessedKeys": {self.name: {"Keys": keys[count:]}} if keys[count:] else {}}

    def DescribeStream(self, request: Json) -> Json:
        after = request.get("ExclusiveStartShardId", "")
        self.listings += not after
        shards = [{"ShardId": name, "ParentShardId": shard.parent or None,
                   "SequenceNumberRange": {"EndingSequenceNumber": "9" * 21} if shard.is_closed else {}}
                  for name, shard in sorted(self.shards.items()) if name > after and shard.listed_from <= self.listings]
        return {"StreamDescription": {"StreamStatus": "ENABLED", "CreationRequestDateTime": self.created + 100,
                                      "Shards": shards[:8],
                                      "LastEvaluatedShardId": shards[7]["ShardId"] if shards[8:] else None}}

    def GetShardIterator(self, request: Json) -> Json:
        shard = self.shards[request["ShardId"]]
        if shard.has_expired:
            raise Refusal("ResourceNotFoundException")
        at = {"LATEST": len(shard.entries), "TRIM_HORIZON": 0,
              "AFTER_SEQUENCE_NUMBER": int(request.get("SequenceNumber", 0)) + 1}[request["ShardIteratorType"]]
        return {"ShardIterator": f"{shard.id} {at}"}

    def GetRecords(self, request: Json) -> Json:
        if self.random.random() < self.fault_rate / 20:
            raise Refusal("ExpiredIteratorException")
        name, at = request["ShardIterator"].split()
        shard = self.shards[name]
        page = shard.entries[int(at):int(at) + self.random.randint(1, 4)]
        records = page[:page.index(None)] if None in page else page
        end = int(at) + (len(records) or len(page[:1]))
        has_ended = shard.is_closed and end == len(shard.entries)
        return {"Records": records, "NextShardIterator": None if has_ended else f"{name} {end}"}
