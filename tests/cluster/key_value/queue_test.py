"""Protects the queue of a lock whose waiters lack the permission to delete."""

import contextlib
import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from python_client import WAIT_S, until

import ringleader
from cluster import Cluster


class QueueTest(unittest.TestCase):
    def take_turns(self, cluster, kv):
        """Three waiters get the lock in the order of their arrival."""
        def wait(number):
            with kv.lock("turns"):
                order.append(number)

        def listed():
            return cluster.ringctl("locks", "show", "turns").stdout.count("waiter")

        order, waits = [], []
        with ThreadPoolExecutor() as pool:
            with kv.lock("turns"):
                for number in range(3):
                    waits.append(pool.submit(wait, number))
                    until(lambda: listed() == number + 1, listed)
            for each in waits:
                each.result(WAIT_S)
        self.assertEqual(order, [0, 1, 2])
        until(lambda: listed() == 0, listed)

    def test_a_user_who_may_not_delete_leaves_no_further_items(self):
        cluster = self.enterContext(Cluster(nodes=1, partitions=1, replicas=1, secure=True))
        policy = {"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Resource": "*",
             "Action": ["dynamodb:GetItem", "dynamodb:UpdateItem", "dynamodb:DescribeTable", "ringleader:Lease"]}]}
        cluster.ringctl("lock", "turns", "--", "true")
        cluster.ringctl("iam", "create-user", "--user-name", "ada")
        cluster.ringctl("iam", "put-user-policy", "--user-name", "ada", "--policy-name", "locks",
                        "--policy-document", json.dumps(policy))
        key = json.loads(cluster.ringctl("iam", "create-access-key", "--user-name", "ada").stdout)["AccessKey"]
        kv = self.enterContext(ringleader.connect(
            cluster.coordinators, certificates=f"{cluster.secrets}/client", timeout=WAIT_S,
            credentials=ringleader.Credentials(key["AccessKeyId"], key["SecretAccessKey"])))

        def items():
            return cluster.ringctl("scan", "ringleader-locks").stdout

        def is_allowed():
            with contextlib.suppress(ringleader.AccessDeniedError), kv.lock("turns"):
                return True

        until(is_allowed)
        for _ in range(2):
            self.take_turns(cluster, kv)
            until(lambda: "ticket" not in items(), items)
        self.assertIn(items().count("ringleader:place:"), (3, 4, 5), "six waiters have not shared their places")
