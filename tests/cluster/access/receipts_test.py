"""Protects the rule that a call belongs to its principal: another cannot obtain its outcome or suppress its write."""

import json

from secured import Keys, SecuredTest, allow

ADDITION = json.dumps({"TableName": "counters", "Key": {"id": {"S": "a"}}, "UpdateExpression": "ADD n :one",
                       "ExpressionAttributeValues": {":one": {"N": "1"}}, "ReturnValues": "ALL_NEW"})


class ReceiptsTest(SecuredTest):
    def add(self, keys: Keys, attempt: int) -> str:
        headers = {"X-Amz-Target": "DynamoDB_20120810.UpdateItem", "amz-sdk-invocation-id": "shared",
                   "amz-sdk-request": f"attempt={attempt}"}
        answer = json.loads(self.post("dynamodb", headers, ADDITION, keys))
        return str(answer["Attributes"]["n"]["N"] if "Attributes" in answer else answer["__type"].split("#")[1])

    def test_a_call_is_repeated_with_another_key_of_its_user_and_not_by_another_user(self) -> None:
        self.create_table("counters", "id")
        ada, bob = (self.create_user(name, allow("dynamodb:UpdateItem")) for name in ("ada", "bob"))
        rotated = Keys.of(self.iam.create_access_key(UserName="ada")["AccessKey"])
        self.assertEqual([self.add(ada, 1), self.add(bob, 2), self.add(rotated, 2)], ["1", "2", "1"])
        self.iam.delete_user_policy(UserName="ada", PolicyName="own")
        self.assertEqual(self.add(ada, 3), "AccessDeniedException")
