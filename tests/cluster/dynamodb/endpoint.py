"""A cluster with DynamoDB gateways, and a plain HTTP client that sends requests exactly as they are written."""

import contextlib
import http.client
import json
import os
import tempfile
import unittest
import uuid
from collections.abc import Iterator
from typing import Any
from unittest import mock

from cluster import BIN, ROOT, Cluster, SharedCluster, await_true  # noqa: F401  (BIN is for the tests)

HERE = os.path.dirname(os.path.abspath(__file__))
Json = dict[str, Any]
ALLOWED_ORIGIN = "https://app.example"
STREAM_OPERATIONS = ("ListStreams", "DescribeStream", "GetShardIterator", "GetRecords")


class ApiError(Exception):
    def __init__(self, status: int, body: Json) -> None:
        super().__init__(f"{status} {body}")
        self.status = status
        self.body = body
        self.type = body["__type"].split("#")[1]
        self.message = body.get("message", body.get("Message", ""))


class GatewayCluster(Cluster):
    def __init__(self, coordinators: int = 3, partitions: int = 4, backups: str = "", **more: Any) -> None:
        super().__init__(nodes=3, coordinators=coordinators, partitions=partitions, **more)
        self.gateways = [self.new_address(f"coordinator-{number}") for number in range(coordinators)]
        for number, address in enumerate(self.gateways):
            self.commands[f"coordinator-{number}"] += ["--dynamodb-listen", address,
                                                       "--dynamodb-cors-origins", ALLOWED_ORIGIN,
                                                       "--backup-location", backups or f"{self.directory}/backups"]
        self.url = f"http://{self.gateways[0]}"

    def http(self, method: str, body: bytes, headers: dict[str, str],
             gateway: int = 0) -> tuple[http.client.HTTPResponse, bytes]:
        with contextlib.closing(http.client.HTTPConnection(self.gateways[gateway], timeout=120)) as connection:
            connection.request(method, "/", body, headers)
            response = connection.getresponse()
            return response, response.read()

    def call(self, operation: str, gateway: int = 0, **request: Any) -> Json:
        """Returns the response, or raises ApiError."""
        response, body = self.http("POST", json.dumps(request).encode(), target(operation), gateway)
        if response.status != 200:
            raise ApiError(response.status, json.loads(body))
        return json.loads(body or "{}")

    def create_table(self, *key: str, **more: Any) -> str:
        """Creates an on-demand table with string keys, waits until it is active, and returns its name."""
        name = f"table-{uuid.uuid4()}"
        indexes = more.get("GlobalSecondaryIndexes", []) + more.get("LocalSecondaryIndexes", [])
        attributes = {*key, *(element["AttributeName"] for index in indexes for element in index["KeySchema"])}
        self.call("CreateTable", TableName=name, KeySchema=key_schema(*key), BillingMode="PAY_PER_REQUEST",
                  AttributeDefinitions=definitions(*attributes), **more)
        self.await_active(name)
        return name

    def describe(self, table: str) -> Json:
        return self.call("DescribeTable", TableName=table)["Table"]

    def await_active(self, table: str) -> None:
        def is_active() -> bool:
            described = self.describe(table)
            indexes = described.get("GlobalSecondaryIndexes", []) + described.get("VectorIndexes", [])
            return {described["TableStatus"], *(index["IndexStatus"] for index in indexes)} == {"ACTIVE"}
        await_true(120, is_active, lambda: self.describe(table), every=0.1)


def target(operation: str) -> dict[str, str]:
    api = "DynamoDBStreams" if operation in STREAM_OPERATIONS else "DynamoDB"
    return {"X-Amz-Target": f"{api}_20120810.{operation}", "Content-Type": "application/x-amz-json-1.0"}


def key_schema(*names: str) -> list[Json]:
    return [{"AttributeName": name, "KeyType": role} for name, role in zip(names, ("HASH", "RANGE"))]


def definitions(*names: str) -> list[Json]:
    return [{"AttributeName": name, "AttributeType": "S"} for name in names]


def index(name: str, *key: str, projection: str = "ALL") -> Json:
    return {"IndexName": name, "KeySchema": key_schema(*key), "Projection": {"ProjectionType": projection}}


def strings(**attributes: str) -> Json:
    return {name: {"S": value} for name, value in attributes.items()}


def document(path: str) -> str:
    with open(os.path.join(ROOT, path)) as file:
        return file.read()


class GatewayTest(unittest.TestCase):
    """A test on the cluster that all tests share. It uses tables of its own."""

    cluster = SharedCluster(GatewayCluster)

    @contextlib.contextmanager
    def refused(self, error_type: str, text: str = "") -> Iterator[None]:
        with self.assertRaises(ApiError) as raised:
            yield
        self.assertEqual((raised.exception.type, raised.exception.status), (error_type, 400), raised.exception)
        self.assertIn(text, raised.exception.message)


@contextlib.contextmanager
def isolate_environment() -> Iterator[None]:
    """Keeps AWS tools away from the user's credentials, from proxies and from the instance metadata service."""
    kept = {name: value for name, value in os.environ.items()
            if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}
    with tempfile.TemporaryDirectory() as empty, mock.patch.dict(os.environ, kept, clear=True):
        os.environ.update(AWS_ACCESS_KEY_ID="local", AWS_SECRET_ACCESS_KEY="local", AWS_REGION="us-east-1",
                          AWS_DEFAULT_REGION="us-east-1", AWS_EC2_METADATA_DISABLED="true", AWS_PAGER="",
                          AWS_CONFIG_FILE=f"{empty}/config", AWS_SHARED_CREDENTIALS_FILE=f"{empty}/credentials")
        yield
