"""Protects the HTTP side of the gateway: headers, compression, CORS, limits, metrics and the rules for its port."""

import contextlib
import gzip
import http.client
import json
import socket
import subprocess
import zlib

from endpoint import ALLOWED_ORIGIN, Cluster, GatewayTest, await_true, strings, target

HEAD = b"POST / HTTP/1.1\r\nHost: test\r\nX-Amz-Target: DynamoDB_20120810.ListTables\r\n"
BODY_BYTES_MAX = 16 << 20


class HttpTest(GatewayTest):
    def connect(self, sent: bytes) -> socket.socket:
        host, port = self.cluster.gateways[0].split(":")
        connection = socket.create_connection((host, int(port)), timeout=120)
        self.addCleanup(connection.close)
        connection.sendall(sent)
        return connection

    def refusal(self, connection: socket.socket) -> tuple[int, str]:
        response = http.client.HTTPResponse(connection)
        response.begin()
        self.assertEqual(response.getheader("Content-Type"), "application/x-amz-json-1.0")
        return response.status, json.loads(response.read())["__type"].split("#")[1]

    def test_small_chunked_requests_do_not_fill_the_server(self) -> None:
        for connection in [self.connect(HEAD + b"Transfer-Encoding: chunked\r\n\r\n1\r\n{\r\n") for _ in range(20)]:
            connection.sendall(b"10000\r\n" + b" " * 0xFFFF + b"}\r\n0\r\n\r\n")
            self.assertIn(b" 200 ", connection.recv(100))

    def test_one_connection_carries_successes_and_errors_with_ids_and_checksums(self) -> None:
        ids, sockets = set(), set()
        with contextlib.closing(http.client.HTTPConnection(self.cluster.gateways[0], timeout=120)) as connection:
            for operation, status in (("ListTables", 200), ("CreateGlobalTable", 400), ("DescribeLimits", 200)):
                connection.request("POST", "/", b"{}", target(operation))
                response = connection.getresponse()
                body = response.read()
                self.assertEqual((response.status, b"UnknownOperationException" in body), (status, status == 400))
                self.assertEqual(int(response.headers["x-amz-crc32"]), zlib.crc32(body))
                ids.add(response.headers["x-amzn-RequestId"])
                sockets.add(connection.sock.getsockname())
        self.assertEqual((len(ids), len(sockets)), (3, 1))

    def test_gzip_in_both_directions(self) -> None:
        table, item = self.cluster.create_table("id"), strings(id="a", text="x" * 50_000)
        put = json.dumps({"TableName": table, "Item": item}).encode()
        members = gzip.compress(put[:100]) + gzip.compress(put[100:])
        response, _ = self.cluster.http("POST", members, {**target("PutItem"), "Content-Encoding": "gzip"})
        self.assertEqual(response.status, 200)
        get = json.dumps({"TableName": table, "Key": strings(id="a")}).encode()
        response, body = self.cluster.http("POST", get, {**target("GetItem"), "Accept-Encoding": "br, gzip"})
        self.assertEqual(json.loads(gzip.decompress(body)), {"Item": item})
        self.assertEqual(int(response.headers["x-amz-crc32"]), zlib.crc32(body))
        _, body = self.cluster.http("POST", get, {**target("GetItem"), "Accept-Encoding": "gzip;q=0"})
        self.assertEqual(json.loads(body), {"Item": item})
        for body, status in ((gzip.compress(b" " * (BODY_BYTES_MAX + 1)), 413), (members[:-5], 400), (put, 400)):
            response, _ = self.cluster.http("POST", body, {**target("PutItem"), "Content-Encoding": "gzip"})
            self.assertEqual(response.status, status)

    def test_an_error_is_never_compressed(self) -> None:
        table, item = self.cluster.create_table("id"), strings(id="a", text="x" * 50_000)
        put = {"TableName": table, "Item": item, "ConditionExpression": "attribute_not_exists(id)",
               "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
        self.cluster.call("PutItem", **put)
        response, body = self.cluster.http("POST", json.dumps(put).encode(),
                                           {**target("PutItem"), "Accept-Encoding": "gzip"})
        self.assertEqual((response.status, response.getheader("Content-Encoding")), (400, None))
        self.assertEqual(json.loads(body)["Item"], item)

    def test_only_listed_origins_get_cors_headers(self) -> None:
        for origin, allowed in ((ALLOWED_ORIGIN, ALLOWED_ORIGIN), (ALLOWED_ORIGIN + ".other.example", None)):
            response, _ = self.cluster.http("OPTIONS", b"", {"Origin": origin,
                                                             "Access-Control-Request-Headers": "x-amz-target"})
            self.assertEqual(response.getheader("Access-Control-Allow-Origin"), allowed)
            self.assertEqual(response.getheader("Access-Control-Allow-Headers"), allowed and "x-amz-target")
            response, _ = self.cluster.http("POST", b"{}", {"Origin": origin, **target("ListTables")})
            self.assertEqual(response.getheader("Access-Control-Allow-Origin"), allowed)

    def test_malformed_json_is_a_serialization_error(self) -> None:
        whole = b'{"TableName": "abc", "Item": {"id": {"S": "a"}}}'
        bodies = [whole[:length] for length in range(len(whole))]
        bodies += [whole + b"}", b"[]", b"null", b'{"TableName": 1}', b'{"TableName": "\xff"}', b"[" * 100_000,
                   b'{"TableName": "abc", "Item": {"id": {"B": "a"}}}']
        for body in bodies:
            response, answer = self.cluster.http("POST", body, target("PutItem"))
            self.assertEqual((response.status, b"SerializationException" in answer), (400, True), body[:80])

    def test_oversized_requests_are_refused_before_they_end(self) -> None:
        for sent, refusal in ((HEAD + b"Content-Length: %d\r\n\r\n" % (BODY_BYTES_MAX + 1), 413),
                              (HEAD + b"Transfer-Encoding: chunked\r\n\r\n%x\r\n" % (BODY_BYTES_MAX + 1), 413),
                              (HEAD + b"X-Filler: x\r\n" * 4000, 431)):
            self.assertEqual(self.refusal(self.connect(sent)), (refusal, "ValidationException"))
        self.assertEqual(self.refusal(self.connect(b"\x16\x03\x01 no HTTP\r\n\r\n")), (400, "SerializationException"))

    def test_slow_senders_get_408(self) -> None:
        connections = [self.connect(HEAD), self.connect(HEAD + b"Content-Length: 10\r\n\r\n{")]
        self.assertEqual([self.refusal(each) for each in connections], [(408, "ValidationException")] * 2)

    def test_large_bodies_are_throttled_while_small_requests_pass(self) -> None:
        announce = HEAD + b"Content-Length: %d\r\nExpect: 100-continue\r\n\r\n" % BODY_BYTES_MAX
        for _ in range(6):
            self.assertIn(b" 100 ", self.connect(announce).recv(100))
        self.assertEqual(self.refusal(self.connect(announce)), (400, "ThrottlingException"))
        self.assertIn("TableNames", self.cluster.call("ListTables"))

    def test_requests_are_counted_by_operation_and_error(self) -> None:
        series = 'ringleader_dynamodb_requests_total{operation="GetItem",result="ResourceNotFoundException"}'
        before = self.cluster.metric("coordinator-0", series)
        with self.refused("ResourceNotFoundException"):
            self.cluster.call("GetItem", TableName="missing", Key=strings(id="a"))
        self.assertEqual(self.cluster.metric("coordinator-0", series), before + 1)


class PortTest(GatewayTest):
    def test_a_requested_address_that_cannot_be_used_stops_the_start(self) -> None:
        other = Cluster(nodes=0)
        self.addCleanup(other.__exit__, None)
        for address, text in ((self.cluster.gateways[0], "can't listen on"), ("0.0.0.0:1", "--insecure")):
            result = subprocess.run([*other.commands["coordinator-0"], "--dynamodb-listen", address],
                                    capture_output=True, text=True, timeout=60)
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(address, result.stderr)
            self.assertIn(text, result.stderr)

    def test_a_taken_default_port_only_causes_a_warning(self) -> None:
        # In a network namespace of its own, the coordinator's admin server can take port 8000.
        other = Cluster(nodes=0)
        self.addCleanup(other.__exit__, None)
        command = other.commands["coordinator-0"]
        command[command.index("--admin-listen") + 1] = "127.0.0.1:8000"
        command[:0] = ["unshare", "--map-root-user", "--net", "sh", "-c",
                       'ip link set lo up && unset RING_DYNAMODB_LISTEN && exec "$@"', "sh"]
        other.start("coordinator-0")

        def log() -> str:
            return other.log("coordinator-0", lines=1000)
        await_true(60, lambda: "admin pages on" in log(), log)
        self.assertIn("running without the DynamoDB API: can't listen on 127.0.0.1:8000", log())
