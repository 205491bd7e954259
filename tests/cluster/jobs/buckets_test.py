"""Protects backups in a bucket, ExportTableToPointInTime, ImportTable and `ringctl copy`."""

import base64
import gzip
import hashlib
import json
import time
from typing import Any

from backups_test import await_backup, items_of
from endpoint import ApiError, GatewayCluster, GatewayTest, Json, await_true, definitions, index, key_schema, strings
from s3_server import BUCKET, s3_server
from sdk import SdkTest
from vectors import found_keys, vector_index, vector_item, vector_search, vector_table

ITEMS = [{**strings(id=f"{number:02}", kind="küche"), "raw": {"B": bytes([number])}} for number in range(20)]


class BucketTest(SdkTest):
    objects: dict[str, bytes]

    @classmethod
    def setUpClass(cls) -> None:
        url, cls.objects = cls.enterClassContext(s3_server())
        cluster = GatewayCluster(backups=f"s3://{BUCKET}/my backups")
        for number in range(3):
            cluster.commands[f"coordinator-{number}"] += ["--s3-endpoint", url, "--region", "eu-west-1"]
        cls.cluster = cls.enterClassContext(cluster)

    def filled_table(self) -> str:
        table = self.cluster.create_table("id", GlobalSecondaryIndexes=[index("by-kind", "kind")])
        self.db.batch_write_item(RequestItems={table: [{"PutRequest": {"Item": item}} for item in ITEMS]})
        return table

    def await_end(self, describe: Any, status: str) -> Json:
        await_true(180, lambda: describe()[status] != "IN_PROGRESS", describe)
        return describe()

    def run_import(self, table: str, prefix: str, bucket: str = BUCKET, **more: Any) -> Json:
        parameters = {
            "TableName": table,
            "KeySchema": key_schema("id"),
            "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": definitions("id", "kind"),
            "GlobalSecondaryIndexes": [index("by-kind", "kind")],
        }
        started = self.db.import_table(
            S3BucketSource={"S3Bucket": bucket, "S3KeyPrefix": prefix}, TableCreationParameters=parameters, **more
        )["ImportTableDescription"]
        return self.await_end(
            lambda: self.db.describe_import(ImportArn=started["ImportArn"])["ImportTableDescription"], "ImportStatus"
        )

    def test_an_import_builds_its_vector_indexes(self) -> None:
        self.objects["vectors/data.json"] = "".join(
            json.dumps({"Item": vector_item(str(n), n, 0)}) + "\n" for n in range(3)).encode()

        def start(dimensions: int) -> None:
            self.cluster.call("ImportTable", S3BucketSource={"S3Bucket": BUCKET, "S3KeyPrefix": "vectors/"},
                              TableCreationParameters=vector_table("vectors", vector_index("near", dimensions)),
                              InputFormat="DYNAMODB_JSON")
        with self.refused("ValidationException", "between 1 and 4096"):
            start(5000)
        start(2)
        self.cluster.await_active("vectors")
        self.assertEqual(found_keys(self.cluster.call("SearchVectors", **vector_search("vectors", "near"))), [*"012"])

    def test_a_backup_is_kept_in_the_bucket(self) -> None:
        table = self.filled_table()
        arn = self.db.create_backup(TableName=table, BackupName="first")["BackupDetails"]["BackupArn"]
        await_backup(self.db, arn)
        folder = f"my backups/{arn.split('/')[-1]}/"
        self.assertTrue(any(name.startswith(folder + "manifests/") for name in self.objects))
        self.cluster.ringctl("backup", "restore", arn, "restored")
        self.assertEqual(items_of(self.db, "restored"), ITEMS)
        self.db.delete_backup(BackupArn=arn)
        self.assertEqual([key for key in list(self.objects) if key.startswith(folder)], [])

    def test_an_export_holds_its_moment_and_is_imported_again(self) -> None:
        table = self.filled_table()
        request = {"TableArn": self.cluster.describe(table)["TableArn"], "S3Bucket": BUCKET, "S3Prefix": "a&b"}
        with self.fails("PointInTimeRecoveryUnavailableException"):
            self.db.export_table_to_point_in_time(**request)
        self.cluster.ringctl("backup", "continuous", table, "on")
        arn, again = (
            self.db.export_table_to_point_in_time(**request, ClientToken="once")["ExportDescription"]["ExportArn"]
            for _ in range(2)
        )
        self.assertEqual(arn, again)
        with self.assertRaisesRegex(Exception, "client token was used with other parameters"):
            self.db.export_table_to_point_in_time(**request, ClientToken="once", ExportTime=2_000_000_000)
        with self.assertRaisesRegex(Exception, "client token was used with other parameters"):
            self.cluster.call("ExportTableToPointInTime", **request, ClientToken="once",
                              FilterSpecification={"FilterExpression": "attribute_exists(kind)"})
        self.db.put_item(TableName=table, Item=strings(id="later"))
        export = self.await_end(lambda: self.db.describe_export(ExportArn=arn)["ExportDescription"], "ExportStatus")
        self.assertEqual((export["ExportStatus"], export["ItemCount"]), ("COMPLETED", 20), export)
        listed = self.db.list_exports(TableArn=request["TableArn"])["ExportSummaries"]
        self.assertEqual([each["ExportArn"] for each in listed], [arn])
        summary = json.loads(self.objects[export["ExportManifest"]])
        self.assertEqual(summary["tableArn"], f"arn:aws:dynamodb:eu-west-1:123456789012:table/{table}")
        (entry,) = map(json.loads, self.objects[summary["manifestFilesS3Key"]].splitlines())
        data = self.objects[entry["dataFileS3Key"]]
        self.assertEqual(base64.b64decode(entry["md5Checksum"]), hashlib.md5(data).digest())
        self.assertEqual(len(gzip.decompress(data).splitlines()), 20)
        await_true(60, lambda: "export-" not in str(self.db.list_tables()), self.db.list_tables)

        imported = self.run_import("imported", "a&b/", InputFormat="DYNAMODB_JSON", InputCompressionType="GZIP")
        self.assertEqual((imported["ImportStatus"], imported["ImportedItemCount"]), ("COMPLETED", 20), imported)
        self.cluster.await_active("imported")
        self.assertEqual(items_of(self.db, "imported", IndexName="by-kind"), ITEMS)

    def exported(self, table, **more):
        """Debian's boto3 does not know the newer members, so this sends plain requests."""
        arn = self.cluster.call("ExportTableToPointInTime", TableArn=self.cluster.describe(table)["TableArn"],
                                S3Bucket=BUCKET, **more)["ExportDescription"]["ExportArn"]
        export = self.await_end(lambda: self.cluster.call("DescribeExport", ExportArn=arn)["ExportDescription"],
                                "ExportStatus")
        self.assertEqual(export["ExportStatus"], "COMPLETED", export)
        files = self.objects[json.loads(self.objects[export["ExportManifest"]])["manifestFilesS3Key"]].splitlines()
        return export, [json.loads(line) for entry in files
                        for line in gzip.decompress(self.objects[json.loads(entry)["dataFileS3Key"]]).splitlines()]

    def test_filtered_and_incremental_exports(self) -> None:
        table = self.filled_table()
        self.cluster.ringctl("backup", "continuous", table, "on")
        for chosen, wanted in (({"FilterExpression": "id > :id"}, ["18", "19"]),
                               ({"KeyConditionExpression": "id = :id"}, ["17"])):
            chosen |= {"ProjectionExpression": "#i", "ExpressionAttributeNames": {"#i": "id"},
                       "ExpressionAttributeValues": {":id": {"S": "17"}}}
            export, lines = self.exported(table, FilterSpecification=chosen)
            self.assertCountEqual(lines, [{"Item": strings(id=each)} for each in wanted])
            self.assertEqual(export["FilterSpecification"], chosen)
        with self.assertRaisesRegex(ApiError, "ValidationException"):
            self.exported(table, FilterSpecification={**chosen, "KeyConditionExpression": "kind = :id"})

        def now():
            time.sleep(0.01)
            moment = time.time()
            time.sleep(0.01)
            return moment

        def put(name, kind):
            self.db.put_item(TableName=table, Item=strings(id=name, kind=kind))

        put("changed", "first"), put("deleted", "first")
        period = {"ExportFromTime": now()}
        put("changed", "second"), put("changed", "third"), put("new", "first"), put("passing", "first")
        for name in ("deleted", "passing"):
            self.db.delete_item(TableName=table, Key=strings(id=name))
        period["ExportToTime"] = now()
        put("changed", "too late")
        _, lines = self.exported(table, ExportType="INCREMENTAL_EXPORT", IncrementalExportSpecification=period)
        self.assertEqual({line["Keys"]["id"]["S"]: [line[image]["kind"]["S"] if image in line else None
                                                    for image in ("OldImage", "NewImage")] for line in lines},
                         {"changed": ["first", "third"], "deleted": ["first", None], "new": [None, "first"]})
        chosen = {"FilterExpression": "kind = :kind", "ExpressionAttributeValues": {":kind": {"S": "first"}},
                  "ProjectionExpression": "id"}
        export, lines = self.exported(table, ExportType="INCREMENTAL_EXPORT", IncrementalExportSpecification=period,
                                      FilterSpecification=chosen)
        self.assertCountEqual([(line.get("OldImage"), line.get("NewImage")) for line in lines],
                              [(strings(id="deleted"), None), (None, strings(id="new"))])
        self.assertEqual(export["FilterSpecification"], chosen)
        self.assertEqual(json.loads(self.objects[export["ExportManifest"]])["tableId"], export["TableId"])
        _, lines = self.exported(table, ExportType="INCREMENTAL_EXPORT", IncrementalExportSpecification={
            "ExportFromTime": period["ExportToTime"], "ExportViewType": "NEW_IMAGE"})
        self.assertEqual([sorted(line) for line in lines], [["Keys", "Metadata", "NewImage"]])
        with self.assertRaisesRegex(ApiError, "InvalidExportTimeException"):
            self.exported(table, ExportType="INCREMENTAL_EXPORT", IncrementalExportSpecification={"ExportFromTime": 5})

    def test_the_last_record_of_a_key_wins_in_an_import(self) -> None:
        rows = (f"{key},{version}\n" for version in range(1500) for key in "ab")
        self.objects["repeated/one"] = ("id,kind\n" + "".join(rows)).encode()
        ended = self.run_import("repeated", "repeated/", InputFormat="CSV")
        self.assertEqual((ended["ImportStatus"], ended["ImportedItemCount"]), ("COMPLETED", 3000))
        self.assertEqual(items_of(self.db, "repeated"), [strings(id=key, kind="1499") for key in "ab"])

    def test_an_import_names_what_it_could_not_read(self) -> None:
        self.objects["csv/one"] = b"a;x\n;no key\nb;y\n"
        ended = self.run_import(
            "partly",
            "csv/",
            InputFormat="CSV",
            InputFormatOptions={"Csv": {"Delimiter": ";", "HeaderList": ["id", "kind"]}},
        )
        self.assertEqual((ended["ImportStatus"], ended["ErrorCount"]), ("FAILED", 1))
        self.assertIn("csv/one:2", ended["FailureMessage"])
        self.cluster.await_active("partly")
        self.assertEqual(items_of(self.db, "partly"), [strings(id="a", kind="x"), strings(id="b", kind="y")])
        self.assertIn("NoSuchBucket", self.run_import("never", "", "absent", InputFormat="CSV")["FailureMessage"])
        with self.fails("ValidationException", ".."):
            self.run_import("never", "../other/", InputFormat="CSV")
        first = self.db.list_imports(PageSize=1)
        rest = self.db.list_imports(NextToken=first["NextToken"])
        self.assertEqual(
            first["ImportSummaryList"] + rest["ImportSummaryList"], self.db.list_imports()["ImportSummaryList"]
        )

    def test_a_table_is_copied_from_another_endpoint(self) -> None:
        table, large = self.filled_table(), [strings(id=f"large-{number}", text="x" * 300_000) for number in range(8)]
        for item in large:
            self.db.put_item(TableName=table, Item=item)
        target = GatewayTest.cluster
        self.assertIn("28 items written", target.ringctl("copy", table, "--from", self.cluster.url).stdout)
        self.assertCountEqual(target.exported(table), self.cluster.exported(table))
        self.assertEqual(target.describe(table)["GlobalSecondaryIndexes"][0]["KeySchema"], key_schema("kind"))
        self.assertIn(
            "ResourceNotFound", target.ringctl("copy", "absent", "--from", self.cluster.url, check=False).stderr
        )
