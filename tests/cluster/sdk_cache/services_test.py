"""Protects a Spring Boot application and a Go service with OpenTelemetry, while their agent stops, dies and returns."""

import contextlib
import itertools
import json
import os
import signal
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from applications import HALT_ON_RACE, HERE, WAIT_S, blocks, create_table, paused, put
from cluster import BIN, ROOT, await_true, free_port
from conformance.set_ups import create_rows
from one_process import OneProcess
from suite import conda_package
from toolchains import JAVA_OPTIONS, go, java_libraries, run

# It is shorter than the time after which an agent counts as failed.
DEADLINE_MS = 900


class Service:
    """A subclass has `build`, which returns the command."""

    @classmethod
    def setUpClass(cls):
        words = cls.build(Path(cls.enterClassContext(tempfile.TemporaryDirectory())))
        server = cls.enterClassContext(OneProcess())
        cls.plain, cls.port, cls.values = server.client(), free_port(), itertools.count(1)
        cls.table = create_table(cls.plain)
        put(cls.plain, cls.table, 0)
        process = cls.enterClassContext(subprocess.Popen(words, env={
            **os.environ, "AWS_ENDPOINT_URL": server.printed["DynamoDB"], "RING_COORDINATORS": server.printed["gRPC"],
            "RINGLEADER_BIN": BIN, "SERVER_PORT": str(cls.port), "TABLE": cls.table}))
        cls.addClassCleanup(process.kill)

        def listens():
            assert process.poll() is None, "the service has ended"
            with contextlib.suppress(urllib.error.URLError):
                return cls.fetch("/statistics")

        await_true(5 * WAIT_S, listens, lambda: "the service does not listen")

    @classmethod
    def fetch(cls, path):
        with urllib.request.urlopen(f"http://127.0.0.1:{cls.port}{path}", timeout=WAIT_S) as response:
            return json.load(response)

    def statistics(self):
        counts, spans = self.fetch("/statistics")
        return {**counts, "spans": spans}

    def serve_until(self, count, deadline_ms=1000 * WAIT_S):
        """Writes the item, and reads it in four threads until the count rises. Returns the statistics."""
        def has_risen():
            self.assertEqual(list(pool.map(self.fetch, [f"/items/a/{deadline_ms}"] * 4)), [value] * 4)
            return self.statistics()[count] > before

        put(self.plain, self.table, value := next(self.values))
        before = self.statistics()[count]
        with ThreadPoolExecutor(4) as pool:
            await_true(WAIT_S, has_risen, self.statistics, every=0.05)
        return self.statistics()

    def test_it_serves_while_its_agent_is_stopped_killed_and_replaced(self):
        for attempts_left in reversed(range(5)):
            try:
                with paused(self.agent_with_hits()):
                    self.serve_until("failures", DEADLINE_MS)
                break
            except urllib.error.HTTPError as error:
                # On a slow machine, the endpoint itself may miss the deadline.
                if error.code != 504 or not attempts_left:
                    raise
        os.kill(agent := self.agent_with_hits(), signal.SIGKILL)
        self.serve_until("failures")
        self.assertNotEqual(self.agent_with_hits(), agent)

    def agent_with_hits(self):
        while not (agent := self.serve_until("hits")["agent_pid"]):
            pass
        return agent

    def test_each_hit_has_a_span_and_counts_as_slow(self):
        def has_only_hits():
            before = self.statistics()
            for _ in range(4):
                self.fetch(f"/items/a/{1000 * WAIT_S}")
            after = self.statistics()
            return [after[name] - before[name] for name in ("hits", "slow_hits", "spans")] == [4, 4, 4]

        await_true(WAIT_S, has_only_hits, self.statistics, every=0.05)


class GoTest(Service, unittest.TestCase):
    @staticmethod
    def build(folder):
        # With -race, it uses the packages that were compiled for the driver.
        go("build", "-race", "-o", folder / "shop", folder=HERE / "services/go")
        return [*HALT_ON_RACE, folder / "shop"]


class SpringBootTest(Service, unittest.TestCase):
    """All its virtual threads share one carrier."""

    @staticmethod
    def build(folder):
        programs = Path(conda_package("openjdk=21"), "bin")  # Debian's Java has no virtual threads.
        libraries = java_libraries(HERE / "services/spring/pom.xml")
        (recipe,) = (block for block in blocks("sdk-frameworks.md", "java") if "@Bean" in block)
        source = folder / "Shop.java"
        source.write_text((HERE / "services/spring/Shop.java.in").read_text().replace("// RECIPE", recipe))
        run(programs / "javac", *(f"-J{option}" for option in JAVA_OPTIONS), "-parameters", "-proc:none", "-cp",
            libraries, "-d", folder, source, *Path(ROOT, "client/java/src").rglob("*.java"))
        return [programs / "java", *JAVA_OPTIONS, "-Djdk.virtualThreadScheduler.maxPoolSize=1", "-cp",
                f"{folder}:{libraries}", "shop.Shop", "--server.address=127.0.0.1", "--logging.level.root=error",
                "--spring.main.banner-mode=off", "--spring.jackson.property-naming-strategy=SNAKE_CASE",
                "--spring.threads.virtual.enabled=true", "--ringleader.coordinators=${RING_COORDINATORS}"]

    def await_answer(self, path, is_wanted):
        await_true(WAIT_S, lambda: is_wanted(self.fetch(path())), lambda: self.fetch(path()), every=0.01)

    def test_a_read_that_waits_for_the_agent_frees_its_carrier(self):
        self.await_answer(lambda: f"/runs-beside/{os.urandom(4).hex()}/ringleader.Link", bool)

    def test_some_hits_free_their_carrier(self):
        self.await_answer(lambda: "/runs-beside/a/ringleader.Pacing", bool)

    def test_an_asynchronous_paginator_ends_when_all_its_large_pages_are_hits(self):
        create_rows(self.plain, "rows", 5999, page=1000)
        for _ in range(3):
            self.await_answer(lambda: "/rows", lambda answer: answer == [5999, 6])

    def test_hits_do_not_park_an_event_loop_that_completes_its_own_futures(self):
        self.await_answer(lambda: "/event-loop", lambda answer: answer == [1000, 0])
