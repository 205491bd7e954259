"""Runs the manual's KCL example, with the real library, through boundaries, a split, a restart and a new stream.

It needs the group `java` of deploy/install-packages, and downloads the library from Maven Central.
"""

import contextlib
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from endpoint import ROOT, GatewayCluster, await_true, strings
from sdk import await_boundary, await_stream, client, streaming


class KclTest(unittest.TestCase):
    def setUp(self):
        # The library needs several seconds to move from a shard to its child.
        self.cluster = self.enterContext(GatewayCluster(coordinators=1, partitions=2,
                                                        coordinator_options=("--shard-period-s", "60")))
        self.example = Path(shutil.copytree(f"{ROOT}/examples/kcl", f"{self.cluster.directory}/kcl"))
        subprocess.run(["mvn", "-q", "-B", "dependency:copy-dependencies"], cwd=self.example, check=True, timeout=900)
        self.table = self.cluster.create_table("id", **streaming())
        self.written = set()

    @contextlib.contextmanager
    def consumer(self, arn):
        with open(self.example / "out", "a") as out, open(self.example / "log", "a") as log, subprocess.Popen(
                ["java", "-cp", "target/dependency/*", "src/main/java/Watch.java", self.cluster.url, arn, "watch"],
                cwd=self.example, stdout=out, stderr=log) as process:
            try:
                yield
            finally:
                process.kill()

    def write(self, prefix):
        for number in range(20):
            self.cluster.call("PutItem", TableName=self.table, Item=strings(id=f"{prefix}-{number}"))
            self.written.add(f"{prefix}-{number}")

    def await_all(self):
        def missing():
            return self.written - set(re.findall(r"S=([\w-]+)", (self.example / "out").read_text()))
        await_true(600, lambda: not missing(), lambda: f"{missing()}\n{(self.example / 'log').read_text()[-4000:]}")

    def test_every_record_arrives(self):
        streams = client(self.cluster, "dynamodbstreams")
        arn = self.cluster.describe(self.table)["LatestStreamArn"]
        with self.consumer(arn):
            self.write("first")
            await_boundary(streams, arn)
            self.write("second")
            self.await_all()
            self.cluster.ringctl("partition", "split", "1")
            self.write("split")
            self.cluster.call("UpdateTable", TableName=self.table, StreamSpecification={"StreamEnabled": False})
            self.await_all()
            await_true(600, lambda: all(lease["checkpoint"]["S"] == "SHARD_END"
                                        for lease in self.cluster.call("Scan", TableName="watch")["Items"]),
                       lambda: self.cluster.call("Scan", TableName="watch"))
        self.cluster.call("UpdateTable", TableName=self.table, **streaming())
        arn = self.cluster.describe(self.table)["LatestStreamArn"]
        await_stream(streams, arn)
        self.write("again")
        with self.consumer(arn):
            self.await_all()
