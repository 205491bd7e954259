"""Writes and reads through each endpoint, with boto3's default retries, until standard input ends.

Usage: steady_load.py TABLE ENDPOINT...  It needs Debian's Python. It prints `running` after the first item and a
summary at the end. A failed request, a stale read or a lost write ends it with an error.
"""

import itertools
import select
import sys
import time
import uuid
from typing import Any

import boto3

PAUSE_S = 0.1


def main(table: str, *endpoints: str) -> None:
    clients = [boto3.client("dynamodb", endpoint_url=endpoint) for endpoint in endpoints]
    run = uuid.uuid4().hex
    written: set[str] = set()
    retries: list[int] = []
    durations_s: list[float] = []

    def call(operation: Any, **request: object) -> Any:
        began = time.monotonic()
        response = operation(TableName=table, **request)
        durations_s.append(time.monotonic() - began)
        retries.append(response["ResponseMetadata"]["RetryAttempts"])
        return response

    for writer, reader in itertools.pairwise(itertools.cycle(clients)):
        item = {"id": {"S": f"{run}-{len(written)}"}}
        call(writer.put_item, Item=item)
        assert call(reader.get_item, Key=item, ConsistentRead=True).get("Item") == item, f"a read has missed {item}"
        written.add(item["id"]["S"])
        if len(written) == 1:
            print("running", flush=True)
        if select.select([sys.stdin], [], [], PAUSE_S)[0]:
            break
    pages = clients[0].get_paginator("scan").paginate(TableName=table, ConsistentRead=True)
    lost = written - set(pages.search("Items[].id.S"))
    assert not lost, f"acknowledged writes are lost: {lost}"
    print(f"{len(retries)} requests, {sum(map(bool, retries))} retried, at most {max(retries)} times; "
          f"the slowest took {max(durations_s):.1f} s")


if __name__ == "__main__":
    main(*sys.argv[1:])
