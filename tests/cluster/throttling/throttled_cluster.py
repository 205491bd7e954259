"""A cluster with --enforce-throughput, and tables whose capacity a test uses up."""

import uuid
from collections.abc import Callable
from functools import partial
from typing import Any

from endpoint import ApiError, GatewayCluster, Json, await_true, definitions, key_schema, strings

AMPLE = 40_000
EXCEEDED = "ProvisionedThroughputExceededException"
# These keys spread over the partitions, so some share a node with another key of a request and some do not.
KEYS = [f"key-{number}" for number in range(16)]


def units(reads: int = AMPLE, writes: int = AMPLE) -> Json:
    return {"ProvisionedThroughput": {"ReadCapacityUnits": reads, "WriteCapacityUnits": writes}}


def large(key: str) -> Json:
    """Returns an item whose write, or read in a transaction, costs the capacity of minutes at one unit a second."""
    return strings(id=key, group=key, text="x" * 390_000)


class ThrottledCluster(GatewayCluster):
    def __init__(self, partitions: int) -> None:
        super().__init__(coordinators=1, partitions=partitions, coordinator_options=("--enforce-throughput",))

    def create_provisioned(self, **settings: Any) -> str:
        name = f"table-{uuid.uuid4()}"
        attributes = ("id", "group") if "GlobalSecondaryIndexes" in settings else ("id",)
        self.call("CreateTable", TableName=name, KeySchema=key_schema("id"),
                  AttributeDefinitions=definitions(*attributes), **settings)
        self.await_active(name)
        return name

    def error_of(self, operation: str, **request: Any) -> str:
        try:
            self.call(operation, **request)
        except ApiError as error:
            return str(error.type)
        return ""

    def repeat_until(self, error: str, operation: str, **request: Any) -> None:
        await_true(120, lambda: self.error_of(operation, **request) == error,
                   lambda: self.error_of(operation, **request), every=0.05)

    def use_up_writes(self, table: str, error: str = EXCEEDED) -> None:
        """Each put differs, because an equal item costs an index nothing, and the first may precede the limit."""
        def put() -> str:
            return self.error_of("PutItem", TableName=table, Item=large(KEYS[0]) | strings(put=str(uuid.uuid4())))

        self.refuse_on_each_node(put, error)

    def use_up_reads(self, table: str) -> None:
        self.call("PutItem", TableName=table, Item=large(KEYS[0]))
        reads = [{"Get": {"TableName": table, "Key": strings(id=KEYS[0])}}]
        self.refuse_on_each_node(lambda: self.error_of("TransactGetItems", TransactItems=reads),
                                 "TransactionCanceledException")

    def refuse_on_each_node(self, request: Callable[[], str], error: str) -> None:
        """Repeats the request until each node has refused it as the leader, and then spreads the leaders evenly.

        Each node has its own balance of a table's capacity, and the balancer may move a leader at any time."""
        def is_refused_by(name: str) -> bool:
            self.lead(name)
            return request() == error and {row["leader"] for row in self.partitions()} == {str(self.node_id(name))}

        for name in self.node_addresses:
            await_true(120, partial(is_refused_by, name), request, every=0.05)
        partitions = [row["partition"] for row in self.partitions()]
        for number, name in enumerate(self.node_addresses):
            self.lead(name, partitions[number::len(self.node_addresses)])

    def items(self, table: str, **more: Any) -> dict[str, Json]:
        """Returns the items by their ids."""
        items: dict[str, Json] = {}
        while True:
            page = self.call("Scan", TableName=table, ConsistentRead="IndexName" not in more, **more)
            items.update((item["id"]["S"], item) for item in page["Items"])
            if "LastEvaluatedKey" not in page:
                return items
            more["ExclusiveStartKey"] = page["LastEvaluatedKey"]
