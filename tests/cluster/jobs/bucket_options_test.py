"""Protects server-side encryption, a bucket's expected owner, Ion exports, and the traffic of verification."""

import gzip
import re
import time
import uuid
from pathlib import Path
from typing import Any

from endpoint import ApiError, Json, await_true, definitions, key_schema, strings
from s3_server import BUCKET, OWNER, faulty_s3_server
from small_cluster import SmallCluster, SmallClusterTest

ITEM = {**strings(id="a", **{"$10": 'ü"\n\0'}), "true": {"N": "-1.5"}, "b": {"B": "AAE="}, "ss": {"SS": ["x"]},
        "ns": {"NS": ["7"]}, "bs": {"BS": ["AAE="]},
        "l": {"L": [{"NULL": True}, {"BOOL": False}, {"M": {}}, {"M": {"n": {"N": "1" + "0" * 60}}}]}}


class BucketOptionsTest(SmallClusterTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.s3 = cls.enterClassContext(faulty_s3_server())
        cls.cluster = cls.enterClassContext(SmallCluster(
            "--s3-endpoint", cls.s3.url, "--backup-location", f"s3://{BUCKET}/backups", "--backup-bucket-owner", OWNER,
            "--backup-sse", "AES256", "--backup-verify-rate", "1"))

    def transfer(self, kind: str, operation: str, **request: Any) -> Json:
        (started,) = self.cluster.call(operation, **request).values()

        def describe() -> Json:
            return self.cluster.call(f"Describe{kind}", **{f"{kind}Arn": started[f"{kind}Arn"]}).popitem()[1]
        await_true(180, lambda: describe()[f"{kind}Status"] != "IN_PROGRESS", describe)
        return describe()

    def export(self, table: str, **more: Any) -> Json:
        return self.transfer("Export", "ExportTableToPointInTime", TableArn=self.cluster.describe(table)["TableArn"],
                             S3Bucket=BUCKET, **more)

    def restorable_after(self, table: str, moment: float) -> float:
        """Returns a later time that the table's history covers."""
        def latest() -> float:
            backups = self.cluster.call("DescribeContinuousBackups", TableName=table)["ContinuousBackupsDescription"]
            return float(backups["PointInTimeRecoveryDescription"].get("LatestRestorableDateTime", 0))
        await_true(180, lambda: latest() > moment, latest)
        return latest()

    def load(self, prefix: str, form: str = "ION", **source: str) -> Any:
        """Returns the items of the new table, or the code of the failure."""
        table = {"TableName": str(uuid.uuid4()), "KeySchema": key_schema("id"), "BillingMode": "PAY_PER_REQUEST",
                 "AttributeDefinitions": definitions("id")}
        ended = self.transfer("Import", "ImportTable", InputFormat=form, TableCreationParameters=table,
                              S3BucketSource={"S3Bucket": BUCKET, "S3KeyPrefix": prefix, **source})
        if "FailureCode" in ended:
            return ended["FailureCode"]
        self.cluster.await_active(table["TableName"])
        return self.items(table["TableName"])

    def test_encrypted_ion_exports_are_read_back(self) -> None:
        table = self.cluster.create_table("id")
        self.cluster.call("PutItem", TableName=table, Item=ITEM)
        self.cluster.ringctl("backup", "continuous", table, "on")
        moment = self.restorable_after(table, time.time())
        options = {"S3Prefix": "ion", "ExportFormat": "ION", "S3BucketOwner": OWNER, "S3SseAlgorithm": "KMS",
                   "S3SseKmsKeyId": "alias/exports"}
        full = self.export(table, **options, ExportTime=moment)
        self.assertLessEqual({**options, "ExportStatus": "COMPLETED"}.items(), full.items())
        (data,) = (content for key, content in list(self.s3.objects.items()) if key.endswith(".ion.gz"))
        self.assertIn(b'"ns":$dynamodb_NS::[7.]', gzip.decompress(data))
        self.assertEqual(self.load("ion/", S3BucketOwner=OWNER), {"a": ITEM})
        self.cluster.call("DeleteItem", TableName=table, Key=strings(id="a"))
        self.cluster.call("PutItem", TableName=table, Item=strings(id="b"))
        self.export(table, **options, ExportType="INCREMENTAL_EXPORT",
                    IncrementalExportSpecification={"ExportFromTime": full["ExportTime"]})
        self.cluster.ringctl("copy", table, "copied", "--from", self.cluster.url, "--export", f"s3://{BUCKET}/ion",
                             "--s3-from", self.s3.url, "--bucket-owner", OWNER)
        self.assertEqual(self.items("copied"), {"b": strings(id="b")})
        self.assertEqual({(Path(key).parts[0], self.s3.encryptions.get(key)) for key in list(self.s3.objects)
                          if "/" in key}, {("backups", ("AES256", None)), ("ion", ("aws:kms", "alias/exports"))})
        self.assertEqual(self.export(table, S3BucketOwner="1" * 12)["FailureCode"], "S3AccessDenied")
        with self.assertRaisesRegex(ApiError, "KMS key needs"):
            self.export(table, S3SseKmsKeyId="alias/exports")
        self.assertIn("ignored the request", self.export(table, S3Prefix="plain", S3SseAlgorithm="AES256")[
            "FailureMessage"])

    def test_an_import_reads_what_dynamodb_reads_and_fails_with_its_codes(self) -> None:
        self.s3.objects.update(joined=b'{"Item":{"id":{"S":"a"}}}{"Item":{"id":{"S":"b"}}}',
                               quoted=b"{ 'Item': { id: \"a\" } }")
        self.assertCountEqual(self.load("joined", "DYNAMODB_JSON"), ["a", "b"])
        self.assertCountEqual(self.load("quoted"), ["a"])
        self.assertEqual(self.load("", S3Bucket="absent"), "S3NoSuchBucket")
        self.assertEqual(self.load("joined", S3BucketOwner="1" * 12), "S3AccessDenied")

    def test_a_new_leader_does_not_download_a_verified_backup_again(self) -> None:
        def downloads():
            """Leaves out the first read of each file, by which its writer checks it."""
            requests = [each for each in list(self.s3.requests) if re.match(f"GET /{BUCKET}/backups/[^/]+/items", each)]
            return [each.split("/")[3] for place, each in enumerate(requests) if each in requests[:place]]

        def back_up():
            self.cluster.ringctl("backup", "create", table)
            listed = self.cluster.call("ListBackups", TableName=table)["BackupSummaries"]
            return max(each["BackupArn"] for each in listed).split("/")[-1]

        def verify_in_a_new_term(*backups):
            self.cluster.kill("coordinator-0")
            self.cluster.start("coordinator-0")
            await_true(180, lambda: set(backups) <= set(downloads()), lambda: self.s3.requests[-20:])
            self.cluster.await_health(120)

        table = self.cluster.create_table("id")
        self.cluster.call("PutItem", TableName=table, Item=strings(id="a", text="x" * 10_000))
        backups = back_up(), back_up()
        verify_in_a_new_term(*backups)
        # The leader records one reading before it begins the next.
        recorded = min(backups, key=downloads().index)
        before = downloads().count(recorded)
        verify_in_a_new_term(back_up())
        time.sleep(1)  # A wrong download may be the last of the term.
        self.assertEqual(downloads().count(recorded), before)
