"""Protects triggers: a Node.js handler gets every change, in order for each item, and losses are reported."""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import Cluster, await_true, free_port

INVOKE = "/2015-03-31/functions/mirror/invocations"


class TriggersTest(unittest.TestCase):
    def start(self, **shape):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.log, self.secret = folder / "log", folder / "secret"
        self.log.touch()
        self.secret.write_text("sesame\n")
        port = free_port()
        self.url = f"http://127.0.0.1:{port}"
        script = Path(__file__).parent / "trigger_handler.js"
        handler = subprocess.Popen(["node", script, str(port), self.log, "sesame"])
        self.addCleanup(handler.wait)
        self.addCleanup(handler.kill)
        options = ["--trigger-targets", f"{self.url}/hooks", "--lambda-endpoint", self.url]
        self.cluster = self.enterContext(Cluster(**shape, coordinator_options=options))
        self.ringctl = self.cluster.ringctl
        self.ringctl("table", "create", "photos", "--key", "id:S", "--stream", "new-and-old-images")

    def create(self, name, *options):
        target = ["--function", name] if name == "mirror" else ["--url", f"{self.url}/hooks/{name}"]
        self.ringctl("trigger", "create", name, "--table", "photos", *target, *options)

    def put(self, **item):
        self.ringctl("--timeout-ms", "60000", "put", "photos", json.dumps(item))

    def records(self, path):
        lines = [json.loads(line) for line in self.log.read_text().split("\n")[:-1]]
        return [line["record"] for line in lines if line["path"] == path]

    def versions(self, path):
        images = [record["dynamodb"]["NewImage"] for record in self.records(path)]
        return [(image["id"]["S"], int(image["version"]["N"])) for image in images]

    def trigger(self, name):
        rows = json.loads(self.ringctl("--output", "json", "trigger", "list").stdout)
        return next(row for row in rows if row["trigger"] == name)

    def await_versions(self, path, expected):
        await_true(120, lambda: set(self.versions(path)) >= set(expected), lambda: self.ringctl("trigger", "list"))

    def test_both_targets_get_every_change_in_order_across_kills_and_a_split(self):
        self.start(nodes=3, coordinators=3, partitions=2)
        self.put(id="early", version=0)
        self.create("stalled")
        self.create("signed", "--secret-file", self.secret)
        self.create("mirror", "--batch-size", "2")
        written = []
        for version in range(4):
            victim = [None, "node-0", self.cluster.metadata_leader(), None][version]
            if victim:
                self.cluster.kill(victim)
            if version == 3:
                self.cluster.await_health(120)
                self.ringctl("partition", "split", "1")
            for key in "abcdef":
                self.put(id=key, version=version)
                written.append((key, version))
            if victim:
                self.cluster.start(victim)
        for path in ("/hooks/signed", INVOKE):
            self.await_versions(path, written)
            first_arrivals = list(dict.fromkeys(self.versions(path)))
            self.assertEqual(sorted(first_arrivals, key=lambda each: each[0]), sorted(written))
        record = self.records(INVOKE)[0]
        self.assertEqual((record["eventName"], record["eventSource"]), ("INSERT", "aws:dynamodb"))
        self.assertIn(":table/photos/stream/", record["eventSourceARN"])

    def test_only_the_failing_record_is_discarded_and_raises_an_alarm(self):
        self.start(nodes=1, replicas=1, partitions=1)
        for version in range(5):
            self.put(id="a", version=version, **({"poison": True} if version == 2 else {}))
        self.create("mirror", "--from", "oldest", "--bisect", "--max-retries", "1")
        self.create("partial", "--from", "oldest", "--bisect", "--max-retries", "1", "--report-item-failures")
        good = [("a", 0), ("a", 1), ("a", 3), ("a", 4)]
        for name, path in (("mirror", INVOKE), ("partial", "/hooks/partial")):
            self.await_versions(path, good)
            self.assertEqual(self.trigger(name)["discarded"], "1")
        self.assertEqual(self.versions("/hooks/partial"), good)
        self.assertIn("poisoned item", self.trigger("mirror")["error"])
        self.assertIn("trigger mirror: records were not delivered", self.cluster.page("coordinator-0", "/metrics")[1])
        self.ringctl("trigger", "resume", "mirror")
        self.assertEqual(self.trigger("mirror")["alarm"], "")

    def test_a_trigger_pauses_resumes_and_replays(self):
        self.start(nodes=1, replicas=1, partitions=1)
        self.create("paused")
        self.create("witness", "--batch-window-s", "1")
        self.ringctl("trigger", "pause", "paused")
        self.put(id="a", version=1)
        self.await_versions("/hooks/witness", [("a", 1)])
        self.assertEqual((self.versions("/hooks/paused"), self.trigger("paused")["state"]), ([], "paused"))
        self.ringctl("trigger", "resume", "paused")
        self.await_versions("/hooks/paused", [("a", 1)])
        self.ringctl("trigger", "replay", "paused", "--from", "2020-01-01T00:00:00Z")
        await_true(60, lambda: len(self.versions("/hooks/paused")) >= 2, lambda: self.trigger("paused"))
        self.ringctl("trigger", "delete", "paused")
        self.assertNotIn("paused", self.ringctl("trigger", "list").stdout)

    def test_other_urls_and_redirects_are_refused(self):
        self.start(nodes=1, replicas=1, partitions=1)
        for path in ("/other", "/hooksmore", "/hooks/../other", "/hooks/%2e%2e/other"):
            refused = self.ringctl("trigger", "create", "t", "--table", "photos", "--url", self.url + path, check=False)
            self.assertIn("--trigger-targets", refused.stderr)
        self.create("moved")
        self.put(id="a", version=1)
        await_true(60, lambda: "redirects are not followed" in self.trigger("moved")["error"], lambda: "no error")
        self.assertEqual(self.records("/hooks/elsewhere"), [])
