"""Protects the rule that one id is one call, whatever sends a request again and whether or not it counts attempts."""

import http.server
import subprocess
import threading
import unittest
import uuid

from endpoint import strings, target
from once_test import ONE, Call, PhpCall, addition, item_of
from small_cluster import SmallCluster
from throttled_cluster import EXCEEDED, KEYS, ThrottledCluster, units


class LegacyRubyCall(Call):
    def headers(self, number):
        return {"amz-sdk-invocation-id": self.id, "User-Agent": "aws-sdk-ruby3/3.168.1"}


def transaction(cluster, table, kind=Call, **more):
    update = {"TableName": table, "Key": strings(id="a"), "UpdateExpression": "ADD n :one", **ONE}
    return kind(cluster, "TransactWriteItems", TransactItems=[{"Update": update}], **more)


class ResentTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(SmallCluster(partitions=2))

    def setUp(self):
        self.table = self.cluster.create_table("id")

    def count(self):
        return int(item_of(self.cluster, self.table)["n"]["N"])

    def test_libcurl_counts_exactly_through_lost_responses(self):
        cluster, passed = self.cluster, []

        class Proxy(http.server.BaseHTTPRequestHandler):
            """Answers the first request of a connection, and closes it after the second has been executed."""

            protocol_version = "HTTP/1.1"
            has_answered = False

            def log_message(self, *_):
                pass

            def do_POST(self):
                response, body = cluster.http("POST", self.rfile.read(int(self.headers["Content-Length"])),
                                              dict(self.headers))
                passed.append(response.status)
                self.close_connection, self.has_answered = self.has_answered, True
                if not self.close_connection:
                    self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n" % (response.status, len(body))
                                     + body)

        proxy = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy))
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.addCleanup(proxy.shutdown)
        words = []
        for kind in (PhpCall, LegacyRubyCall, Call) * 4:
            call = addition(self.cluster, self.table, kind=kind)
            words += ["--next", "--noproxy", "*", "--silent", "--fail", "--data", call.body.decode()]
            for name, value in {**target(call.operation), **call.headers(1)}.items():
                words += ["--header", f"{name}: {value}"]
            words.append(f"http://127.0.0.1:{proxy.server_port}/")
        subprocess.run(["curl", *words[1:]], check=True, capture_output=True, timeout=120)
        self.assertEqual((self.count(), passed), (12, [200] * 23))

    def test_a_transaction_without_a_token_applies_once(self):
        for kind, attempts in ((Call, (1, 1, 2)), (Call, (2, 1)), (LegacyRubyCall, (1, 2))):
            call = transaction(self.cluster, self.table, kind)
            self.assertEqual([call.attempt(number) for number in attempts], [{}] * len(attempts))
        self.assertEqual(self.count(), 3)

    def test_a_resent_first_attempt_does_not_apply_after_its_copy_has_failed(self):
        call = addition(self.cluster, self.table, ConditionExpression="attribute_exists(id)")
        self.assertEqual(call.attempt(1), "ConditionalCheckFailedException")
        addition(self.cluster, self.table).attempt(1)
        self.assertEqual((call.attempt(1), self.count()), ("ConditionalCheckFailedException", 1))

    def test_first_attempts_whose_ids_may_collide_are_two_calls(self):
        body = addition(self.cluster, self.table).body
        for agent, name in (("aws-sdk-cpp/1.11.0", uuid.uuid4()), ("aws-sdk-java/1.12.0", uuid.uuid4()), ("own", 7)):
            for number in (1, 1, 2):
                self.cluster.http("POST", body, {**target("UpdateItem"), "User-Agent": agent,
                                                 "amz-sdk-invocation-id": str(name),
                                                 "amz-sdk-request": f"attempt={number}"})
        self.assertEqual(self.count(), 6)

    def test_a_resent_creation_gets_its_first_answer(self):
        definition = {"TableName": f"{self.table}-again", "BillingMode": "PAY_PER_REQUEST",
                      "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                      "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}
        call = Call(self.cluster, "CreateTable", **definition)
        self.assertEqual(call.attempt(1)["TableDescription"]["TableId"], call.attempt(1)["TableDescription"]["TableId"])


class LimitsTest(unittest.TestCase):
    def test_a_throttled_retry_of_a_transaction_is_not_reported_as_canceled(self):
        with ThrottledCluster(partitions=1) as cluster:
            table = cluster.create_provisioned(**units(writes=1))
            cluster.use_up_writes(table)
            self.assertEqual(transaction(cluster, table).attempt(1), "TransactionCanceledException")
            call = transaction(cluster, table, ClientRequestToken="token")
            self.assertEqual(call.attempt(2), EXCEEDED)
            cluster.call("UpdateTable", TableName=table, BillingMode="PAY_PER_REQUEST")
            cluster.repeat_until("", "PutItem", TableName=table, Item=strings(id=KEYS[0]))
            self.assertEqual([call.attempt(1), call.attempt(3)], [{}, {}])
            self.assertEqual(item_of(cluster, table)["n"], {"N": "1"})
