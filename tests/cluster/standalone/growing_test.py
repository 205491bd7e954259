"""Protects `ringleader start --join`: one process grows into a cluster that survives the loss of the first."""

import json
import os
import subprocess
import tempfile
import types
import unittest
from contextlib import ExitStack
from unittest import mock

from cluster import BIN, Cluster, await_true, in_depth
from history import History
from one_process import ANY_PORT, OneProcess, refusal


def status(process):
    return json.loads(process.ringctl("--output", "json", "status").stdout or "{}")


def await_growth(process, partitions=1):
    def has_grown():
        now = status(process)
        return (now.get("tolerance") == {"nodes": 1, "coordinators": 1} and len(now["partitions"]) == partitions
                and not now.get("alarms") and not any(each.get("moving") for each in now["partitions"]))

    await_true(240, has_grown, lambda: status(process))


class GrowingTest(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.stack = self.enterContext(ExitStack())

    def start(self, name, *options):
        return self.stack.enter_context(OneProcess("--data", f"{self.folder}/{name}", *options))

    def test_one_process_grows_to_three_under_load_and_survives_the_loss_of_the_first(self):
        first = self.start("first")
        first.ringctl("table", "create", "things", "--key", "id")
        with open(f"{self.folder}/items.jsonl", "w") as file:
            file.writelines(json.dumps({"id": f"item-{n}"}) + "\n" for n in range(2000))
        self.assertEqual(first.ringctl("import", "things", file.name).returncode, 0)
        # The clients know only the first process.
        with History(types.SimpleNamespace(coordinators=first.printed["gRPC"]), "--timeout-ms", "60000") as history:
            second = self.start("second", "--join", first.printed["gRPC"])
            self.assertIn("standby", second.ringctl("coordinator", "list").stdout)
            self.assertEqual([each["voters"] for each in status(second)["partitions"]], [1])
            third = self.start("third", "--join", second.printed["gRPC"])
            await_growth(third)
            first.process.kill()
            removal = third.ringctl("--timeout-ms", "60000", "coordinator", "remove", "0")
            self.assertEqual(removal.returncode, 0, removal.stderr)
            result = history.stop()
        self.assertEqual((result["refused"], result["unknown"]), (0, 0), result)
        pages = second.client().get_paginator("scan").paginate(TableName="things")
        self.assertEqual(sum(page["Count"] for page in pages), 2000)

    @in_depth
    def test_a_fourth_process_splits_the_partition_under_load(self):
        first = self.start("first")
        with History(types.SimpleNamespace(coordinators=first.printed["gRPC"]), "--timeout-ms", "60000") as history:
            for name in ("second", "third", "fourth"):
                self.start(name, "--join", first.printed["gRPC"])
            await_growth(first, partitions=8)
            result = history.stop()
        self.assertEqual((result["refused"], result["unknown"]), (0, 0), result)

    def test_a_secured_process_grows_and_restarts_on_other_ports(self):
        secrets = Cluster(nodes=0, coordinators=0, secure=True)
        self.stack.callback(secrets.__exit__, None)
        self.stack.enter_context(mock.patch.dict(os.environ, secrets.client_environment()))
        options = ("--secrets", secrets.secrets, "--master-keys", f"{secrets.secrets}/master.keys")
        first = self.start("first", *options)
        for words in (("table", "create", "things", "--key", "id"), ("put", "things", '{"id": "rex"}')):
            done = first.ringctl("--timeout-ms", "60000", *words)
            self.assertEqual(done.returncode, 0, done.stderr)
        second, third = (self.start(name, *options, "--join", first.printed["gRPC"]) for name in ("second", "third"))
        await_growth(third)
        first.process.kill()
        third.process.kill()
        third.process.wait()
        third = self.start("third", *options)
        got = third.ringctl("--timeout-ms", "60000", "get", "things", '{"id": "rex"}')
        self.assertIn("rex", got.stdout, got.stderr)
        self.assertEqual(second.ringctl("iam", "create-user", "--user-name", "ada").returncode, 0)

    def test_mistakes_are_refused_with_their_cause(self):
        data = ("--data", self.folder)
        for options, cause in ((("--join", "127.0.0.1:1"), "--join needs --data"),
                               ((*data, "--join", "peer.invalid:7000"), "Add --advertise"),
                               ((*data, "--advertise", "0.0.0.0"), "others can reach"),
                               ((*data, "--advertise", "own.invalid"), "not a loopback address")):
            code, message = refusal(*ANY_PORT, *options)
            self.assertEqual(code, 2, message)
            self.assertIn(cause, message)

    def test_a_temporary_process_cannot_be_joined(self):
        with OneProcess() as first:
            command = [f"{BIN}/ringleader", "start", *ANY_PORT, "--data", self.folder, "--join", first.printed["gRPC"]]
            with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as second:
                said = next(line for line in second.stderr if "cannot join" in line)
                second.terminate()
            self.assertIn("temporary data", said)
            self.assertEqual(len(status(first)["nodes"]), 1)

    def test_triggers_may_call_loopback_only_while_nothing_else_is_open(self):
        def create(process, url):
            process.client().create_table(
                TableName="things", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                BillingMode="PAY_PER_REQUEST",
                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
            return process.ringctl("trigger", "create", "hook", "--table", "things", "--url", url)

        with OneProcess() as one:
            self.assertEqual(create(one, "http://127.0.0.1:1/hook").returncode, 0)
        with OneProcess() as one:
            self.assertIn("--trigger-targets", create(one, "http://127.0.0.10:1/hook").stderr)
        with OneProcess("--trigger-targets", "http://127.0.0.1:2/") as one:
            self.assertIn("--trigger-targets", create(one, "http://127.0.0.1:1/hook").stderr)
