"""What an operator is shown of disks, latencies, hot keys, caching clients and locks."""

import re
import shutil
import subprocess

import boto3

from cluster import await_true
from repairing import ENDPOINT, RepairTest

CLOCK_AHEAD = """#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* time) {
  int result = syscall(SYS_clock_gettime, clock, time);
  if (clock == CLOCK_REALTIME) time->tv_sec += 60;
  return result;
}"""


class SignalsTest(RepairTest):
    def test_a_node_reports_the_size_of_its_disk(self):
        usage = shutil.disk_usage(self.cluster.directory)
        self.assertEqual(self.cluster.metric("node-0", 'ringleader_node_disk_total_bytes{directory="log"}'),
                         usage.total)
        self.assertAlmostEqual(self.cluster.metric("node-0", 'ringleader_node_disk_full_ratio{directory="data"}'),
                               1 - usage.free / usage.total, delta=0.1)

    def test_the_latency_of_a_table_has_buckets_up_to_the_longest_timeout(self):
        self.create([{"id": 1}])
        bounds = re.findall(r'ringleader_table_request_duration_seconds_bucket{.*le="([0-9.]+)"',
                            self.cluster.page("node-0", "/metrics")[1])
        self.assertLessEqual({10, 25, 60, 300}, {round(float(bound)) for bound in bounds})

    def test_top_shows_the_keys_of_an_ordered_bucket(self):
        def shown():
            self.ok("kv", "put", self.table, "checkout", "v3", "--ordered")
            return self.ok("top", "--table", self.table)

        await_true(60, lambda: '"checkout"' in shown(), shown)

    def test_the_cache_of_a_coordinator_has_its_name(self):
        self.create([{"id": 1}])
        dynamodb = boto3.client("dynamodb", endpoint_url=f"http://{ENDPOINT}", region_name="us-east-1",
                                aws_access_key_id="local", aws_secret_access_key="local")
        self.addCleanup(dynamodb.close)

        def shown():
            dynamodb.get_item(TableName=self.table, Key={"id": {"N": "1"}}, ConsistentRead=True)
            return self.ok("cache", "clients")

        await_true(60, lambda: "\nfirst@" in shown(), shown)

    def test_a_live_lock_is_held_whatever_the_clock_of_ringctl_says(self):
        library = self.folder / "ahead.so"
        subprocess.run(["gcc", "-shared", "-fPIC", "-xc", "-", "-o", library], input=CLOCK_AHEAD, text=True, check=True)
        holder = self.start("lock", "nightly", "sh", "-c", "echo held; cat")
        self.assertEqual(holder.stdout.readline(), "held\n")
        for words in (("list",), ("show", "nightly")):
            self.assertEqual(self.rows("locks", *words, environment={"LD_PRELOAD": str(library)})[0]["state"], "held")
