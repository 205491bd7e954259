"""Protects that ImportTable reads DynamoDB's Ion format."""

import gzip

from backups_test import items_of
from endpoint import GatewayCluster, await_true, definitions, key_schema
from s3_server import BUCKET, s3_server
from sdk import SdkTest


class FormatTest(SdkTest):
    objects: dict[str, bytes]

    @classmethod
    def setUpClass(cls) -> None:
        url, cls.objects = cls.enterClassContext(s3_server())
        cluster = GatewayCluster()
        for number in range(3):
            cluster.commands[f"coordinator-{number}"] += ["--s3-endpoint", url]
        cls.cluster = cls.enterClassContext(cluster)

    def test_ion_is_imported(self) -> None:
        self.objects["ion/a.ion.gz"] = gzip.compress(
            b'$ion_1_0 {Item:{id:"a",price:245d-1,tags:$dynamodb_SS::["x"],data:{{AQI=}}}}\n')
        arn = self.db.import_table(
            S3BucketSource={"S3Bucket": BUCKET, "S3KeyPrefix": "ion/"}, InputFormat="ION", InputCompressionType="GZIP",
            TableCreationParameters={"TableName": "ion", "KeySchema": key_schema("id"),
                                     "AttributeDefinitions": definitions("id"), "BillingMode": "PAY_PER_REQUEST"},
        )["ImportTableDescription"]["ImportArn"]

        def status() -> str:
            return str(self.db.describe_import(ImportArn=arn)["ImportTableDescription"]["ImportStatus"])
        await_true(180, lambda: status() != "IN_PROGRESS", status)
        self.assertEqual(status(), "COMPLETED")
        self.assertEqual(items_of(self.db, "ion"),
                         [{"id": {"S": "a"}, "price": {"N": "24.5"}, "tags": {"SS": ["x"]}, "data": {"B": b"\1\2"}}])
