"""Protects the tags and the resource policies of tables from native clients that may not read them."""

from secured import Keys, SecuredTest, allow, deny, policy, protoc, table_arn

TAG, POLICY = b"private-tag", b"PrivateStatement"


class VisibilityTest(SecuredTest):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.create_table("guarded", "id", Tags=[{"Key": "owner", "Value": TAG.decode()}])

    def setUp(self) -> None:
        statement = deny("dynamodb:Scan", Principal="*", Sid=POLICY.decode())
        self.call(self.root, "PutResourcePolicy", ResourceArn=table_arn("guarded"), Policy=policy(statement))

    def shown(self, keys: Keys, method: str, message: bytes = b"") -> set[bytes]:
        _, answer = self.grpc("coordinator", f"coordinator.v1.Cluster/{method}", message, self.secret_metadata(keys))
        self.assertIn(b"guarded", answer)
        return {secret for secret in (TAG, POLICY) if secret in answer}

    def test_the_map_has_neither(self) -> None:
        self.assertEqual(self.shown(self.create_user("nobody"), "Watch"), set())

    def test_a_description_has_each_only_with_its_own_permission(self) -> None:
        request = protoc("encode", "coordinator.v1.TableRequest", b'name: "guarded"')
        self.assertEqual(self.shown(self.root, "DescribeTable", request), {TAG, POLICY})
        for action, expected in (("GetItem", set()), ("ListTagsOfResource", {TAG}), ("GetResourcePolicy", {POLICY})):
            keys = self.create_user(action, allow(["dynamodb:DescribeTable", f"dynamodb:{action}"]))
            self.assertEqual(self.shown(keys, "DescribeTable", request), expected, action)
