"""Protects the rule that a cached client returns what a plain one does. clients_test.mjs does so for JavaScript."""

import datetime
import os
import random
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from unittest import mock

import boto3
import botocore.credentials
import botocore.session
from applications import HERE, SOURCES, WAIT_S
from boto3.dynamodb.conditions import Attr, Key
from boto3.dynamodb.types import Binary, TypeSerializer
from botocore.awsrequest import AWSResponse
from botocore.client import BaseClient
from cluster import await_true, in_depth
from endpoint import definitions, index, key_schema
from one_process import OneProcess
from suite import install_packages

sys.path.append(SOURCES["PYTHONPATH"])
import ringleader  # noqa: E402

SEED = int(os.environ.get("SEED") or 1)
# Several of these are equal in Python, and differ in DynamoDB.
VALUES = [1, True, "1", b"1", Binary(b"\0\xff"), Decimal("1.5"), 10 ** 37, 0, False, None, "", "é\n😀", {1}, {"1", "2"},
          {b"1", b"2"}, [1], [True], [], {}, {"a": [{"b": {1, 2}}, b""]}]
KEY = {"p": "a", "s": "a"}


def outcome(call, request):
    """Returns a description of the result with all its types, and then ruins the result."""
    try:
        result = call(**request)
    except Exception as error:
        return type(error).__name__, str(error)
    return result.pop("ResponseMetadata", {}).get("HTTPStatusCode"), consume(result)


def consume(value, is_unordered=False):
    if not isinstance(value, (dict, list, set)):
        described = repr(value)
        if isinstance(value, Binary):
            value.value = b"ruined"
        return described
    if isinstance(value, dict):
        members = [(name, consume(each, is_unordered or name == "Responses")) for name, each in value.items()]
    else:
        members = (sorted if is_unordered or isinstance(value, set) else list)(map(consume, value))
    value.clear()
    return f"{type(value).__name__}{members}"


class ClientsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(mock.patch.dict(os.environ, SOURCES))
        server = cls.enterClassContext(OneProcess())
        cls.endpoint, cls.coordinators = server.printed["DynamoDB"], server.printed["gRPC"]
        cls.plain = boto3.resource("dynamodb", endpoint_url=cls.endpoint).create_table(
            TableName="things", KeySchema=key_schema("p", "s"), AttributeDefinitions=definitions("p", "s", "l"),
            BillingMode="PAY_PER_REQUEST", LocalSecondaryIndexes=[index("local", "p", "l")],
            GlobalSecondaryIndexes=[index("global", "s", "p")])
        cls.plain.wait_until_exists(WaiterConfig={"Delay": 0.1, "MaxAttempts": 10 * WAIT_S})

    def open(self, session=boto3, **options):
        self.plain.put_item(Item={**KEY, "v": 1})
        self.table = session.resource("dynamodb", endpoint_url=self.endpoint).Table("things")
        self.cache = self.enterContext(ringleader.cache(self.table, self.coordinators, **options))
        self.await_hit(self.get)

    def get(self):
        return self.table.get_item(Key=KEY).get("Item", {}).get("v")

    def await_hit(self, read):
        before = self.cache.statistics().hits
        await_true(WAIT_S, lambda: [read()] and self.cache.statistics().hits > before, self.cache.statistics, 0.01)

    def draw_reads(self, draw, encode):
        """Returns requests that differ in little, so that a key which confuses two of them shows."""
        keys = [{"p": encode(p), "s": encode(s)} for p in "ab" for s in "abc"]
        shared = draw.choice([{}, {"ConsistentRead": True}, {"ProjectionExpression": "v, s"}, {"ConsistentRead": 1}])
        capacity = draw.choice([{}, {"ReturnConsumedCapacity": "INDEXES"}])
        single = {"TableName": draw.choice(["things"] * 9 + ["absent"]), **shared, **capacity}
        page = draw.choice([{}, {"Limit": 2}, {"ScanIndexForward": False}, {"IndexName": "local"}, {"Select": "COUNT"},
                            {"ExclusiveStartKey": keys[0]}])
        return [("get_item", {**single, "Key": draw.choice([*keys, {"p": encode(1)}])}),
                ("batch_get_item", {"RequestItems": {"things": {"Keys": draw.choices(keys, k=2), **shared}},
                                    **capacity}),
                *(("query", {**single, **page, "KeyConditionExpression": "p = :p", "FilterExpression": "v <> :v",
                             "ExpressionAttributeValues": {":p": encode("a"), ":v": encode(value)}})
                  for value in draw.sample(VALUES, 2))]

    def compare(self, cached, plain, encode):
        draw = random.Random(SEED)
        self.cache = self.enterContext(ringleader.cache(cached, self.coordinators))
        self.await_hit(lambda: cached.get_item(TableName="things", Key={"p": encode("c"), "s": encode("c")}))
        reads = [read for _ in range(12) for read in self.draw_reads(draw, encode)]
        for step in range(5000):
            if step >= 300 and self.cache.statistics().hits >= 300:
                return
            key = {"p": encode(draw.choice("ab")), "s": encode(draw.choice("abc"))}
            if step % 20 == 0:
                draw.choice([cached, plain]).delete_item(TableName="things", Key=key)
            elif step % 4 == 0:
                more = {"v": encode(draw.choice(VALUES)), "all": encode(VALUES), "l": encode(str(draw.random()))}
                draw.choice([cached, plain]).put_item(TableName="things", Item={**key, **more})
            name, request = draw.choice(reads)
            expected = outcome(getattr(plain, name), request)
            for _ in range(5):
                self.assertEqual(outcome(getattr(cached, name), request), expected, f"SEED={SEED} {name} {request}")
        self.fail(f"too few hits: {self.cache.statistics()}")

    def test_random_calls_of_a_client(self):
        self.compare(*(boto3.client("dynamodb", endpoint_url=self.endpoint) for _ in "12"), TypeSerializer().serialize)

    def test_random_calls_of_a_resource(self):
        cached = boto3.resource("dynamodb", endpoint_url=self.endpoint)
        self.compare(cached.meta.client, self.plain.meta.client, lambda value: value)

    def test_conditions_with_similar_values_have_their_own_results(self):
        self.open()
        for number, value in enumerate(VALUES):
            self.plain.put_item(Item={"p": "values", "s": str(number), "v": value})
        for number, value in enumerate(VALUES):
            def read():
                page = self.table.query(KeyConditionExpression=Key("p").eq("values"),
                                        FilterExpression=Attr("v").eq(value))
                self.assertEqual([item["s"] for item in page["Items"]], [str(number)])
            self.await_hit(read)

    def test_a_paginator_of_a_global_index_has_hits_and_follows_writes(self):
        def read():
            pages = self.table.meta.client.get_paginator("query").paginate(
                TableName="things", IndexName="global", KeyConditionExpression=Key("s").eq("paged"), Limit=2)
            return [item for page in pages for item in page["Items"]]

        self.open()
        for count in range(1, 6):
            self.table.put_item(Item={"p": str(count), "s": "paged"})
            await_true(WAIT_S, lambda: len(read()) == count, read)
            self.await_hit(read)

    def test_a_hook_that_is_added_later_sees_every_read(self):
        self.open()
        tenants = iter(["nobody", "a"] * 5)

        def add_tenant(params, **_):
            params["Key"]["p"] = next(tenants)

        self.table.meta.client.meta.events.register("before-parameter-build.dynamodb.GetItem", add_tenant)
        self.assertEqual([self.get() for _ in range(10)], [None, 1] * 5)
        self.table.meta.client.meta.events.unregister("before-parameter-build.dynamodb.GetItem", add_tenant)
        self.await_hit(self.get)

    def test_hooks_are_skipped_on_request(self):
        session = boto3.Session()
        session.events.register("after-call.dynamodb", lambda parsed, **_: parsed.update(Seen=True))
        self.open(session, skip_hooks=True)
        self.await_hit(lambda: self.assertTrue(self.table.get_item(Key=KEY)["Seen"]))

    def test_refreshable_credentials_have_hits(self):
        expiry = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)
        keys = {"access_key": "a", "secret_key": "b", "token": "c", "expiry_time": expiry.isoformat()}
        session = botocore.session.get_session()
        session._credentials = botocore.credentials.DeferredRefreshableCredentials(lambda: keys, "test")
        self.open(boto3.Session(botocore_session=session))
        self.assertEqual(self.get(), 1)

    def test_threads_of_a_parent_and_its_forked_child_read_their_own_writes(self):
        def work(name):
            key = {"p": f"{os.getpid()}-{name}", "s": "own"}
            for value in range(5):
                self.table.put_item(Item={**key, "v": value})
                for _ in range(10):
                    self.assertEqual(self.table.get_item(Key=key)["Item"], {**key, "v": value})

        self.open()
        self.table.meta.client.close()  # The two processes must not share boto3's own connections.
        child, code = os.fork(), 1
        try:
            with ThreadPoolExecutor(4) as pool:
                list(pool.map(work, range(4)))
            self.await_hit(self.get)
            code = 0
        finally:
            if child == 0:
                os._exit(code)
        self.assertEqual(os.waitpid(child, 0)[1], 0)

    def test_a_wrapper_that_forwards_attributes_has_hits(self):
        class Wrapper:
            def __getattr__(self, name):
                return getattr(client, name)

        client = boto3.client("dynamodb", endpoint_url=self.endpoint)
        self.cache = self.enterContext(ringleader.cache(Wrapper(), self.coordinators))
        self.await_hit(lambda: Wrapper().get_item(TableName="things", Key={"p": {"S": "a"}, "s": {"S": "a"}}))

    def test_a_copy_of_a_client_with_another_endpoint_gets_that_endpoint_s_answer(self):
        self.open()
        other = self.enterContext(OneProcess()).client()
        clone = object.__new__(type(self.table.meta.client))
        vars(clone).update(vars(self.table.meta.client))
        clone._endpoint, clone._ruleset_resolver = other._endpoint, other._ruleset_resolver
        with self.assertRaisesRegex(Exception, "ResourceNotFoundException"):
            clone.get_item(TableName="things", Key=KEY)

    def test_a_cached_copy_of_a_client_does_not_read_with_the_credentials_of_its_original(self):
        self.open()
        original = self.table.meta.client
        clone = object.__new__(type(original))
        vars(clone).update(vars(original))
        other = boto3.client("dynamodb", endpoint_url=self.endpoint, aws_access_key_id="b", aws_secret_access_key="b")
        clone._endpoint, clone._request_signer = other._endpoint, other._request_signer
        self.enterContext(ringleader.cache(clone, agent="absent"))
        with self.assertLogs("ringleader"):
            results = [clone.get_item(TableName="things", Key=KEY) for _ in range(3)]
        self.assertNotIn("ringleader-cache", [result["ResponseMetadata"]["RequestId"] for result in results])

    def test_a_client_that_a_tracer_has_wrapped_before_has_hits(self):
        client = boto3.client("dynamodb", endpoint_url=self.endpoint)
        traced = client._make_api_call = mock.Mock(wraps=client._make_api_call)
        self.cache = self.enterContext(ringleader.cache(client, self.coordinators))
        self.await_hit(lambda: client.get_item(TableName="things", Key={"p": {"S": "a"}, "s": {"S": "a"}}))
        counts = self.cache.statistics()
        self.assertEqual(traced.call_count, counts.hits + counts.misses + counts.bypassed)

    def test_a_result_stays_with_the_input_that_was_sent(self):
        self.open(skip_hooks=True)
        key = {"p": "nobody", "s": "a"}
        # It stands for another thread that reuses the dictionary.
        self.table.meta.client.meta.events.register_first("provide-client-params.dynamodb.GetItem",
                                                          lambda **_: key.update(KEY))
        self.table.get_item(Key=key)
        self.assertNotIn("Item", self.table.get_item(Key={"p": "nobody", "s": "a"}))

    def test_hooks_for_the_http_request_keep_hits_until_they_change_it(self):
        other = []

        def sometimes_rewrite(request, **_):
            self.assertIn(b"Signature=", request.headers["Authorization"])
            if other:
                return AWSResponse(request.url, 200, {}, mock.Mock(stream=lambda: [b"{}"]))

        self.open()
        self.table.meta.client.meta.events.register("before-send", sometimes_rewrite)
        self.await_hit(self.get)
        other.append(True)
        with self.assertLogs("ringleader") as logs:
            self.assertEqual([self.get() for _ in range(50)], [None] * 50)
        self.assertEqual(["changed_by_hook" in line for line in logs.output], [True])

    def test_a_patch_of_the_sdk_s_class_sees_hits(self):
        self.open()
        with mock.patch.object(BaseClient, "_make_api_call", autospec=True,
                               side_effect=BaseClient._make_api_call) as patched:
            self.await_hit(self.get)
            before = patched.call_count
            self.assertEqual((self.get(), patched.call_count), (1, before + 1))

    def test_clients_with_equal_options_share_no_result_of_another_form_or_cluster(self):
        self.open()
        client = boto3.client("dynamodb", endpoint_url=self.endpoint)
        elsewhere = boto3.resource("dynamodb", endpoint_url=self.enterContext(OneProcess()).printed["DynamoDB"])
        for other, error in ((client, "Invalid type"), (elsewhere.meta.client, "ResourceNotFoundException")):
            self.enterContext(ringleader.cache(other, self.coordinators))
            self.await_hit(lambda: self.table.meta.client.get_item(TableName="things", Key=KEY))
            with self.assertRaisesRegex(Exception, error):
                other.get_item(TableName="things", Key=KEY)

    def test_bad_arguments_are_named(self):
        with self.assertRaisesRegex(TypeError, "DynamoDB client"):
            ringleader.cache(boto3.client("sts", endpoint_url=self.endpoint), self.coordinators)
        for options, text in (({}, "needs coordinators"), ({"coordinators": self.endpoint}, "host:port"),
                              ({"agent": "a", "bytes_max": 64}, "1 MiB"), ({"agent": ""}, "1 to 64 bytes")):
            with self.assertRaisesRegex(ValueError, text):
                ringleader.cache(self.plain, **options)

    def run_javascript(self, folder):
        settings = {"AWS_ENDPOINT_URL": self.endpoint, "RING_COORDINATORS": self.coordinators, "SEED": str(SEED),
                    "OTHER_ENDPOINT": self.enterContext(OneProcess()).printed["DynamoDB"]}
        ended = subprocess.run(["node", HERE / "clients_test.mjs"], cwd=folder, env={**os.environ, **settings},
                               capture_output=True, text=True, timeout=10 * WAIT_S)
        self.assertEqual(ended.returncode, 0, f"SEED={SEED}\n{ended.stdout}{ended.stderr}")

    def test_the_javascript_sdk(self):
        self.run_javascript(HERE)

    @in_depth
    def test_a_recent_javascript_sdk(self):
        install_packages(str(HERE / "recent_sdk"))
        self.run_javascript(HERE / "recent_sdk")
