"""Protects buckets, watches and locks on real clusters: the library, `ringctl kv`, `ringctl lock` and the example."""

import json
import os
import pty
import signal
import subprocess
import sys
import unittest

sys.dont_write_bytecode = True
from cluster import BIN, Cluster, await_true, run_tests  # noqa: E402
from key_value.library_run import run_library_tests  # noqa: E402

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

    def test_a_lock_passes_on_the_token_the_arguments_and_the_exit_code(self) -> None:
        script = 'cat; printf "%s;" $RINGLEADER_LOCK_TOKEN "$@"; exit 7'
        for token in (1, 2):
            printed = self.ringctl("lock", "a", "--", "sh", "-c", script, "-", "[a,b]", "", "--help", "status", "--",
                                   stdin=b"in;", code=7)
            self.assertEqual(printed, b"in;%d;[a,b];;--help;status;--;" % token)
        self.assertIn(b"cannot run /missing", self.ringctl("lock", "a", "--", "/missing", code=1))
        holder = self.start("lock", "a", "--term-s", "600", "--", "sh", "-c", "echo; exec sleep 600")
        holder.stdout.readline()
        self.assertIn(b"another client holds it", self.ringctl("lock", "a", "--wait-s", "0", "--", "true", code=1))
        holder.terminate()
        self.assertEqual(holder.wait(WAIT_S), 128 + signal.SIGTERM)
        self.ringctl("lock", "a", "--wait-s", "0", "--", "true")

    def test_a_locked_command_can_read_the_terminal(self) -> None:
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, b"inside\nafter\n")
        printed = subprocess.check_output(["setsid", "-cw", "sh", "-c", '"$0" lock tty -- head -1; head -1',
                                           f"{BIN}/ringctl"], stdin=terminal, env=self.environment, timeout=WAIT_S)
        self.assertEqual(printed, b"inside\nafter\n")

    def test_a_command_and_its_children_end_without_renewals(self) -> None:
        def has_ended(process: int) -> bool:
            try:
                with open(f"/proc/{process}/stat") as state:
                    return state.read().split()[2] == "Z"
            except OSError:
                return True

        for fault in ("outage", signal.SIGSTOP, signal.SIGKILL):
            holder = self.start("lock", f"fault-{fault}", "--term-s", "4", "--", "sh", "-c",
                                "trap '' TERM; sleep 600 & echo $!; wait")
            child = int(holder.stdout.readline())
            self.cluster.pause("node-0") if fault == "outage" else holder.send_signal(fault)
            await_true(WAIT_S, lambda: has_ended(child), lambda: f"the command has survived {fault}")
            self.cluster.resume("node-0")
            if fault != signal.SIGKILL:
                holder.send_signal(signal.SIGCONT)
                self.assertEqual(holder.wait(WAIT_S), 1)
                self.assertIn(b"not renewed in time", holder.stderr.read())

    def test_the_example_elects_a_leader_and_follows_a_setting(self) -> None:
        ada = self.start("ada", program="example-worker")
        self.assertTrue(b"the leader is ada\n" in ada.stdout)
        ada.kill()
        grace = self.start("grace", program="example-worker")
        self.assertTrue(b"the leader is grace\n" in grace.stdout)
        self.ringctl("kv", "put", "settings", "theme", "light")
        self.assertTrue(b"the theme is light\n" in grace.stdout)


if __name__ == "__main__":
    run_tests()
