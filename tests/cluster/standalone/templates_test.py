"""Protects --tables, --seed and `ringctl table apply`."""

import json
import tempfile
import unittest
from pathlib import Path

from endpoint import strings
from one_process import ANY_PORT, OneProcess, refusal

SAM = """\
Transform: AWS::Serverless-2016-10-31
Parameters:
  Stage: {Type: String, Default: dev}
Conditions:
  IsLive: !Equals [!Ref Stage, live]
Resources:
  Handler:
    Type: AWS::Serverless::Function
    Properties: {Role: !GetAtt Role.Arn}
  Sessions:
    Type: AWS::Serverless::SimpleTable
  Audit:
    Type: AWS::Serverless::SimpleTable
    Condition: IsLive
  Orders:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub orders-${Stage}
      AttributeDefinitions:
        - {AttributeName: id, AttributeType: S}
        - {AttributeName: total, AttributeType: N}
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      ProvisionedThroughput: {ReadCapacityUnits: "5", WriteCapacityUnits: 7}
      DeletionProtectionEnabled: !If [IsLive, true, !Ref AWS::NoValue]
      TimeToLiveSpecification: {AttributeName: ends, Enabled: true}
      PointInTimeRecoverySpecification: {PointInTimeRecoveryEnabled: true}
      Tags: [{Key: team, Value: !Join ["-", [shop, !Ref Stage]]}]
"""
ADDITIONS = """\
      StreamSpecification: {StreamViewType: NEW_IMAGE}
      GlobalSecondaryIndexes:
        - IndexName: by-total
          KeySchema: [{AttributeName: total, KeyType: HASH}]
          Projection: {ProjectionType: KEYS_ONLY}
"""
CDK = {"Description": "\U0001F415", "Resources": {"PetsC1A2": {"Type": "AWS::DynamoDB::GlobalTable", "Properties": {
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "at", "kind")],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": "at", "KeyType": "RANGE"}],
    "LocalSecondaryIndexes": [{"IndexName": "by-kind", "Projection": {"ProjectionType": "ALL"}, "KeySchema": [
        {"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": "kind", "KeyType": "RANGE"}]}],
    "BillingMode": "PAY_PER_REQUEST"}}}}
MODEL = {"ModelName": "Forum", "DataModel": [{
    "TableName": "threads", "KeyAttributes": {"PartitionKey": {"AttributeName": "id", "AttributeType": "S"}},
    "GlobalSecondaryIndexes": [{"IndexName": "by-author", "Projection": {"ProjectionType": "ALL"}, "KeyAttributes": {
        "PartitionKey": {"AttributeName": "author", "AttributeType": "S"}}}],
    "TableData": [strings(id="first", author="ada")]}]}


class TemplatesTest(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def file(self, name, text, encoding="utf-8"):
        Path(self.folder, name).write_bytes(text.encode(encoding))
        return f"{self.folder}/{name}"

    def test_tables_and_items_exist_at_the_first_request_and_are_seeded_once(self):
        model = self.file("model.json", json.dumps(MODEL), "utf-8-sig")
        templates = [self.file("sam.yaml", SAM.replace("\n", "\r\n"), "utf-8-sig"), model,
                     self.file("cdk.json", json.dumps(CDK, indent="\t"))]
        options = ("--data", f"{self.folder}/data", "--tables", ",".join(templates), "--parameters", "Stage=test",
                   "--seed", f"threads={model},orders-test=" + self.file("orders.csv", "id,state\no-1,new\n"))
        with OneProcess(*options) as one:
            db = one.client()
            self.assertEqual(db.list_tables()["TableNames"], ["PetsC1A2", "Sessions", "orders-test", "threads"])
            self.assertEqual(db.scan(TableName="threads", IndexName="by-author")["Count"], 1)
            self.assertEqual(db.scan(TableName="PetsC1A2", IndexName="by-kind")["Count"], 0)
            orders = db.describe_table(TableName="orders-test")["Table"]
            units = orders["ProvisionedThroughput"]
            self.assertEqual((units["ReadCapacityUnits"], units["WriteCapacityUnits"]), (5, 7))
            self.assertEqual(db.list_tags_of_resource(ResourceArn=orders["TableArn"])["Tags"][0]["Value"], "shop-test")
            expiry = db.describe_time_to_live(TableName="orders-test")["TimeToLiveDescription"]
            self.assertEqual(expiry["AttributeName"], "ends")
            self.assertEqual(db.scan(TableName="orders-test")["Items"], [strings(id="o-1", state="new")])
            db.put_item(TableName="orders-test", Item=strings(id="o-1", state="paid"))
        with OneProcess(*options) as one:
            self.assertEqual(one.client().scan(TableName="orders-test")["Items"], [strings(id="o-1", state="paid")])

    def test_a_seed_that_failed_halfway_is_imported_again(self):
        first = self.file("first.csv", "id\no-1\n")
        options = ("--data", f"{self.folder}/data", "--tables", self.file("sam.yaml", SAM), "--parameters",
                   "Stage=test", "--seed", f"orders-test={first},orders-test={self.folder}/second.csv")
        self.assertIn("second.csv", refusal(*ANY_PORT, *options)[1])
        self.file("second.csv", "id\no-2\n")
        with OneProcess(*options) as one:
            self.assertEqual(one.client().scan(TableName="orders-test")["Count"], 2)

    def test_apply_adds_and_never_deletes(self):
        def results(text):
            applied = one.ringctl("--output", "json", "table", "apply", self.file("sam.yaml", text))
            self.assertIn("PointInTimeRecoverySpecification is not applied", applied.stderr)
            return {row["table"]: row["result"] for row in json.loads(applied.stdout)}

        with OneProcess() as one:
            self.assertEqual(results(SAM), {"Sessions": "created", "orders-dev": "created"})
            one.ringctl("put", "orders-dev", '{"id": "o-1", "total": 3}')
            self.assertEqual(results(SAM + ADDITIONS), {"Sessions": "unchanged", "orders-dev": "updated"})
            self.assertEqual(results(SAM)["orders-dev"], "unchanged")
            self.assertEqual(one.client().scan(TableName="orders-dev", IndexName="by-total")["Count"], 1)
            self.assertIn("LatestStreamArn", one.client().describe_table(TableName="orders-dev")["Table"])
            other_key = self.file("other.yaml", SAM.replace("id, KeyType", "total, KeyType"))
            self.assertIn("has another key", one.ringctl("table", "apply", other_key).stderr)

    def test_a_bad_file_is_named_and_creates_nothing(self):
        doubling = "x0: &x0 a\n" + "".join(f"x{n + 1}: &x{n + 1} [*x{n}, *x{n}]\n" for n in range(40))
        cases = {"Stage=VALUE": SAM.replace(", Default: dev", ""),
                 "needs a type": SAM.replace("AttributeName: id, AttributeType", "AttributeName: other, AttributeType"),
                 "GetAtt": SAM.replace("!Sub orders-${Stage}", "!GetAtt Other.Name"),
                 "refers to itself": SAM.replace("!Equals [!Ref Stage, live]", "!Not [!Condition IsLive]"),
                 "expands too far": doubling + SAM.replace("[{AttributeName: id, KeyType: HASH}]", "*x40"),
                 "neither JSON nor YAML": SAM + "  - [",
                 "defines no table": "id,state\n",
                 "4194304": "#" * (5 << 20)}
        with OneProcess() as one:
            for cause, text in cases.items():
                refused = one.ringctl("table", "apply", self.file("good.yaml", SAM), self.file("bad.yaml", text))
                self.assertRegex(refused.stderr, f"bad.yaml: .*{cause}")
                self.assertEqual(refused.returncode, 1)
            self.assertEqual(one.client().list_tables()["TableNames"], [])
        code, message = refusal(*ANY_PORT, "--tables", f"{self.folder}/good.yaml", "--seed", "Sessions=absent.json")
        self.assertEqual(code, 2)
        self.assertRegex(message, "--seed: .*absent.json")
