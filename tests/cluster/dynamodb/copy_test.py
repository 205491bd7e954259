"""Protects `ringctl copy`: a live table moves from a second cluster with its settings, and nothing is lost."""

import concurrent.futures
import contextlib
import http.client
import http.server
import json
import random
import subprocess
import threading
import time
from pathlib import Path
from typing import Any

from endpoint import BIN, ApiError, GatewayCluster, GatewayTest, await_true, definitions, index, key_schema, strings
from sdk import await_boundary, client, streaming

KEYS = 300


class CopyTest(GatewayTest):
    source: GatewayCluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.source = cls.enterClassContext(GatewayCluster(coordinators=1, partitions=2,
                                                          coordinator_options=("--shard-period-s", "5")))

    def filled_table(self, **more: Any) -> str:
        table = self.source.create_table("id", **more)
        self.source.ringctl("import", table, stdin="".join(f'{{"id": "{key}", "n": 0}}\n' for key in range(KEYS)))
        self.state = Path(self.cluster.directory, f"{table}.state")
        return table

    def copy(self, table: str, *words: str) -> subprocess.CompletedProcess[str]:
        return self.cluster.ringctl("copy", table, "--from", self.source.url, *words, check=False, seconds=600)

    def follow(self, table: str, *words: str) -> subprocess.Popen[bytes]:
        process = subprocess.Popen([f"{BIN}/ringctl", "--coordinators", self.cluster.coordinators, "copy", table,
                                    "--from", self.source.url, "--follow", "--state", str(self.state), *words],
                                   stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def await_saved(self, part: str, process: subprocess.Popen[bytes]) -> None:
        def has_position() -> bool:
            self.assertIsNone(process.poll())
            return self.state.exists() and any(each["after"] for each in json.loads(self.state.read_text())[part])
        await_true(120, has_position, self.state.read_text, every=0.05)

    def write(self, table: str, stop: threading.Event) -> None:
        while not stop.wait(0.01):
            key = strings(id=str(random.randrange(KEYS + 50)))
            try:
                if random.random() < 0.2:
                    self.source.call("DeleteItem", TableName=table, Key=key)
                else:
                    self.source.call("UpdateItem", TableName=table, Key=key, UpdateExpression="ADD n :one",
                                     ExpressionAttributeValues={":one": {"N": "1"}})
            except ApiError as error:
                self.assertGreaterEqual(error.status, 500)

    def test_a_live_table_survives_boundaries_splits_a_lost_node_and_interruptions(self) -> None:
        table, stop = self.filled_table(**streaming("NEW_IMAGE")), threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(self.write, table, stop)
            try:
                scanning = self.follow(table, "--read-rate", "1", "--segments", "2")
                self.await_saved("segments", scanning)
                scanning.kill()
                self.source.ringctl("partition", "split", "1")
                following = self.follow(table)
                self.await_saved("shards", following)
                await_boundary(client(self.source, "dynamodbstreams"), self.source.describe(table)["LatestStreamArn"])
                self.source.ringctl("partition", "split", "2")
                self.source.kill("node-0")
                self.source.call("PutItem", TableName=table, Item=strings(id="after"))
                await_true(120, lambda: {"id": "after"} in self.cluster.exported(table), self.state.read_text)
                following.kill()
                self.source.start("node-0")
                self.source.await_health(120)
            finally:
                stop.set()
            writer.result()
        ended = self.copy(table, "--follow", "--state", str(self.state), "--until-idle", "1", "--verify")
        self.assertIn("the tables are equal", ended.stdout, ended.stderr)
        self.assertRegex(ended.stderr, r"\d+ s behind")
        self.assertCountEqual(self.cluster.exported(table), self.source.exported(table))
        again = self.copy(table, "--follow", "--state", str(self.state), "--until-idle", "1")
        self.assertRegex(again.stdout, "^0 items written")

    def test_a_stream_of_keys_is_followed_unless_it_may_have_gaps(self) -> None:
        table = self.filled_table(**streaming("KEYS_ONLY"))
        words = ("--follow", "--state", str(self.state), "--until-idle", "1")
        self.assertEqual(self.copy(table, *words).returncode, 0)
        self.source.call("PutItem", TableName=table, Item=strings(id="1", note="new"))
        self.source.call("DeleteItem", TableName=table, Key=strings(id="2"))
        self.assertRegex(self.copy(table, *words).stdout, "^1 items written.*1 items deleted")
        self.assertCountEqual(self.cluster.exported(table), self.source.exported(table))
        self.state.write_text(json.dumps({**json.loads(self.state.read_text()), "complete_at": time.time() - 86400}))
        self.assertIn("more than 23 hours behind", self.copy(table, *words).stderr)
        self.source.call("UpdateTable", TableName=table, StreamSpecification={"StreamEnabled": False})
        self.source.await_active(table)
        self.assertIn("needs a stream", self.copy(table, *words).stderr)
        self.source.call("UpdateTable", TableName=table, **streaming())
        self.assertIn("another source table or stream", self.copy(table, *words).stderr)

    def test_verify_finds_every_kind_of_difference(self) -> None:
        table = self.filled_table()
        self.assertEqual([self.copy(table).returncode, self.copy(table, "--verify").returncode], [0, 0])
        self.cluster.call("PutItem", TableName=table, Item=strings(id="extra"))
        self.cluster.call("PutItem", TableName=table, Item=strings(id="1"))
        self.cluster.call("DeleteItem", TableName=table, Key=strings(id="2"))
        result = self.copy(table, "--verify")
        self.assertEqual(result.returncode, 1)
        for text in ('{"id":"1"} differs', '{"id":"2"} is missing', "1 differ, 1 are missing here, and 1 exist only"):
            self.assertIn(text, result.stderr)

    def test_a_copy_warns_of_a_dropped_policy_and_of_earlier_items(self) -> None:
        statement = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:DeleteItem", "Resource": "*"}
        table = self.filled_table(ResourcePolicy=json.dumps({"Statement": statement}))
        refused = self.copy(table)
        self.assertEqual((refused.returncode, "has a Deny" in refused.stderr), (1, True))
        first, second = self.copy(table, "--drop-denials"), self.copy(table, "--drop-denials")
        self.assertIn("resource policy is not copied", first.stderr)
        self.assertNotIn("already has items", first.stderr)
        self.assertIn("already has items", second.stderr)

    def test_an_outage_does_not_hide_the_policy_of_the_source(self) -> None:
        statement = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:DeleteItem", "Resource": "*"}
        table = self.filled_table(ResourcePolicy=json.dumps({"Statement": statement}))
        source, outages = self.source.url.removeprefix("http://"), [503]

        class Flaky(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                if self.headers["X-Amz-Target"].endswith("GetResourcePolicy") and outages:
                    return self.send_error(outages.pop())
                with contextlib.closing(http.client.HTTPConnection(source)) as connection:
                    connection.request("POST", "/", body, dict(self.headers))
                    answer = connection.getresponse()
                    self.send_response(answer.status)
                    self.end_headers()
                    self.wfile.write(answer.read())

        proxy = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Flaky))
        threading.Thread(target=proxy.serve_forever).start()
        self.addCleanup(proxy.shutdown)
        refused = self.cluster.ringctl("copy", table, "--from", f"http://127.0.0.1:{proxy.server_port}", check=False)
        self.assertEqual((outages, refused.returncode, "has a Deny" in refused.stderr), ([], 1, True))

    def test_the_settings_are_copied(self) -> None:
        table, tags = "with-settings", [{"Key": "team", "Value": "shop"}]
        units = {"ProvisionedThroughput": {"ReadCapacityUnits": 7, "WriteCapacityUnits": 3}}
        self.source.call("CreateTable", TableName=table, KeySchema=key_schema("id"), Tags=tags, **units, **streaming(),
                         AttributeDefinitions=definitions("id", "kind"), DeletionProtectionEnabled=True,
                         TableClass="STANDARD_INFREQUENT_ACCESS",
                         GlobalSecondaryIndexes=[{**index("by-kind", "kind", projection="KEYS_ONLY"), **units}])
        self.source.await_active(table)
        self.source.call("UpdateTimeToLive", TableName=table,
                         TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
        result = self.copy(table)
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        original, copied = self.source.describe(table), self.cluster.describe(table)
        for name in ("ProvisionedThroughput", "StreamSpecification", "DeletionProtectionEnabled", "TableClassSummary"):
            self.assertEqual(copied[name], original[name])
        for name in ("ProvisionedThroughput", "Projection", "KeySchema"):
            self.assertEqual(copied["GlobalSecondaryIndexes"][0][name], original["GlobalSecondaryIndexes"][0][name])
        self.assertEqual(self.cluster.call("ListTagsOfResource", ResourceArn=copied["TableArn"])["Tags"], tags)
        expiry = self.cluster.call("DescribeTimeToLive", TableName=table)["TimeToLiveDescription"]
        self.assertEqual(expiry["AttributeName"], "until")
