"""Protects the agent's life cycle, and the rule that no failure of it makes a program wrong or unavailable."""

import os
import signal
import socket
import struct
import subprocess
import unittest

from applications import WAIT_S, Application, create_table, ending, manual_agent, paused, put, reads_of
from cluster import BIN, free_port
from one_process import OneProcess


def setUpModule():
    global server, isolated, plain
    server = unittest.enterModuleContext(OneProcess())
    isolated = unittest.enterModuleContext(OneProcess("--isolate"))
    plain = server.client()


class PythonTest(unittest.TestCase):
    language, other_language = "python", "javascript"

    def setUp(self):
        self.table = create_table(plain)
        put(plain, self.table, 1)
        self.get = reads_of(self.table)[0]

    def start(self, at=None, language=None, **options):
        printed = (at or server).printed
        return self.enterContext(Application(language or self.language, printed["DynamoDB"],
                                             **{"coordinators": printed["gRPC"], **options}))

    def assert_bypassed(self, application, cause):
        application.await_failure(self.get, 1, cause)
        self.assertEqual([application.read(read) for read in reads_of(self.table)], [1, 1, 1])
        self.assertEqual((application.statistics["hits"], application.statistics["misses"]), (0, 0))
        self.assertEqual(application.error_output().count("cache is bypassed"), 1)

    def test_a_write_ends_each_kind_of_hit_and_close_ends_the_agent(self):
        application = self.start()
        for value, read in enumerate(reads_of(self.table), 1):
            self.assertEqual(application.await_hit(read), value)
            put(plain, self.table, value + 1)
            self.assertEqual(application.read(read), value + 1)
        metrics = application.ask("metrics")
        self.assertIn('ringleader_sdk_cache_reads_total{result="hit"} 3\n', metrics)
        subprocess.run(["promtool", "check", "metrics"], input=metrics.encode(), check=True)
        application.await_hit(self.get)
        with ending(application.agent_pid()):
            application.ask("close")
        self.assertEqual((application.read(self.get), application.statistics["hits"]), (4, 4))

    def test_a_table_with_the_name_of_a_deleted_one_is_empty(self):
        application = self.start()
        self.assertEqual([application.await_hit(read) for read in reads_of(self.table)], [1, 1, 1])
        plain.delete_table(TableName=self.table)
        plain.get_waiter("table_not_exists").wait(TableName=self.table, WaiterConfig={"Delay": 0.1, "MaxAttempts": 999})
        self.assertEqual(application.read(self.get), "ResourceNotFoundException")
        create_table(plain, self.table)
        self.assertEqual([application.read(read) for read in reads_of(self.table)], [0, 0, 0])

    def test_a_paused_agent_is_bypassed_and_a_killed_one_is_restarted(self):
        application = self.start()
        application.await_hit(self.get)
        agent = application.agent_pid()
        with paused(agent):
            put(plain, self.table, 2)
            self.assertEqual(application.read(self.get), 2)
        for read in reads_of(self.table):
            application.await_hit(read)
        os.kill(agent, signal.SIGKILL)
        put(plain, self.table, 3)
        self.assertEqual((application.read(self.get), application.await_hit(self.get)), (3, 3))
        self.assertEqual(application.statistics["entries"], 1)
        self.assertEqual(application.error_output().count("cache is bypassed"), 1)
        with ending(application.agent_pid()):
            application.process.stdin.close()
            self.assertEqual(application.process.wait(WAIT_S), 0)

    def test_a_shared_agent_serves_while_its_starter_is_stopped_or_dead(self):
        starter, other = self.start(), self.start(language=self.other_language)
        starter.await_hit(self.get)
        with paused(-starter.process.pid):
            put(plain, self.table, 2)
            self.assertEqual(other.await_hit(self.get), 2)
        agent = starter.agent_pid()
        self.assertEqual(starter.read(self.get), 2)
        starter.process.kill()
        self.assertEqual((other.await_hit(reads_of(self.table)[2]), other.agent_pid()), (2, agent))
        with ending(agent):
            other.process.kill()

    def test_both_sides_stay_within_the_memory_bound(self):
        application = self.start(bytesMax=1 << 20)
        for key in range(40):
            put(plain, self.table, key, str(key), padding=20000)
            self.assertEqual(application.await_hit(reads_of(self.table, str(key))[0]), key)
        self.assertLessEqual(max(application.agent_metric("bytes"), application.statistics["bytes"]), 1 << 19)
        self.assertLess(application.statistics["entries"], 27)

    def test_an_agent_that_runs_by_hand_keeps_isolated_tables_apart(self):
        with manual_agent(isolated.printed["gRPC"]) as name:
            for value in (5, 6):
                own = isolated.client(aws_access_key_id=f"key{value}", aws_secret_access_key="local")
                put(own, create_table(own, self.table), value)
                application = self.start(isolated, agent=name, environment={"AWS_ACCESS_KEY_ID": f"key{value}"})
                self.assertEqual([application.await_hit(read) for read in reads_of(self.table)], [value] * 3)

    def test_each_obstacle_gives_one_warning_and_plain_reads(self):
        obstacles = {"no program for darwin": {"platform": "darwin", "environment": {"RINGLEADER_BIN": ""}},
                     "the endpoint belongs to cluster": {"coordinators": isolated.printed["gRPC"]},
                     "no agent called absent": {"agent": "absent"},
                     "no coordinator sent the cluster map": {"coordinators": f"127.0.0.1:{free_port()}"}}
        for cause, options in obstacles.items():
            with self.subTest(cause):
                self.assert_bypassed(self.start(**options), cause)


class JavaScriptTest(PythonTest):
    language, other_language = "javascript", "python"


class SocketTest(unittest.TestCase):
    def setUp(self):
        self.name = self.enterContext(manual_agent(server.printed["gRPC"]))
        self.address = f"\0ringleader-agent-1/{os.geteuid()}/{self.name}"
        self.socket = self.enterContext(socket.socket(socket.AF_UNIX))

    def test_malformed_requests_are_refused(self):
        self.socket.connect(self.address)
        self.assertEqual(len(self.socket.recv(12)), 12)
        self.socket.sendall(struct.pack("<II", 7, 1) + b"x")
        self.assertEqual(self.socket.recv(99),
                         struct.pack("<IIII", 7, 3, 0, 39) + b"a request to the agent needs four lines")
        self.socket.sendall(struct.pack("<II", 8, 1 << 30))
        self.assertEqual(self.socket.recv(99), b"")

    def test_a_name_in_use_is_refused(self):
        second = subprocess.run([f"{BIN}/ringleader", "agent", "--name", self.name, "--coordinators",
                                 server.printed["gRPC"]], capture_output=True, text=True, timeout=WAIT_S)
        self.assertEqual(second.returncode, 2)
        self.assertIn("is running already", second.stderr)

    @unittest.skipUnless(os.geteuid() == 0, "changing the user needs root")
    def test_another_user_gets_no_board(self):
        os.seteuid(65534)
        try:
            self.socket.connect(self.address)
        finally:
            os.seteuid(0)
        self.assertEqual(self.socket.recv(12), b"")
