"""Protects that unmodified AWS clients work, and that the examples of docs/dynamodb.md are the ones that run here."""

import json
import os
import subprocess
import sys

import boto3
from boto3.dynamodb.conditions import Attr

from endpoint import HERE, GatewayTest, document


class ClientTest(GatewayTest):
    def output_of(self, *command: str) -> str:
        result = subprocess.run(command, cwd=HERE, env={**os.environ, "ENDPOINT": self.cluster.url},
                                capture_output=True, text=True, timeout=600)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def test_the_manual_shows_its_example_as_it_is(self) -> None:
        self.assertIn(document("tests/cluster/dynamodb/examples/scores.mjs"), document("docs/dynamodb.md"))

    def test_javascript_example(self) -> None:
        self.assertEqual(self.output_of("node", "examples/scores.mjs"), "ada chess 3\nada go 7\n")

    def test_python_example(self) -> None:
        self.assertEqual(self.output_of(sys.executable, "examples/sessions.py"), "ada\n")

    def test_cli_example(self) -> None:
        self.assertEqual(self.output_of("sh", "examples/music.sh"), "CREATING\nSo What\n")

    def test_javascript_document_client(self) -> None:
        self.output_of("node", "sdk_test.mjs", "documents")

    def test_javascript_paginators(self) -> None:
        self.output_of("node", "sdk_test.mjs", "paginators")

    def test_electrodb(self) -> None:
        self.output_of("node", "sdk_test.mjs", "mapper")

    def test_boto3_batches_and_parallel_scans_and_cli_pages(self) -> None:
        resource = boto3.resource("dynamodb", endpoint_url=self.cluster.url)
        table = resource.Table(self.cluster.create_table("id"))
        with table.batch_writer() as batch:
            for number in range(60):
                batch.put_item(Item={"id": str(number), "number": number})
        paginator = resource.meta.client.get_paginator("scan")
        numbers = [item["number"] for segment in range(3)
                   for page in paginator.paginate(TableName=table.name, Segment=segment, TotalSegments=3, Limit=7)
                   for item in page["Items"]]
        self.assertEqual(sorted(numbers), list(range(60)))
        with self.assertRaises(resource.meta.client.exceptions.ConditionalCheckFailedException):
            table.delete_item(Key={"id": "1"}, ConditionExpression=Attr("number").gt(1))
        scanned = self.output_of("aws", "dynamodb", "scan", "--endpoint-url", self.cluster.url, "--output", "json",
                                 "--table-name", table.name, "--page-size", "11")
        self.assertEqual(json.loads(scanned)["Count"], 60)
