"""Protects the single writer of a backup location whose bucket refuses to store the writer's token."""

import unittest

from backup_cluster import BackupCluster
from cluster import await_true
from s3_server import BUCKET, Fault, faulty_s3_server

WAIT_S = 120


class StrictBucketsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.s3 = self.enterContext(faulty_s3_server())
        self.cluster = self.enterContext(BackupCluster(f"s3://{BUCKET}/b", "--s3-endpoint", self.s3.url))
        self.cluster.record_orders(1)

    def refuse(self, pattern: str) -> Fault:
        self.s3.faults.append(Fault(f"PUT .*{pattern}", count=10 ** 6, status=403, code="AccessDenied"))
        return self.s3.faults[-1]

    def tokens(self) -> set[bytes]:
        return {content for name, content in self.s3.objects.copy().items() if ".writer" in name}

    def test_a_token_that_cannot_be_replaced_is_renewed_under_another_name(self) -> None:
        self.refuse(r"\.writer(?!\.)")
        before = self.tokens()
        await_true(WAIT_S, lambda: self.tokens() > before, self.tokens)
        self.assertEqual(self.cluster.restored("copy"), [1])
        self.assertEqual(self.cluster.warnings(), "")

    def test_nothing_is_written_while_the_token_cannot_be_renewed(self) -> None:
        refusal = self.refuse(r"\.writer")
        await_true(WAIT_S, lambda: "cannot renew its token" in self.cluster.warnings(), self.cluster.warnings)
        refused = self.cluster.ringctl("--timeout-ms", "2000", "backup", "create", "orders", check=False)
        self.assertIn("AccessDenied", refused.stderr)
        refusal.count = 0
        self.cluster.ringctl("backup", "create", "orders")
        self.cluster.await_no_warning()
