"""Protects the chain of AWS credentials and regions. Every service is a stand-in on loopback."""

import json
import os
import subprocess
import tempfile
import unittest
import urllib.parse
from pathlib import Path
from unittest import mock

import boto3
from endpoint import BIN
from stand_in import Reply, Request, serve

KEYS = "aws_access_key_id = base\naws_secret_access_key = base-secret\n"
ROLE = "role_arn = arn:aws:iam::999988887777:role/"
VARIABLES = {"AWS_ACCESS_KEY_ID": "plain", "AWS_SECRET_ACCESS_KEY": "plain-secret"}


def keys_of(name: str) -> dict[str, str]:
    return {"AccessKeyId": name, "SecretAccessKey": f"{name}-secret", "Expiration": "2100-01-01T00:00:00Z"}


class CredentialsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.token = self.folder / "token"
        self.token.write_text("pod\n")
        self.paths: list[str] = []
        self.url = self.enterContext(serve(self.answer))

    def answer(self, request: Request) -> Reply:
        """The name of each key shows how it was obtained. DynamoDB's error tells who has signed its call."""
        self.paths.append(request.path)
        if request.path == "/container":
            return Reply({**keys_of("container-" + request.headers["authorization"]), "Token": "session"})
        if (request.method, request.path) == ("PUT", "/latest/api/token"):
            return Reply("imds")
        if request.headers.get("x-aws-ec2-metadata-token") == "imds":
            return Reply({**keys_of("instance"), "Token": "session"} if request.path.endswith("/web") else "web")
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        caller = form.get("WebIdentityToken") or request.scope()[0]
        if "denied" in str(form) or "WebIdentityToken" not in form and not request.is_signed_with(f"{caller}-secret"):
            return Reply("<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>", 403)
        if action := form.get("Action"):
            name = f"{caller}-{form['RoleArn'].split('/')[1]}{form.get('ExternalId', '')}"
            issued = {**keys_of(name), "SessionToken": "session"}
            xml = "".join(f"<{tag}>{text}</{tag}>" for tag, text in issued.items())
            for tag in ("Credentials", f"{action}Result", f"{action}Response"):
                xml = f"<{tag}>{xml}</{tag}>"
            return Reply(xml)
        return Reply(f"by {caller} in {request.scope()[1]} with {request.headers.get('x-amz-security-token')}", 400)

    def outcome(self, config: str = "", *words: str, **variables: str) -> str:
        (self.folder / ".aws").mkdir(exist_ok=True)
        (self.folder / ".aws/config").write_text(config)
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "AWS_ENDPOINT_URL_STS": self.url,
                       "SOURCE_AWS_ENDPOINT_URL_STS": self.url, "AWS_EC2_METADATA_SERVICE_ENDPOINT": self.url}
        return subprocess.run([f"{BIN}/ringctl", "copy", "orders", "--from", self.url, *words], timeout=120,
                              env=environment | variables, capture_output=True, text=True).stderr

    def test_the_region_comes_from_the_variables_or_the_profile(self) -> None:
        config = f"[default]\n{KEYS}region = eu-west-1\n[profile other]\n{KEYS}region = sa-east-1\n"
        own = {f"SOURCE_{name}": value for name, value in VARIABLES.items()}
        for variables, expected in (({}, "base in eu-west-1"), ({"AWS_REGION": "us-west-2"}, "base in us-west-2"),
                                    ({"SOURCE_AWS_REGION": "us-west-1", "AWS_REGION": "x"}, "base in us-west-1"),
                                    ({**own, "AWS_REGION": "us-west-2"}, "plain in us-west-2"),
                                    ({**VARIABLES, "SOURCE_AWS_PROFILE": "other", "AWS_REGION": "x"}, "base in sa-")):
            self.assertIn(f"by {expected}", self.outcome(config, **variables))

    def test_a_profile_with_a_role_acts_as_that_role(self) -> None:
        for config, expected in (
                (f"{KEYS}{ROLE}one\nsource_profile = default\nexternal_id = 7", "base-one7"),
                (f"{ROLE}two\nsource_profile = b\n[profile b]\n{ROLE}one\nsource_profile = c\n[profile c]\n{KEYS}",
                 "base-one-two"),
                (f"{ROLE}one\nweb_identity_token_file = {self.token}", "pod-one")):
            self.assertIn(f"by {expected} in us-east-1 with session", self.outcome(f"[default]\n{config}"))
        self.assertIn("by plain-one", self.outcome(f"[profile p]\n{ROLE}one\ncredential_source = Environment",
                                                   AWS_PROFILE="p", **VARIABLES))

    def test_a_profile_has_the_keys_and_the_region_that_boto3_finds(self) -> None:
        other = KEYS.replace("base", "other")
        for config, variables in (
                (f"[default]\n{KEYS}[profile default]\n{other}", {}),
                (f"[profile default]\n{KEYS}[default]\n{other}", {"AWS_CONFIG_FILE": "~/.aws/config"}),
                (f"[default]\ns3 =\n  region = sa-east-1\n\n  aws_access_key_id = x\nregion: eu-west-1\n{KEYS}", {}),
                (f'[profile  "my work"]\n{KEYS}', {"AWS_PROFILE": "my work"}),
                (f"[profile a]\n{KEYS}[profile 'b']\n{other}", {"AWS_PROFILE": "a", "AWS_DEFAULT_PROFILE": "b"})):
            outcome = self.outcome(config, **variables)
            with mock.patch.dict(os.environ, variables, clear=True, HOME=str(self.folder),
                                 AWS_EC2_METADATA_DISABLED="true"):
                session = boto3.Session()
                key, region = session.get_credentials().access_key, session.region_name or "us-east-1"
            self.assertIn(f"by {key} in {region}", outcome, config)
        (self.folder / ".aws/credentials").write_text(f"[default]\n{KEYS}")
        self.assertIn("by base-one", self.outcome(f"[profile default]\n{ROLE}one\nsource_profile = default"))

    def test_a_credential_process_can_ask_on_the_terminal(self) -> None:
        (self.folder / "ask").write_text(f"read code < /dev/tty\ncat <<END\n{json.dumps(keys_of('$code'))}\nEND\n")
        (self.folder / "config").write_text(f"[default]\ncredential_process = sh {self.folder}/ask")
        keyboard, terminal = (self.enterContext(open(end, "r+b", buffering=0)) for end in os.openpty())
        keyboard.write(b"123456\n")
        copy = subprocess.run(["setsid", "--ctty", "--wait", f"{BIN}/ringctl", "copy", "orders", "--from", self.url],
                              env={"PATH": os.environ["PATH"], "AWS_CONFIG_FILE": f"{self.folder}/config"},
                              stdin=terminal, capture_output=True, text=True, timeout=120)
        self.assertIn("by 123456", copy.stderr)

    def test_a_pod_and_a_task_use_their_roles(self) -> None:
        self.assertIn("by pod-one", self.outcome(AWS_ROLE_ARN="role/one", AWS_WEB_IDENTITY_TOKEN_FILE=str(self.token)))
        self.assertIn("by container-pod in us-east-1 with session",
                      self.outcome(AWS_CONTAINER_CREDENTIALS_FULL_URI=f"{self.url}/container",
                                   AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=str(self.token)))

    def test_the_instance_is_asked_only_with_the_option(self) -> None:
        for config in ("", f"[default]\n{ROLE}one\ncredential_source = Ec2InstanceMetadata"):
            self.assertIn("--aws-instance-role", self.outcome(config))
        self.assertIn("forbids", self.outcome("", "--aws-instance-role", AWS_EC2_METADATA_DISABLED="true"))
        self.assertEqual(self.paths, [])
        self.assertIn("by instance in us-east-1 with session", self.outcome("", "--aws-instance-role"))

    def test_an_unusable_profile_names_its_cause_and_selects_no_other_identity(self) -> None:
        advice = "credential_process = aws configure export-credentials --profile default --format process"
        for config, expected in (("sso_session = work", advice), (f"{KEYS}{ROLE}one", "needs source_profile"),
                                 (f"{ROLE}one\nsource_profile = b\n[profile b]\nsso_session = work", advice),
                                 (f"{ROLE}one\nsource_profile = default", "form a loop"),
                                 (f"{ROLE}one\nsource_profile = absent", "'absent' is neither in"),
                                 (f"{KEYS}{ROLE}denied\nsource_profile = default", "refused AssumeRole: AccessDenied")):
            self.assertIn(expected, self.outcome(f"[default]\n{config}",
                                                 AWS_CONTAINER_CREDENTIALS_FULL_URI=f"{self.url}/container"))
        self.assertNotIn("/container", self.paths)
