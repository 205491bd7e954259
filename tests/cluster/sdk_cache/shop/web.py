"""A web application for gunicorn --preload. Its master has had a hit before it forks the workers."""

import json
import os
import time
from typing import Any

import boto3

import ringleader

table = boto3.resource("dynamodb", endpoint_url=os.environ["ENDPOINT"]).Table(os.environ["TABLE"])
cache = ringleader.cache(table)
while not cache.statistics().hits:
    table.get_item(Key={"id": "a"})
    time.sleep(0.01)
table.meta.client.close()  # The workers must not share boto3's own connections.


def application(environment: Any, start_response: Any) -> list[bytes]:
    value = int(table.get_item(Key={"id": "a"})["Item"]["n"])
    start_response("200 OK", [])
    return [json.dumps({"value": value, "worker": os.getpid(), **vars(cache.statistics())}).encode()]
