"""`ringctl export` needs the right to scan the table, and a snapshot shows nothing beyond that."""

from secured import SecuredTest, allow, deny, protoc, table_arn

OK, INVALID_ARGUMENT = 0, 3


class ExportRightsTest(SecuredTest):
    def test_an_export_is_judged_as_a_scan_of_the_whole_table(self) -> None:
        for table in ("pets", "other"):
            self.create_table(table, "id")
        self.dynamodb.put_item(TableName="pets", Item={"id": {"S": "rex"}})
        scan = allow("dynamodb:Scan", table_arn("pets"))
        one_key = {"dynamodb:LeadingKeys": "rex"}
        for name, statements, is_allowed in (
                ("scanner", [scan], True),
                ("whole", [{**scan, "Condition": {"StringEquals": {"dynamodb:Select": "ALL_ATTRIBUTES"}}}], True),
                ("elsewhere", [allow("*", table_arn("other"))], False),
                ("tenant", [{**scan, "Condition": {"ForAllValues:StringEquals": one_key}}], False),
                ("denied", [scan, deny("*", Condition={"ForAnyValue:StringEquals": one_key})], False)):
            with self.subTest(name):
                result = self.ringctl(self.create_user(name, *statements), "export", "pets")
                self.assertEqual(result.stdout, '{"id":"rex"}\n' if is_allowed else "")
                self.assertRegex(result.stderr, "^1 items exported" if is_allowed else "permission denied")

    def call_snapshot(self, method: str, request: str) -> tuple[int, str]:
        status, answer = self.grpc("coordinator", f"coordinator.v1.Cluster/{method}",
                                   protoc("encode", "coordinator.v1.BackupRequest", request.encode()),
                                   self.secret_metadata(self.root))
        return status, protoc("decode", "coordinator.v1.BackupResponse", answer).decode()

    def test_a_snapshot_is_read_only_under_the_name_of_its_table(self) -> None:
        self.create_table("secret", "id")
        self.assertIn("cursor", self.call_snapshot("BeginSnapshot", 'table: "secret" request_id: 7')[1])
        status, page = self.call_snapshot("ReadSnapshot", 'table: "secret" request_id: 7')
        self.assertEqual(status, OK)
        self.assertNotIn("error:", page)
        self.assertIn("has ended", self.call_snapshot("ReadSnapshot", 'table: "public" request_id: 7')[1])
        self.assertEqual(self.call_snapshot("BeginSnapshot", 'table: "ringleader:redis"')[0], INVALID_ARGUMENT)
