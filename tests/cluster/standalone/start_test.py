"""Protects `ringleader start`: its ports, its data, and the flags of DynamoDB Local."""

import configparser
import os
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from contextlib import ExitStack
from pathlib import Path

import botocore.exceptions
import redis
from cluster import BIN, Cluster, free_port
from endpoint import definitions, key_schema, strings
from one_process import ANY_PORT, OneProcess, refusal

REX = strings(id="rex")


def fill(db):
    db.create_table(TableName="pets", KeySchema=key_schema("id"), AttributeDefinitions=definitions("id"),
                    BillingMode="PAY_PER_REQUEST")
    db.put_item(TableName="pets", Item=REX)


class StartTest(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def test_a_temporary_process_serves_every_protocol_and_leaves_nothing(self):
        with OneProcess(TMPDIR=self.folder) as one:
            fill(one.client())
            store = redis.Redis.from_url(one.printed["Redis"])
            self.assertEqual(store.eval("return redis.call('incr', KEYS[1])", 1, "visits"), 1)
            self.assertIn("rex", one.ringctl("get", "pets", '{"id": "rex"}').stdout)
            backed_up = one.ringctl("backup", "create", "pets")
            self.assertEqual(backed_up.returncode, 0, backed_up.stderr)
            self.assertIn("1 partition", one.ringctl("health").stdout)
            for url in (one.printed["Console"], f"http://{one.printed['Admin']}/readyz"):
                self.assertEqual(urllib.request.urlopen(url).status, 200)
            self.assertIn("temporary", one.printed["Data"])
            self.assertEqual(len(os.listdir(self.folder)), 1)
        self.assertEqual((one.process.returncode, os.listdir(self.folder)), (0, []))

    def test_the_first_call_of_the_manual(self):
        page = Path(__file__).parents[3] / "docs/first-table.md"
        program = page.read_text().split("```python")[1].split("```")[0]
        self.assertIn("http://127.0.0.1:8000", program)
        with OneProcess() as one:
            program = program.replace("http://127.0.0.1:8000", one.printed["DynamoDB"])
            self.assertEqual(subprocess.check_output([sys.executable, "-c", program], text=True), "dog\n")

    def test_data_survives_a_kill_and_opens_in_the_separate_programs(self):
        cluster = Cluster(nodes=1, replicas=1, partitions=1)
        with OneProcess("--data", self.folder) as one:
            fill(one.client())
            self.assertEqual(refusal(*ANY_PORT, "--data", self.folder)[0], 2)
            one.process.kill()
        with OneProcess("--data", self.folder) as one:
            self.assertEqual(one.client().scan(TableName="pets")["Items"], [REX])
        for part in ("coordinator", "node"):
            subprocess.run(["cp", "-aT", f"{self.folder}/{part}", f"{cluster.directory}/{part}-0"], check=True)
        with cluster:
            self.assertIn("rex", cluster.ringctl("get", "pets", '{"id": "rex"}').stdout)

    def test_processes_that_start_together_have_their_own_tables(self):
        with ExitStack() as stack:
            started = [OneProcess() for _ in range(3)]
            for each in started:
                stack.push(each)
            fill(started[0].__enter__().client())
            self.assertEqual([each.__enter__().client().list_tables()["TableNames"] for each in started[1:]], [[], []])

    def test_a_start_deletes_only_the_temporary_data_of_killed_processes(self):
        def abandon():
            before = set(os.listdir(self.folder))
            with OneProcess(TMPDIR=self.folder) as one:
                one.process.kill()
            return (set(os.listdir(self.folder)) - before).pop()

        os.mkdir(f"{self.folder}/ringleader-others")
        with OneProcess("--data", f"{self.folder}/{abandon()}"):
            pass
        with OneProcess(TMPDIR=self.folder):
            kept = os.listdir(self.folder)
            self.assertEqual(len(kept), 3)
            abandon()
            last = abandon()
            self.assertCountEqual(os.listdir(self.folder), [*kept, last])

    def test_java_options_the_health_check_and_the_caller_identity(self):
        with OneProcess("-Xmx1g", "-Djava.library.path=./lib", "--healthy-with-400") as one:
            with self.assertRaisesRegex(OSError, "HTTP Error 400"):
                urllib.request.urlopen(one.printed["DynamoDB"])
            self.assertEqual(one.client("sts").get_caller_identity()["Account"], "123456789012")

    def test_the_flags_of_dynamodb_local(self):
        port = str(free_port())
        others = [word for name in ("listen", "admin-listen", "redis-listen", "node-listen", "node-admin-listen")
                  for word in (f"--{name}", "127.0.0.1:0")]
        with OneProcess("-jar", "DynamoDBLocal.jar", "-sharedDb", "-dbPath", self.folder, "-port", port,
                        ports=others) as one:
            self.assertEqual((one.printed["DynamoDB"], one.printed["Data"]), (f"http://127.0.0.1:{port}", self.folder))
            code, message = refusal("-inMemory", "-port", port)
            self.assertEqual(code, 2)
            self.assertIn("--dynamodb-listen", message)
        self.assertIn("exclude each other", refusal("-inMemory", "-dbPath", self.folder)[1])
        self.assertIn("--insecure", refusal("--dynamodb-listen", "0.0.0.0:0")[1])

    def test_a_secured_process_checks_signatures(self):
        secrets = f"{self.folder}/secrets"
        subprocess.run([f"{BIN}/ringctl", "security", "init", secrets], check=True, capture_output=True)
        profiles = configparser.ConfigParser()
        profiles.read(f"{secrets}/coordinator/root.credentials")
        root = dict(profiles[profiles.sections()[0]])
        with OneProcess("--secrets", secrets, "--master-keys", f"{secrets}/master.keys") as one:
            fill(one.client(verify=f"{secrets}/client/ca.pem", **root))
            with self.assertRaisesRegex(botocore.exceptions.ClientError, "UnrecognizedClient"):
                one.client(verify=f"{secrets}/client/ca.pem").list_tables()
