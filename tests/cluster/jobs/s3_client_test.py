"""Protects the S3 client's retries, error codes, checksums, proxies and renewal of keys."""

import datetime
import json
import os
import subprocess
import tempfile
import unittest
from collections.abc import Callable
from pathlib import Path

from endpoint import BIN
from s3_server import BUCKET, Fault, faulty_s3_server

NO_KEYS = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}


class S3ClientTest(unittest.TestCase):
    def setUp(self) -> None:
        self.s3 = self.enterContext(faulty_s3_server())
        self.s3.objects.update({"a": b"0123456789", "b": b"", "c": b"x" * 17})
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def client(self, url: str = "", bucket: str = BUCKET, **variables: str) -> Callable[[str], str]:
        process = self.enterContext(subprocess.Popen(
            [f"{BIN}/s3-client", url or self.s3.url, bucket], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, bufsize=1, env={**os.environ, **variables}))

        def call(line: str) -> str:
            assert process.stdin is not None and process.stdout is not None
            process.stdin.write(line + "\n")
            return process.stdout.readline().rstrip("\n")
        return call

    def test_transient_errors_are_retried(self) -> None:
        call = self.client()
        for fault in (Fault(status=429), Fault(status=400, code="RequestTimeout"), Fault(status=503, code="SlowDown"),
                      Fault(status=500, body=b"x" * 100_000)):
            self.s3.faults = [fault]
            self.assertEqual((call("put d new"), fault.count), ("stored", 0))
        self.s3.faults = [Fault(cuts=True)]
        self.assertEqual(call("get a"), "0123456789")
        self.assertEqual(self.s3.objects["d"], b"new")

    def test_a_stalled_request_is_sent_again(self) -> None:
        self.s3.faults = [Fault(stalls=True)]
        self.assertEqual(self.client()("get a"), "0123456789")

    def test_errors_name_the_object_and_have_the_code_of_their_cause(self) -> None:
        call = self.client()
        self.assertEqual(call("get absent"), "NOT_FOUND: s3://bucket/absent: status 404 NoSuchKey")
        self.assertRegex(call("get c"), "^OUT_OF_RANGE: s3://bucket/c")
        self.assertRegex(self.client(bucket="other")("get a"), "^PERMISSION_DENIED: s3://other/a: .*NoSuchBucket")
        self.assertRegex(self.client(AWS_SECRET_ACCESS_KEY="wrong")("get a"), "^PERMISSION_DENIED: .*Signature")
        self.s3.faults = [Fault(status=404, body=b"<html>A proxy's page</html>")]
        self.assertRegex(call("get a"), "^UNAVAILABLE: s3://bucket/a: status 404")
        self.s3.faults = [Fault(status=429, code="TooManyRequests", count=100)]
        self.assertRegex(call("get a"), "^UNAVAILABLE: s3://bucket/a: status 429")

    def test_the_ranges_of_an_object_come_from_one_version(self) -> None:
        call = self.client()
        self.assertEqual([call(f"range a {offset} 4") for offset in (0, 4, 8, 12)], ["0123", "4567", "89", ""])
        self.assertEqual(call("range b 0 4"), "")
        self.s3.faults = [Fault(body=b"45")]
        self.assertRegex(call("range a 4 4"), "^UNAVAILABLE: .*another range")
        self.s3.objects["a"] = b"abcdefghij"
        self.assertRegex(call("range a 4 4"), "^FAILED_PRECONDITION: s3://bucket/a")
        self.assertEqual([call("range a 0 4"), call("range a 4 4")], ["abcd", "efgh"])
        del self.s3.objects["a"]
        self.assertRegex(call("range a 8 4"), "^FAILED_PRECONDITION: s3://bucket/a")

    def test_a_listing_is_complete_or_fails(self) -> None:
        call = self.client()
        self.assertEqual(call("list "), "a b c")
        self.s3.faults = [Fault(body=b"<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>")]
        self.assertRegex(call("list "), "^UNAVAILABLE: s3://bucket/: .*truncated")

    def test_a_proxy_is_used_unless_the_host_is_exempt(self) -> None:
        with faulty_s3_server() as proxy:
            proxy.objects["a"] = b"proxied"
            self.assertEqual(self.client(http_proxy=proxy.url)("get a"), "0123456789")
            # This loopback address is not among the hosts that are always reached directly, and nothing listens there.
            url = self.s3.url.replace("127.0.0.1", "127.0.0.2")
            self.assertEqual(self.client(url, http_proxy=proxy.url)("get a"), "proxied")
            exempt = [self.client(url, BUCKET, http_proxy=proxy.url, **{name: hosts})
                      for name, hosts in (("NO_PROXY", "127.0.0.2"), ("no_proxy", "*"))]
            for call in exempt:
                self.assertRegex(call("get a"), "^UNAVAILABLE: .*connect to 127.0.0.2")

    def test_keys_in_a_file_are_read_again(self) -> None:
        path = self.folder / "credentials"
        path.write_text("[backups]\naws_access_key_id = local\naws_secret_access_key = local\n")
        call = self.client(**NO_KEYS, AWS_SHARED_CREDENTIALS_FILE=str(path), AWS_PROFILE="backups")
        self.assertEqual(call("get a"), "0123456789")
        path.write_text("")
        self.assertEqual(call("get a"), "0123456789")
        self.s3.secrets = {"new": "secret"}
        self.assertRegex(call("get a"), "^PERMISSION_DENIED")
        path.write_text("[backups]\naws_access_key_id=new\naws_secret_access_key=secret\naws_session_token=t\n")
        self.assertEqual(call("get a"), "0123456789")

    def test_a_process_renews_keys_that_expire_or_are_refused(self) -> None:
        def issue(name: str, hours: int) -> None:
            expiry = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=hours)
            self.s3.secrets[name] = name
            (self.folder / "keys").write_text(json.dumps(
                {"Version": 1, "AccessKeyId": name, "SecretAccessKey": name, "Expiration": expiry.isoformat()}))

        config = self.folder / "config"
        config.write_text(f"[default]\ncredential_process = cd {self.folder} && echo >> runs && cat keys 2>&1\n")
        call = self.client(**NO_KEYS, AWS_CONFIG_FILE=str(config))
        self.assertRegex(call("get a"), "^UNAVAILABLE: s3://bucket/a: the credential_process of profile 'default'")
        for name, hours, runs in (("expired", -1, 2), ("fresh", 1, 3), ("unused", 1, 3)):
            issue(name, hours)
            self.assertEqual((call("get a"), len((self.folder / "runs").read_text())), ("0123456789", runs))
        del self.s3.secrets["fresh"]
        self.assertEqual(call("get a"), "0123456789")
