"""Protects examples/catalog: its totals stay exact through the death of their worker and of the partitions' leader."""

import collections
import json
import os
import random
import signal
import subprocess
import sys
import threading
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from python_client import WAIT_S, until

import ringleader
from cluster import ROOT, Cluster, free_port


class Service:
    def __init__(self, test: unittest.TestCase, cluster: Cluster) -> None:
        self.port = free_port()
        self.log = Path(cluster.directory, f"catalog-{self.port}.txt")
        with self.log.open("w") as log:
            self.process = test.enterContext(subprocess.Popen(
                [sys.executable, f"{ROOT}/examples/catalog/catalog.py", str(self.port)], stdout=log, stderr=log,
                env={**os.environ, "RING_COORDINATORS": cluster.coordinators}))
        test.addCleanup(self.process.kill)
        until(lambda: self.request("GET", "stock") is not None, self.log.read_text)

    def was_elected(self) -> bool:
        return "keeps the totals" in self.log.read_text()

    def request(self, method: str, path: str, body: Any = None) -> Any:
        """Returns the result, the status of an error, or None without an answer."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}/{path}", json.dumps(body).encode(),
                                         method=method)
        try:
            with urllib.request.urlopen(request, timeout=WAIT_S) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            with error:
                return error.code
        except OSError:
            return None


class CatalogTest(unittest.TestCase):
    def write_until(self, stopped: threading.Event) -> None:
        choices = random.Random(1)
        while not stopped.wait(0.005):
            key = f"p{choices.randrange(50):02}"
            if choices.random() < 0.1:
                self.products.delete(key)
            else:
                self.products.put(key, {"category": choices.choice("abc"), "stock": choices.randrange(100)})

    def await_progress(self) -> None:
        for _ in range(3):
            position = self.totals.get("position")
            until(lambda: self.totals.get("position") != position)

    def test_the_totals_stay_exact(self) -> None:
        cluster = self.enterContext(Cluster(nodes=3, partitions=2))
        kv = self.enterContext(ringleader.connect(cluster.coordinators, timeout=WAIT_S))
        self.products, self.totals = kv.bucket("products", history=True, codec=json), kv.bucket("totals")
        self.products.batch_write({f"old{number:02}": {"category": "old", "stock": 2} for number in range(60)})
        pool, stopped = self.enterContext(ThreadPoolExecutor()), threading.Event()
        self.addCleanup(stopped.set)
        writer, first = pool.submit(self.write_until, stopped), Service(self, cluster)
        until(first.was_elected, first.log.read_text)
        second = Service(self, cluster)
        self.await_progress()
        first.process.kill()
        until(second.was_elected, second.log.read_text)
        self.await_progress()
        cluster.lead("node-0")
        cluster.kill("node-0")
        self.await_progress()
        stopped.set()
        writer.result()

        lamp = {"category": "lamps", "stock": 1}
        self.assertEqual(second.request("PUT", "products/lamp", lamp), lamp)
        self.assertEqual(second.request("PUT", "products/lamp", {"stock": "many"}), 400)
        self.assertEqual(second.request("PUT", "products/lamp", {"category": "\ud800", "stock": 1}), 400)
        self.assertEqual([second.request("POST", "products/lamp/sell") for _ in range(2)], [{**lamp, "stock": 0}, 404])
        self.assertEqual([second.request("GET", f"products/{key}") for key in ("lamp", "missing")],
                         [{**lamp, "stock": 0}, 404])
        pages = [second.request("GET", "products")]
        while pages[-1]["next"]:
            pages.append(second.request("GET", f"products?after={pages[-1]['next']}"))
        listed = [each for page in pages for each in page["products"].items()]
        self.assertEqual(listed, sorted(self.products.entries().items()))
        expected: collections.Counter[str] = collections.Counter()
        for _, product in listed:
            expected[product["category"]] += product["stock"]
        until(lambda: collections.Counter(second.request("GET", "stock")) == expected,
              lambda: f"{second.request('GET', 'stock')} instead of {expected}")

    def test_the_totals_are_rebuilt_after_a_lost_position(self) -> None:
        cluster = self.enterContext(Cluster(nodes=1, partitions=1, replicas=1))
        for category in ("lamps", "chairs"):
            service = Service(self, cluster)
            service.request("PUT", "products/first", {"category": category, "stock": 3})
            until(lambda: service.request("GET", "stock") == {category: 3}, service.log.read_text)
            service.process.send_signal(signal.SIGINT)
            self.assertEqual(service.process.wait(WAIT_S), 0)
            cluster.ringctl("table", "delete", "products")
            until(lambda: "products" not in cluster.ringctl("table", "list").stdout)
