"""IAM, STS, MFA and the audit trail, through the aws CLI, boto3 and ringctl."""

import base64
import glob
import json
import os
import re
import time
from typing import Any

from secured import ACCOUNT, ROOT, Keys, SecuredTest, allow, await_true, error_of, policy, table_arn, totp, trust

KEY = {"id": {"S": "a"}}


class IamTest(SecuredTest):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.create_table("pets", "id")

    def aws_ok(self, keys: Keys, *words: str) -> dict[str, Any]:
        result = self.aws(keys, *words)
        self.assertEqual(result.returncode, 0, result.stderr)
        return dict(json.loads(result.stdout or "{}"))

    def test_the_aws_cli_sets_up_a_user_with_mfa_and_a_role(self) -> None:
        root = self.root
        user = self.aws_ok(root, "iam", "create-user", "--user-name", "ada")["User"]["Arn"]
        ada = Keys.of(self.aws_ok(root, "iam", "create-access-key", "--user-name", "ada")["AccessKey"])
        self.aws_ok(
            root,
            "iam",
            "attach-user-policy",
            "--user-name",
            "ada",
            "--policy-arn",
            "arn:aws:iam::aws:policy/AmazonDynamoDBReadOnlyAccess",
        )
        self.assertEqual(self.aws_ok(ada, "dynamodb", "list-tables")["TableNames"], ["pets"])
        put = ["dynamodb", "put-item", "--table-name", "pets", "--item", json.dumps(KEY)]
        self.assertIn(f"User: {user} is not authorized to perform: dynamodb:PutItem", self.aws(ada, *put).stderr)

        with_mfa = trust(user, Condition={"Bool": {"aws:MultiFactorAuthPresent": "true"}})
        role = self.aws_ok(
            root, "iam", "create-role", "--role-name", "writer", "--assume-role-policy-document", with_mfa
        )["Role"]
        self.assertEqual(role["AssumeRolePolicyDocument"], json.loads(with_mfa))
        self.aws_ok(
            root,
            "iam",
            "put-role-policy",
            "--role-name",
            "writer",
            "--policy-name",
            "write",
            "--policy-document",
            policy(allow("dynamodb:PutItem", table_arn("pets"))),
        )
        assume = ["sts", "assume-role", "--role-arn", role["Arn"], "--role-session-name", "work"]
        self.assertIn("AccessDenied", self.aws(ada, *assume).stderr)

        path = f"{self.cluster.directory}/seed"
        serial = self.aws_ok(
            root,
            "iam",
            "create-virtual-mfa-device",
            "--virtual-mfa-device-name",
            "ada",
            "--outfile",
            path,
            "--bootstrap-method",
            "Base32StringSeed",
        )["VirtualMFADevice"]["SerialNumber"]
        with open(path, "rb") as file:
            seed = file.read()
        step = int(time.time()) // 30
        self.aws_ok(
            root,
            "iam",
            "enable-mfa-device",
            "--user-name",
            "ada",
            "--serial-number",
            serial,
            "--authentication-code1",
            totp(seed, step - 1),
            "--authentication-code2",
            totp(seed, step),
        )
        assume += ["--serial-number", serial, "--token-code", totp(seed, int(time.time()) // 30 + 1)]
        writer = Keys.of(self.aws_ok(ada, *assume)["Credentials"])
        self.assertIn("MultiFactorAuthentication failed", self.aws(ada, *assume).stderr)
        self.aws_ok(writer, *put)
        self.assertEqual(
            self.aws_ok(writer, "sts", "get-caller-identity")["Arn"], f"arn:aws:sts::{ACCOUNT}:assumed-role/writer/work"
        )
        self.iam.delete_access_key(UserName="ada", AccessKeyId=ada.key_id)
        self.assertIn("UnrecognizedClientException", self.aws(writer, *put).stderr)

    def test_five_wrong_codes_lock_a_device(self) -> None:
        sts = self.client("sts", self.create_user("bob"))
        serial, seed, step = self.enable_mfa("bob")
        for code in [totp(seed, step + 100)] * 5 + [totp(seed, step)]:
            self.assertEqual(error_of(sts.get_session_token, SerialNumber=serial, TokenCode=code), "AccessDenied")
        self.assertEqual(self.cluster.metric("coordinator-0", "ringleader_access_mfa_lockouts_total"), 1)

    def test_only_an_mfa_session_changes_the_devices_of_its_user(self) -> None:
        keys = self.create_user("mia", allow("iam:*MFADevice"))
        serial, seed, step = self.enable_mfa("mia")
        iam = self.client("iam", keys)
        second = iam.create_virtual_mfa_device(VirtualMFADeviceName="second")["VirtualMFADevice"]
        codes = [totp(second["Base32StringSeed"], each) for each in (step - 1, step)]
        enable = {"UserName": "mia", "SerialNumber": second["SerialNumber"], "AuthenticationCode1": codes[0],
                  "AuthenticationCode2": codes[1]}
        self.assertEqual(error_of(iam.enable_mfa_device, **enable), "AccessDenied")
        self.assertEqual(error_of(iam.deactivate_mfa_device, UserName="mia", SerialNumber=serial), "AccessDenied")
        session = self.client("sts", keys).get_session_token(SerialNumber=serial, TokenCode=totp(seed, step))
        self.client("iam", Keys.of(session["Credentials"])).enable_mfa_device(**enable)

    def test_the_last_use_of_a_key_is_reported(self) -> None:
        keys = self.create_user("lea", allow("*"))
        unused = self.iam.get_access_key_last_used(AccessKeyId=keys.key_id)
        self.assertEqual(unused["AccessKeyLastUsed"], {"ServiceName": "N/A", "Region": "N/A"})
        self.client("dynamodb", keys).list_tables()
        used = self.iam.get_access_key_last_used(AccessKeyId=keys.key_id)
        self.assertEqual((used["UserName"], used["AccessKeyLastUsed"]["ServiceName"]), ("lea", "dynamodb"))
        self.assertIn("LastUsedDate", used["AccessKeyLastUsed"])

    def test_the_holders_of_a_policy_are_listed_in_pages(self) -> None:
        arn = "arn:aws:iam::aws:policy/AmazonDynamoDBFullAccess_v2"
        keys = self.create_user("hol")
        self.iam.create_group(GroupName="holders")
        self.iam.attach_user_policy(UserName="hol", PolicyArn=arn)
        self.iam.attach_group_policy(GroupName="holders", PolicyArn=arn)
        self.client("dynamodb", keys).list_tables()
        pages = self.iam.get_paginator("list_entities_for_policy").paginate(PolicyArn=arn, MaxItems=1)
        self.assertEqual([(len(page["PolicyGroups"]), len(page["PolicyUsers"])) for page in pages], [(1, 0), (0, 1)])
        self.assertEqual(self.iam.list_ssh_public_keys(UserName="hol")["SSHPublicKeys"], [])

    def test_ringctl_reads_profiles(self) -> None:
        users = {name: self.create_user(name) for name in ("default", "work", "conf")}
        profiles = {name: f"aws_access_key_id = {keys.key_id}\naws_secret_access_key={keys.secret}\n"
                    for name, keys in users.items()}
        profiles["work"] = (f'aws_access_key_id =\u00a0"{users["work"].key_id}"  # pasted\n'
                            f"aws_secret_access_key = '{users['work'].secret}'\n")
        files = {"AWS_SHARED_CREDENTIALS_FILE": f"[default]\n{profiles['default']}# a note\n[work]\n{profiles['work']}",
                 "AWS_CONFIG_FILE": f"[profile conf]\n{profiles['conf']}[profile role]\nrole_arn = x\n"}
        environment = Keys("", "").environment()
        for name, text in files.items():
            environment[name] = f"{self.cluster.directory}/{name}"
            with open(environment[name], "w", encoding="utf-8") as file:
                file.write(text)
        for words, more, expected in (([], {}, "user/default"), ([], {"AWS_PROFILE": "conf"}, "user/conf"),
                                      (["--profile", "work"], self.root.environment(), "user/work"),
                                      ([], {"AWS_PROFILE": "work", **self.root.environment()}, ":root"),
                                      (["--profile", "role"], {}, "role_arn"), (["--profile", "x"], {}, "is neither")):
            result = self.cluster.ringctl(*words, "sts", "get-caller-identity", check=False,
                                          environment={**environment, **more})
            self.assertIn(expected, result.stdout + result.stderr)

    def test_a_session_cannot_gain_rights(self) -> None:
        keys = self.create_user(
            "cat",
            allow("iam:ListUsers"),
            allow("dynamodb:*", Condition={"NumericLessThan": {"aws:MultiFactorAuthAge": 600}}),
        )
        sts = self.client("sts", keys)
        serial, seed, step = self.enable_mfa("cat")
        plain = Keys.of(sts.get_session_token()["Credentials"])
        with_mfa = Keys.of(sts.get_session_token(SerialNumber=serial, TokenCode=totp(seed, step))["Credentials"])
        self.assertEqual(
            [error_of(self.client("dynamodb", each).list_tables) for each in (keys, plain, with_mfa)],
            ["AccessDeniedException"] * 2 + ["ok"],
        )
        self.assertEqual(
            [error_of(self.client("iam", each).list_users) for each in (keys, plain, with_mfa)],
            ["ok", "AccessDenied", "ok"],
        )
        self.assertEqual(error_of(self.client("sts", with_mfa).get_session_token), "AccessDenied")
        self.assertEqual(
            error_of(self.client("sts", Keys(plain.key_id, plain.secret, with_mfa.token)).get_caller_identity),
            "InvalidClientTokenId",
        )

    def test_trust_follows_the_identity_and_not_its_name(self) -> None:
        first = self.create_user("dan")
        named = self.iam.create_role(
            RoleName="named", AssumeRolePolicyDocument=trust(f"arn:aws:iam::{ACCOUNT}:user/dan")
        )["Role"]["Arn"]
        shared = self.iam.create_role(RoleName="shared", AssumeRolePolicyDocument=trust(ACCOUNT))["Role"]["Arn"]

        def outcomes(keys: Keys) -> list[str]:
            return [
                error_of(self.client("sts", keys).assume_role, RoleArn=arn, RoleSessionName="work")
                for arn in (named, shared)
            ]

        self.assertEqual(outcomes(first), ["ok", "AccessDenied"])
        self.assertEqual(error_of(self.iam.delete_user, UserName="dan"), "DeleteConflict")
        self.iam.delete_access_key(UserName="dan", AccessKeyId=first.key_id)
        self.iam.delete_user(UserName="dan")
        self.assertEqual(outcomes(self.create_user("dan", allow("sts:AssumeRole"))), ["AccessDenied", "ok"])

    def test_users_manage_only_their_own_keys(self) -> None:
        other = self.create_user("eve")
        own = self.client(
            "iam", self.create_user("fay", allow("iam:*AccessKey*", "arn:aws:iam::*:user/${aws:username}"))
        )
        self.assertEqual(own.create_access_key()["AccessKey"]["UserName"], "fay")
        self.assertEqual(error_of(own.create_access_key), "LimitExceeded")
        self.assertEqual(error_of(own.create_access_key, UserName="eve"), "AccessDenied")
        self.assertEqual(error_of(own.delete_access_key, AccessKeyId=other.key_id), "NoSuchEntity")

    def test_managed_policies_have_versions(self) -> None:
        user = self.client("dynamodb", self.create_user("gus"))
        arn = self.iam.create_policy(PolicyName="list", Path="/team/", PolicyDocument=policy(allow("dynamodb:Scan")))[
            "Policy"
        ]["Arn"]
        self.iam.attach_user_policy(UserName="gus", PolicyArn=arn)
        self.iam.create_policy_version(PolicyArn=arn, PolicyDocument=policy(allow("dynamodb:List*")))
        self.assertEqual(error_of(user.list_tables), "AccessDeniedException")
        self.iam.set_default_policy_version(PolicyArn=arn, VersionId="v2")
        self.assertEqual(error_of(user.list_tables), "ok")
        self.assertEqual(error_of(self.iam.delete_policy, PolicyArn=arn), "DeleteConflict")
        pages = self.iam.get_paginator("list_policies").paginate(PaginationConfig={"PageSize": 3})
        self.assertEqual([len(page["Policies"]) for page in pages], [3, 2])

    def test_input_that_would_be_ignored_is_refused(self) -> None:
        self.assertEqual(
            error_of(self.iam.create_user, UserName="hal", PermissionsBoundary=f"arn:aws:iam::{ACCOUNT}:policy/b"),
            "ValidationError",
        )
        self.assertEqual(error_of(self.iam.create_user, UserName="a/b"), "ValidationError")
        misspelt = policy(allow("*", Condition={"StringEquals": {"aws:ResourceTags/team": "a"}}))
        self.assertEqual(
            error_of(self.iam.create_policy, PolicyName="p", PolicyDocument=misspelt), "MalformedPolicyDocument"
        )
        self.assertEqual(error_of(self.iam.list_account_aliases), "InvalidAction")

    def test_ringctl_manages_the_same_records(self) -> None:
        self.cluster.ringctl("iam", "create-user", "--user-name", "ian")
        self.cluster.ringctl(
            "iam",
            "put-user-policy",
            "--user-name",
            "ian",
            "--policy-name",
            "p",
            "--policy-document",
            policy(allow("dynamodb:ListTables")),
        )
        keys = Keys.of(
            json.loads(self.cluster.ringctl("iam", "create-access-key", "--user-name", "ian").stdout)["AccessKey"]
        )
        self.assertEqual(
            json.loads(self.ringctl(keys, "sts", "get-caller-identity").stdout)["Arn"],
            self.iam.get_user(UserName="ian")["User"]["Arn"],
        )
        self.assertIn("pets", self.ringctl(keys, "table", "list").stdout)
        for words in (["table", "describe", "pets"], ["node", "drain", "1"], ["iam", "list-users"], ["audit"]):
            self.assertIn("permission denied: User:", self.ringctl(keys, *words).stderr)
        self.assertIn("AWS_ACCESS_KEY_ID", self.ringctl(Keys("", ""), "scan", "pets").stderr)

    def test_secrets_survive_a_new_access_key(self) -> None:
        keys = self.create_user("joe", allow("*"))
        path = f"{self.cluster.secrets}/coordinator/access.keys"
        self.cluster.ringctl("security", "add-key", path)
        await_true(
            60,
            lambda: json.loads(self.cluster.ringctl("iam", "reencrypt-secrets").stdout)["KeyNumber"] == 2,
            lambda: "the new key is not read",
            every=1,
        )
        with open(path, encoding="ascii") as file:
            newest = file.readlines()[-1]
        with open(path, "w", encoding="ascii") as file:
            file.write(newest)
        self.cluster.kill("coordinator-0")
        self.cluster.start("coordinator-0")
        self.cluster.await_health(60)
        await_true(
            60,
            lambda: self.ringctl(keys, "--route", "direct", "scan", "pets").returncode == 0,
            lambda: "the key does not work",
        )

    def test_the_audit_trail_names_callers_and_holds_no_secret(self) -> None:
        keys = self.create_user("kim", allow("dynamodb:PutItem"))
        serial, seed, step = self.enable_mfa("kim")
        session = Keys.of(
            self.client("sts", keys).get_session_token(SerialNumber=serial, TokenCode=totp(seed, step))["Credentials"]
        )
        self.cluster.ringctl("audit", "start", "pets")
        self.await_node()
        self.client("dynamodb", session).put_item(
            TableName="pets", Item={"id": {"S": 'line\n"end'}, "name": {"S": "planted-value"}}
        )
        self.ringctl(keys, "--route", "direct", "get", "pets", '{"id": "a"}')
        self.ringctl(Keys(keys.secret, keys.key_id), "status")
        self.cluster.ringctl("audit", "stop", "pets")

        await_true(
            30,
            lambda: len(self.audit("--user", "kim", "--table", "pets")) == 2,
            lambda: str(self.audit("--user", "kim")),
        )
        put, get = self.audit("--user", "kim", "--table", "pets", "--since", "1h")
        self.assertEqual(
            (put["eventName"], put["eventCategory"], put["sourceIPAddress"]), ("PutItem", "Data", "127.0.0.1")
        )
        self.assertEqual(put["requestParameters"], {"tableName": "pets", "key": {"id": {"S": 'line\n"end'}}})
        self.assertEqual(put["userIdentity"]["sessionContext"]["attributes"]["mfaAuthenticated"], "true")
        self.assertEqual((get["errorCode"], get["additionalEventData"]["process"].split()[0]), ("AccessDenied", "node"))
        self.assertEqual(
            self.audit("--event", "CreateAccessKey", "--user", "root", "--limit", "1")[0]["responseElements"],
            {"accessKeyId": keys.key_id},
        )
        self.assertEqual(self.audit("--event", "CreateTable")[0]["requestParameters"], {"tableName": "pets"})
        self.assertRegex(
            self.cluster.ringctl("audit", "--errors", "--user", "kim").stdout,
            r"user/kim +127.0.0.1 +GetItem +table/pets +AccessDenied",
        )

        secrets = [
            keys.secret.encode(),
            session.secret.encode(),
            session.token.encode(),
            self.root.secret.encode(),
            seed,
            base64.b32decode(seed),
        ]
        for path in filter(
            os.path.isfile,
            glob.glob(f"{self.cluster.directory}/[cn]o*/**", recursive=True)
            + glob.glob(f"{self.cluster.directory}/*.log"),
        ):
            with open(path, "rb") as file:
                content = file.read()
            planted = [b"planted-value"] if path.endswith(".jsonl") else []
            self.assertEqual([secret for secret in secrets + planted if secret in content], [], path)

    def test_the_security_alerts_name_series_that_exist(self) -> None:
        with open(f"{ROOT}/deploy/prometheus/alerts.yml", encoding="utf-8") as file:
            names = set(re.findall(r"ringleader_\w+", file.read().split("- name: ringleader-security")[1]))
        self.assertGreater(len(names), 5)
        self.assertEqual(
            names - set(re.findall(r"ringleader_\w+", self.cluster.page("coordinator-0", "/metrics")[1])), set()
        )


class FailoverTest(SecuredTest):
    coordinators = 3
    options = ["--access-stale-max-s", "8"]

    def test_a_code_stays_used_and_old_records_admit_only_root(self) -> None:
        self.create_table("pets", "id")
        keys = self.create_user("ada", allow("*"))
        serial, seed, step = self.enable_mfa("ada")
        code = {"SerialNumber": serial, "TokenCode": totp(seed, step)}
        leader = int(self.cluster.metadata_leader()[-1])
        other, last = (number for number in range(3) if number != leader)
        sts = self.client("sts", keys, other)
        await_true(60, lambda: error_of(sts.get_caller_identity) == "ok", lambda: "the key is unknown")
        self.assertEqual(error_of(sts.get_session_token, **code), "ok")
        self.cluster.kill(f"coordinator-{leader}")
        await_true(60, lambda: error_of(sts.get_caller_identity) == "ok", lambda: "no new leader")
        self.assertEqual(error_of(sts.get_session_token, **code), "AccessDenied")

        self.cluster.kill(f"coordinator-{last}")
        user = self.client("dynamodb", keys, other)
        await_true(
            60,
            lambda: error_of(user.get_item, TableName="pets", Key=KEY) == "ServiceUnavailable",
            lambda: "the user is still served",
        )
        self.assertEqual(error_of(self.client("dynamodb", self.root, other).get_item, TableName="pets", Key=KEY), "ok")
        self.cluster.start(f"coordinator-{last}")
        await_true(
            60,
            lambda: self.ringctl(keys, "--route", "direct", "scan", "pets").returncode == 0,
            lambda: "the user is not served again",
        )
