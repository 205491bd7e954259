"""A trigger needs its owner's rights to read the stream and to call the target, for as long as it runs."""

from secured import SecuredTest, allow, await_true, deny, free_port, policy, run_tests, table_arn

URL = f"http://127.0.0.1:{free_port()}/hook"
CREATE = ["trigger", "create", "copy", "--table", "secret", "--url", URL]


class TriggersTest(SecuredTest):
    coordinator_options = ["--trigger-targets", URL]

    def test_a_trigger_runs_only_with_the_rights_of_its_owner(self) -> None:
        self.create_table("secret", "id", StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
        withheld = [deny("dynamodb:GetRecords"), deny("dynamodb:Scan", table_arn("secret")),
                    deny("lambda:InvokeFunction", f"arn:aws:lambda:*:*:url:{URL}")]
        for number, statement in enumerate(withheld):
            refused = self.ringctl(self.create_user(f"user{number}", allow("*"), statement), *CREATE)
            self.assertIn(statement["Action"], refused.stderr)
        created = self.ringctl(self.create_user("owner", allow("*")), *CREATE)
        self.assertIn("running", created.stdout, created.stderr)
        self.iam.put_user_policy(UserName="owner", PolicyName="own", PolicyDocument=policy(allow("lambda:*")))
        await_true(60, lambda: "denied" in self.ringctl(self.root, "trigger", "list").stdout, lambda: "it still runs")
        self.assertIn("running", self.ringctl(self.root, "trigger", "resume", "copy").stdout)


if __name__ == "__main__":
    run_tests()
