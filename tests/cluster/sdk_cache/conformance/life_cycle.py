"""Protects the agent's life cycle, and the rule that no failure of it makes a program wrong or unavailable."""

import contextlib
import json
import os
import signal
import subprocess
import time
import urllib.request
from pathlib import Path
from typing import Any

from applications import DRIVERS, WAIT_S, Application, create_table, ending, manual_agent, paused, put, reads_of
from board_clock import jump_time_of_day
from cluster import BIN, await_true, free_port
from one_process import OneProcess

from .proxy import Proxy
from .scenario import OpenScenario

LEASE_TERM_S = 1
LABEL_LIFE_S = 8


def resources_of(pid: int) -> tuple[int, int]:
    """Returns the numbers of descriptors and of mappings of boards."""
    return len(os.listdir(f"/proc/{pid}/fd")), Path(f"/proc/{pid}/maps").read_text().count("memfd:ringleader-board")


class LifeCycle(OpenScenario):
    def assert_bypassed(self, application: Application, cause: str) -> None:
        application.await_failure(self.get, 1, cause)
        self.assertEqual([application.read(read) for read in reads_of(self.table)], [1, 1, 1])
        self.assertEqual((application.statistics["hits"], application.statistics["misses"]), (0, 0))
        self.assertEqual(application.error_output().count("cache is bypassed"), 1)
        self.assertIn("agent_failed", application.statistics["reasons"])

    def test_a_jump_of_the_time_of_day_ends_all_hits(self) -> None:
        application = self.start()
        application.await_hit(self.get)
        agent = application.agent_pid()
        application.await_hit(self.get)
        before = [application.statistics[name] for name in ("hits", "misses")]
        jump_time_of_day(agent, 4)
        self.assertEqual(application.read(self.get), 1)
        self.assertEqual([application.statistics[name] for name in ("hits", "misses")], before)
        self.assertEqual(application.await_hit(self.get), 1)

    def test_a_write_ends_each_kind_of_hit_and_close_ends_the_agent(self) -> None:
        application = self.start()
        for value, read in enumerate(reads_of(self.table), 1):
            self.assertEqual(application.await_hit(read), value)
            put(self.plain, self.table, value + 1)
            self.assertEqual(application.read(read), value + 1)
        metrics = application.ask("metrics")
        self.assertIn('ringleader_sdk_cache_reads_total{result="hit"} 3\n', metrics)
        self.assertIn('ringleader_sdk_cache_reasons_total{reason="starting"} ', metrics)
        subprocess.run(["promtool", "check", "metrics"], input=metrics.encode(), check=True)
        application.await_hit(self.get)
        with ending(application.agent_pid()):
            application.ask("close")
        self.assertEqual((application.read(self.get), application.statistics["hits"]), (4, 4))

    def test_process_1_of_a_container_has_a_name_and_releases_its_leases_at_exit(self) -> None:
        def cache_clients() -> str:
            words = [f"{BIN}/ringctl", "--coordinators", server.printed["gRPC"], "cache", "clients"]
            return subprocess.check_output(words, text=True)

        container = ["unshare", "--pid", "--kill-child", "--mount-proc"]
        if subprocess.run([*container, "true"], capture_output=True).returncode != 0:
            self.skipTest("needs the right to create a PID namespace")
        server = self.enterContext(OneProcess())
        plain = server.client()
        table = create_table(plain)
        application = self.start(at=server, under=container)
        application.await_hit(reads_of(table)[0])
        self.assertRegex(cache_clients(), r"(?i)driver\S*@\S+ +\w{16} +ok +1 ")
        application.process.stdin.close()
        self.assertEqual(application.process.wait(WAIT_S), 0)
        put(plain, table, 2)
        time.sleep(0.2)  # A node charges a wait in its next round of maintenance.
        self.assertNotIn("disconnected", cache_clients())

    def test_the_consoles_chart_gets_each_hit_once(self) -> None:
        def charted() -> float:
            request = urllib.request.Request(f"{server.printed['DynamoDB']}/console/cluster", b"{}")
            with urllib.request.urlopen(request, timeout=WAIT_S) as answer:
                intervals = (json.load(answer)["traffic"] or {}).get("intervals")
            return sum(each["counts"]["applicationHits"] for each in intervals) if intervals else -1

        server = self.enterContext(OneProcess())
        table = create_table(server.client())
        put(server.client(), table, 1)
        await_true(WAIT_S, lambda: charted() == 0, lambda: "the chart has no point")
        application = self.start(at=server)
        for _ in range(200):
            application.await_hit(reads_of(table)[0])
        await_true(WAIT_S, lambda: charted() > 199, lambda: f"{charted()} of {application.statistics}")
        # A miss of the application may be a hit of the agent.
        self.assertLess(charted(), application.statistics["hits"] + application.statistics["misses"] + 1)

    def test_the_nodes_metrics_give_each_hit_to_its_table(self) -> None:
        def hits(table: str) -> float:
            with urllib.request.urlopen(f"http://{admin}/metrics", timeout=WAIT_S) as answer:
                series = f'ringleader_table_cache_hits_total{{table="{table}",cache="application"}} '.encode()
                return sum(float(line.removeprefix(series)) for line in answer if line.startswith(series))

        admin = f"127.0.0.1:{free_port()}"
        server = self.enterContext(OneProcess("--node-admin-listen", admin))
        hot, quiet = create_table(server.client()), create_table(server.client())
        application = self.start(at=server)
        for _ in range(30):
            for table in (hot, hot, hot, hot, quiet):
                application.await_hit(reads_of(table)[0])
        await_true(WAIT_S, lambda: hits(hot) + hits(quiet) > 140, lambda: f"{hits(hot)} and {hits(quiet)} of 150")
        self.assertTrue(hits(hot) > 2 * hits(quiet) > 0, (hits(hot), hits(quiet)))

    def test_a_table_with_the_name_of_a_deleted_one_is_empty(self) -> None:
        application = self.start()
        self.assertEqual([application.await_hit(read) for read in reads_of(self.table)], [1, 1, 1])
        self.plain.delete_table(TableName=self.table)
        self.plain.get_waiter("table_not_exists").wait(TableName=self.table,
                                                       WaiterConfig={"Delay": 0.1, "MaxAttempts": 999})
        self.assertEqual(application.read(self.get), "ResourceNotFoundException")
        create_table(self.plain, self.table)
        self.assertEqual([application.read(read) for read in reads_of(self.table)], [0, 0, 0])

    def test_a_paused_agent_is_bypassed_and_a_killed_one_is_restarted(self) -> None:
        application = self.start()
        application.await_hit(self.get)
        agent = application.agent_pid()
        with paused(agent):
            put(self.plain, self.table, 2)
            application.await_failure(self.get, 2, "not answer")
        for read in reads_of(self.table):
            application.await_hit(read)
        # An agent that an earlier test has started ends as unused after its pause.
        os.kill(application.agent_pid(), signal.SIGKILL)
        put(self.plain, self.table, 3)
        self.assertEqual((application.read(self.get), application.await_hit(self.get)), (3, 3))
        self.assertEqual(application.statistics["entries"], 1)
        self.assertEqual(application.error_output().count("cache is bypassed"), 1)
        with ending(application.agent_pid()):
            application.process.stdin.close()
            self.assertEqual(application.process.wait(WAIT_S), 0)

    def test_a_shared_agent_serves_while_its_starter_is_stopped_or_dead(self) -> None:
        starter = self.start()
        other = self.start(driver="python" if self.driver == "javascript" else "javascript")
        starter.await_hit(self.get)
        with paused(-starter.process.pid):
            put(self.plain, self.table, 2)
            self.assertEqual(other.await_hit(self.get), 2)
        agent = starter.agent_pid()
        self.assertEqual(starter.read(self.get), 2)
        starter.process.kill()
        self.assertEqual((other.await_hit(reads_of(self.table)[2]), other.agent_pid()), (2, agent))
        with ending(agent):
            other.process.kill()

    def test_both_sides_stay_within_the_memory_bound(self) -> None:
        application = self.start(bytesMax=1 << 20)
        for key in range(40):
            put(self.plain, self.table, key, str(key), padding=20000)
            self.assertEqual(application.await_hit(reads_of(self.table, str(key))[0]), key)
        self.assertLessEqual(max(application.agent_metric("bytes"), application.statistics["bytes"]), 1 << 19)
        self.assertLess(application.statistics["entries"], 27)

    def test_an_agent_that_runs_by_hand_keeps_isolated_tables_apart(self) -> None:
        isolated = self.enterContext(OneProcess("--isolate"))
        with manual_agent(isolated.printed["gRPC"]) as name:
            for value in (5, 6):
                own = isolated.client(aws_access_key_id=f"key{value}", aws_secret_access_key="local")
                put(own, create_table(own, self.table), value)
                application = self.start(isolated, agent=name, environment={"AWS_ACCESS_KEY_ID": f"key{value}"})
                self.assertEqual([application.await_hit(read) for read in reads_of(self.table)], [value] * 3)

    def test_each_obstacle_gives_one_warning_and_plain_reads(self) -> None:
        obstacles: dict[str, Any] = {
            "the endpoint belongs to cluster": {"coordinators": self.enterContext(OneProcess()).printed["gRPC"]},
            "no agent called absent": {"agent": "absent"},
            "no coordinator sent the cluster map": {"coordinators": f"127.0.0.1:{free_port()}"}}
        if cause := DRIVERS[self.driver].foreign_platform:
            obstacles[cause] = {"platform": "darwin", "environment": {"RINGLEADER_BIN": ""}}
        for cause, options in obstacles.items():
            with self.subTest(cause):
                self.assert_bypassed(self.start(**options), cause)

    def test_destroyed_clients_leave_no_descriptors_or_mappings(self) -> None:
        application = self.start()
        application.await_hit(self.get)
        descriptors, mappings = resources_of(application.process.pid)
        application.ask("churn", self.get, 30)
        after = resources_of(application.process.pid)
        self.assertLess(after[0], descriptors + 10)
        self.assertEqual(after[1], mappings)

    def test_a_replaced_cluster_gets_its_own_hits(self) -> None:
        ports = [word for option in ("--listen", "--dynamodb-listen") for word in (option, f"127.0.0.1:{free_port()}")]
        applications: list[Application] = []
        # The two tables swap their ids.
        for values in ({"users": 1, "products": 2}, {"products": 3, "users": 4}):
            with OneProcess(ports=ports) as server, contextlib.closing(server.client()) as plain:
                for table, value in values.items():
                    put(plain, create_table(plain, table), value)
                if not applications:
                    name = self.enterContext(manual_agent(server.printed["gRPC"]))
                    applications = [self.start(server), self.start(server, agent=name)]
                for application in applications:
                    for table, value in values.items():
                        self.assertEqual([application.await_hit(read, value) for read in reads_of(table)], [value] * 3)
            time.sleep(LEASE_TERM_S)  # A server that ends does not revoke its leases.

    def test_a_write_shows_that_the_endpoint_has_moved_to_another_cluster(self) -> None:
        other = self.enterContext(OneProcess())
        create_table(other.client(), self.table)
        with Proxy(self.server.printed["DynamoDB"]) as proxy:
            application = self.enterContext(Application(self.driver, proxy.url,
                                                        coordinators=self.server.printed["gRPC"]))
            application.await_hit(self.get)
            proxy.target = other.printed["DynamoDB"]
            application.ask("call", "PutItem", {"TableName": self.table, "Item": {"id": {"S": "a"}, "n": {"N": "2"}}})
            application.await_failure(self.get, 2, "the endpoint belongs to cluster")

    def test_hits_confirm_their_cluster_and_notice_that_the_endpoint_has_moved(self) -> None:
        def has_confirmed_twice() -> bool:
            self.assertEqual(application.await_hit(self.get), 1)
            return proxy.methods[-2:] == ["GET"] * 2

        other = self.enterContext(OneProcess())
        put(other.client(), create_table(other.client(), self.table), 2)
        with Proxy(self.server.printed["DynamoDB"]) as proxy:
            application = self.enterContext(Application(self.driver, proxy.url,
                                                        coordinators=self.server.printed["gRPC"]))
            await_true(WAIT_S, has_confirmed_twice, lambda: proxy.methods, every=0.1)
            proxy.target = other.printed["DynamoDB"]
            moved = time.monotonic()
            while (asked := time.monotonic()) and application.read(self.get) == 1:
                self.assertLess(asked - moved, LABEL_LIFE_S)
                time.sleep(0.1)
            self.assertEqual([application.read(self.get) for _ in range(3)], [2] * 3)
