"""Protects Lambda's event source mapping calls, as the aws CLI and boto3 make them."""

import datetime
import json
import subprocess
import urllib.error
import urllib.request

import botocore.exceptions

from cluster import await_true, free_port
from gateways.gateway_process import aws_client
from trigger_cluster import INVOKE, TriggerTest

INSERTS = {"Filters": [{"Pattern": '{"eventName": ["INSERT"]}'}]}


class MappingsTest(TriggerTest):
    def setUp(self):
        port = free_port()
        self.start("--dynamodb-listen", f"127.0.0.1:{port}", nodes=1, replicas=1, partitions=2)
        self.endpoint = f"http://127.0.0.1:{port}"
        self.client = aws_client(port, "lambda")
        self.stream = aws_client(port).describe_table(TableName="photos")["Table"]["LatestStreamArn"]

    def aws(self, *words):
        return json.loads(subprocess.check_output(["/usr/bin/aws", "--endpoint-url", self.endpoint, "lambda", *words]))

    def map(self, **more):
        return self.client.create_event_source_mapping(
            **{"EventSourceArn": self.stream, "FunctionName": "mirror", "StartingPosition": "LATEST", **more})

    def test_the_cli_manages_a_mapping_whose_function_runs(self):
        self.put(id="a", version=1)
        self.put(id="a", version=2)
        created = self.aws("create-event-source-mapping", "--event-source-arn", self.stream,
                           "--function-name", "mirror", "--starting-position", "TRIM_HORIZON",
                           "--filter-criteria", json.dumps(INSERTS))
        self.assertEqual((created["State"], created["BatchSize"], created["FilterCriteria"]), ("Enabled", 100, INSERTS))
        uuid = ["--uuid", created["UUID"]]
        await_true(60, lambda: self.trigger(created["UUID"])["delivered"] == "1", lambda: self.versions(INVOKE))
        self.assertEqual(self.aws("update-event-source-mapping", *uuid, "--no-enabled")["State"], "Disabled")
        self.put(id="a", version=3)
        self.aws("update-event-source-mapping", *uuid, "--enabled", "--filter-criteria", "{}")
        self.await_versions(INVOKE, [("a", 3)])
        self.assertEqual(self.versions(INVOKE), [("a", 1), ("a", 3)])
        self.assertEqual(self.aws("get-event-source-mapping", *uuid)["LastProcessingResult"], "OK")
        self.assertEqual(self.aws("delete-event-source-mapping", *uuid)["State"], "Deleting")
        self.assertEqual(self.aws("list-event-source-mappings"), {"EventSourceMappings": []})

    def test_options_read_back_and_an_update_changes_only_those_it_names(self):
        self.ringctl("table", "create", "dead", "--key", "id:S")
        options = {
            "BatchSize": 7, "MaximumBatchingWindowInSeconds": 2, "ParallelizationFactor": 3, "MaximumRetryAttempts": 0,
            "MaximumRecordAgeInSeconds": 60, "BisectBatchOnFunctionError": True, "FilterCriteria": INSERTS,
            "FunctionResponseTypes": ["ReportBatchItemFailures"], "StartingPosition": "AT_TIMESTAMP",
            "StartingPositionTimestamp": datetime.datetime(2020, 1, 2, tzinfo=datetime.timezone.utc),
            "DestinationConfig": {"OnFailure": {"Destination": "arn:aws:dynamodb:us-east-1:123456789012:table/dead"}}}
        function = "arn:aws:lambda:us-east-1:123456789012:function:mirror:live"
        uuid = self.map(**options, FunctionName=function, Enabled=False)["UUID"]
        change = {"MaximumRetryAttempts": -1, "BisectBatchOnFunctionError": False, "FunctionResponseTypes": []}
        for changed in ({}, change):
            self.client.update_event_source_mapping(UUID=uuid, **changed)
            expected = {**options, **changed, "FunctionArn": function, "EventSourceArn": self.stream,
                        "State": "Disabled"}
            found = self.client.get_event_source_mapping(UUID=uuid)
            self.assertEqual({name: found[name] for name in expected}, expected)

    def test_a_list_is_filtered_and_paged(self):
        uuids = sorted(self.map(FunctionName=name)["UUID"] for name in ("one", "two", "three"))
        pages = self.client.get_paginator("list_event_source_mappings").paginate(
            EventSourceArn=self.stream, PaginationConfig={"PageSize": 2})
        self.assertEqual([[each["UUID"] for each in page["EventSourceMappings"]] for page in pages],
                         [uuids[:2], uuids[2:]])
        for query, count in (({"FunctionName": "two"}, 1), ({"EventSourceArn": self.stream + "0"}, 0)):
            self.assertEqual(len(self.client.list_event_source_mappings(**query)["EventSourceMappings"]), count)

    def test_a_refusal_names_its_cause(self):
        uuid = self.map(FunctionName="taken")["UUID"]
        invalid = "InvalidParameterValueException.*"
        for parameters, error in (
                ({"TumblingWindowInSeconds": 5}, invalid + "TumblingWindowInSeconds"),
                ({"ParallelizationFactor": 11}, invalid + "ParallelizationFactor"),
                ({"DestinationConfig": {"OnFailure": {"Destination": "arn:aws:sqs:::q"}}}, invalid + "DynamoDB table"),
                ({"FilterCriteria": {"Filters": [{"Pattern": "{"}]}}, invalid + "filter 1"),
                ({"FilterCriteria": {"Filters": [{"Pattern": " " * 70_000}]}}, invalid + "64 KiB"),
                ({"FunctionName": "../other"}, invalid + "name of a function"),
                ({"EventSourceArn": "arn:aws:sqs:::q"}, invalid + "EventSourceArn"),
                ({"EventSourceArn": self.stream + "0"}, invalid + "not the current stream"),
                ({"EventSourceArn": self.stream.replace("photos", "other")}, "ResourceNotFoundException.*other"),
                ({"FunctionName": "taken"}, f"ResourceConflictException.*{uuid}")):
            with self.assertRaisesRegex(botocore.exceptions.ClientError, error):
                self.map(**parameters)
        with self.assertRaises(self.client.exceptions.ResourceNotFoundException):
            self.client.get_event_source_mapping(UUID="0" * 36)
        with self.assertRaisesRegex(botocore.exceptions.ClientError, "only the calls on event source mappings"):
            self.client.list_functions()
        foreign = urllib.request.Request(f"{self.endpoint}/2015-03-31/event-source-mappings/{uuid}", method="DELETE",
                                         headers={"Origin": "http://other.test"})
        with self.assertRaisesRegex(urllib.error.HTTPError, "403"):
            urllib.request.urlopen(foreign)
        self.assertEqual(self.trigger(uuid)["state"], "running")
