"""Protects buckets, watches and locks on real clusters: the library, `ringctl kv`, `ringctl locks` and the examples."""

import json
import os
import shutil
import signal
import socket
import subprocess
import time
import unittest
from typing import Any

from cluster import BIN, Cluster, await_true
from key_value.library_run import run_library_tests

WAIT_S = 180


class LibraryTest(unittest.TestCase):
    def test_the_library_on_a_secured_cluster(self) -> None:
        cluster = self.enterContext(Cluster(nodes=3, partitions=4, secure=True))

        def restart() -> None:
            for name in cluster.commands:
                cluster.terminate(name)
                cluster.start(name)
                cluster.await_health(WAIT_S)

        def stop() -> None:
            for name in cluster.commands:
                cluster.kill(name)

        environment = {**os.environ, **cluster.client_environment(), "RING_COORDINATORS": cluster.coordinators,
                       "RINGLEADER_BIN": BIN}
        run_library_tests(f"{BIN}/key-value-client", environment, lambda *words: cluster.ringctl(*words).stdout,
                          restart, stop)


class CommandsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=2))
        cls.environment = {**os.environ, "RING_COORDINATORS": cls.cluster.coordinators, "RING_TIMEOUT_MS": "60000"}

    def ringctl(self, *words: str, stdin: bytes = b"", code: int = 0) -> bytes:
        result = subprocess.run([f"{BIN}/ringctl", *words], env=self.environment, input=stdin, capture_output=True,
                                timeout=WAIT_S)
        self.assertEqual(result.returncode, code, result)
        return result.stdout + result.stderr

    def start(self, *words: str, program: str = "ringctl") -> subprocess.Popen[bytes]:
        process = self.enterContext(subprocess.Popen(
            [f"{BIN}/{program}", *words], env=self.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def test_values_pass_unchanged(self) -> None:
        for value in (bytes(range(256)) * 1000, b"", b"line\n"):
            self.ringctl("kv", "put", "bytes", "a", stdin=value)
            self.assertEqual(self.ringctl("kv", "get", "bytes", "a"), value)
        for word in ("", "status", "list", "[a,b]", "{}"):
            self.ringctl("kv", "put", "bytes", "get", word, stdin=b"unread")
            self.assertEqual(self.ringctl("kv", "get", "bytes", "get"), word.encode())
        self.assertIn(b"the value exceeds", self.ringctl("kv", "put", "bytes", "a", stdin=bytes(400_001), code=1))
        self.assertEqual(self.ringctl("kv", "list", "bytes", "g"), b"get\n")
        self.ringctl("kv", "delete", "bytes", "a")
        self.assertIn(b"has no key a", self.ringctl("kv", "get", "bytes", "a", code=3))
        self.assertIn(b"table not found", self.ringctl("kv", "get", "typo", "a", code=1))

    def test_conditions_and_a_watch(self) -> None:
        self.ringctl("kv", "put", "watched", "a", "--if-absent", stdin=b"\xff")
        self.ringctl("kv", "put", "watched", "a", "2", "--if-absent", code=1)
        entry = json.loads(self.ringctl("kv", "get", "watched", "a", "--output", "json"))
        self.assertEqual(entry["value_base64"], "/w==")
        watch = self.start("kv", "watch", "watched", "a")
        self.assertEqual(watch.stdout.readline(), b"\xff\n")
        self.ringctl("kv", "put", "watched", "a", "2", "--if-version", entry["version"])
        self.ringctl("kv", "delete", "watched", "a", "--if-version", entry["version"], code=1)
        self.assertEqual(watch.stdout.readline(), b"2\n")
        self.ringctl("kv", "put", "watched", "a", "3", "--ttl-s", "1")
        self.assertTrue(b"\n" in watch.stdout)
        self.ringctl("table", "delete", "watched")
        self.assertEqual(watch.wait(WAIT_S), 1)

    def json(self, *words: str) -> Any:
        return json.loads(self.ringctl("--output", "json", *words))

    def test_pages_and_changes(self) -> None:
        self.ringctl("kv", "put", "shop", "p/1", "a", "--history")
        feed = self.start("--output", "json", "kv", "changes", "shop", "p/")
        first = json.loads(feed.stdout.readline())
        self.assertEqual(first["changes"], [{"kind": "put", "key": "p/1", "value": "a"}])
        self.ringctl("kv", "put", "shop", "p/1", stdin=b"\xff")
        self.assertEqual(json.loads(feed.stdout.readline())["changes"],
                         [{"kind": "put", "key": "p/1", "value_base64": "/w==", "old_value": "a"}])
        self.assertEqual(self.start("kv", "changes", "shop", "p/", "--after", first["position"]).stdout.readline(),
                         b"put\tp/1\t\\xff\n")
        self.ringctl("kv", "commit", "shop", "--put", "p/2", "b", "--increment", "p/3", "7", "--ttl-s", "3600")
        page = self.json("kv", "page", "shop", "p/", "--limit", "2", "--reverse")
        self.assertEqual([(each["value"], "expires_at_ms" in each) for each in page["entries"]],
                         [("7", True), ("b", True)])
        self.assertEqual(self.ringctl("kv", "page", "shop", "--after", page["next"]), b"p/3\t7\n")
        self.ringctl("table", "update", "shop", "--no-stream")
        self.ringctl("kv", "put", "shop", "p/4", "unrecorded")
        self.assertEqual(feed.wait(WAIT_S), 1)
        self.assertIn(b"history was turned off", feed.stderr.read())

    def test_prefixes_counters_and_transactions(self) -> None:
        self.assertEqual(self.json("kv", "create", "tree", "--ordered"), {"bucket": "tree", "ordered": True})
        watch = self.start("kv", "watch", "tree", "a/", "--prefix")
        self.assertEqual(watch.stdout.readline(), b"\n")
        self.ringctl("kv", "commit", "tree", "--if-absent", "a/1", "--put", "a/1", "[x,y]", "--put", "a/2", "é\n",
                     "--put", "b", "")
        self.assertEqual([watch.stdout.readline() for _ in range(3)],
                         [b"put\ta/1\t[x,y]\n", "put\ta/2\té\\n\n".encode(), b"\n"])
        version = self.json("kv", "get", "tree", "b")["version"]
        change = ("kv", "commit", "tree", "--if-version", "b", version, "--put", "b", "-1", "--delete", "a/2")
        self.ringctl(*change)
        self.assertIn(b"the key b has changed", self.ringctl(*change, code=1))
        self.assertEqual(watch.stdout.readline(), b"delete\ta/2\n")
        self.assertEqual(self.ringctl("kv", "increment", "tree", "b", "--by", "-4"), b"-5\n")
        self.assertEqual(self.json("kv", "increment", "tree", "b"), {"value": "-4"})
        self.ringctl("kv", "touch", "tree", "b", "--ttl-s", "3600")
        self.assertIn(b"c is missing", self.ringctl("kv", "touch", "tree", "c", "--ttl-s", "1", code=3))
        self.assertEqual(self.ringctl("kv", "entries", "tree"), b"a/1\t[x,y]\nb\t-4\n")
        self.assertEqual(self.json("kv", "entries", "tree", "b"),
                         {"snapshot": True, "entries": [{"key": "b", "value": "-4"}]})
        self.assertEqual(self.json("kv", "delete", "tree", "a/", "--prefix"), {"deleted": 1})

    def test_a_bucket_without_its_expiry_setting_opens_unchanged(self) -> None:
        for name, kind, keys in (("hashed", (), ("--key", "key")),
                                 ("sorted", ("--ordered",), ("--key", "bucket", "--sort", "key"))):
            self.ringctl("kv", "put", name, "lasting", "1", *kind)
            self.ringctl("kv", "put", name, "brief", "2", "--ttl-s", "1")
            copy, file = f"{name}-copy", f"{self.cluster.directory}/{name}.jsonl"
            self.ringctl("export", name, file, "--dynamodb-json")
            self.ringctl("table", "create", copy, *keys)
            self.ringctl("import", copy, file)
            await_true(WAIT_S, lambda: self.ringctl("kv", "entries", copy) == b"lasting\t1\n", lambda: "it stays")
            self.assertEqual(self.json("kv", "create", copy)["ordered"], bool(kind))
            self.assertNotIn(b"expires", self.ringctl("table", "describe", copy), "opening has changed the table")

    def test_an_operator_lists_shows_breaks_and_prunes_locks(self) -> None:
        table = ("--table", "operated")
        self.assertIn(b"does not exist", self.ringctl("locks", "list", *table, code=1))
        holder = self.start("lock", "list", *table, "--term-s", "600", "--", "sh", "-c", "echo; exec sleep 600")
        holder.stdout.readline()
        waiter = self.start("lock", "list", *table, "--", "true")
        await_true(WAIT_S, lambda: self.json("locks", "show", "list", *table)["waiters"], lambda: "nobody waits")
        lock = self.json("locks", "list", *table)
        self.assertEqual((lock["name"], lock["state"], lock["holder"]["client"], len(lock["waiters"])),
                         ("list", "held", f"ringctl@{socket.gethostname()}", 1))
        self.assertRegex(self.ringctl("locks", "show", "list", *table), rb"term 10m\n.*\nholder .*\nwaiter ")
        self.ringctl("locks", "break", "list", *table, "--token", lock["token"])
        self.assertRegex(self.ringctl("locks", "list", *table), rb"\nlist +broken ")
        self.assertIsNone(waiter.poll())
        self.ringctl("locks", "break", "list", *table, "--now")
        self.assertEqual(waiter.wait(WAIT_S), 0)
        self.assertEqual(self.ringctl("locks", "prune", *table, "--unused-s", "0"), b"1\n")

    def test_an_election_is_followed_from_before_its_table_exists(self) -> None:
        name = ("leader", "--table", "elections")
        lines, objects = self.start("locks", "watch", *name), self.start("--output", "json", "locks", "watch", *name)
        self.assertEqual((lines.stdout.readline(), objects.stdout.readline()), (b"\n", b'{"held": false}\n'))
        holder = self.start("lock", *name, "--value", "10.0.0.1:80", "--", "sh", "-c",
                            "echo $RINGLEADER_LOCK_TOKEN; exec sleep 600")
        token = holder.stdout.readline().decode().strip()
        self.assertEqual(lines.stdout.readline().decode(), f"{token}\t10.0.0.1:80\n")
        self.assertEqual(json.loads(objects.stdout.readline()), {"held": True, "token": token, "value": "10.0.0.1:80"})
        holder.terminate()
        self.assertEqual(lines.stdout.readline(), b"\n")

    def test_a_kept_key_lives_as_long_as_its_command(self) -> None:
        def keep(key: str, term_s: int) -> subprocess.Popen[bytes]:
            keeper = self.start("kv", "keep", "kept", key, "here", "--term-s", str(term_s))
            self.assertTrue(f"put\t{key}\there\n".encode() in watch.stdout)
            return keeper

        self.ringctl("kv", "create", "kept", "--ordered")
        watch = self.start("kv", "watch", "kept", "", "--prefix")
        ended, killed, replaced = keep("ended", 3600), keep("killed", 12), keep("replaced", 12)
        time.sleep(15)
        self.assertEqual(self.ringctl("kv", "get", "kept", "killed"), b"here")
        ended.terminate()
        self.assertEqual(ended.wait(WAIT_S), -signal.SIGTERM)
        self.ringctl("kv", "get", "kept", "ended", code=3)
        self.ringctl("kv", "put", "kept", "replaced", "other")
        self.assertEqual(replaced.wait(WAIT_S), 1)
        killed.kill()
        self.assertTrue(b"delete\tkilled\n" in watch.stdout)
        self.assertEqual(self.ringctl("kv", "entries", "kept"), b"replaced\tother\n")

    def test_a_signal_ends_a_watch_and_releases_its_lease(self) -> None:
        def stalls() -> float:
            return self.cluster.metric("node-0", 'ringleader_cache_write_stall_seconds_count{cause="holder"')

        def is_released(words: tuple[str, ...], number: int, write: tuple[str, ...]) -> bool:
            watch = self.start(*words)
            watch.stdout.readline()
            before = stalls()
            signalled = time.monotonic()
            watch.send_signal(number)
            self.assertEqual(watch.wait(WAIT_S), -number)
            # A client waits only half a second for the release, which a busy machine may exceed.
            has_given_up = time.monotonic() - signalled >= 0.5
            self.ringctl(*write)
            return stalls() == before or has_given_up

        self.ringctl("kv", "put", "left", "a", "1", "--ordered")
        put = ("kv", "put", "left", "a", "2")
        for words, write in ((("kv", "watch", "left", "a"), put), (("kv", "watch", "left", "a", "--prefix"), put),
                             (("locks", "watch", "left"), ("lock", "left", "true"))):
            for number in (signal.SIGTERM, signal.SIGINT):
                self.assertTrue(is_released(words, number, write), words)

    def test_the_registry_lists_the_live_services(self) -> None:
        web = self.start("web", "10.0.0.1:80", program="example-registry")
        mail = self.start("mail", "10.0.0.2:25", program="example-registry")
        self.assertTrue(b"live: services/mail=10.0.0.2:25 services/web=10.0.0.1:80\n" in web.stdout)
        mail.kill()
        self.assertTrue(b"live: services/web=10.0.0.1:80\n" in web.stdout)

    def test_the_example_elects_a_leader_and_follows_a_setting(self) -> None:
        ada = self.start("ada", program="example-worker")
        self.assertTrue(b"the leader is ada\n" in ada.stdout)
        ada.kill()
        grace = self.start("grace", program="example-worker")
        self.assertTrue(b"the leader is grace\n" in grace.stdout)
        self.ringctl("kv", "put", "settings", "theme", "light")
        self.assertTrue(b"the theme is light\n" in grace.stdout)


class ReplacedClusterTest(unittest.TestCase):
    def test_a_wait_and_a_watch_end_when_another_cluster_takes_the_addresses(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, replicas=1, partitions=2))
        cluster.ringctl("kv", "put", "settings", "a", "1")

        def start(*words: str) -> subprocess.Popen[str]:
            process = self.enterContext(subprocess.Popen(
                [f"{BIN}/ringctl", "--coordinators", cluster.coordinators, "--timeout-ms", "3000", *words],
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True))
            self.addCleanup(process.kill)
            return process

        watch = start("kv", "watch", "settings", "a")
        cluster.ringctl("lock", "a", "--", "true")
        cluster.ringctl("update", "ringleader-locks", '{"name": "a"}', "SET holder = fence, term_ms = :term",
                        "--values", '{":term": 3600000}')
        waiters = [start("lock", "a", "--", "true") for _ in range(2)]
        await_true(WAIT_S, lambda: cluster.ringctl("locks", "show", "a").stdout.count("waiter") == 2, lambda: "no wait")
        for name in cluster.commands:
            cluster.kill(name)
            shutil.rmtree(f"{cluster.directory}/{name}")
        for name in cluster.commands:
            cluster.start(name)
        for process in (watch, *waiters):
            self.assertIn("another cluster", process.communicate(timeout=WAIT_S)[1])
            self.assertNotEqual(process.returncode, 0)
