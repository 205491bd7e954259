"""Copies within a cluster, and tables that are created from the description of another."""

import json

import boto3

from repairing import ENDPOINT, RepairTest

KEYS = {"AWS_ACCESS_KEY_ID": "local", "AWS_SECRET_ACCESS_KEY": "local", "AWS_REGION": "us-east-1",
        "AWS_EC2_METADATA_DISABLED": "true"}
ORDERS = [{"id": n % 10, "at": n, "kind": "ab"[n % 2]} for n in range(500)]
SETTINGS = ("--sort", "at:N", "--local-index", "by_kind,sort=kind:S,keys-only", "--expiry", "until", "--protect",
            "--global-index", "wide,key=kind:S,key=a:b:N,sort=at:N,include=x,include=y", "--stream", "old-image",
            "--vector-index", "near,vector=v,dimensions=3,distance=euclidean,key=kind:S,filter=year:N")


class CopyTest(RepairTest):
    def setUp(self):
        super().setUp()
        self.dynamodb = boto3.client("dynamodb", endpoint_url=f"http://{ENDPOINT}", region_name="us-east-1",
                                     aws_access_key_id="local", aws_secret_access_key="local")
        self.addCleanup(self.dynamodb.close)
        self.target = self.table + "-2"

    def settings(self, table):
        def without_state(row):
            return {key: value for key, value in row.items() if key not in ("name", "id", "items", "bytes", "indexes")}

        (row,) = json.loads(self.ok("--output", "json", "table", "describe", table))
        return without_state(row), {index["index"]: without_state(index) for index in row["indexes"]}

    def arn(self, table):
        return self.dynamodb.describe_table(TableName=table)["Table"]["TableArn"]

    def test_a_copy_has_the_items_the_indexes_and_the_settings(self):
        self.create(ORDERS, *SETTINGS)
        tags = [{"Key": "team", "Value": "shop"}]
        self.dynamodb.tag_resource(ResourceArn=self.arn(self.table), Tags=tags)
        self.assertEqual(self.ok("copy", self.table, self.target), "500 items copied\n")
        self.assertEqual(self.items(self.target), self.items())
        self.assertEqual(self.settings(self.target), self.settings(self.table))
        self.assertEqual(self.dynamodb.list_tags_of_resource(ResourceArn=self.arn(self.target))["Tags"], tags)
        self.assertIn("has items", self.refused("copy", self.table, self.target))

    def test_another_key_must_exist_and_be_unique(self):
        self.create(ORDERS, *SETTINGS)
        self.assertIn("becomes a global one", self.run_to(0, "copy", self.table, self.target, "--key", "at:N")[1])
        self.assertEqual(self.items(self.target), self.items())
        self.assertEqual(self.settings(self.target)[0]["partition key"], "at:N")
        self.assertIn("500 items have only 10 distinct keys",
                      self.refused("copy", self.table, "by-id", "--key", "id:N"))
        self.ok("table", "delete", "by-id")
        self.assertRegex(self.refused("copy", self.table, "by-name", "--key", "name"), 'the item {"at".*does not fit')

    def test_a_table_is_not_copied_onto_itself(self):
        self.create([{"id": 1}])
        source = ("--from", f"http://{ENDPOINT}")
        for words in ((self.table, *source), (self.table, *source, "--verify"), ("--all", *source),
                      (self.table, self.table)):
            self.assertIn("the source is the target", self.refused("copy", *words, environment=KEYS))
        for _ in range(2):
            self.ok("copy", self.table, self.target, *source, environment=KEYS)
        self.assertEqual(self.items(self.target), [{"id": 1}])

    def test_a_target_that_would_let_the_items_expire_is_refused(self):
        self.create([{"id": 1, "created": 1_790_000_000}])
        self.ok("table", "create", self.target, "--key", "id:N", "--expiry", "created")
        for source in ((), ("--from", f"http://{ENDPOINT}")):
            self.assertIn("--no-expiry", self.refused("copy", self.table, self.target, *source, environment=KEYS))
        self.ok("table", "update", self.target, "--no-expiry")
        self.assertEqual(self.ok("copy", self.table, self.target), "1 items copied\n")

    def test_a_description_is_applied_and_what_it_lacks_is_named(self):
        self.create([], *SETTINGS)
        (self.folder / "own.json").write_text(self.ok("--output", "json", "table", "describe", self.table))
        self.assertIn("no capacity, tags", self.run_to(0, "table", "apply", "own.json", "--name", self.target)[1])
        self.assertEqual(self.settings(self.target), self.settings(self.table))
        (self.folder / "aws.json").write_text(json.dumps(self.dynamodb.describe_table(TableName=self.table),
                                                         default=str))
        self.assertIn("no time to live", self.run_to(0, "table", "apply", "aws.json", "--name", "from-aws")[1])
