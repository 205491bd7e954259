"""A cluster with --enforce-throughput, and tables whose capacity a test uses up."""

import uuid
from typing import Any

from endpoint import ApiError, GatewayCluster, Json, await_true, definitions, key_schema, strings

AMPLE = 40_000
EXCEEDED = "ProvisionedThroughputExceededException"
# Each node has its own balance of a table's capacity. These keys reach every node.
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
        for key in KEYS:
            def put() -> str:
                return self.error_of("PutItem", TableName=table, Item=large(key) | strings(put=str(uuid.uuid4())))

            await_true(120, lambda: put() == error, put, every=0.05)

    def use_up_reads(self, table: str) -> None:
        for key in KEYS:
            self.call("PutItem", TableName=table, Item=large(key))
            self.repeat_until("TransactionCanceledException", "TransactGetItems",
                              TransactItems=[{"Get": {"TableName": table, "Key": strings(id=key)}}])

    def items(self, table: str, **more: Any) -> dict[str, Json]:
        """Returns the items by their ids."""
        items: dict[str, Json] = {}
        while True:
            page = self.call("Scan", TableName=table, ConsistentRead="IndexName" not in more, **more)
            items.update((item["id"]["S"], item) for item in page["Items"])
            if "LastEvaluatedKey" not in page:
                return items
            more["ExclusiveStartKey"] = page["LastEvaluatedKey"]
