"""Resource policies, tags and the simulation of policies, on every path."""

import json
from typing import Any

from secured import ACCOUNT, Keys, SecuredTest, Statement, allow, await_true, deny, error_of, policy, protoc, table_arn

DENIED = "AccessDeniedException"
OWN_TENANT = {"StringEquals": {"aws:ResourceTag/tenant": "${aws:PrincipalTag/tenant}"}}
DEFINITION = {
    "BillingMode": "PAY_PER_REQUEST",
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
}


def user_arn(name: str) -> str:
    return f"arn:aws:iam::{ACCOUNT}:user/{name}"


def tags(**pairs: str) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in pairs.items()]


class TenantsTest(SecuredTest):
    def put_policy(self, arn: str, *statements: Statement) -> None:
        answer = self.call(self.root, "PutResourcePolicy", ResourceArn=arn, Policy=policy(*statements))
        self.assertEqual(answer["outcome"], "ok", answer)

    def check_reads(self, is_allowed: bool, keys: Keys, table: str, key: str = "a") -> None:
        """Checks reads of one item through each kind of call, and through nodes once they have the change."""
        item = {"TableName": table, "Key": {"id": {"S": key}}}
        calls: dict[str, dict[str, Any]] = {
            "GetItem": item,
            "BatchGetItem": {"RequestItems": {table: {"Keys": [item["Key"]]}}},
            "TransactGetItems": {"TransactItems": [{"Get": item}]},
            "ExecuteStatement": {"Statement": f"SELECT * FROM \"{table}\" WHERE id = '{key}'"},
        }
        for operation, parameters in calls.items():
            outcome = self.call(keys, operation, **parameters)["outcome"]
            self.assertEqual(outcome, "ok" if is_allowed else DENIED, operation)
        for route in ("direct", "coordinators"):
            words = ["--route", route, "get", table, json.dumps({"id": key})]
            await_true(60, lambda: ("permission denied" in self.ringctl(keys, *words).stderr) != is_allowed,
                       lambda: self.ringctl(keys, *words).stderr)

    def test_a_vector_search_is_confined_to_its_hash_value_and_attributes(self) -> None:
        index = {"VectorAttribute": {"AttributeName": "v"}, "Dimensions": 1, "DistanceFunction": "COSINE",
                 "Projection": {"ProjectionType": "ALL"}}
        by_id = [{"AttributeName": "id", "SearchSchemaElementType": "HASH"}]
        self.call(self.root, "CreateTable", TableName="vectors", **DEFINITION, VectorIndexes=[
            {**index, "IndexName": "all"}, {**index, "IndexName": "own", "SearchSchema": by_id}])
        self.dynamodb.get_waiter("table_exists").wait(TableName="vectors", WaiterConfig={"Delay": 1})
        self.cluster.ringctl("audit", "start", "vectors")
        tenant = self.create_user("searcher", allow("dynamodb:SearchVectors", table_arn("vectors/index/*"), Condition={
            "ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "a"}}))
        not_b, no_vector, no_secret = (
            self.create_user(f"without-{value}", allow("*"),
                             deny("*", Condition={"ForAnyValue:StringEquals": {f"dynamodb:{key}": value}}))
            for key, value in (("LeadingKeys", "b"), ("Attributes", "v"), ("Attributes", "secret")))

        def search(keys: Keys, condition: str = "", **more: Any) -> str:
            if condition:
                more |= {"SearchConditionExpression": condition,
                         "ExpressionAttributeValues": {condition[-2:]: {"S": condition[-1]}}}
            return str(self.call(keys, "SearchVectors", TableName="vectors", IndexName="own" if condition else "all",
                                 SearchVector=[{"N": "1"}], TopK=1, **more)["outcome"])
        for keys in (tenant, not_b):
            self.assertEqual([search(keys, each) for each in ("id = :a", "id = :b", "", "id <> :a", "NOT id = :a")],
                             ["ok", DENIED, DENIED, DENIED, "ValidationException"])
        self.assertEqual([search(no_vector, ProjectionExpression="id"), search(no_secret, ProjectionExpression="id"),
                          search(no_secret, ProjectionExpression="secret"), search(no_secret)],
                         [DENIED, "ok", DENIED, DENIED])
        await_true(60, lambda: any("errorCode" not in event and event["readOnly"]
                                   for event in self.audit("--user", "searcher", "--event", "SearchVectors")),
                   lambda: self.audit("--user", "searcher"))

    def test_a_resource_policy_allows_and_denies(self) -> None:
        guest, staff = self.create_user("guest"), self.create_user("staff", allow("*"))
        arn = table_arn("shared")
        only_a = {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "a"}}
        text = policy(allow("dynamodb:*", arn, Principal={"AWS": user_arn("guest")}, Condition=only_a),
                      deny("dynamodb:*", arn, Principal={"AWS": user_arn("staff")}))
        self.assertEqual(self.call(staff, "CreateTable", TableName="shared", ResourcePolicy=text, **DEFINITION)
                         ["outcome"], "ok")
        self.dynamodb.get_waiter("table_exists").wait(TableName="shared", WaiterConfig={"Delay": 1})
        self.assertEqual(self.call(self.root, "GetResourcePolicy", ResourceArn=arn)["Policy"], text)
        self.check_reads(True, guest, "shared")
        self.check_reads(False, guest, "shared", key="b")
        self.check_reads(False, staff, "shared")
        self.assertEqual(self.call(staff, "DeleteResourcePolicy", ResourceArn=arn)["outcome"], DENIED)
        self.check_native(False, staff, "table", "describe", "shared")

        self.iam.delete_access_key(UserName="guest", AccessKeyId=guest.key_id)
        self.iam.delete_user(UserName="guest")
        successor = self.create_user("guest")
        self.check_reads(False, successor, "shared")
        self.put_policy(arn, allow("dynamodb:*", arn, Principal={"AWS": ACCOUNT}))
        self.check_reads(False, successor, "shared")
        self.check_reads(True, staff, "shared")
        self.put_policy(arn, deny("dynamodb:*", arn, NotPrincipal={"AWS": user_arn("guest")}))
        self.check_reads(False, staff, "shared")

    def test_a_resource_policy_grants_no_administration(self) -> None:
        owner = self.create_user("table-owner", allow("dynamodb:*"))
        arn = self.create_table("self-granted", "id")["TableArn"]
        self.put_policy(arn, allow("*", arn, Principal={"AWS": user_arn("table-owner")}))
        for change, status in (("deletion_protection: false", 0), ("backing_up: false", 7)):
            request = protoc("encode", "coordinator.v1.UpdateTableRequest", f'name: "self-granted" {change}'.encode())
            answer = self.grpc("coordinator", "coordinator.v1.Cluster/UpdateTable", request,
                               self.secret_metadata(owner))
            self.assertEqual(answer[0], status, change)

    def test_revisions_and_bad_policies(self) -> None:
        arn = self.create_table("revised", "id")["TableArn"]
        keys = self.create_user("editor", allow("dynamodb:*"))
        text = policy(deny("dynamodb:Scan", arn, Principal="*"))

        def put(document: str, **more: Any) -> dict[str, Any]:
            return self.call(keys, "PutResourcePolicy", ResourceArn=arn, Policy=document, **more)

        self.assertEqual(self.call(keys, "GetResourcePolicy", ResourceArn=arn)["outcome"], "PolicyNotFoundException")
        first = put(text, ExpectedRevisionId="NO_POLICY")["RevisionId"]
        self.assertEqual(put(text)["RevisionId"], first)
        self.assertEqual(put(text + " ", ExpectedRevisionId="NO_POLICY")["outcome"], "PolicyNotFoundException")
        second = put(text + " ", ExpectedRevisionId=first)["RevisionId"]
        self.assertNotEqual(second, first)
        for document, cause in ((policy(deny("*", arn)), "Principal"),
                                (policy(deny("*", table_arn("revised2"), Principal="*")), "does not include"),
                                (policy(allow("*", arn, Principal={"AWS": user_arn("none")})), "Invalid principal"),
                                (policy(deny("*", arn, Principal="*")), "ConfirmRemoveSelfResourceAccess")):
            self.assertIn(cause, json.dumps(put(document)))
        replace = protoc("encode", "coordinator.v1.UpdateTableRequest", b'name: "revised" settings: ""')
        self.assertEqual(
            self.grpc("coordinator", "coordinator.v1.Cluster/UpdateTable", replace, self.secret_metadata(keys))[0], 7)
        self.assertEqual([self.call(keys, "DeleteResourcePolicy", ResourceArn=arn).get("RevisionId") for _ in "12"],
                         [second, None])
        creator = self.create_user("creator", allow("dynamodb:CreateTable"))
        self.assertEqual(self.call(creator, "CreateTable", TableName="own", ResourcePolicy=text, **DEFINITION)
                         ["outcome"], DENIED)

    def test_a_stream_has_a_policy_of_its_own(self) -> None:
        specification = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        arn = self.create_table("events", "id", StreamSpecification=specification)["LatestStreamArn"]
        keys = self.create_user("follower", allow("dynamodb:ListStreams"))
        streams = self.client("dynamodbstreams", keys)
        self.put_policy(table_arn("events"), deny("dynamodb:*", Principal="*"))
        self.assertEqual(error_of(streams.describe_stream, StreamArn=arn), DENIED)
        self.put_policy(arn, allow("dynamodb:*", arn, Principal={"AWS": user_arn("follower")}))
        shard = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"][0]["ShardId"]
        iterator = streams.get_shard_iterator(StreamArn=arn, ShardId=shard, ShardIteratorType="LATEST")["ShardIterator"]
        self.assertEqual(streams.get_records(ShardIterator=iterator)["Records"], [])
        self.check_reads(False, keys, "events")
        self.call(self.root, "DeleteResourcePolicy", ResourceArn=arn)
        self.assertEqual(error_of(streams.get_records, ShardIterator=iterator), DENIED)

    def test_a_stream_stays_guarded_after_its_table_is_deleted(self) -> None:
        specification = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
        arn = self.create_table("gone", "id", StreamSpecification=specification, Tags=tags(tenant="red"))[
            "LatestStreamArn"]
        red = {"StringEquals": {"aws:ResourceTag/tenant": "red"}}
        users = [self.create_user(name, allow("*", Condition=red)) for name in ("heir", "barred")]
        self.put_policy(arn, deny("*", arn, Principal={"AWS": user_arn("barred")}))
        self.dynamodb.delete_table(TableName="gone")
        self.dynamodb.get_waiter("table_not_exists").wait(TableName="gone", WaiterConfig={"Delay": 1})
        self.create_table("gone", "id")
        self.assertEqual(
            [error_of(self.client("dynamodbstreams", keys).describe_stream, StreamArn=arn) for keys in users],
            ["ok", DENIED])

    def test_tags_and_resource_policies_reach_the_client_cache(self) -> None:
        arn = self.create_table("cached", "id", Tags=tags(tenant="red"))["TableArn"]
        ask = self.start_client(self.create_user("cacher", allow("*", Condition=OWN_TENANT)))
        for revoke in (lambda: self.iam.tag_user(UserName="cacher", Tags=tags(Tenant="blue")),
                       lambda: self.dynamodb.untag_resource(ResourceArn=arn, TagKeys=["tenant"]),
                       lambda: self.put_policy(arn, deny("dynamodb:GetItem", arn, Principal={"AWS": ACCOUNT}))):
            self.iam.tag_user(UserName="cacher", Tags=tags(tenant="red"))
            self.dynamodb.tag_resource(ResourceArn=arn, Tags=tags(tenant="red"))
            await_true(60, lambda: ask("get cached a") == "ok" and ask("entries") == "1", lambda: "nothing is cached")
            revoke()
            await_true(60, lambda: ask("get cached a") == "permission denied" and ask("entries") == "0",
                       lambda: "the item is still cached")

    def test_session_tags_select_a_tenant_and_only_transitive_ones_are_inherited(self) -> None:
        for tenant in ("green", "grey"):
            self.create_table(tenant, "id", Tags=tags(tenant=tenant))
        known = {"StringEqualsIfExists": {"aws:RequestTag/tenant": "green"}}
        trusted = policy({"Effect": "Allow", "Principal": "*", "Action": "sts:*", "Condition": known})
        role = self.iam.create_role(RoleName="app", AssumeRolePolicyDocument=trusted, Tags=tags(tenant="grey"))["Role"]
        self.iam.put_role_policy(RoleName="app", PolicyName="own",
                                 PolicyDocument=policy(allow("*", Condition=OWN_TENANT)))
        session = {"RoleArn": role["Arn"], "RoleSessionName": "one"}

        def assume(keys: Keys, **more: Any) -> Keys:
            return Keys.of(self.client("sts", keys).assume_role(**session, **more)["Credentials"])

        user = self.create_user("broker")
        green = assume(user, Tags=tags(tenant="green"))
        self.check_reads(True, green, "green")
        self.check_reads(False, green, "grey")
        self.check_reads(False, assume(green), "green")
        self.check_reads(True, assume(green), "grey")
        transitive = assume(user, Tags=tags(tenant="green"), TransitiveTagKeys=["tenant"])
        self.check_reads(True, assume(transitive), "green")
        sts = self.client("sts", user)
        self.assertEqual(error_of(sts.assume_role, **session, Tags=tags(tenant="red")), "AccessDenied")
        many = tags(**{f"key{number}": "x" * 200 for number in range(30)})
        self.assertEqual(error_of(sts.assume_role, **session, Tags=many), "PackedPolicyTooLarge")
        self.iam.update_assume_role_policy(RoleName="app", PolicyDocument=trusted.replace("sts:*", "sts:AssumeRole"))
        self.assertEqual(error_of(sts.assume_role, **session, Tags=tags(tenant="green")), "AccessDenied")
        self.assertEqual([event["eventName"] for event in self.audit("--user", "broker", "--table", "grey")][0],
                         "GetItem")

    def test_a_policy_can_keep_a_tenant_from_changing_tags(self) -> None:
        arn = self.create_table("fixed", "id", Tags=tags(tenant="red"))["TableArn"]
        protected = {"ForAnyValue:StringEquals": {"aws:TagKeys": "tenant"}}
        keys = self.create_user("tagger", allow(["dynamodb:*", "iam:*"]), deny("*", Condition=protected))
        self.iam.tag_user(UserName="tagger", Tags=tags(tenant="red"))
        iam, dynamodb = self.client("iam", keys), self.client("dynamodb", keys)
        self.assertEqual(error_of(iam.tag_user, UserName="tagger", Tags=tags(TENANT="blue")), "AccessDenied")
        self.assertEqual(error_of(iam.untag_user, UserName="tagger", TagKeys=["Tenant"]), "AccessDenied")
        self.assertEqual(error_of(dynamodb.untag_resource, ResourceArn=arn, TagKeys=["tenant"]), DENIED)
        self.assertEqual(error_of(dynamodb.create_table, TableName="more", Tags=tags(tenant="x"), **DEFINITION), DENIED)
        iam.tag_user(UserName="tagger", Tags=tags(colour="blue"))
        self.assertEqual(iam.list_user_tags(UserName="tagger")["Tags"], tags(colour="blue", tenant="red"))
        reserved = table_arn("ringleader:redis:0")
        self.assertEqual(error_of(dynamodb.tag_resource, ResourceArn=reserved, Tags=tags(a="b")), DENIED)

    def test_a_simulation_names_the_deciding_statement(self) -> None:
        arn = self.create_table("explained", "id", Tags=tags(tenant="red"))["TableArn"]
        office = {"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}, "StringEquals": {"aws:ResourceTag/tenant": "red"},
                  "Bool": {"aws:ViaAWSService": "false"}, "StringLike": {"aws:RequestedRegion": "us-*"}}
        statements = [allow("dynamodb:Scan"), allow("dynamodb:GetItem", Sid="Office", Condition=office)]
        self.create_user("asker", *statements)
        self.put_policy(arn, deny("dynamodb:Scan", arn, Principal="*", Sid="NoScans"))
        question = {"PolicySourceArn": user_arn("asker"), "ResourceArns": [arn]}
        scan, get = self.iam.simulate_principal_policy(**question, ActionNames=["dynamodb:Scan", "dynamodb:GetItem"])[
            "EvaluationResults"]
        self.assertEqual((scan["EvalDecision"], [each["SourcePolicyType"] for each in scan["MatchedStatements"]]),
                         ("explicitDeny", ["resource"]))
        self.assertEqual((get["EvalDecision"], get["MissingContextValues"]), ("implicitDeny", ["aws:SourceIp"]))
        printed = self.cluster.ringctl("iam", "simulate-principal-policy", "--policy-source-arn", user_arn("asker"),
                                       "--action-names", "dynamodb:GetItem", "--resource-arns", arn,
                                       "--context-entries", "aws:SourceIp=192.0.2.1").stdout
        [matched] = json.loads(printed)["EvaluationResults"][0]["MatchedStatements"]
        self.assertEqual((matched["SourcePolicyId"], matched["Statement"]), ("user_asker_own", statements[1]))
        text = policy(*statements)[matched["StartPosition"]["Column"] - 1:matched["EndPosition"]["Column"]]
        self.assertEqual(json.loads(text), statements[1])
