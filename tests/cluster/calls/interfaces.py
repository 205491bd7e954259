"""One adapter for each interface of a gateway. rules_test.py runs every rule against each of them.

An adapter starts calls, and does not wait for them. Each table is a hashed bucket, and Redis has a database in its
place. A new interface adds a class to INTERFACES. Its `exempt` gives the reason for each rule that cannot hold.
"""

import abc
import contextlib
import http.client
import itertools
import json
import select
import socket
import ssl
import struct
from collections.abc import Callable
from pathlib import Path
from typing import Any

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import grpc

from call_stream import EXCHANGE, CallStream, SharedCall, encode_call
from redis_cluster import Wire, encode
from rude_client import field, numbers_of, varint

WAIT_S = 120
NO_DEADLINE = "The protocol carries no deadline. A caller that gives up closes its connection."
Result = tuple[str, bytes]  # an outcome and a response


class SocketCall:
    """A call on a connection of its own. `read` returns its outcome and its response."""

    def __init__(self, connection: socket.socket, request: bytes, read: Callable[[], Result]) -> None:
        self.connection, self.read = connection, read
        self.leave: Callable[[], None] = connection.close
        # A server may refuse a request, and close the connection, before it has all of it.
        with contextlib.suppress(ConnectionError):
            connection.sendall(request)

    def is_answered(self) -> bool:
        poll = select.poll()
        poll.register(self.connection, select.POLLIN)
        return bool(poll.poll(0))

    def result(self) -> Result:
        with self.connection:
            try:
                return self.read()
            except (ConnectionError, EOFError, http.client.HTTPException):
                return "closed", b""


class GrpcCall:
    def __init__(self, future: Any, judge: Callable[[bytes], str]) -> None:
        self.future, self.judge = future, judge
        self.is_answered, self.leave = future.done, future.cancel

    def result(self) -> Result:
        if self.future.exception() is None:
            return self.judge(self.future.result()), self.future.result()
        outcomes = {"PERMISSION_DENIED": "denied", "RESOURCE_EXHAUSTED": "throttled"}
        return outcomes.get(self.future.code().name, "failed"), self.future.details().encode()


Call = SocketCall | GrpcCall | SharedCall


class Interface(abc.ABC):
    """An outcome is "ok", "denied", "throttled", "closed" or "failed"."""

    exempt: dict[str, str] = {}
    oversized_bytes = 6_000_000

    def __init__(self, gateway: Any, keys: Any = None) -> None:
        self.gateway, self.keys = gateway, keys
        self.certificates = Path(gateway.cluster.secrets, "client")
        self.opened = contextlib.ExitStack()

    def close(self) -> None:
        self.opened.close()

    def tls(self) -> Any:
        return ssl.create_default_context(cafile=self.certificates / "ca.pem") if self.keys else None

    def connect(self, port: int, reads: bool = True) -> socket.socket:
        connection = self.opened.enter_context(socket.socket())
        connection.settimeout(WAIT_S)
        if not reads:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        connection.connect(("127.0.0.1", port))
        return self.tls().wrap_socket(connection, server_hostname="127.0.0.1") if self.keys else connection

    def label(self, table: str) -> str:
        """Returns the table's name in the metrics and in the audit trail."""
        return table

    def prepare(self, table: str, key: str) -> None:
        """Must precede the puts of a key."""

    @abc.abstractmethod
    def put(self, table: str, key: str, value: bytes) -> Call:
        """Starts a write."""

    def upload(self, table: str, key: str, value: bytes) -> Call:
        """Starts a write as a client sends its large ones."""
        return self.put(table, key, value)

    def store(self, table: str, key: str, value: bytes) -> str:
        self.prepare(table, key)
        return self.put(table, key, value).result()[0]

    def watch(self, table: str, key: str) -> Any:
        """Returns an iterator over the key's states, if the interface has watches."""


class DynamoDb(Interface):
    exempt = {"deadline": NO_DEADLINE}

    def request(self, operation: str, body: bytes, path: str = "/", **headers: Any) -> bytes:
        host = f"127.0.0.1:{self.gateway.dynamodb_port}"
        request = botocore.awsrequest.AWSRequest("POST", f"https://{host}{path}", {
            "Host": host, "X-Amz-Target": f"DynamoDB_20120810.{operation}", **headers}, body)
        if self.keys:
            credentials = botocore.credentials.Credentials(self.keys.key_id, self.keys.secret)
            botocore.auth.SigV4Auth(credentials, "dynamodb", "us-east-1").add_auth(request)
        head = "".join(f"{name}: {value}\r\n" for name, value in request.headers.items())
        return f"POST {path} HTTP/1.1\r\n{head}Content-Length: {len(body)}\r\n\r\n".encode() + body

    def send(self, request: bytes) -> Call:
        connection = self.connect(self.gateway.dynamodb_port)

        def read() -> Result:
            with http.client.HTTPResponse(connection) as response:
                response.begin()
                body = response.read()
            if response.status == 200:
                return "ok", body
            return "denied" if b"AccessDenied" in body else "throttled" if b"Throttling" in body else "failed", body

        return SocketCall(connection, request, read)

    @staticmethod
    def body(value: bytes = b"", **members: Any) -> bytes:
        """The value replaces "VALUE", which spares the encoder a large text."""
        return json.dumps(members).encode().replace(b"VALUE", value)

    def get_request(self, table: str, key: str) -> bytes:
        return self.request("GetItem", self.body(TableName=table, Key={"key": {"S": key}}, ConsistentRead=True))

    def get(self, table: str, key: str) -> Call:
        return self.send(self.get_request(table, key))

    def batch_get(self, table: str, keys: list[str]) -> Call:
        asked = {table: {"Keys": [{"key": {"S": key}} for key in keys], "ConsistentRead": True}}
        return self.send(self.request("BatchGetItem", self.body(RequestItems=asked)))

    def put(self, table: str, key: str, value: bytes) -> Call:
        item = {"key": {"S": key}, "value": {"S": "VALUE"}}
        return self.send(self.request("PutItem", self.body(value, TableName=table, Item=item)))

    def add_body(self, table: str, key: str, **more: Any) -> bytes:
        return self.body(TableName=table, Key={"key": {"S": key}}, UpdateExpression="ADD n :n",
                         ExpressionAttributeValues={":n": {"N": "21"}}, **more)

    def add(self, table: str, key: str) -> Call:
        """Adds 21, and names the same call each time."""
        return self.send(self.request("UpdateItem", self.add_body(table, key), **{
            "amz-sdk-invocation-id": "0f8fad5b-d9cb-469f-a165-70867728950e", "amz-sdk-request": "attempt=1"}))

    def leave_unread(self, table: str, key: str) -> None:
        """Asks for more responses than the sockets hold, and reads none."""
        for _ in range(10):
            self.connect(self.gateway.dynamodb_port, reads=False).sendall(self.get_request(table, key) * 40)


class Console(DynamoDb):
    """A write needs the version of an existing item."""

    exempt = {**DynamoDb.exempt,
              "batches": "The console and the stream of calls in `kv.proto` read one item in each call."}

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.versions: dict[tuple[str, str], str] = {}

    def request(self, operation: str, body: bytes, path: str = "/console/", **headers: Any) -> bytes:
        return super().request(operation, body, path + operation, **headers)

    def prepare(self, table: str, key: str) -> None:
        with contextlib.closing(DynamoDb(self.gateway, self.keys)) as api:
            api.put(table, key, b"").result()
        self.versions[table, key] = json.loads(self.get(table, key).result()[1]).get("Version", "1")

    def put(self, table: str, key: str, value: bytes) -> Call:
        return self.send(self.request("UpdateItem", self.body(
            value, TableName=table, Key={"key": {"S": key}}, Version=self.versions[table, key],
            UpdateExpression="SET #v = :v", ExpressionAttributeNames={"#v": "value"},
            ExpressionAttributeValues={":v": {"S": "VALUE"}})))

    def add(self, table: str, key: str) -> Call:
        return self.send(self.request("UpdateItem", self.add_body(table, key, Version=self.versions[table, key])))


class Redis(Interface):
    exempt = {"deadline": NO_DEADLINE, "repeated call": "A command has no id, so a client's retry is a new write."}
    DATABASES = {"heavy": 1, "light": 2}
    # A request may have 32 MiB, which is more than this test can send a hundred times. The key is too long instead.
    oversized_bytes = 6_000_001

    def send(self, table: str, *words: Any) -> Call:
        wire = Wire(self.gateway.redis_port, self.tls())
        self.opened.callback(wire.close)
        if self.keys:
            wire.call("AUTH", self.keys.key_id, self.keys.secret)
        selected = wire.call("SELECT", self.DATABASES[table])

        def read() -> Result:
            kind, reply = selected if selected[0] == "-" else wire.read()
            return "ok" if kind != "-" else "denied" if reply.startswith(b"NOPERM") else "failed", reply or b""

        call = SocketCall(wire.socket, encode(*words), read)
        call.leave = wire.close
        return call

    def label(self, table: str) -> str:
        return f"redis/{self.DATABASES[table]}"

    def get(self, table: str, key: str) -> Call:
        return self.send(table, "GET", key)

    def batch_get(self, table: str, keys: list[str]) -> Call:
        return self.send(table, "MGET", *keys)

    def put(self, table: str, key: str, value: bytes) -> Call:
        return self.send(table, "SET", *((value, key) if len(value) >= self.oversized_bytes else (key, value)))

    def leave_unread(self, table: str, key: str) -> None:
        for _ in range(10):
            self.connect(self.gateway.redis_port, reads=False).sendall(
                encode("SELECT", self.DATABASES[table]) + encode("GET", key) * 200)


class Grpc(Interface):
    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.unread: list[Any] = []
        self.channel = self.new_channel()
        self.metadata = self.keys and (("ringleader-access-key-id", self.keys.key_id),
                                       ("ringleader-secret-access-key", self.keys.secret))

    def judge(self, response: bytes) -> str:
        """Returns the outcome of a call whose gRPC status is OK."""
        return "ok"

    def new_channel(self, *more: Any) -> Any:
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0), ("grpc.enable_retries", 0),
                   ("grpc.max_receive_message_length", -1), *more]
        if not self.keys:
            return self.opened.enter_context(grpc.insecure_channel(self.gateway.grpc, options))
        identity = (self.certificates / "identity.pem").read_bytes()
        credentials = grpc.ssl_channel_credentials((self.certificates / "ca.pem").read_bytes(), identity, identity)
        options.append(("grpc.ssl_target_name_override", "gateway.ringleader.internal"))
        return self.opened.enter_context(grpc.secure_channel(self.gateway.grpc, credentials, options))

    def send(self, method: str, request: bytes, timeout: int = WAIT_S) -> Call:
        future = self.channel.unary_unary(f"/ringleader.{method}").future(request, timeout, self.metadata)
        return GrpcCall(future, self.judge)

    def stalled_channel(self) -> Any:
        """Returns a channel that takes only the first bytes of a message that nobody reads."""
        return self.new_channel(("grpc.http2.bdp_probe", 0))


class KeyValue(Grpc):
    SERVICE = "kv.v1.KeyValue"

    @staticmethod
    def key(table: str, key: str) -> bytes:
        return field(1, table.encode()) + field(2, key.encode())

    def get(self, table: str, key: str) -> Call:
        return self.send(f"{self.SERVICE}/Get", self.key(table, key))

    def batch_get(self, table: str, keys: list[str]) -> Call:
        return self.send(f"{self.SERVICE}/BatchGet", self.key(table, keys[0]) + b"".join(
            field(2, key.encode()) for key in keys[1:]))

    def put(self, table: str, key: str, value: bytes, timeout: int = WAIT_S) -> Call:
        return self.send(f"{self.SERVICE}/Put", self.key(table, key) + field(3, value), timeout)

    def add(self, table: str, key: str) -> Call:
        return self.send(f"{self.SERVICE}/Increment",
                         self.key(table, key) + varint(3 << 3) + varint(21) + field(15, field(1, b"the call")))

    def watch(self, table: str, key: str, channel: Any = None) -> Any:
        method = (channel or self.channel).unary_stream(f"/ringleader.{self.SERVICE}/Watch")
        return method(self.key(table, key), 5 * WAIT_S)

    def leave_unread(self, table: str, key: str) -> None:
        channel = self.stalled_channel()
        self.unread += [self.watch(table, key, channel) for _ in range(200)]


class SharedCalls(KeyValue):
    """All calls and watches of an adapter travel on one stream of KeyValue.Exchange. It ignores the server's window."""

    exempt = {"batches": Console.exempt["batches"]}
    stream: CallStream | None = None

    def start(self, method: str, request: bytes, timeout: int) -> SharedCall:
        if self.stream is None or self.stream.has_ended:
            self.stream = self.opened.enter_context(contextlib.closing(CallStream(self.channel, self.metadata)))
        return self.stream.start(method, request, timeout)

    def send(self, method: str, request: bytes, timeout: int = WAIT_S) -> Call:
        return self.start(method.rpartition("/")[2], request, timeout)

    def watch(self, table: str, key: str, channel: Any = None) -> Any:
        return self.start("Watch", self.key(table, key), 0).messages()

    def leave_unread(self, table: str, key: str) -> None:
        exchange = self.stalled_channel().stream_stream(EXCHANGE)
        message = encode_call("Get", self.key(table, key), 0) * 20
        self.unread += [exchange(itertools.repeat(message, 1), 5 * WAIT_S) for _ in range(30)]


class Data(Grpc):
    OUTCOMES = {0: "ok", 4: "throttled", 15: "denied"}

    def judge(self, response: bytes) -> str:
        return self.OUTCOMES.get(numbers_of(response).get(2, 0), "failed")

    @staticmethod
    def item(attributes: dict[str, bytes], kind: int = 1) -> bytes:
        return b"".join(field(1, field(1, name.encode()) + field(2, field(kind, value)))
                        for name, value in attributes.items())

    def execute(self, table: str, operation: bytes) -> Call:
        return self.send("data.v1.Data/Execute", field(3, table.encode()) + operation)

    def get_operation(self, key: str) -> bytes:
        return field(10, field(1, self.item({"key": key.encode()})))

    def get(self, table: str, key: str) -> Call:
        return self.execute(table, self.get_operation(key))

    def batch_get(self, table: str, keys: list[str]) -> Call:
        gets = b"".join(field(1, field(3, table.encode()) + self.get_operation(key)) for key in keys)
        return self.send("data.v1.Data/Execute", field(18, gets))

    def put(self, table: str, key: str, value: bytes, timeout: int = 0) -> Call:
        item = self.item({"key": key.encode(), "value": value})
        return self.execute(table, varint(6 << 3) + varint(timeout * 1000) + field(11, field(1, item)))

    def upload(self, table: str, key: str, value: bytes) -> Call:
        put = field(11, field(1, self.item({"key": key.encode(), "value": value})))
        return self.send("data.v1.Data/Exchange", field(1, field(3, table.encode()) + put))

    def add(self, table: str, key: str) -> Call:
        expressions = field(2, b"ADD n :n") + field(7, self.item({":n": b"21"}, kind=2))
        call = varint(1 << 3 | 1) + struct.pack("<Q", 7) + varint(3 << 3) + varint(2)
        return self.execute(table, field(13, field(1, self.item({"key": key.encode()})) + field(2, expressions))
                            + field(54, call))

    def leave_unread(self, table: str, key: str) -> None:
        frame = field(1, field(3, table.encode()) + self.get_operation(key)) * 20
        exchange = self.stalled_channel().stream_stream("/ringleader.data.v1.Data/Exchange")
        self.unread += [exchange(itertools.repeat(frame, 1), 5 * WAIT_S) for _ in range(30)]


INTERFACES = [DynamoDb, Redis, KeyValue, SharedCalls, Data, Console]
