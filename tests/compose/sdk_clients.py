"""Writes and reads numbered values with boto3 and redis-py. It needs Debian's Python, which has both libraries.

`write` stores each number as an item of the table and as a Redis key. It prints `running` after the first number. It
stops after --count numbers, or else at the end of its standard input, and prints the first number that it has not
written. `read` prints the table's items and the Redis keys as one JSON object.
"""

import argparse
import itertools
import json
import select
import sys
import time
from collections.abc import Callable
from typing import Any

import boto3
import botocore.config
import botocore.exceptions
import redis  # type: ignore[import]

WRITE_PAUSE_S = 0.05
RETRY_FOR_S = 120


def is_transient(error: Exception) -> bool:
    """Returns whether a stopped coordinator or an election explains the error."""
    if isinstance(error, botocore.exceptions.ClientError):
        return error.response["ResponseMetadata"]["HTTPStatusCode"] >= 500
    if isinstance(error, redis.ResponseError):
        return str(error).startswith("TRYAGAIN") or "may or may not" in str(error)
    return isinstance(error, (botocore.exceptions.ConnectionError, botocore.exceptions.HTTPClientError,
                              redis.ConnectionError, redis.TimeoutError))


class Balancer:
    """One client for each coordinator. It uses them in turn and skips those that fail, as a load balancer does."""

    def __init__(self, clients: list[Any]) -> None:
        self.clients = itertools.cycle(clients)

    def call(self, request: Callable[[Any], Any]) -> Any:
        deadline = time.monotonic() + RETRY_FOR_S
        while True:
            try:
                return request(next(self.clients))
            except Exception as error:
                if not is_transient(error) or time.monotonic() > deadline:
                    raise
            time.sleep(0.1)


def open_table(port: str, name: str) -> Any:
    config = botocore.config.Config(retries={"max_attempts": 0}, proxies={})
    return boto3.resource("dynamodb", endpoint_url=f"http://127.0.0.1:{port}", config=config).Table(name)


def write(tables: Balancer, caches: Balancer, first: int, count: int | None) -> None:
    for number in itertools.count(first):
        key = f"sdk-{number}"
        tables.call(lambda table: table.put_item(Item={"id": key, "number": number}))
        caches.call(lambda cache: cache.set(key, number))
        if number == first:
            print("running", flush=True)
        if number + 1 - first == count or (count is None and select.select([sys.stdin], [], [], WRITE_PAUSE_S)[0]):
            print(number + 1)
            return


def read(tables: Balancer, caches: Balancer) -> None:
    page = tables.call(lambda table: table.scan(ConsistentRead=True))
    items = page["Items"]
    while start := page.get("LastEvaluatedKey"):
        page = tables.call(lambda table: table.scan(ConsistentRead=True, ExclusiveStartKey=start))
        items += page["Items"]
    keys = caches.call(lambda cache: list(cache.scan_iter(count=1000)))
    values = caches.call(lambda cache: cache.mget(keys))
    json.dump({"items": items, "keys": dict(zip(keys, values))}, sys.stdout, default=int)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=("write", "read"))
    parser.add_argument("--table", required=True)
    parser.add_argument("--dynamodb-ports", nargs="+", required=True)
    parser.add_argument("--redis-ports", nargs="+", type=int, required=True)
    parser.add_argument("--first", type=int, default=0)
    parser.add_argument("--count", type=int)
    arguments = parser.parse_args()
    tables = Balancer([open_table(port, arguments.table) for port in arguments.dynamodb_ports])
    caches = Balancer([redis.Redis("127.0.0.1", port, socket_timeout=30, decode_responses=True)
                       for port in arguments.redis_ports])
    if arguments.action == "write":
        write(tables, caches, arguments.first, arguments.count)
    else:
        read(tables, caches)


if __name__ == "__main__":
    main()
