"""Workloads assume roles with tokens of an OpenID Connect issuer on loopback."""

import base64
import contextlib
import hmac
import http.server
import json
import os
import ssl
import subprocess
import threading
import time
import unittest.mock
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import botocore.session
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils
from secured import Cluster, Keys, SecuredTest, allow, await_true, error_of, policy, table_arn

RSA_KEY = rsa.generate_private_key(65537, 2048)
WEAK_KEY = rsa.generate_private_key(65537, 1024)
EC_KEY = ec.generate_private_key(ec.SECP256R1())
FILE_ISSUER = "https://kubernetes.default.svc.cluster.local"
SHORT_ISSUER = "https://keycloak:8443/realms/short"
SUBJECT = "system:serviceaccount:shop:web"
INVALID = "InvalidIdentityToken"


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def key_set() -> dict[str, Any]:
    point = EC_KEY.public_key().public_numbers()
    keys = [{"kty": "EC", "kid": "ec", "crv": "P-256", "x": encode(point.x.to_bytes(32, "big")),
             "y": encode(point.y.to_bytes(32, "big"))}]
    for name, key in (("rsa", RSA_KEY), ("weak", WEAK_KEY)):
        modulus = key.public_key().public_numbers().n.to_bytes(key.key_size // 8, "big")
        keys.append({"kty": "RSA", "kid": name, "use": "sig", "n": encode(modulus), "e": "AQAB"})
    return {"keys": keys}


def signature_of(data: bytes, key: Any) -> bytes:
    if isinstance(key, bytes):
        return hmac.digest(key, data, "sha256") if key else b""
    if isinstance(key, rsa.RSAPrivateKey):
        return key.sign(data, padding.PKCS1v15(), hashes.SHA256())
    parts = utils.decode_dss_signature(key.sign(data, ec.ECDSA(hashes.SHA256())))
    return b"".join(part.to_bytes(32, "big") for part in parts)


def token_of(issuer: str, key: Any = RSA_KEY, header: dict[str, Any] | None = None, **claims: Any) -> str:
    payload = {"iss": issuer, "sub": SUBJECT, "aud": ["other", "ringleader"], "exp": time.time() + 3600, **claims}
    parts = [{"alg": "RS256", "kid": "rsa", **(header or {})}, {k: v for k, v in payload.items() if v is not None}]
    signed = ".".join(encode(json.dumps(part).encode()) for part in parts)
    return f"{signed}.{encode(signature_of(signed.encode(), key))}"


class IssuerHandler(http.server.BaseHTTPRequestHandler):
    """Serves one issuer for each path. The last part of the path selects a way to misbehave."""

    requests: list[str] = []
    released = threading.Event()

    def log_message(self, *_: Any) -> None:
        pass

    def do_GET(self) -> None:
        self.requests.append(self.path)
        root = f"https://{self.headers['Host']}"
        issuer = self.path.removesuffix("/.well-known/openid-configuration")
        keys = {"/listed/outside": "/unlisted/keys", "/listed/dots": "/listed/../unlisted/keys",
                "/listed/moved": "/listed/redirect", "/listed/slow": "/listed/keys?p=slow"}.get(issuer, "/listed/keys")
        if self.path == "/listed/keys?p=slow":
            self.released.wait()
        if self.path == "/guarded" and self.headers["Authorization"] != "Bearer pod":
            return self.send_error(403)
        body = key_set() if issuer == self.path else {"issuer": root + issuer, "jwks_uri": root + keys}
        self.send_response(302 if self.path == "/listed/redirect" else 200)
        self.send_header("Location", "/unlisted/keys")
        self.send_header("Content-Length", str(len(json.dumps(body))))
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


@contextlib.contextmanager
def issuer_server(identity: str) -> Iterator[str]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), IssuerHandler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"https://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class WebIdentityTest(SecuredTest):
    server: str
    untrusted: str

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        cls.server = cls.enterClassContext(issuer_server(f"{cluster.secrets}/coordinator/identity.pem"))
        cluster.ringctl("security", "init", f"{cluster.directory}/other")
        cls.untrusted = cls.enterClassContext(issuer_server(f"{cluster.directory}/other/coordinator/identity.pem"))
        path = Path(cluster.directory, "keys.json")
        path.write_text(json.dumps(key_set()))
        Path(cluster.directory, "bearer").write_text("pod\n")
        cluster.commands["coordinator-0"] += ["--oidc-url-prefixes", f"{cls.server}/listed,{cls.untrusted}",
                                              "--oidc-ca-file", f"{cluster.secrets}/client/ca.pem",
                                              "--oidc-key-urls", f"{SHORT_ISSUER}={cls.server}/guarded",
                                              "--oidc-token-files", f"{SHORT_ISSUER}={cluster.directory}/bearer",
                                              "--oidc-key-files", f"{FILE_ISSUER}={path}"]

    def create_role(self, issuer: str, actions: str = "sts:AssumeRoleWithWebIdentity") -> tuple[str, str]:
        """Returns the ARNs of a new role for SUBJECT and of its provider."""
        provider = self.iam.create_open_id_connect_provider(Url=issuer, ClientIDList=["ringleader"], ThumbprintList=[])[
            "OpenIDConnectProviderArn"]
        name = issuer.split("//")[1]
        condition = {"StringEquals": {f"{name}:sub": SUBJECT, f"{name}:aud": "ringleader"},
                     "StringEqualsIfExists": {f"{name}:ref": "main"}}
        trusted = policy({"Effect": "Allow", "Principal": {"Federated": provider}, "Action": actions,
                          "Condition": condition})
        role = self.iam.create_role(RoleName=name.split("/")[-1], AssumeRolePolicyDocument=trusted)["Role"]
        own = allow("dynamodb:*", table_arn("${aws:PrincipalTag/tenant, 'shop'}"))
        self.iam.put_role_policy(RoleName=role["RoleName"], PolicyName="own", PolicyDocument=policy(own))
        return role["Arn"], provider

    def outcome(self, role: str, token: str) -> str:
        sts = self.client("sts", Keys("unused", "unused"))
        return error_of(sts.assume_role_with_web_identity, RoleArn=role, RoleSessionName="job", WebIdentityToken=token,
                        PolicyArns=[])

    def test_the_sdk_needs_only_a_role_and_a_token_file(self) -> None:
        issuer = f"{self.server}/listed/sdk"
        role, provider = self.create_role(issuer)
        self.create_table("shop", "id")
        path = Path(self.cluster.directory, "token")
        path.write_text(token_of(issuer) + "\n")
        environment = {name: os.environ[name] for name in ("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE")}
        environment |= {"AWS_ROLE_ARN": role, "AWS_WEB_IDENTITY_TOKEN_FILE": str(path),
                        "AWS_CA_BUNDLE": f"{self.cluster.secrets}/client/ca.pem", "AWS_DEFAULT_REGION": "us-east-1",
                        "AWS_EC2_METADATA_DISABLED": "true"}
        with unittest.mock.patch.dict(os.environ, environment, clear=True):
            # Debian's botocore is older than AWS_ENDPOINT_URL, which would do this.
            session = botocore.session.Session()
            create = session.create_client
            session.create_client = lambda service, **more: create(service, **more, endpoint_url=self.endpoints[0])
            dynamodb = self.enterContext(contextlib.closing(session.create_client("dynamodb")))
            dynamodb.put_item(TableName="shop", Item={"id": {"S": "a"}})
            frozen = session.get_credentials().get_frozen_credentials()
        self.assertEqual(error_of(dynamodb.list_tables), "AccessDeniedException")
        self.await_node()
        self.check_native(True, Keys(frozen.access_key, frozen.secret_key, frozen.token), "get", "shop", '{"id": "a"}')
        events = self.audit("--user", SUBJECT)
        self.assertLessEqual({"AssumeRoleWithWebIdentity", "ListTables"}, {event["eventName"] for event in events})
        self.assertNotIn(path.read_text().split(".")[2], json.dumps(self.audit()))

        self.iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=provider)
        self.assertEqual(error_of(dynamodb.scan, TableName="shop"), "UnrecognizedClientException")
        self.iam.create_open_id_connect_provider(Url=issuer, ClientIDList=["ringleader"], ThumbprintList=[])
        self.assertEqual(self.outcome(role, token_of(issuer)), "AccessDenied")

    def test_bad_tokens_are_refused(self) -> None:
        issuer = f"{self.server}/listed/checks"
        role, _ = self.create_role(issuer)
        public = RSA_KEY.public_key().public_bytes(serialization.Encoding.PEM,
                                                   serialization.PublicFormat.SubjectPublicKeyInfo)
        good, other = token_of(issuer).split("."), token_of(issuer, sub="other").split(".")
        rows = {
            "RSA": (token_of(issuer), "ok"),
            "EC": (token_of(issuer, EC_KEY, {"alg": "ES256", "kid": "ec"}, aud="ringleader", ref="main"), "ok"),
            "expired": (token_of(issuer, exp=time.time() - 1), "ExpiredTokenException"),
            "without an expiry": (token_of(issuer, exp=None), INVALID),
            "not valid yet": (token_of(issuer, nbf=time.time() + 1800), INVALID),
            "unsigned": (token_of(issuer, b"", {"alg": "none"}), INVALID),
            "without its signature": (token_of(issuer, b""), INVALID),
            "another's signature": (".".join([*good[:2], other[2]]), INVALID),
            "the public key as a secret": (token_of(issuer, public, {"alg": "HS256"}), INVALID),
            "an EC key for RSA": (token_of(issuer, EC_KEY, {"kid": "ec"}), INVALID),
            "an RSA key for EC": (token_of(issuer, RSA_KEY, {"alg": "ES256"}), INVALID),
            "a weak key": (token_of(issuer, WEAK_KEY, {"kid": "weak"}), INVALID),
            "an extension": (token_of(issuer, RSA_KEY, {"crit": ["b64"]}), INVALID),
            "another audience": (token_of(issuer, aud="other"), INVALID),
            "another issuer": (token_of(issuer.replace("checks", "CHECKS")), INVALID),
            "another subject": (".".join(other), "AccessDenied"),
            "another claim": (token_of(issuer, ref="feature"), "AccessDenied"),
            "Keycloak's access token": (token_of(issuer, aud="account", azp="ringleader"), "ok"),
            "another client": (token_of(issuer, azp="other"), "AccessDenied"),
            "an unknown client": (token_of(issuer, aud="account", azp="other"), INVALID),
            "tags without the right": (
                token_of(issuer, **{"https://aws.amazon.com/tags": {"principal_tags": {"a": ["b"]}}}), "AccessDenied"),
        }
        for name, (token, expected) in rows.items():
            with self.subTest(name):
                self.assertEqual(self.outcome(role, token), expected)
        everyone = policy({"Effect": "Allow", "Principal": "*", "Action": "sts:*"})
        role = self.iam.create_role(RoleName="everyone", AssumeRolePolicyDocument=everyone)["Role"]["Arn"]
        self.assertEqual(self.outcome(role, token_of(issuer)), "AccessDenied")

    def test_keys_come_only_from_listed_prefixes_with_trusted_certificates(self) -> None:
        paths = "unlisted/one", "listed2/two", "listed/outside", "listed/dots", "listed/moved"
        for issuer in (*(f"{self.server}/{path}" for path in paths), f"{self.untrusted}/listed/stranger"):
            role, _ = self.create_role(issuer)
            self.assertEqual(self.outcome(role, token_of(issuer)), "IDPCommunicationError", issuer)
        self.assertIn("/listed/redirect", IssuerHandler.requests)
        self.assertEqual([path for path in IssuerHandler.requests if "unlisted" in path or "listed2" in path], [])

    def test_a_policy_can_test_both_the_client_and_the_audience(self) -> None:
        issuer = f"{self.server}/listed/entra"
        role, provider = self.create_role(issuer)

        def statement(effect: str = "Allow", **claims: str) -> dict[str, Any]:
            condition = {f"{issuer.split('//')[1]}:{claim}": value for claim, value in claims.items()}
            return {"Effect": effect, "Principal": {"Federated": provider}, "Action": "sts:*",
                    "Condition": {"StringEquals": condition}}
        for statements, admitted in (([statement(aud="web", oaud="ringleader")], ["web"]),
                                     ([statement(aud="ringleader", azp="web")], ["web"]),
                                     ([statement(sub=SUBJECT)], ["web", "other"]),
                                     ([statement(sub=SUBJECT), statement("Deny", aud="ringleader")], [])):
            self.iam.update_assume_role_policy(RoleName="entra", PolicyDocument=policy(*statements))
            self.assertEqual([client for client in ("web", "other")
                              if self.outcome(role, token_of(issuer, aud="ringleader", azp=client)) == "ok"], admitted)

    def test_the_keys_of_a_slow_issuer_arrive_in_the_background(self) -> None:
        issuer = f"{self.server}/listed/slow"
        role, _ = self.create_role(issuer)
        self.assertEqual(self.outcome(role, token_of(issuer)), "IDPCommunicationError")
        IssuerHandler.released.set()
        await_true(120, lambda: self.outcome(role, token_of(issuer)) == "ok", lambda: IssuerHandler.requests)

    def test_flat_tags_count_under_keys_that_need_a_bearer_token(self) -> None:
        role, _ = self.create_role(SHORT_ISSUER, "sts:*")
        claims: dict[str, Any] = {"https://aws.amazon.com/tags/principal_tags/tenant": "red"}
        session = self.client("sts", Keys("unused", "unused")).assume_role_with_web_identity(
            RoleArn=role, RoleSessionName="job", WebIdentityToken=token_of(SHORT_ISSUER, **claims))
        dynamodb = self.client("dynamodb", Keys.of(session["Credentials"]))
        self.assertEqual([error_of(dynamodb.describe_table, TableName=name) for name in ("red", "shop")],
                         ["ResourceNotFoundException", "AccessDeniedException"])

    def test_ringctl_exchanges_a_token_with_tags_under_keys_from_a_file(self) -> None:
        role, _ = self.create_role(FILE_ISSUER, "sts:*")
        path = Path(self.cluster.directory, "tagged")
        claims: dict[str, Any] = {"https://aws.amazon.com/tags": {"principal_tags": {"tenant": ["red"]}}}
        path.write_text(token_of(FILE_ISSUER, **claims) + "\n")
        result = self.ringctl(Keys("", ""), "sts", "assume-role-with-web-identity", "--role-arn", role,
                              "--role-session-name", "job", "--web-identity-token", f"file://{path}")
        self.assertEqual(result.returncode, 0, result.stderr)
        dynamodb = self.client("dynamodb", Keys.of(json.loads(result.stdout)["Credentials"]))
        self.assertEqual([error_of(dynamodb.describe_table, TableName=name) for name in ("red", "shop")],
                         ["ResourceNotFoundException", "AccessDeniedException"])


class SystemAuthorityTest(SecuredTest):
    """The coordinator has a mount namespace, in which the system trusts only the authority of the second issuer."""

    issuers: list[str]
    create_role = WebIdentityTest.create_role
    outcome = WebIdentityTest.outcome

    @classmethod
    def prepare(cls, cluster: Cluster) -> None:
        public = f"{cluster.directory}/public"
        cluster.ringctl("security", "init", public)
        subprocess.run(["openssl", "rehash", f"{public}/client"], check=True, capture_output=True)
        cls.issuers = [cls.enterClassContext(issuer_server(f"{folder}/coordinator/identity.pem"))
                       for folder in (cluster.secrets, public)]
        command = cluster.commands["coordinator-0"]
        command[:0] = ["unshare", "--map-root-user", "--mount", "sh", "-c",
                       'mount --bind "$0" /etc/ssl/certs && exec "$@"', f"{public}/client"]
        command += ["--oidc-url-prefixes", ",".join(cls.issuers), "--oidc-ca-file", f"{cluster.secrets}/client/ca.pem"]

    def test_the_authorities_of_the_system_count_only_with_the_option(self) -> None:
        issuers = [f"{server}/issuer-{number}" for number, server in enumerate(self.issuers)]
        requests = [(self.create_role(issuer)[0], token_of(issuer)) for issuer in issuers]

        def outcomes() -> list[str]:
            return [self.outcome(*request) for request in requests]
        await_true(120, lambda: outcomes() == ["ok", "IDPCommunicationError"], outcomes)
        self.cluster.terminate("coordinator-0")
        self.cluster.commands["coordinator-0"].append("--oidc-system-ca")
        self.cluster.start("coordinator-0")
        self.cluster.await_health(120)
        await_true(120, lambda: outcomes() == ["ok", "ok"], outcomes)
