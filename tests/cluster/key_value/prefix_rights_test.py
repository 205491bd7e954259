"""Protects the manual's policy that confines a caller to a prefix, through the service and the library."""

import json
import os
import re
import subprocess
import unittest
from pathlib import Path

from python_client import WAIT_S, until

import ringleader
from cluster import BIN, ROOT, Cluster
from ringleader import AccessDeniedError, Credentials

POLICY = re.findall(r"^```json\n(.*?)^```", Path(ROOT, "docs/reference/permissions.md").read_text(), re.M | re.S)[0]
DENIAL = {"Effect": "Deny", "Action": "*", "Resource": "*",
          "Condition": {"ForAnyValue:StringLike": {"dynamodb:LeadingKeys": "web/secret/*"}}}


class PrefixRightsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, partitions=4, replicas=1, secure=True))

    def connect(self, credentials, cache=False):
        return self.enterContext(ringleader.connect(
            self.cluster.coordinators, certificates=f"{self.cluster.secrets}/client", credentials=credentials,
            timeout=WAIT_S, cache=cache))

    def new_user(self, name, *statements):
        """The user's bucket has the same name."""
        policy = json.loads(POLICY.replace("table/config", f"table/{name}"))
        policy["Statement"] += statements
        root = self.connect(Credentials(*self.cluster.root_keys()))
        root.bucket(name, ordered="ordered" in name, history=True).batch_write({"web/a": "1", "w": "", "webs": ""})
        self.cluster.ringctl("iam", "create-user", "--user-name", name)
        self.cluster.ringctl("iam", "put-user-policy", "--user-name", name, "--policy-name", "web",
                             "--policy-document", json.dumps(policy))
        key = json.loads(self.cluster.ringctl("iam", "create-access-key", "--user-name", name).stdout)["AccessKey"]
        credentials = Credentials(key["AccessKeyId"], key["SecretAccessKey"])
        until(lambda: self.ringctl(credentials, "get", name, "web/a").returncode == 0)
        return credentials

    def ringctl(self, credentials, *words):
        environment = {**os.environ, **self.cluster.client_environment(), "AWS_ACCESS_KEY_ID": credentials[0],
                       "AWS_SECRET_ACCESS_KEY": credentials[1], "RING_COORDINATORS": self.cluster.coordinators}
        return subprocess.run([f"{BIN}/ringctl", "kv", *words], env=environment, capture_output=True, text=True,
                              timeout=WAIT_S)

    @staticmethod
    def reads_of(bucket):
        def follow(prefix):
            with bucket.changes(prefix) as feed:
                return [change.key for change in feed.next(WAIT_S).changes]

        return (lambda prefix: list(bucket.entries(prefix)), lambda prefix: list(bucket.list(prefix)), follow,
                lambda prefix: [entry.key for entry in bucket.page(prefix).entries],
                lambda prefix: list(bucket.watch_prefix(prefix).next(WAIT_S).values))

    def test_every_call_works_within_the_prefix_and_none_beyond_it(self):
        for name in ("hashed", "ordered"):
            with self.subTest(name):
                credentials = self.new_user(name)
                kv = self.connect(credentials, cache=True)
                bucket = kv.bucket(name)
                self.assertEqual(bucket.update("web/a", lambda old: old + b"2"), b"12")
                for read in self.reads_of(bucket):
                    self.assertEqual(read("web/"), ["web/a"])
                    for wider in ("", "w", "web"):
                        self.assertRaises(AccessDeniedError, read, wider)
                self.assertRaises(AccessDeniedError, bucket.get, "webs")
                self.assertRaises(AccessDeniedError, bucket.put, "webs", "")
                hits = kv.cache_statistics().hits
                until(lambda: bucket.entries("web/") and kv.cache_statistics().hits > hits)
                for command in ("entries", "page", "list"):
                    self.assertRegex(self.ringctl(credentials, command, name, "web/").stdout, r"^web/a(\t12)?\n$")
                for command in ("entries", "page", "list", "changes"):
                    self.assertIn("not authorized", self.ringctl(credentials, command, name, "w").stderr)
                self.assertEqual(bucket.delete_prefix("web/"), 1)

    def test_a_denial_refuses_each_prefix_that_could_contain_its_keys(self):
        for name in ("denied", "denied-ordered"):
            for read in self.reads_of(self.connect(self.new_user(name, DENIAL)).bucket(name)):
                self.assertEqual(read("web/a"), ["web/a"])
                for prefix in ("web/", "web/se", "web/secret/1"):
                    self.assertRaises(AccessDeniedError, read, prefix)

    def test_a_denial_covers_the_local_index_of_an_ordered_bucket(self):
        self.cluster.ringctl("table", "create", "indexed-ordered", "--key", "bucket", "--sort", "key", "--expiry",
                             "expires", "--local-index", "by_time,sort=time:S")
        credentials = self.new_user("indexed-ordered", {"Effect": "Allow", "Action": "dynamodb:*", "Resource": "*"},
                                    DENIAL)
        query = self.cluster.ringctl("query", "indexed-ordered", "#b = :b", "--name", "#b=bucket", "--values",
                                     '{":b": "keys"}', "--index", "by_time", check=False, environment={
                                         "AWS_ACCESS_KEY_ID": credentials[0], "AWS_SECRET_ACCESS_KEY": credentials[1]})
        self.assertIn("not authorized", query.stderr)
