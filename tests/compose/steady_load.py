"""Writes and reads through each endpoint, with boto3 and redis-py at their defaults, until standard input ends.

Usage: steady_load.py TABLE URL...  The URLs begin with http, https, redis or rediss. It needs the packages of
requirements.txt. It prints `running` after the first writes, and a summary in JSON at the end. A failed request, a
stale read or a lost write ends it with an error.
"""

import concurrent.futures
import itertools
import json
import os
import sys
import threading
import time
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import boto3
import redis  # type: ignore[import]

PAUSE_S = 0.1


@dataclass
class Store:
    write: Callable[[str], object]
    has: Callable[[str], bool]
    keys: Callable[[], set[str]]


def dynamodb_store(table: str, url: str) -> Store:
    client = boto3.client("dynamodb", endpoint_url=url)
    scan = client.get_paginator("scan")
    return Store(lambda key: client.put_item(TableName=table, Item={"id": {"S": key}}),
                 lambda key: "Item" in client.get_item(TableName=table, Key={"id": {"S": key}}, ConsistentRead=True),
                 lambda: set(scan.paginate(TableName=table, ConsistentRead=True).search("Items[].id.S")))


def redis_store(url: str) -> Store:
    """Calls the constructor, because `from_url` has other defaults: it makes a pool that never retries."""
    session = boto3.Session()
    options: dict[str, Any] = {}
    if url.startswith("rediss:"):
        keys = session.get_credentials()
        options = {"ssl": True, "ssl_ca_certs": os.environ["AWS_CA_BUNDLE"], "username": keys.access_key,
                   "password": keys.secret_key}
    host, port = url.split("//")[1].split(":")
    client = redis.Redis(host, int(port), decode_responses=True, **options)
    return Store(lambda key: client.set(key, key), lambda key: client.get(key) == key,
                 lambda: set(client.scan_iter(count=1000)))


def load(stores: list[Store], running: threading.Event, stop: threading.Event) -> dict[str, float]:
    """Reads each write through the next store."""
    run = uuid.uuid4().hex
    written: set[str] = set()
    slowest_s = 0.0
    try:
        for writer, reader in itertools.pairwise(itertools.cycle(stores)):
            key, began = f"{run}-{len(written)}", time.monotonic()
            writer.write(key)
            assert reader.has(key), f"a read has missed {key}"
            slowest_s = max(slowest_s, time.monotonic() - began)
            written.add(key)
            running.set()
            if stop.wait(PAUSE_S):
                break
    except Exception as error:
        print(f"{time.strftime('%T')} a request has failed: {error!r}", file=sys.stderr, flush=True)
        raise
    finally:
        running.set()
    lost = written - stores[0].keys()
    assert not lost, f"acknowledged writes are lost: {lost}"
    return {"writes": len(written), "slowest_s": round(slowest_s, 1)}


def main(table: str, *urls: str) -> None:
    kinds = {"dynamodb": [dynamodb_store(table, url) for url in urls if url.startswith("http")],
             "redis": [redis_store(url) for url in urls if url.startswith("redis")]}
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        loads = {}
        for kind in filter(kinds.get, kinds):
            loads[kind] = pool.submit(load, kinds[kind], running := threading.Event(), stop)
            running.wait()
        print("running", flush=True)
        sys.stdin.read()
        stop.set()
        print(json.dumps({kind: each.result() for kind, each in loads.items()}))


if __name__ == "__main__":
    main(*sys.argv[1:])
