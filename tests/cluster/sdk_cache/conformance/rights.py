"""Protects the rule that a cached client of a secured cluster has exactly the rights of a plain one."""

import os
import uuid
from pathlib import Path
from typing import TYPE_CHECKING, Any

import secured
import web_identity_test
from applications import WAIT_S, Application, Read, create_table, manual_agent, put, reads_of
from secured import Keys, Statement, allow, await_true, deny, policy

if TYPE_CHECKING:
    from secured import SecuredTest as Mixin
else:
    Mixin = object

DENIED = "AccessDeniedException"
READ = allow(["dynamodb:GetItem", "dynamodb:BatchGetItem", "dynamodb:Query", "ringleader:Lease"])


class Rights(Mixin):
    driver: str
    server: str  # of the issuer of web identity tokens
    prepare: Any = vars(web_identity_test.WebIdentityTest)["prepare"]

    def setUp(self) -> None:
        self.user = uuid.uuid4().hex
        self.table = create_table(self.dynamodb)
        put(self.dynamodb, self.table, 1)
        self.get, self.batch, self.query = reads_of(self.table)

    def start(self, keys: Keys, environment: Any = (), **options: Any) -> Application:
        variables = {**self.cluster.client_environment(), **keys.environment(), **dict(environment)}
        variables["NODE_EXTRA_CA_CERTS"] = variables["AWS_CA_BUNDLE"]
        return self.enterContext(Application(self.driver, self.endpoints[0], variables,
                                             coordinators=self.cluster.coordinators, **options))

    def await_error(self, application: Application, read: Read, error: str) -> None:
        await_true(WAIT_S, lambda: application.read(read) == error, lambda: application.read(read), every=0.05)

    def create_role(self, *statements: Statement) -> None:
        """Sets `role`, and `source`, the keys of a user who may assume it."""
        trust = secured.trust(f"arn:aws:iam::{secured.ACCOUNT}:root")
        self.role = self.iam.create_role(RoleName=self.user, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        self.iam.put_role_policy(RoleName=self.user, PolicyName="own", PolicyDocument=policy(*statements))
        self.source = self.create_user(self.user, allow("sts:AssumeRole"))

    def assume(self, name: str, source: Keys | None = None, **more: Any) -> Keys:
        sts = self.client("sts", source or self.source)
        return Keys.of(sts.assume_role(RoleArn=self.role, RoleSessionName=name, **more)["Credentials"])

    def test_a_revocation_ends_hits_that_come_through_a_relay(self) -> None:
        keys = self.create_user(self.user, READ)
        application = self.start(keys, {"RING_ROUTE": "coordinators"})
        self.assertEqual([application.await_hit(read) for read in reads_of(self.table)], [1, 1, 1])
        self.iam.put_user_policy(UserName=self.user, PolicyName="less", PolicyDocument=policy(deny("dynamodb:Query")))
        self.await_error(application, self.query, DENIED)
        application.await_hit(self.get)
        self.iam.delete_access_key(UserName=self.user, AccessKeyId=keys.key_id)
        for read in reads_of(self.table):
            self.await_error(application, read, "UnrecognizedClientException")

    def test_a_cached_item_does_not_open_a_call_that_the_policy_denies(self) -> None:
        capacity = deny("dynamodb:*", Condition={"StringEquals": {"dynamodb:ReturnConsumedCapacity": "TOTAL"}})
        application = self.start(self.create_user(self.user, READ, deny("dynamodb:BatchGetItem"), capacity))
        application.await_hit(self.get)
        application.await_hit(reads_of(self.table, "absent")[0])
        for read in [self.batch, ("GetItem", {**self.get[1], "ReturnConsumedCapacity": "TOTAL"})] * 3:
            self.assertEqual(application.read(read), DENIED)

    def test_a_call_that_the_agent_may_not_make_still_succeeds(self) -> None:
        application = self.start(self.create_user(self.user, READ, deny("dynamodb:GetItem")))
        application.await_hit(self.query)
        self.assertEqual([application.read(read) for read in (self.batch, self.batch, self.get)], [1, 1, DENIED])

    def test_allowed_batches_of_some_attributes_leave_at_most_one_denial(self) -> None:
        only = {"ForAllValues:StringEquals": {"dynamodb:Attributes": ["id", "n"]},
                "StringEquals": {"dynamodb:Select": "SPECIFIC_ATTRIBUTES"}}
        keys = self.create_user(self.user, allow(["dynamodb:GetItem", "dynamodb:BatchGetItem"], Condition=only),
                                allow("ringleader:Lease"))
        wanted = self.batch[1]["RequestItems"][self.table]
        wanted["ProjectionExpression"] = "id, n"
        wanted["Keys"] += [{"id": {"S": str(number)}} for number in range(30)]
        application = self.start(keys)
        await_true(WAIT_S, lambda: application.read(self.batch) == 1
                   and "not_allowed" in application.statistics["reasons"], lambda: application.statistics, every=0.05)
        self.assertEqual([application.read(self.batch) for _ in range(40)], [1] * 40)
        # This real denial shows that the trail has caught up.
        self.assertEqual(self.call(keys, "Scan", TableName=self.table)["outcome"], DENIED)

        def denied() -> list[str]:
            return [event["eventName"] for event in self.audit("--errors", "--user", self.user)]

        await_true(WAIT_S, lambda: {"Scan"} < set(denied()), denied)
        self.assertEqual(len(denied()), 2, denied())

    def test_each_session_of_a_role_has_its_own_rights(self) -> None:
        self.create_role(READ)
        wide, narrow = (self.assume("same", Policy=limit)
                        for limit in (policy(READ), policy(READ, deny("dynamodb:GetItem"))))
        application = self.start(wide)
        application.await_hit(self.get)
        application.ask("rotate", narrow.key_id, narrow.secret, narrow.token)
        self.assertEqual(application.read(self.get), DENIED)
        self.assertEqual((application.await_hit(self.query), application.read(self.get)), (1, DENIED))

    def test_identities_that_alternate_on_one_client_all_have_hits(self) -> None:
        def are_hits() -> bool:
            before = application.statistics["hits"]
            for keys in identities * 2:
                application.ask("rotate", keys.key_id, keys.secret, keys.token or "")
                self.assertEqual(application.read(self.get), 1)
            return bool(application.statistics["hits"] == before + 4)

        self.create_role(READ)
        identities = [self.assume("role"), self.root]
        application = self.start(self.root)
        await_true(WAIT_S, are_hits, lambda: application.statistics, every=0.05)

    def test_short_sessions_that_the_sdk_fetches_from_sts_keep_one_agent(self) -> None:
        self.check_short_sessions()

    def test_short_sessions_that_a_policy_tells_apart_have_hits_too(self) -> None:
        self.check_short_sessions(deny("*", Condition={"StringLike": {"aws:userid": "*:revoked"}}),
                                  deny("*", Condition={"DateLessThan": {"aws:TokenIssueTime": "2020-01-01T00:00:00Z"}}))

    def check_short_sessions(self, *statements: Statement) -> None:
        self.create_role(READ, allow("dynamodb:PutItem"), *statements)
        profiles = Path(self.cluster.directory, self.user)
        profiles.write_text(f"[profile role]\nrole_arn={self.role}\nsource_profile=user\nduration_seconds=900\n"
                            f"[profile user]\naws_access_key_id={self.source.key_id}\n"
                            f"aws_secret_access_key={self.source.secret}\n")
        application = self.start(Keys("", ""), {"AWS_CONFIG_FILE": str(profiles), "AWS_PROFILE": "role"})
        agents = set()
        # boto3 renews such a session for each request that it signs.
        for _ in range(5):
            self.assertEqual(application.await_hit(self.get), 1)
            agents.add(application.agent_pid())
            application.ask("call", "PutItem", {"TableName": self.table, "Item": {"id": {"S": "other"}}})
        self.assertEqual(len(agents), 1)

    def test_pods_with_a_web_identity_token_share_one_agent(self) -> None:
        issuer = f"{self.server}/listed/{self.user}"
        role, provider = web_identity_test.WebIdentityTest.create_role(self, issuer)  # type: ignore[arg-type]
        self.iam.put_role_policy(RoleName=self.user, PolicyName="own", PolicyDocument=policy(READ))
        token = Path(self.cluster.directory, self.user)
        token.write_text(web_identity_test.token_of(issuer))
        pods = [self.start(Keys("", ""), {"AWS_ROLE_ARN": role, "AWS_WEB_IDENTITY_TOKEN_FILE": str(token)})
                for _ in "12"]
        self.assertEqual([pod.await_hit(self.get) for pod in pods], [1, 1])
        self.assertEqual(len({pod.agent_pid() for pod in pods}), 1)
        self.iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=provider)
        for pod in pods:
            self.await_error(pod, self.get, "UnrecognizedClientException")

    def test_the_sessions_of_a_role_share_one_agent_and_its_cache(self) -> None:
        self.create_role(READ)
        first, second = self.start(self.assume("first")), self.start(self.assume("second"))
        first.await_hit(self.get)
        second.await_hit(self.get)
        self.assertEqual(first.agent_pid(), second.agent_pid())
        first.await_hit(self.query)
        keys = self.assume("third")
        first.ask("rotate", keys.key_id, keys.secret, keys.token)
        self.assertEqual(first.await_hit(self.get), 1)
        self.assertEqual(first.statistics["reasons"]["credentials_changed"], 1)
        # Only the first session has read the query.
        self.assertEqual((first.agent_metric("items"), second.agent_metric("items")), (2, 2))

    def test_revoking_one_session_ends_only_its_hits(self) -> None:
        self.create_role(READ)
        # The agent holds the leases with the credentials of the first.
        kept, revoked = self.start(self.assume("kept")), self.start(self.assume("revoked"))
        self.assertEqual([application.await_hit(self.get) for application in (kept, revoked)], [1, 1])
        condition = {"StringLike": {"aws:userid": "*:revoked"}}
        self.iam.put_role_policy(RoleName=self.user, PolicyName="less",
                                 PolicyDocument=policy(deny("*", Condition=condition)))
        self.await_error(revoked, self.get, DENIED)
        await_true(WAIT_S, lambda: [kept.read(self.get), revoked.read(self.get)] == [1, DENIED]
                   and "not_allowed" in revoked.statistics["reasons"], lambda: revoked.statistics, every=0.05)
        for _ in range(5):
            self.assertEqual((kept.await_hit(self.get), revoked.read(self.get)), (1, DENIED))

    def test_a_table_that_denies_one_session_is_obeyed(self) -> None:
        self.create_role(READ)
        session = f"arn:aws:sts::{secured.ACCOUNT}:assumed-role/{self.user}/denied"
        arn = self.dynamodb.describe_table(TableName=self.table)["Table"]["TableArn"]
        rule = policy(deny("dynamodb:GetItem", arn, Principal={"AWS": session}))
        self.assertEqual(self.call(self.root, "PutResourcePolicy", ResourceArn=arn, Policy=rule)["outcome"], "ok")
        self.addCleanup(self.dynamodb.delete_table, TableName=self.table)
        allowed, denied = self.start(self.assume("allowed")), self.start(self.assume("denied"))
        self.await_error(denied, self.get, DENIED)
        denied.await_hit(self.query)
        self.assertEqual((allowed.await_hit(self.get), denied.read(self.get)), (1, DENIED))

    def test_deleting_the_source_of_a_session_ends_only_its_hits(self) -> None:
        self.create_role(READ)
        other = Keys.of(self.iam.create_access_key(UserName=self.user)["AccessKey"])
        kept, revoked = self.start(self.assume("same")), self.start(self.assume("same", other))
        self.assertEqual([application.await_hit(self.get) for application in (kept, revoked) * 2], [1] * 4)
        self.iam.delete_access_key(UserName=self.user, AccessKeyId=other.key_id)
        self.await_error(revoked, self.get, "UnrecognizedClientException")
        self.assertEqual((kept.await_hit(self.get), revoked.read(self.get)), (1, "UnrecognizedClientException"))

    def test_a_wrong_secret_gets_nothing_from_the_cache(self) -> None:
        keys = self.create_user(self.user, READ)
        application = self.start(keys)
        application.await_hit(self.get)
        application.ask("rotate", keys.key_id, "wrong", "")
        self.assertEqual([application.read(self.get) for _ in range(3)], ["InvalidSignatureException"] * 3)

    def test_an_agent_that_runs_by_hand_gives_each_caller_its_own_rights(self) -> None:
        keys = self.create_user(self.user, READ, deny("dynamodb:GetItem"))
        with manual_agent(self.cluster.coordinators, **self.cluster.client_environment()) as name:
            application = self.start(self.root, agent=name)
            self.assertEqual(application.await_hit(self.get), 1)
            application.ask("rotate", keys.key_id, keys.secret, "")
            self.assertEqual((application.read(self.get), application.await_hit(self.query)), (DENIED, 1))
            self.assertEqual(application.read(self.get), DENIED)

    def test_batches_of_new_keys_do_not_ask_the_endpoint_too(self) -> None:
        application = self.start(self.create_user(self.user, READ))
        application.await_hit(self.batch)

        def is_answered_by_the_agent() -> bool:
            before = application.statistics["misses"]
            self.assertEqual(application.read(reads_of(self.table, os.urandom(4).hex())[1]), 0)
            return bool(application.statistics["misses"] > before)

        await_true(WAIT_S, is_answered_by_the_agent, lambda: application.statistics, every=0.05)

    def test_a_batch_that_policies_can_tell_from_a_get_has_hits_after_a_verdict(self) -> None:
        rights = [allow(action) for action in READ["Action"]]
        application = self.start(self.create_user(self.user, *rights))
        self.assertEqual(application.await_hit(self.batch), 1)
        self.iam.put_user_policy(UserName=self.user, PolicyName="own", PolicyDocument=policy(rights[0], rights[3]))
        self.await_error(application, self.batch, DENIED)

    def test_a_missing_right_to_lease_gives_one_warning(self) -> None:
        application = self.start(self.create_user(self.user, allow("dynamodb:GetItem")))
        await_true(WAIT_S, lambda: application.read(self.get) == 1
                   and application.statistics["reasons"].get("not_allowed", 0) > 50, lambda: application.statistics, 0)
        self.assertEqual(application.error_output().count("allow ringleader:Lease"), 1)

    def test_missing_certificates_are_named(self) -> None:
        self.start(self.root, {"RING_CERTIFICATES": ""}).await_failure(self.get, 1, "RING_CERTIFICATES")
