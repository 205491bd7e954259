"""A secured cluster for tests, with its users and its ways in: boto3, the aws CLI, ringctl and raw gRPC."""

import base64
import contextlib
import dataclasses
import hmac
import json
import os
import ssl
import subprocess
import time
import unittest
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

import boto3
import botocore.auth
import botocore.awsrequest
import botocore.config
import botocore.credentials
import botocore.exceptions

from cluster import BIN, ROOT, Cluster, await_true, free_port

__all__ = ["BIN", "Cluster", "await_true"]
os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull)

ACCOUNT = "123456789012"
KEY_BYTES = r'"\n\t\n\002id\022\003\n\001a"'  # the item {"id": "a"}
Statement = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Keys:
    key_id: str
    secret: str
    token: str = ""

    @staticmethod
    def of(described: dict[str, Any]) -> "Keys":
        return Keys(described["AccessKeyId"], described["SecretAccessKey"], described.get("SessionToken", ""))

    def environment(self) -> dict[str, str]:
        return {"AWS_ACCESS_KEY_ID": self.key_id, "AWS_SECRET_ACCESS_KEY": self.secret, "AWS_SESSION_TOKEN": self.token}


def policy(*statements: Statement) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def allow(action: str | list[str], resource: str | list[str] = "*", **more: Any) -> Statement:
    return {"Effect": "Allow", "Action": action, "Resource": resource, **more}


def deny(action: str | list[str], resource: str | list[str] = "*", **more: Any) -> Statement:
    return {**allow(action, resource, **more), "Effect": "Deny"}


def trust(principal: str, **more: Any) -> str:
    return policy({"Effect": "Allow", "Principal": {"AWS": principal}, "Action": "sts:AssumeRole", **more})


def table_arn(path: str) -> str:
    """Returns an ARN with a region that no test signs with: policies must ignore the region."""
    return f"arn:aws:dynamodb:us-west-2:{ACCOUNT}:table/{path}"


def error_of(call: Callable[..., Any], **parameters: Any) -> str:
    """Returns the error code of a boto3 call, or "ok"."""
    try:
        call(**parameters)
    except botocore.exceptions.ClientError as error:
        return str(error.response["Error"]["Code"])
    return "ok"


def totp(seed: bytes, step: int) -> str:
    mac = hmac.digest(base64.b32decode(seed), step.to_bytes(8, "big"), "sha1")
    offset = mac[-1] & 15
    return f"{(int.from_bytes(mac[offset:offset + 4], 'big') & 0x7fffffff) % 1000000:06}"


def protoc(option: str, message_type: str, data: bytes) -> bytes:
    """Encodes or decodes a message of a type such as "data.v1.Request"."""
    package = message_type.split(".")[0]
    command = [
        "protoc",
        f"-I{ROOT}/proto",
        f"--{option}=ringleader.{message_type}",
        f"ringleader/{package}/v1/{package}.proto",
    ]
    return subprocess.run(command, input=data, capture_output=True, check=True).stdout


class SecuredTest(unittest.TestCase):
    """One secured cluster for all tests of a class."""

    coordinators = 1
    options: list[str] = []
    coordinator_options: list[str] = []
    cluster: Cluster
    endpoints: list[str]
    root: Keys
    iam: Any
    dynamodb: Any

    @classmethod
    def setUpClass(cls) -> None:
        cluster = Cluster(
            nodes=1,
            coordinators=cls.coordinators,
            partitions=2,
            replicas=1,
            secure=True,
            node_options=cls.options,
            coordinator_options=cls.options + cls.coordinator_options,
        )
        addresses = [f"127.0.0.1:{free_port()}" for _ in range(cls.coordinators)]
        for number, address in enumerate(addresses):
            cluster.commands[f"coordinator-{number}"] += ["--dynamodb-listen", address]
        cls.prepare(cluster)
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.cluster = stack.enter_context(cluster)
        cls.endpoints = [f"https://{address}" for address in addresses]
        cls.root = Keys(*cluster.root_keys())
        cls.iam = cls.client("iam", cls.root)
        cls.dynamodb = cls.client("dynamodb", cls.root)

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        """Changes the cluster before it starts."""

    @classmethod
    def client(cls, service: str, keys: Keys, coordinator: int = 0) -> Any:
        client = boto3.client(
            service,
            endpoint_url=cls.endpoints[coordinator],
            region_name="us-east-1",
            aws_access_key_id=keys.key_id,
            aws_secret_access_key=keys.secret,
            aws_session_token=keys.token or None,
            verify=f"{cls.cluster.secrets}/client/ca.pem",
            config=botocore.config.Config(retries={"total_max_attempts": 1}, proxies={}),
        )
        cls.addClassCleanup(client.close)
        return client

    @classmethod
    def create_user(cls, name: str, *statements: Statement) -> Keys:
        cls.iam.create_user(UserName=name)
        if statements:
            cls.iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=policy(*statements))
        keys = Keys.of(cls.iam.create_access_key(UserName=name)["AccessKey"])
        cls.await_node()
        return keys

    @classmethod
    def await_node(cls) -> None:
        """Waits until the node has the first coordinator's access records."""
        version = cls.cluster.metric("coordinator-0", "ringleader_access_version")
        await_true(
            60,
            lambda: cls.cluster.metric("node-0", "ringleader_access_version") >= version,
            lambda: "the node's records are behind",
            every=0.05,
        )

    @classmethod
    def create_table(cls, name: str, *key: str, **more: Any) -> dict[str, Any]:
        names = [
            *key,
            *(part["AttributeName"] for index in more.get("GlobalSecondaryIndexes", []) for part in index["KeySchema"]),
        ]
        created: dict[str, Any] = cls.dynamodb.create_table(
            TableName=name,
            BillingMode="PAY_PER_REQUEST",
            **more,
            AttributeDefinitions=[{"AttributeName": each, "AttributeType": "S"} for each in sorted(set(names))],
            KeySchema=[{"AttributeName": each, "KeyType": kind} for each, kind in zip(key, ["HASH", "RANGE"])],
        )
        cls.dynamodb.get_waiter("table_exists").wait(TableName=name, WaiterConfig={"Delay": 1, "MaxAttempts": 60})
        return dict(created["TableDescription"])

    def ringctl(self, keys: Keys, *words: str) -> subprocess.CompletedProcess[str]:
        result: subprocess.CompletedProcess[str] = self.cluster.ringctl(
            *words, check=False, environment=keys.environment()
        )
        return result

    def post(self, service: str, headers: dict[str, str], body: str, keys: Keys | None, **unsigned: str) -> str:
        request = botocore.awsrequest.AWSRequest("POST", self.endpoints[0] + "/", headers, body.encode())
        if keys is not None:
            credentials = botocore.credentials.Credentials(keys.key_id, keys.secret, keys.token or None)
            botocore.auth.SigV4Auth(credentials, service, "us-east-1").add_auth(request)
        context = ssl.create_default_context(cafile=f"{self.cluster.secrets}/client/ca.pem")
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)
        )
        try:
            return str(
                opener.open(urllib.request.Request(request.url, body.encode(), dict(request.headers) | unsigned),
                            timeout=60)
                .read()
                .decode()
            )
        except urllib.error.HTTPError as error:
            return error.read().decode()

    def call(self, keys: Keys, operation: str, **parameters: Any) -> dict[str, Any]:
        """Calls a DynamoDB operation, also one that Debian's boto3 lacks. "outcome" is "ok" or the error's name."""
        headers = {"X-Amz-Target": f"DynamoDB_20120810.{operation}", "Content-Type": "application/x-amz-json-1.0"}
        answer = json.loads(self.post("dynamodb", headers, json.dumps(parameters), keys) or "{}")
        return {**answer, "outcome": answer.get("__type", "ok").split("#")[-1]}

    def check_native(self, is_allowed: bool, keys: Keys, *words: str) -> None:
        for route in ("direct", "coordinators"):
            result = self.ringctl(keys, "--route", route, *words)
            self.assertEqual(
                (result.returncode == 0, "permission denied" in result.stderr),
                (is_allowed, not is_allowed),
                result.stderr,
            )

    def start_client(self, keys: Keys, relays: str = "") -> Callable[[str], str]:
        """Returns a function that sends a command to a caching client and returns its answer."""
        route = ["relay", relays] if relays else ["connect", self.cluster.coordinators]
        process = self.enterContext(
            subprocess.Popen(
                [f"{BIN}/access-client", *route, f"{self.cluster.secrets}/client"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
                env=keys.environment(),
            )
        )
        assert process.stdout is not None
        self.assertEqual(process.stdout.readline(), "ok\n")

        def ask(command: str) -> str:
            assert process.stdin is not None and process.stdout is not None
            print(command, file=process.stdin, flush=True)
            return process.stdout.readline().strip()

        return ask

    def aws(self, keys: Keys, *words: str) -> subprocess.CompletedProcess[str]:
        environment = {**os.environ, **self.cluster.client_environment(), **keys.environment(), "AWS_PAGER": ""}
        return subprocess.run(
            ["aws", "--endpoint-url", self.endpoints[0], "--output", "json", *words],
            text=True,
            capture_output=True,
            timeout=120,
            env={name: value for name, value in environment.items() if value},
        )

    def grpc(
        self, server: str, method: str, message: bytes, metadata: dict[str, str], role: str = "client"
    ) -> tuple[int, bytes]:
        """Makes one call to "node" or "coordinator". Returns gRPC's status code and the answer."""
        address = self.cluster.node_addresses["node-0"] if server == "node" else self.cluster.coordinator_addresses[0]
        result = subprocess.run(
            [
                f"{BIN}/access-client",
                server,
                address,
                f"{self.cluster.secrets}/{role}",
                f"/ringleader.{method}",
                *(f"{name}={value}" for name, value in metadata.items()),
            ],
            input=message,
            stdout=subprocess.PIPE,
        )
        return result.returncode, result.stdout

    @staticmethod
    def secret_metadata(keys: Keys) -> dict[str, str]:
        return {
            "ringleader-access-key-id": keys.key_id,
            "ringleader-secret-access-key": keys.secret,
            "ringleader-session-token": keys.token,
        }

    def ticket(self, keys: Keys) -> str:
        status, answer = self.grpc("coordinator", "access.v1.Access/Ticket", b"", self.secret_metadata(keys))
        self.assertEqual(status, 0)
        return protoc("decode", "access.v1.TicketResponse", answer).decode().split('"')[1]

    def enable_mfa(self, user: str) -> tuple[str, bytes, int]:
        """Returns the serial number, the seed and a step whose code is unused and valid for at least a minute."""
        device = self.iam.create_virtual_mfa_device(VirtualMFADeviceName=user)["VirtualMFADevice"]
        seed, step = device["Base32StringSeed"], int(time.time()) // 30
        self.iam.enable_mfa_device(
            UserName=user,
            SerialNumber=device["SerialNumber"],
            AuthenticationCode1=totp(seed, step - 1),
            AuthenticationCode2=totp(seed, step),
        )
        return device["SerialNumber"], seed, step + 1

    def audit(self, *filters: str) -> list[dict[str, Any]]:
        return list(json.loads(self.cluster.ringctl("--output", "json", "audit", *filters).stdout)["Records"])
