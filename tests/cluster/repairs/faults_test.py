"""The repair commands, imports and the stop check on three nodes, through splits, deaths and outages."""

import concurrent.futures
import signal
import threading
from collections import Counter

from cluster import Cluster, SharedCluster, await_true
from repairing import RepairTest

ITEMS = 3000


class FaultsTest(RepairTest):
    cluster = SharedCluster(lambda: Cluster(nodes=3, partitions=2))

    def setUp(self):
        super().setUp()
        self.cluster.await_health(120)

    def await_progress(self, running):
        def done():
            return sum(int(row["done"]) for row in self.unfinished())

        before = done()
        await_true(120, lambda: done() > before or running.poll() is not None, self.unfinished)
        self.assertIsNone(running.poll())

    def add_tens(self, stop):
        """Adds 10 to items until `stop` is set. Returns the number of additions to each."""
        added = Counter()
        while not stop.is_set():
            keys = [(added.total() + n) * 37 % ITEMS for n in range(100)]
            self.ok("--timeout-ms", "60000", "sql",
                    stdin="".join(f"UPDATE {self.table} SET n = n + 10 WHERE id = {key};" for key in keys))
            added.update(keys)
        return added

    def test_an_increment_is_exact_beside_writers_through_a_split_a_death_and_interruptions(self):
        self.create([{"id": n, "n": 0} for n in range(ITEMS)], "--stream", "new-and-old-images")
        command = ("--timeout-ms", "1000", "sql", "--many", f"UPDATE {self.table} SET n = n + 1", "--yes")
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(self.add_tens, stop)
            try:
                running = self.start(*command, "--rate", "20")
                self.await_progress(running)
                running.send_signal(signal.SIGINT)
                running.wait(60)
                running = self.start(*command, "--rate", "20")
                self.await_progress(running)
                running.kill()  # Its last writes stay open through the split.
                running.wait(60)
                for partition in self.cluster.partitions():
                    self.ok("partition", "split", partition["partition"])
                await_true(120, lambda: len(self.cluster.partitions()) >= 4, self.cluster.partitions)
                self.cluster.lead("node-0")
                running = self.start(*command, "--rate", "20")
                self.await_progress(running)
                self.cluster.kill("node-0")
                self.await_progress(running)
                self.await_progress(running)
                running.send_signal(signal.SIGTERM)
                running.wait(60)
                self.assertEqual(self.ok(*command), f"{ITEMS} items updated\n")
            finally:
                stop.set()
        self.cluster.start("node-0")
        added = writer.result()
        self.assertEqual(self.items(), [{"id": n, "n": 1 + 10 * added[n]} for n in range(ITEMS)])
        for key in range(0, 370, 37):
            history = self.rows("history", self.table, str(key), "--limit", "1000")
            self.assertEqual([row["event"] for row in history], ["INSERT"] + ["MODIFY"] * (1 + added[key]))

    def test_an_import_and_a_bulk_change_outlast_a_lost_quorum(self):
        self.create([{"id": n, "n": 0} for n in range(500)])
        importing = self.start("--timeout-ms", "1000", "import", self.table)
        changing = self.start("--timeout-ms", "1000", "sql", "--many", f"UPDATE {self.table} SET n = n + 1")
        self.assertIn("500 items match", changing.stderr.readline())
        for name in ("node-0", "node-1"):
            self.cluster.pause(name)
        try:
            for process, text in ((changing, "y\n"),
                                  (importing, "".join(f'{{"id": {n}, "n": 1}}\n' for n in range(500, 600)))):
                process.stdin.write(text)
                process.stdin.close()
            for process in (changing, importing):
                self.assertTrue(any("writes are failing" in line for line in process.stderr))
        finally:
            for name in ("node-0", "node-1"):
                self.cluster.resume(name)
        self.assertEqual((changing.wait(120), importing.wait(120)), (0, 0))
        self.assertEqual(self.items(), [{"id": n, "n": 1} for n in range(600)])

    def test_only_one_of_three_nodes_passes_the_stop_check_until_it_has_restarted(self):
        def check(name, *options):
            return ("node", "stop-check", self.cluster.node_addresses[name], *options)

        names = list(self.cluster.node_addresses)
        for name in names:
            self.ok(*check(name, "--wait", "--no-reserve"))
        checks = {name: self.start(*check(name)) for name in names}
        (first,) = [name for name in names if checks[name].wait(120) == 0]
        second, third = [name for name in names if name != first]
        self.assertIn("has not restarted yet", self.refused(*check(second)))
        self.ok(*check(first))
        self.ok(*check(first, "--release"))
        self.ok(*check(second))
        self.cluster.terminate(second)
        self.cluster.start(second)
        self.cluster.await_health(120)
        self.ok(*check(third, "--wait", "--no-reserve"))
        self.ok(*check(third))
