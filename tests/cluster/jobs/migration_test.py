"""Protects that `ringctl copy` and `import` succeed only with equal tables, against a source that behaves like AWS.

MIGRATION_SEEDS=FIRST:END chooses other seeds for the random test.
"""

import base64
import concurrent.futures
import datetime
import gzip
import hashlib
import json
import os
import random
import subprocess
import time
import uuid
from pathlib import Path
from typing import Any

from awkward_source import DAY, AwkwardSource, Refusal
from endpoint import BIN, Json, await_true, index, strings
from s3_server import BUCKET, faulty_s3_server
from small_cluster import SmallCluster, SmallClusterTest
from stand_in import serve

FOLLOW = ("--follow", "--until-idle", "1")


def export_of(folder: str, table_arn: str, lines: list[Json], **times: float) -> dict[str, bytes]:
    """Returns the files of an export, by their names."""
    data = gzip.compress("".join(json.dumps(line) + "\n" for line in lines).encode())
    summary = {name: datetime.datetime.fromtimestamp(at, datetime.UTC).isoformat() for name, at in times.items()}
    summary["exportArn"] = f"{table_arn}/export/{folder}"
    counted = {"itemCount": len(lines)}
    key = f"{folder}/data/a.json.gz" if "exportTime" in times else f"data/{folder}.json.gz"
    entry = {**counted, "md5Checksum": base64.b64encode(hashlib.md5(data).digest()).decode(), "dataFileS3Key": key}
    return {key: data, f"{folder}/manifest-files.json": json.dumps(entry).encode(),
            f"{folder}/manifest-summary.json": json.dumps({**summary, **counted, "tableArn": table_arn}).encode()}


class MigrationTest(SmallClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(SmallCluster())
        cls.streams = cls.cluster.client("dynamodbstreams")

    def setUp(self) -> None:
        self.source = AwkwardSource(f"table-{uuid.uuid4()}")
        self.url = self.enterContext(serve(self.source.answer))

    def start(self, url: str, *words: str) -> subprocess.Popen[str]:
        keys = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_CONTAINER_CREDENTIALS_FULL_URI": url}
        process = subprocess.Popen(
            [f"{BIN}/ringctl", "--coordinators", self.cluster.coordinators, "copy", "--from", url, "--segments", "2",
             *words], cwd=self.cluster.directory, env={**os.environ, **keys}, text=True, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)
        self.addCleanup(process.kill)
        return process

    def finish(self, process: subprocess.Popen[str], code: int = 0) -> str:
        output = process.communicate(timeout=600)[0]
        self.assertEqual(process.returncode, code, output)
        return output

    def copy(self, *words: str, code: int = 0) -> str:
        return self.finish(self.start(self.url, self.source.name, *words), code)

    def assert_copied(self, source: AwkwardSource) -> None:
        """Checks that the tables are equal, and by the target's own stream that no item was ever reverted."""
        self.assertEqual(self.items(source.name), source.items)
        arn = self.cluster.describe(source.name)["LatestStreamArn"]
        (shard,) = self.streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
        start = self.streams.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"],
                                                ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
        newest: dict[str, int] = {}
        for record in self.streams.get_records(ShardIterator=start)["Records"]:
            if image := record["dynamodb"].get("NewImage"):
                self.assertGreater(int(image["version"]["N"]), newest.get(image["id"]["S"], 0), image)
                newest[image["id"]["S"]] = int(image["version"]["N"])

    def test_a_call_that_only_feeds_a_warning_does_not_block_the_copy(self) -> None:
        def fail(_: Json) -> Json:
            raise Refusal("InternalServerError")
        optional = ("DescribeKinesisStreamingDestination", "DescribeContinuousBackups", "GetResourcePolicy")
        for operation in optional:
            setattr(self.source, operation, fail)
        self.copy()
        self.assert_copied(self.source)
        for operation in optional:  # the HTTP client makes a few attempts by itself
            self.assertIn(self.source.calls[operation], range(1, 10), operation)

    def test_a_policy_that_the_source_does_not_show_may_have_a_deny(self) -> None:
        def deny(_: Json) -> Json:
            raise Refusal("AccessDeniedException")
        setattr(self.source, "GetResourcePolicy", deny)
        self.assertIn("may have a resource policy", self.copy(code=1))
        self.copy("--drop-denials")
        self.assert_copied(self.source)

    def folder(self, files: dict[str, bytes]) -> str:
        folder = Path(self.cluster.directory, str(uuid.uuid4()))
        for name, content in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(content)
        return str(folder)

    def test_empty_pages_are_not_the_end_of_a_shard(self) -> None:
        source = self.source
        source.write("a", age=0.9 * DAY)
        source.roll("a", empty_pages=60)
        source.write("a", age=600, empty_pages=60)
        self.assertNotIn("comparing", self.copy(*FOLLOW))
        self.assert_copied(source)
        source.write("a", empty_pages=600)
        source.calls.clear()
        self.assertIn("comparing the tables", self.copy(*FOLLOW))
        self.assertLess(source.calls["GetRecords"], 3000)  # the search shrinks once it has found the record
        self.assert_copied(source)

    def test_an_item_that_was_deleted_after_a_trial_copy_does_not_return(self) -> None:
        source = self.source
        for key in ("deleted", "recreated"):
            source.write(key, age=7200)
        self.copy()
        for key in ("deleted", "recreated"):
            source.write(key, deletes=True, age=3600)
        source.write("recreated", age=1800)
        self.assertIn("already has items", self.copy(*FOLLOW))
        self.assert_copied(source)

    def test_many_shards_are_listed_slowly_and_from_the_first_gap(self) -> None:
        source, listings = self.source, []
        for _ in range(120):
            source.roll("a")
        gap = source.roll("a", late=1000)

        def note(operation: str, request: Json) -> None:
            if operation == "DescribeStream":
                listings.append((time.monotonic(), request.get("ExclusiveStartShardId")))
        source.before = note
        began = time.monotonic()
        self.addCleanup(self.finish, process := self.start(self.url, source.name, "--follow"), -9)
        self.addCleanup(process.kill)
        await_true(120, lambda: gap.id in [after for _, after in listings], lambda: listings)
        # DynamoDB allows ten calls in a second. A slow machine only makes them later.
        for number, (at, _) in enumerate(listings):
            self.assertGreaterEqual(at - began, number / 10)

    def test_an_idle_shard_is_polled_less_and_less_often(self) -> None:
        began = time.monotonic()
        self.addCleanup(self.finish, process := self.start(self.url, self.source.name, "--follow"), -9)
        self.addCleanup(process.kill)
        await_true(300, lambda: self.source.calls["GetRecords"] >= 22, lambda: self.source.calls)
        self.assertGreater(time.monotonic() - began, 10)  # four polls in a second would take half as long

    def test_a_missing_permission_is_found_before_anything_is_copied(self) -> None:
        self.source.view = "KEYS_ONLY"
        for action in ("DescribeStream", "GetShardIterator", "GetRecords", "GetItem", "Scan"):
            self.source.denied = {action, "BatchGetItem"}
            self.assertIn(f"refused {action}: AccessDenied", self.copy(*FOLLOW, code=1))
        self.assertNotIn(self.source.name, self.cluster.call("ListTables")["TableNames"])

    def test_an_item_that_is_older_than_an_index_is_copied_and_not_indexed(self) -> None:
        self.source.described = {"GlobalSecondaryIndexes": [index("by-kind", "kind")]}
        kinds = {"good": {"S": "x"}, "number": {"N": "1"}, "empty": {"S": ""}, "long": {"S": "x" * 3000}}
        self.source.items = {key: {**strings(id=key), "kind": kind} for key, kind in kinds.items()}
        self.copy()
        self.assertEqual(self.items(self.source.name), self.source.items)
        self.assertEqual(list(self.items(self.source.name, IndexName="by-kind")), ["good"])
        self.assertIn("incomplete", self.copy(code=1))  # the index of a table with items may be in use

    def test_a_target_that_is_replaced_fails_the_copy(self) -> None:
        def replace(operation: str, request: Json) -> None:
            if "ExclusiveStartKey" in request:
                self.source.before = lambda *_: None
                self.cluster.call("DeleteTable", TableName=self.source.name)
                create = ("table", "create", self.source.name, "--key", "id")
                await_true(120, lambda: self.cluster.ringctl(*create, check=False).returncode == 0, lambda: create)
        self.source.write("a")
        self.source.before = replace
        self.assertIn("was deleted during the copy", self.copy(code=1))

    def test_a_copy_starts_from_an_export_without_reading_the_table(self) -> None:
        source, s3 = self.source, self.enterContext(faulty_s3_server())
        s3.secrets = {"key0": "secret"}
        source.roll("a").has_expired = True
        for key in "aabc":
            source.write(key, age=7200)
        lines = [{"Item": item} for item in source.items.values()]
        source.write("b", age=600, empty_pages=150)
        source.write("c", deletes=True, age=600)
        words = (*FOLLOW, "--export", f"s3://{BUCKET}/one", "--s3-from", s3.url)
        for arn, at, error in ((source.arn + "2", time.time(), "it holds"),
                               (source.arn, source.created + 1, "older than the source's stream"),
                               (source.arn, time.time() - DAY, "23 hours")):
            s3.objects.update(export_of("one", arn, lines, exportTime=at))
            self.assertIn(error, self.copy(*words, code=1))
        s3.objects.update(export_of("one", source.arn, lines, exportTime=time.time() - 3600))
        source.calls.clear()
        process = self.start(self.url, source.name, *words)
        self.assertTrue(any("unknown until they get a write or close" in line for line in process.stdout))
        source.roll("a")
        self.finish(process)
        self.assert_copied(source)
        self.assertEqual((source.calls["Scan"], source.calls["BatchGetItem"]), (0, 1))

    def test_a_copy_refuses_an_export_that_may_have_a_filter(self) -> None:
        source, now = self.source, time.time()
        source.write("a")
        words = ("--export", self.folder({
            **export_of("full", source.arn, [{"Item": source.items["a"]}], exportTime=now - 9),
            **export_of("later", source.arn, [], exportFromTime=now - 9, exportToTime=now)}))
        for name, part in (("full", "FilterExpression"), ("later", "ProjectionExpression")):
            source.exports = {name: {"FilterSpecification": {part: "id"}}}
            self.assertIn(f"export/{name} has a {part}", self.copy(*words, code=1))
        source.denied.add("DescribeExport")
        self.assertIn("Allow dynamodb:DescribeExport", self.copy(*words, code=1))
        self.copy(*words, *FOLLOW, "--verify")
        self.assert_copied(source)

    def test_exports_are_imported_by_their_periods_and_checked(self) -> None:
        def change(folder: str, start: int, end: int, arn: str = "arn") -> dict[str, bytes]:
            return export_of(folder, arn, [{"Keys": strings(id="a"), "NewImage": strings(id="a", at=str(end))}],
                             exportFromTime=start, exportToTime=end)
        table = self.cluster.create_table("id")
        good = {**export_of("3", "arn", [{"Item": strings(id="a")}], exportTime=10), **change("1", 11, 12),
                **change("2", 10, 11), **change("4", 8, 9)}
        miscounted = {name: content.replace(b'"itemCount": 1', b'"itemCount": 2') for name, content in good.items()}
        for more, error in ((change("5", 13, 14), "no export holds the changes from 1970-01-01T00:00:12Z"),
                            (change("5", 9, 13), "two exports cover the time"),
                            (change("5", 12, 13, "other"), "different tables"),
                            (export_of("5", "arn", [], exportTime=20), "both full exports"),
                            ({"data/1.json.gz": good["data/2.json.gz"]}, "md5Checksum"),
                            ({"1/manifest-files.json": b""}, "itemCount is 1"), (miscounted, "manifest is 2")):
            result = self.cluster.ringctl("import", table, self.folder(good | more), check=False)
            self.assertEqual(result.returncode, 1, error)
            self.assertIn(error, result.stderr)
        self.cluster.ringctl("import", table, self.folder(good) + "/")
        self.assertEqual(self.items(table), {"a": strings(id="a", at="12")})
        self.cluster.ringctl("import", table, self.folder(good) + "/2")
        self.assertEqual(self.items(table), {"a": strings(id="a", at="11")})

    def test_all_tables_are_copied_and_followed(self) -> None:
        with SmallCluster() as other:
            tables = [other.create_table("id", StreamSpecification={"StreamEnabled": True, "StreamViewType": view})
                      for view in ("NEW_IMAGE", "KEYS_ONLY")]
            words = ("copy", "--all", "--from", other.url, *FOLLOW, "--verify", "--state", self.folder({}))
            for count in (1, 2):
                for table in tables:
                    other.call("PutItem", TableName=table, Item=strings(id=str(count)))
                result = self.cluster.ringctl(*words)
                self.assertEqual(result.stdout.count(f": the tables are equal: {count} items"), 2, result.stdout)
                self.assertNotIn("comparing", result.stderr)

    def run_seed(self, seed: int) -> None:
        chance = random.Random(seed)
        source = AwkwardSource(f"seed-{seed}", seed, chance.choice([0, 0.01, 0.03]),
                               chance.choice(["NEW_IMAGE", "NEW_IMAGE", "KEYS_ONLY"]))

        def change(gap_max: int, age: float = 0) -> None:
            key, gap = str(chance.randrange(12)), chance.randint(1, gap_max) if chance.random() < 0.1 else 0
            source.write(key, chance.random() < 0.2, age, gap)
            if chance.random() < 0.06:
                source.roll(key, chance.random() < 0.3, chance.choice([0, 0, 1, 2]), gap)

        # Writes and kills follow the copy's own calls, so that they overlap with it at any speed.
        def interfere(*_: Any) -> None:
            nonlocal calls_left, writes_left
            with source.lock:
                calls_left -= 1
                if calls_left == 0:
                    process.kill()
                for _ in range(min(writes_left, chance.randint(1, 2))):
                    writes_left -= 1
                    change(60)

        source.roll("0").has_expired = True
        for age in range(2000, 0, -100):
            change(400, age)
        source.before = interfere
        with serve(source.answer) as url:
            for is_killed in [True] * chance.randint(1, 2) + [False]:
                with source.lock:
                    calls_left, writes_left = chance.randint(8, 90) if is_killed else -1, chance.randint(0, 50)
                    process = self.start(url, source.name, *(["--follow"] if is_killed else FOLLOW))
                self.finish(process, -9 if is_killed else 0)
                for _ in range(chance.randint(0, 8) if is_killed else 0):
                    change(400)
        self.assert_copied(source)
        self.cluster.call("DeleteTable", TableName=source.name)

    def test_a_killed_copy_of_a_changing_table_ends_with_equal_tables(self) -> None:
        seeds = range(*map(int, os.environ.get("MIGRATION_SEEDS", "0:4").split(":")))
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            for seed, run in [(seed, pool.submit(self.run_seed, seed)) for seed in seeds]:
                with self.subTest(seed=seed):
                    run.result()
