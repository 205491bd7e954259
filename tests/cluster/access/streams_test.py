"""Protects the tags of streams, the permission to discard one, and two rules that other people's clients meet."""

import json

from secured import SecuredTest, allow, await_true, deny, error_of, policy, table_arn

DENIED = "AccessDeniedException"
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}


class StreamAccessTest(SecuredTest):
    def disabled_stream(self, table):
        self.create_table(table, "id", **STREAM)
        self.dynamodb.update_table(TableName=table, StreamSpecification={"StreamEnabled": False})
        await_true(60, lambda: self.stream_of(table).get("disabled_ms"), lambda: self.stream_of(table))
        return str(self.stream_of(table)["id"])

    def stream_of(self, table):
        listed = json.loads(self.cluster.ringctl("--output", "json", "stream", "list").stdout)["streams"]
        (stream,) = (each for each in listed if each["table_name"] == table)
        return stream

    def test_a_deny_on_a_table_or_its_stream_stops_a_discard(self):
        stream = self.disabled_stream("guarded")
        for number, (action, path) in enumerate((("*", "guarded"), ("*", "guarded/*"), ("dynamodb:*", "guarded"),
                                                 ("ringleader:DiscardStream", "guarded/stream/*"))):
            keys = self.create_user(f"denied-{number}", allow("*"), deny(action, table_arn(path)))
            self.assertIn("explicit deny", self.ringctl(keys, "stream", "discard", stream).stderr, (action, path))
        self.assertIn("explicit deny", self.ringctl(keys, "stream", "discard", "999999").stderr)
        self.assertFalse(self.stream_of("guarded").get("discarded"))

    def test_a_resource_policy_stops_a_discard(self):
        stream = self.disabled_stream("owned")
        keys = self.create_user("operator", allow("*"))
        self.call(self.root, "PutResourcePolicy", ResourceArn=table_arn("owned"),
                  Policy=policy(deny("dynamodb:*", Principal="*")))
        self.assertIn("explicit deny", self.ringctl(keys, "stream", "discard", stream).stderr)

    def test_a_discard_is_audited_under_its_table(self):
        stream = self.disabled_stream("audited")
        keys = self.create_user("janitor", allow("ringleader:DiscardStream"), deny("*", table_arn("other*")))
        discarded = self.ringctl(keys, "stream", "discard", stream)
        self.assertEqual(discarded.returncode, 0, discarded.stderr)
        (event,) = self.audit("--table", "audited", "--event", "DiscardStream")
        self.assertEqual(event["userIdentity"]["userName"], "janitor")

    def test_the_tags_of_a_stream_replace_those_of_its_table_in_a_policy(self):
        arn = self.create_table("tagged", "id", **STREAM, Tags=[{"Key": "team", "Value": "red"}])["LatestStreamArn"]
        readers = {team: self.client("dynamodbstreams", self.create_user(team, allow("dynamodb:*", Condition={
            "ForAnyValue:StringEquals": {"aws:ResourceTag/team": team}}))) for team in ("red", "blue")}

        def await_reader(team):
            def outcomes():
                return {name: error_of(each.describe_stream, StreamArn=arn) for name, each in readers.items()}
            await_true(60, lambda: outcomes() == {"red": DENIED, "blue": DENIED, team: "ok"}, outcomes)

        await_reader("red")
        self.dynamodb.tag_resource(ResourceArn=arn, Tags=[{"Key": "team", "Value": "blue"}])
        await_reader("blue")
        self.dynamodb.untag_resource(ResourceArn=arn, TagKeys=["team"])
        await_reader("red")

    def test_a_deny_that_protects_a_tables_tags_stops_the_tagging_of_its_stream(self):
        secret, public = ([{"Key": "class", "Value": value}] for value in ("secret", "public"))
        arn = self.create_table("locked", "id", **STREAM, Tags=secret)["LatestStreamArn"]
        user = self.client("dynamodb", self.create_user("retagger", allow("dynamodb:*"), deny(
            ["dynamodb:TagResource", "dynamodb:UntagResource"], table_arn("locked"),
            Condition={"ForAnyValue:StringEquals": {"aws:TagKeys": "class"}})))
        self.assertEqual(error_of(user.tag_resource, ResourceArn=arn, Tags=public), DENIED)
        self.assertEqual(error_of(user.untag_resource, ResourceArn=arn, TagKeys=["class"]), DENIED)
        self.assertEqual(error_of(user.tag_resource, ResourceArn=arn, Tags=[{"Key": "cost", "Value": "1"}]), "ok")

    def test_the_target_needs_no_signature_over_tls_but_still_a_permission(self):
        keys = self.create_user("lister", allow("dynamodb:ListTables"))
        for operation, expected in (("ListTables", "TableNames"), ("DescribeLimits", DENIED)):
            unsigned = {"X-Amz-Target": f"DynamoDB_20120810.{operation}", "Content-Type": "application/x-amz-json-1.0"}
            self.assertIn(expected, self.post("dynamodb", {}, "{}", keys, **unsigned))

    def test_only_a_condition_confines_a_reader_of_a_local_index_to_its_projection(self):
        names = [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "at", "kind")]
        key, index_key = ([{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": name, "KeyType": "RANGE"}]
                          for name in ("at", "kind"))
        self.dynamodb.create_table(
            TableName="indexed", BillingMode="PAY_PER_REQUEST", AttributeDefinitions=names, KeySchema=key,
            LocalSecondaryIndexes=[{"IndexName": "kinds", "KeySchema": index_key,
                                    "Projection": {"ProjectionType": "KEYS_ONLY"}}])
        self.dynamodb.get_waiter("table_exists").wait(TableName="indexed", WaiterConfig={"Delay": 1})
        self.dynamodb.put_item(TableName="indexed", Item={name: {"S": "a"} for name in ("id", "at", "kind", "secret")})
        grant, scan = allow("dynamodb:Scan", table_arn("indexed/index/kinds")), {"TableName": "indexed",
                                                                                 "IndexName": "kinds"}
        free = self.client("dynamodb", self.create_user("free", grant))
        self.assertIn("secret", free.scan(**scan, Select="ALL_ATTRIBUTES")["Items"][0])
        confined = self.client("dynamodb", self.create_user(
            "confined", {**grant, "Condition": {"StringEquals": {"dynamodb:Select": "ALL_PROJECTED_ATTRIBUTES"}}}))
        self.assertEqual(set(confined.scan(**scan)["Items"][0]), {"id", "at", "kind"})
        self.assertEqual(error_of(confined.scan, **scan, Select="ALL_ATTRIBUTES"), DENIED)
        self.assertEqual(error_of(confined.scan, **scan, ProjectionExpression="secret"), DENIED)
