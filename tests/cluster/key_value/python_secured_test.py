"""Protects the Python client in a secured cluster: at coordinators, at gateways and behind the shipped balancer."""

import json
import os
import unittest
from unittest import mock

from python_client import WAIT_S, state_where, until

import ringleader
from cluster import Cluster
from gateway_process import Gateway
from grpc_balancer import start_balancer
from ringleader import AccessDeniedError, Credentials


class SecuredTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, partitions=1, replicas=1, secure=True))
        cls.gateway = Gateway(cls.cluster, "gateway").start()
        cls.addresses = (cls.cluster.coordinators, cls.gateway.grpc)
        cls.root = Credentials(*cls.cluster.root_keys())

    def connect(self, address, credentials=None, timeout=WAIT_S):
        return self.enterContext(ringleader.connect(address, certificates=f"{self.cluster.secrets}/client",
                                                    credentials=credentials or self.root, timeout=timeout))

    def new_reader(self, name):
        policy = {"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Resource": "*",
             "Action": ["dynamodb:GetItem", "dynamodb:Query", "dynamodb:DescribeTable", "ringleader:Lease"]}]}
        self.cluster.ringctl("iam", "create-user", "--user-name", name)
        self.cluster.ringctl("iam", "put-user-policy", "--user-name", name, "--policy-name", "reads",
                             "--policy-document", json.dumps(policy))
        key = json.loads(self.cluster.ringctl("iam", "create-access-key", "--user-name", name).stdout)["AccessKey"]
        return Credentials(key["AccessKeyId"], key["SecretAccessKey"])

    def test_each_kind_of_call_works_at_each_kind_of_address(self):
        for address in (*self.addresses, start_balancer(self.cluster)):
            with self.subTest(address):
                kv = self.connect(address)
                bucket = kv.bucket("config", ordered=True)
                with kv.lock("job") as lock, bucket.keep("kept", address):
                    bucket.transaction().if_held(lock).put("k", address).commit()
                    state_where(bucket.watch_prefix("k"),
                                lambda state: list(state.values.values()) == [address.encode()] * 2)
                self.assertIsNone(bucket.get("kept"))

    def test_the_environment_and_a_profile_supply_the_keys(self):
        with mock.patch.dict(os.environ, self.cluster.client_environment()):
            self.enterContext(ringleader.connect(self.gateway.grpc, timeout=WAIT_S)).bucket("found").put("k", "v")
            del os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]
            self.assertRaisesRegex(ringleader.ValidationError, "credentials", ringleader.connect, self.gateway.grpc)
            os.environ["AWS_SHARED_CREDENTIALS_FILE"] = f"{self.cluster.secrets}/coordinator/root.credentials"
            kv = self.enterContext(ringleader.connect(self.gateway.grpc, timeout=WAIT_S))
            self.assertEqual(kv.bucket("found").get("k").value, b"v")

    def test_a_wrong_secret_is_refused(self):
        for address in self.addresses:
            kv = self.connect(address, lambda: self.root._replace(secret_access_key="x" * 40))
            self.assertRaises(AccessDeniedError, kv.bucket, "config")

    def test_a_reader_is_limited_and_audited_and_loses_its_watches(self):
        for name, address in zip(("ada", "grace"), self.addresses):
            with self.subTest(name):
                self.connect(address).bucket("guarded", ordered=True).put("k", "v")
                kv = self.connect(address, self.new_reader(name))
                until(lambda: self.is_allowed(lambda: kv.bucket("guarded").get("k")))
                bucket = kv.bucket("guarded")
                for denied in (lambda: bucket.put("k", "x"), lambda: bucket.keep("k", "x"), lambda: kv.lock("job"),
                               lambda: bucket.delete_prefix("k"), lambda: kv.bucket("another")):
                    self.assertRaises(AccessDeniedError, denied)
                until(lambda: "PutItem" in self.cluster.ringctl("audit", "--user", name, "--errors").stdout)
                key, prefix = bucket.watch("k"), bucket.watch_prefix("")
                self.assertEqual((key.next(WAIT_S).value, prefix.next(WAIT_S).values), (b"v", {"k": b"v"}))
                self.cluster.ringctl("iam", "delete-user-policy", "--user-name", name, "--policy-name", "reads")
                for watch in (key, prefix):
                    self.assertRaises(AccessDeniedError, watch.next, WAIT_S)

    @staticmethod
    def is_allowed(call):
        try:
            return call()
        except AccessDeniedError:
            return False
