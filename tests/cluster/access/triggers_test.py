"""A trigger needs its owner's rights to read the stream and to call the target, for as long as it runs."""

import json
import time

from secured import ACCOUNT, Keys, SecuredTest, allow, await_true, deny, error_of, free_port, policy, table_arn, trust

from gateways.gateway_process import Gateway

URL = f"http://127.0.0.1:{free_port()}/hook"
CREATE = ["trigger", "create", "copy", "--table", "secret", "--url", URL]


class TriggersTest(SecuredTest):
    coordinator_options = ["--trigger-targets", URL, "--lambda-endpoint", URL, "--kinesis-endpoint", URL]

    def is_unread_for_a_second(self) -> bool:
        reads = 'ringleader_requests_total{operation="read_changes"'
        before = self.cluster.metric("node-0", reads)
        time.sleep(1)
        return bool(0 < before == self.cluster.metric("node-0", reads))

    def test_a_trigger_runs_only_with_the_rights_of_its_owner(self) -> None:
        self.create_table("secret", "id", StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
        withheld = [deny("dynamodb:GetRecords"), deny("dynamodb:Scan", table_arn("secret")),
                    deny("lambda:InvokeFunction", f"arn:aws:lambda:*:*:url:{URL}")]
        for number, statement in enumerate(withheld):
            refused = self.ringctl(self.create_user(f"user{number}", allow("*"), statement), *CREATE)
            self.assertIn(statement["Action"], refused.stderr)
        created = self.ringctl(self.create_user("owner", allow("*")), *CREATE)
        self.assertIn("running", created.stdout, created.stderr)
        await_true(60, self.is_unread_for_a_second, lambda: "the idle trigger polls; may it wait at the node?")
        self.iam.put_user_policy(UserName="owner", PolicyName="own", PolicyDocument=policy(allow("lambda:*")))
        await_true(60, lambda: "denied" in self.ringctl(self.root, "trigger", "list").stdout, lambda: "it still runs")
        self.assertIn("running", self.ringctl(self.root, "trigger", "resume", "copy").stdout)

    def create_role(self, name: str, trusted: str) -> str:
        role = self.iam.create_role(RoleName=name, AssumeRolePolicyDocument=trusted)["Role"]
        self.iam.put_role_policy(RoleName=name, PolicyName="own", PolicyDocument=policy(allow("*")))
        return str(role["Arn"])

    def trigger_on_new_table(self, name: str) -> list[str]:
        """Returns the command that creates the trigger."""
        self.create_table(name, "id", StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
        self.addCleanup(self.ringctl, self.root, "trigger", "delete", name)
        return ["trigger", "create", name, "--table", name, "--url", URL]

    def test_a_trigger_runs_as_a_role(self) -> None:
        create = self.trigger_on_new_table("acted")
        self.create_role("runner", policy({"Effect": "Allow", "Action": "sts:AssumeRole",
                                           "Principal": {"Service": "lambda.amazonaws.com"}}))
        admin = {"RoleArn": self.create_role("admin", trust(ACCOUNT)), "RoleSessionName": "ada"}
        ada = self.create_user("ada", allow("*"), deny("iam:PassRole"))
        self.assertIn("iam:PassRole", self.ringctl(ada, *create, "--role", "runner").stderr)
        sts = self.client("sts", ada)
        narrow = sts.assume_role(**admin, Policy=policy(allow(["iam:*", "lambda:*"])))
        self.assertIn("DescribeStream", self.ringctl(Keys.of(narrow["Credentials"]), *create).stderr)
        session = Keys.of(sts.assume_role(**admin)["Credentials"])
        self.assertIn("trust policy", self.ringctl(session, *create, "--role", "admin").stderr)
        self.assertIn("running", self.ringctl(session, *create).stdout)
        self.assertIn("running", self.ringctl(session, "trigger", "update", "acted", "--role", "runner").stdout)
        self.iam.delete_role_policy(RoleName="runner", PolicyName="own")
        await_true(60, lambda: "assumed-role/runner" in self.ringctl(self.root, "trigger", "list").stdout,
                   lambda: "it still runs")

    def test_only_a_reader_of_the_stream_sees_the_last_error(self) -> None:
        self.ringctl(self.root, *self.trigger_on_new_table("quoted"))
        self.dynamodb.put_item(TableName="quoted", Item={"id": {"S": "a"}})
        stranger = self.create_user("stranger", allow("*"), deny("*", table_arn("quoted")))
        await_true(60, lambda: "hidden" in self.ringctl(stranger, "trigger", "list").stdout, lambda: "not hidden")
        listed = self.ringctl(self.create_user("reader", allow("*")), "trigger", "list").stdout
        self.assertEqual(("retrying" in listed, "hidden" in listed), (True, False))

    def test_kinesis_needs_the_rights_of_a_trigger(self) -> None:
        self.create_table("sent", "id", StreamSpecification={
            "StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"})
        named = {"TableName": "sent", "StreamArn": "arn:aws:kinesis:us-east-1:999988887777:stream/changes"}
        withheld = [deny("dynamodb:GetRecords"), deny("kinesis:PutRecords", "arn:aws:kinesis:*:*:stream/changes"),
                    deny("lambda:CreateEventSourceMapping"), deny("lambda:InvokeFunction")]
        clients = [self.client("dynamodb", self.create_user(f"sender{number}", allow("*"), each))
                   for number, each in enumerate(withheld)]
        self.assertEqual([error_of(each.enable_kinesis_streaming_destination, **named) for each in clients],
                         ["AccessDeniedException"] * 3 + ["ok"])
        clients[-1].disable_kinesis_streaming_destination(**named)

    def test_a_mapping_needs_the_same_rights_at_a_gateway(self) -> None:
        stream = self.create_table("mapped", "id", StreamSpecification={
            "StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})["LatestStreamArn"]
        self.create_table("dead", "id")
        mapping = {"EventSourceArn": stream, "FunctionName": "copy", "StartingPosition": "LATEST",
                   "DestinationConfig": {"OnFailure": {"Destination": table_arn("dead")}}}
        withheld = [deny("lambda:*EventSourceMapping*"), deny("dynamodb:GetRecords"),
                    deny("lambda:InvokeFunction", "arn:aws:lambda:*:*:function:copy"),
                    deny("dynamodb:PutItem", table_arn("dead"))]
        users = [self.create_user(f"mapper{number}", allow("*"), each) for number, each in enumerate(withheld)]
        owner = self.create_user("mapper", allow("*"))
        self.endpoints.append(f"https://127.0.0.1:{Gateway(self.cluster, 'gateway').start().dynamodb_port}")
        stranger, *others = (self.client("lambda", keys, -1) for keys in users)
        client = self.client("lambda", owner, -1)
        for each in (stranger, *others):
            self.assertEqual(error_of(each.create_event_source_mapping, **mapping), "AccessDeniedException")
        forged = self.client("lambda", Keys(owner.key_id, "wrong"), -1)
        self.assertEqual(error_of(forged.create_event_source_mapping, **mapping), "InvalidSignatureException")
        self.assertEqual(client.list_event_source_mappings(EventSourceArn=stream)["EventSourceMappings"], [])
        uuid = client.create_event_source_mapping(**mapping)["UUID"]
        self.assertEqual(error_of(stranger.list_event_source_mappings), "AccessDeniedException")
        for call in (stranger.get_event_source_mapping, stranger.delete_event_source_mapping,
                     *(each.update_event_source_mapping for each in (stranger, *others))):
            self.assertEqual(error_of(call, UUID=uuid), "AccessDeniedException")
        self.iam.put_user_policy(UserName="mapper", PolicyName="own", PolicyDocument=policy(allow("lambda:*")))
        await_true(60, lambda: client.get_event_source_mapping(UUID=uuid)["State"] == "Disabled", lambda: "it runs")
        client.delete_event_source_mapping(UUID=uuid)
        audit = ["--output", "json", "audit", "--user", "mapper", "--event", "DeleteEventSourceMapping"]
        self.assertEqual(len(json.loads(self.ringctl(self.root, *audit).stdout)["Records"]), 1)
