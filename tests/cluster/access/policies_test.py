"""Policies on items, in the situations that the DynamoDB Developer Guide gives as examples, on every path."""

import json
import time
from collections.abc import Callable
from typing import Any

from secured import Keys, SecuredTest, allow, await_true, deny, error_of, policy, table_arn, trust

DENIED = "AccessDeniedException"
SCORES = {"TableName": "GameScores"}
ITEM_ACTIONS = [
    f"dynamodb:{name}" for name in "GetItem BatchGetItem Query PutItem UpdateItem DeleteItem BatchWriteItem".split()
]
NO_WHOLE_ITEMS = {
    "dynamodb:Select": "SPECIFIC_ATTRIBUTES",
    "dynamodb:ReturnValues": ["NONE", "UPDATED_OLD", "UPDATED_NEW"],
}


def key(user: str) -> dict[str, Any]:
    return {"UserId": {"S": user}, "GameTitle": {"S": "chess"}}


def query(name: str, value: str) -> dict[str, Any]:
    return {**SCORES, "KeyConditionExpression": f"{name} = :v", "ExpressionAttributeValues": {":v": {"S": value}}}


def update(expression: str, **more: Any) -> dict[str, Any]:
    values = {"ExpressionAttributeValues": {":v": {"N": "1"}}} if ":v" in expression else {}
    return {**SCORES, "Key": key("ada"), "UpdateExpression": expression, **values, **more}


class PolicyTest(SecuredTest):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        index = {
            "IndexName": "ByTitle",
            "KeySchema": [{"AttributeName": "GameTitle", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
        cls.create_table(
            "GameScores",
            "UserId",
            "GameTitle",
            GlobalSecondaryIndexes=[index],
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
        )
        cls.create_table("cached", "id")
        cls.dynamodb.put_item(**SCORES, Item={**key("ada"), "TopScore": {"N": "5"}, "Hidden": {"S": "planted-value"}})

    def check(self, expected: str, call: Callable[..., Any], **parameters: Any) -> None:
        self.assertEqual(error_of(call, **parameters), expected, parameters)

    def test_users_reach_only_the_items_under_their_own_name(self) -> None:
        own = {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": ["${aws:username}"]}}
        keys = self.create_user(
            "bob", allow([*ITEM_ACTIONS, "dynamodb:Scan", "dynamodb:PartiQL*"], table_arn("GameScores"), Condition=own)
        )
        bob = self.client("dynamodb", keys)
        for user, expected in (("bob", "ok"), ("ada", DENIED)):
            self.check(expected, bob.put_item, **SCORES, Item=key(user))
            self.check(expected, bob.get_item, **SCORES, Key=key(user))
            self.check(expected, bob.query, **query("UserId", user))
            self.check(expected, bob.execute_statement, Statement=f"SELECT * FROM GameScores WHERE UserId = '{user}'")
            self.check(expected, bob.batch_get_item, RequestItems={"GameScores": {"Keys": [key(user)]}})
            self.check(expected, bob.transact_get_items, TransactItems=[{"Get": {**SCORES, "Key": key(user)}}])
            self.check_native(
                user == "bob", keys, "get", "GameScores", json.dumps({"UserId": user, "GameTitle": "chess"})
            )
        self.check(DENIED, bob.scan, **SCORES)
        self.check(DENIED, bob.execute_statement, Statement="SELECT * FROM GameScores")
        self.check(DENIED, bob.query, **query("GameTitle", "bob"), IndexName="ByTitle")
        self.check_native(False, keys, "scan", "GameScores")
        self.check("ResourceNotFoundException", bob.get_item, TableName="missing", Key=key("bob"))
        self.assertIn("table not found", self.ringctl(keys, "get", "missing", '{"id": "a"}').stderr)

        bob.delete_item(**SCORES, Key=key("bob"))
        self.check(
            DENIED,
            bob.batch_write_item,
            RequestItems={"GameScores": [{"PutRequest": {"Item": key(user)}} for user in ("bob", "eve")]},
        )
        self.check(
            DENIED,
            bob.transact_write_items,
            TransactItems=[{"Put": {**SCORES, "Item": key(user)}} for user in ("bob", "eve")],
        )
        self.assertNotIn("Item", bob.get_item(**SCORES, Key=key("bob"), ConsistentRead=True))

    def test_listed_attributes_are_all_that_can_be_read_or_changed(self) -> None:
        listed = {"ForAllValues:StringEquals": {"dynamodb:Attributes": ["UserId", "GameTitle", "TopScore"]}}
        actions = [f"dynamodb:{name}" for name in ("UpdateItem", "GetItem", "Query", "BatchGetItem", "Scan")]
        # The second policy omits the conditions that AWS needs to keep whole items from being returned.
        for name, condition in (("cat", {**listed, "StringEqualsIfExists": NO_WHOLE_ITEMS}), ("dan", listed)):
            keys = self.create_user(name, allow(actions, table_arn("GameScores"), Condition=condition))
            user = self.client("dynamodb", keys)
            self.assertEqual(
                list(user.get_item(**SCORES, Key=key("ada"), ProjectionExpression="TopScore")["Item"]), ["TopScore"]
            )
            self.check(
                "ok",
                user.batch_get_item,
                RequestItems={"GameScores": {"Keys": [key("ada")], "AttributesToGet": ["TopScore"]}},
            )
            self.check("ok", user.scan, **SCORES, ProjectionExpression="TopScore")
            self.check("ok", user.update_item, **update("SET TopScore = :v", ReturnValues="UPDATED_NEW"))
            hidden = {"ExpressionAttributeNames": {"#h": "Hidden"}}
            self.check(DENIED, user.get_item, **SCORES, Key=key("ada"))
            self.check(DENIED, user.get_item, **SCORES, Key=key("ada"), ProjectionExpression="#h", **hidden)
            self.check(DENIED, user.batch_get_item, RequestItems={"GameScores": {"Keys": [key("ada")]}})
            self.check(
                DENIED,
                user.scan,
                **SCORES,
                ProjectionExpression="TopScore",
                FilterExpression="attribute_exists(#h)",
                **hidden,
            )
            self.check(DENIED, user.update_item, **update("SET TopScore = #h", **hidden))
            self.check(
                DENIED, user.update_item, **update("SET TopScore = :v", ConditionExpression="size(#h) > :v", **hidden)
            )
            self.check(DENIED, user.update_item, **update("SET TopScore = :v", ReturnValues="ALL_NEW"))
            self.check_native(False, keys, "get", "GameScores", '{"UserId": "ada", "GameTitle": "chess"}')

    def test_updates_of_certain_attributes_are_prevented(self) -> None:
        condition = {
            "ForAllValues:StringNotLike": {"dynamodb:Attributes": ["FreeGames*", "BossLevelUnlocked"]},
            "StringEquals": {"dynamodb:ReturnValues": NO_WHOLE_ITEMS["dynamodb:ReturnValues"]},
        }
        user = self.client(
            "dynamodb",
            self.create_user("eve", allow("dynamodb:UpdateItem", table_arn("GameScores"), Condition=condition)),
        )
        self.check("ok", user.update_item, **update("SET Wins = :v"))
        self.check(DENIED, user.update_item, **update("ADD FreeGamesAvailable :v"))
        self.check(DENIED, user.update_item, **update("REMOVE BossLevelUnlocked"))
        self.check(DENIED, user.put_item, **SCORES, Item=key("ada"))

    def test_both_kinds_of_return_values_must_be_permitted(self) -> None:
        def return_old_on_failure(params: dict[str, Any], **_: Any) -> None:
            """Adds a parameter that Debian's boto3 does not know."""
            params["body"] = b'{"ReturnValuesOnConditionCheckFailure": "ALL_OLD", ' + params["body"][1:]

        for name, statements in {
            "old-listed": [allow("dynamodb:*", Condition={"StringEquals": {"dynamodb:ReturnValues": "ALL_OLD"}})],
            "new-denied": [
                allow("dynamodb:*"),
                deny("dynamodb:*", Condition={"StringEquals": {"dynamodb:ReturnValues": "ALL_NEW"}}),
            ],
        }.items():
            user = self.client("dynamodb", self.create_user(name, *statements))
            user.meta.events.register("before-call.dynamodb.UpdateItem", return_old_on_failure)
            self.check("ok", user.update_item, **update("SET Wins = :v"))
            self.check("ok", user.update_item, **update("SET Wins = :v", ReturnValues="ALL_OLD"))
            self.check(DENIED, user.update_item, **update("SET Wins = :v", ReturnValues="ALL_NEW"))

    def test_an_index_and_a_stream_are_resources_of_their_own(self) -> None:
        projected = {"StringEquals": {"dynamodb:Select": "ALL_PROJECTED_ATTRIBUTES"}}
        keys = self.create_user(
            "fay",
            allow("dynamodb:Query", table_arn("GameScores/index/ByTitle"), Condition=projected),
            allow(
                ["dynamodb:DescribeStream", "dynamodb:GetShardIterator", "dynamodb:GetRecords"],
                table_arn("GameScores/stream/*"),
            ),
        )
        user, streams = self.client("dynamodb", keys), self.client("dynamodbstreams", keys)
        self.check("ok", user.query, **query("GameTitle", "chess"), IndexName="ByTitle")
        self.check(DENIED, user.query, **query("GameTitle", "chess"), IndexName="ByTitle", Select="ALL_ATTRIBUTES")
        self.check(DENIED, user.query, **query("UserId", "ada"))
        stream = self.dynamodb.describe_table(**SCORES)["Table"]["LatestStreamArn"]
        shard = streams.describe_stream(StreamArn=stream)["StreamDescription"]["Shards"][0]["ShardId"]
        iterator = streams.get_shard_iterator(StreamArn=stream, ShardId=shard, ShardIteratorType="TRIM_HORIZON")[
            "ShardIterator"
        ]
        self.check("ok", streams.get_records, ShardIterator=iterator)
        table_only = self.create_user("gus", allow("dynamodb:*", table_arn("GameScores")))
        self.check(DENIED, self.client("dynamodbstreams", table_only).get_records, ShardIterator=iterator)

    def test_transactions_can_be_required_or_blocked(self) -> None:
        inside = {
            "ForAnyValue:StringEquals": {"dynamodb:EnclosingOperation": ["TransactWriteItems", "TransactGetItems"]}
        }
        for name, statements, alone, enclosed in (
            ("hal", [allow(ITEM_ACTIONS, Condition=inside)], DENIED, "ok"),
            ("ian", [allow(ITEM_ACTIONS), deny(ITEM_ACTIONS, Condition=inside)], "ok", DENIED),
        ):
            user = self.client("dynamodb", self.create_user(name, *statements))
            self.check(alone, user.put_item, **SCORES, Item=key(name))
            self.check(enclosed, user.transact_write_items, TransactItems=[{"Put": {**SCORES, "Item": key(name)}}])

    def test_a_request_token_belongs_to_its_principal(self) -> None:
        for name in ("joe", "kim"):
            user = self.client("dynamodb", self.create_user(name, allow("dynamodb:PutItem")))
            user.transact_write_items(TransactItems=[{"Put": {**SCORES, "Item": key(name)}}], ClientRequestToken="same")
            self.assertIn("Item", self.dynamodb.get_item(**SCORES, Key=key(name), ConsistentRead=True))

    def test_the_source_address_is_the_tcp_peer(self) -> None:
        for name, network, is_allowed in (("lea", "127.0.0.0/8", True), ("max", "192.0.2.0/24", False)):
            keys = self.create_user(name, allow("*"), deny("*", Condition={"NotIpAddress": {"aws:SourceIp": network}}))
            self.check("ok" if is_allowed else DENIED, self.client("dynamodb", keys).get_item, **SCORES, Key=key("ada"))
            self.check_native(is_allowed, keys, "scan", "cached")
            self.assertEqual(self.ringctl(keys, "status").returncode == 0, is_allowed)

    def fill(self, ask: Callable[[str], str]) -> None:
        await_true(60, lambda: ask("get cached a") == "ok" and ask("entries") == "1", lambda: "the item is not cached")

    def test_losing_a_right_empties_the_cache(self) -> None:
        keys = self.create_user("ned")
        self.iam.create_group(GroupName="readers")
        self.iam.attach_group_policy(GroupName="readers", PolicyArn="arn:aws:iam::aws:policy/AmazonDynamoDBFullAccess")
        ask = self.start_client(keys)
        for revoke in (
            lambda: self.iam.remove_user_from_group(GroupName="readers", UserName="ned"),
            lambda: self.iam.delete_access_key(UserName="ned", AccessKeyId=keys.key_id),
        ):
            self.iam.add_user_to_group(GroupName="readers", UserName="ned")
            self.fill(ask)
            revoke()
            await_true(
                60,
                lambda: ask("get cached a") == "permission denied" and ask("entries") == "0",
                lambda: "the item is still cached",
            )

    def test_watching_needs_only_the_permissions_for_streams(self) -> None:
        actions = [f"dynamodb:{name}" for name in ("ListStreams", "DescribeStream", "GetShardIterator", "GetRecords")]
        keys = self.create_user("watcher", allow(actions))
        self.check_native(True, keys, "watch", "GameScores", "--from", "oldest", "--once")
        self.check_native(False, keys, "table", "describe", "GameScores")

    def test_reading_alone_grants_no_lease(self) -> None:
        ask = self.start_client(self.create_user("oda", allow("dynamodb:GetItem")))
        self.assertEqual([ask("get cached a") for _ in range(20)] + [ask("entries")], ["ok"] * 20 + ["0"])

    def test_a_client_takes_up_new_credentials(self) -> None:
        user = self.client("sts", self.create_user("pam"))
        arn = self.iam.create_role(RoleName="app", AssumeRolePolicyDocument=trust("*"))["Role"]["Arn"]
        self.iam.put_role_policy(RoleName="app", PolicyName="all", PolicyDocument=policy(allow("*")))
        limited = user.assume_role(
            RoleArn=arn, RoleSessionName=f"s{int(time.time())}", Policy=policy(allow("dynamodb:Scan"))
        )
        ask = self.start_client(Keys.of(limited["Credentials"]))
        self.assertEqual(ask("get cached a"), "permission denied")
        full = Keys.of(user.assume_role(RoleArn=arn, RoleSessionName="next")["Credentials"])
        ask(f"credentials {full.key_id} {full.secret} {full.token}")
        self.fill(ask)
