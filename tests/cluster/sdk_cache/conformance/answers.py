"""Protects the rule that each call gets the result that the endpoint gives for that call."""

import json
import os
import random
import urllib.error
import urllib.request
from typing import Any

from applications import WAIT_S, Read, paused, put, reads_of, value_of
from endpoint import definitions, index, key_schema, target

from .scenario import OpenScenario

SEED = int(os.environ.get("SEED") or 1)
VALUES: list[Any] = [
    {"N": "1"}, {"N": "1.5"}, {"N": "1" * 38}, {"S": "1"}, {"S": ""}, {"S": "é\n😀"}, {"B": "MQ=="}, {"B": "AP8="},
    {"BOOL": True}, {"BOOL": False}, {"NULL": True}, {"NS": ["1"]}, {"SS": ["1", "2"]}, {"BS": ["MQ=="]}, {"L": []},
    {"L": [{"N": "1"}]}, {"M": {}}, {"M": {"a": {"L": [{"M": {"b": {"B": ""}}}]}}}]
KEYS = [{"p": {"S": p}, "s": {"S": s}} for p in "ab" for s in "abc"]


def draw_reads(draw: random.Random, table: str) -> list[Read]:
    """Returns requests that differ in little, so that a key which confuses two of them shows."""
    shared: Any = draw.choice([{}, {"ConsistentRead": True}, {"ProjectionExpression": "v, s"}])
    capacity: Any = draw.choice([{}, {"ReturnConsumedCapacity": "INDEXES"}])
    single = {"TableName": draw.choice([table] * 9 + ["absent"]), **shared, **capacity}
    page: Any = draw.choice([{}, {"Limit": 2}, {"ScanIndexForward": False}, {"IndexName": "local"},
                             {"Select": "COUNT"}, {"ExclusiveStartKey": KEYS[0]}])
    return [("GetItem", {**single, "Key": draw.choice([*KEYS, {"p": {"N": "1"}}])}),
            ("BatchGetItem", {"RequestItems": {table: {"Keys": draw.choices(KEYS, k=2), **shared}}, **capacity}),
            *(("Query", {**single, **page, "KeyConditionExpression": "p = :p", "FilterExpression": "v <> :v",
                         "ExpressionAttributeValues": {":p": {"S": "a"}, ":v": value}})
              for value in draw.sample(VALUES, 2))]


def ordered(result: Any) -> Any:
    for items in result.get("Responses", {}).values() if isinstance(result, dict) else ():
        items.sort(key=lambda item: json.dumps(item, sort_keys=True))
    return result


class Answers(OpenScenario):
    def post(self, operation: str, request: Any) -> Any:
        headers = {**target(operation), "Authorization": "AWS4-HMAC-SHA256 Credential=local/"}
        sent = urllib.request.Request(self.server.printed["DynamoDB"], json.dumps(request).encode(), headers)
        try:
            with urllib.request.urlopen(sent, timeout=WAIT_S) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            return json.load(error)["__type"].partition("#")[2]

    def test_random_calls_return_what_the_endpoint_does(self) -> None:
        table, draw, application = f"{self.table}-sorted", random.Random(SEED), self.start()
        self.plain.create_table(TableName=table, KeySchema=key_schema("p", "s"), BillingMode="PAY_PER_REQUEST",
                                AttributeDefinitions=definitions("p", "s", "l"),
                                LocalSecondaryIndexes=[index("local", "p", "l")])
        self.plain.get_waiter("table_exists").wait(TableName=table, WaiterConfig={"Delay": 0.1, "MaxAttempts": 999})
        application.await_hit(self.get)
        reads = [read for _ in range(12) for read in draw_reads(draw, table)]
        for step in range(5000):
            if step >= 150 and application.statistics["hits"] >= 200:
                break
            item: Any = {"v": draw.choice(VALUES), "all": {"L": VALUES}, "l": {"S": str(draw.random())}}
            write: Any = ("PutItem", {"Item": {**draw.choice(KEYS), **item}}) if step % 20 else (
                "DeleteItem", {"Key": draw.choice(KEYS)})
            if step % 4 == 0:
                send: Any = draw.choice([self.post, lambda *call: application.ask("call", *call)])
                self.assertEqual(send(write[0], {"TableName": table, **write[1]}), {})
            read = draw.choice(reads)
            expected = ordered(self.post(*read))
            for _ in range(4):
                self.assertEqual(ordered(application.ask("call", *read)), expected, f"SEED={SEED} {read}")
        # Some seeds draw no read that fails.
        failing = ("GetItem", {"TableName": "absent", "Key": KEYS[0]})
        for _ in range(4):
            self.assertEqual(application.ask("call", *failing), "ResourceNotFoundException")
        counts = application.statistics
        self.assertGreaterEqual(counts["hits"], 200)
        self.assertEqual(sum(counts["reasons"].values()), counts["misses"] + counts["bypassed"])
        self.assertLessEqual({"first_read", "invalidated", "error"}, set(counts["reasons"]), f"SEED={SEED}")

    def test_concurrent_calls_get_their_own_items(self) -> None:
        application, reads = self.start(), self.fill(100)
        application.await_hit(self.get)
        self.assertEqual(list(map(value_of, application.ask("parallel", reads * 3))), list(range(100)) * 3)

    def test_a_canceled_call_does_not_wait_for_the_agent_or_leave_its_reply_to_the_next(self) -> None:
        application, reads = self.start(), self.fill(20)
        # On a slow machine, the agent's timeout may come first.
        for number in range(0, 20, 2):
            application.await_hit(self.get)
            agent, failures = application.agent_pid(), application.statistics["failures"]
            with paused(agent):
                outcome = application.ask("cancel", reads[number], 20), application.statistics["failures"]
            self.assertEqual([application.read(reads[number + step]) for step in (1, 0)], [number + 1, number])
            # A plug-in that knows the deadline asks the endpoint in time.
            if value_of(outcome[0]) in ("canceled", number) and outcome[1] == failures:
                return
        self.fail(f"the call has waited for the agent: {outcome}")

    def test_a_loop_of_hits_lets_its_own_process_write(self) -> None:
        application = self.start()
        application.await_hit(self.get)
        write = ("PutItem", {"TableName": self.table, "Item": {"id": {"S": "a"}, "n": {"N": "2"}}})
        application.ask("poll", self.get, write)
        self.assertEqual(application.read(self.get), 2)

    def test_hooks_that_observe_and_add_a_header_see_each_hit(self) -> None:
        application = self.start()
        application.ask("observe")
        for read in reads_of(self.table):
            self.assertEqual(application.await_hit(read), 1)
        put(self.plain, self.table, 2)
        self.assertEqual(application.await_hit(self.get), 2)
        observed, counts = application.ask("observe"), application.statistics
        self.assertEqual(observed, counts["hits"] + counts["misses"] + counts["bypassed"])

    def test_a_hook_that_changes_only_some_calls_is_obeyed(self) -> None:
        application = self.start()
        put(self.plain, self.table, 2, "b")
        application.await_hit(self.get)
        application.ask("redirect", None)
        self.assertEqual(application.await_hit(self.get), 1)
        for key, value in [("b", 2), (None, 1)] * 3:
            application.ask("redirect", key)
            self.assertEqual([application.read(self.get) for _ in range(3)], [value] * 3)


class Forks(OpenScenario):
    def test_forked_children_get_their_own_items(self) -> None:
        application, reads = self.start(), self.fill(150)
        application.await_hit(self.get)
        for first, results in enumerate(application.ask("fork", [reads[first::3] for first in range(3)])):
            self.assertEqual(list(map(value_of, results)), list(range(first, 150, 3)))
        self.assertEqual(application.read(reads[7]), 7)
