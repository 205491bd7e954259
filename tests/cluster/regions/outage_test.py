"""Three regions in network namespaces, with a delay between them. One is destroyed under load, and a new one joins."""

import contextlib
import itertools
import threading
import unittest

from cluster import Cluster, await_true
from network import Network, enter_clients_namespace
from region import Region, await_equal, introduce

DELAY_MS = 20


class Site(Cluster):
    """All its processes share one namespace, so only the traffic that leaves it is late."""

    def __init__(self, network, name):
        self.network, self.name, self.ports = network, name, itertools.count(7001)
        super().__init__(nodes=1, replicas=1, partitions=4, node_options=["--insecure"],
                         coordinator_options=["--insecure"])

    def new_address(self, name):
        return f"{self.network.add(self.name)}:{next(self.ports)}"

    def launcher(self, name):
        return self.network.enter(self.name)


class Writer(threading.Thread):
    """Writes keys of its own, and ten keys that all regions write."""

    def __init__(self, region):
        super().__init__(daemon=True)
        self.region, self.acknowledged, self.errors, self.stop = region, [], [], threading.Event()
        self.start()

    def run(self):
        for number in itertools.takewhile(lambda _: not self.stop.is_set(), itertools.count()):
            try:
                self.region.put("orders", f"{self.region.name}-{number}")
                self.acknowledged.append(f"{self.region.name}-{number}")
                self.region.put("orders", f"shared-{number % 10}", by=f"{self.region.name}-{number}")
            except Exception as error:
                self.errors.append(error)
                return

    def await_more(self):
        wanted = len(self.acknowledged) + 30
        await_true(120, lambda: len(self.acknowledged) >= wanted, lambda: self.errors)

    def finish(self):
        self.stop.set()
        self.join()


class OutageTest(unittest.TestCase):
    def start(self, name):
        region = Region(name, Site(self.network, name))
        self.stack.enter_context(region.cluster)
        self.network.delay([name], DELAY_MS, 0)
        return region

    def test_the_others_keep_serving_and_converge_and_a_new_region_joins(self):
        enter_clients_namespace()
        self.network, self.stack = Network(), self.enterContext(contextlib.ExitStack())
        self.stack.callback(self.network.heal)
        east, west, north = [self.start(name) for name in ("east", "west", "north")]
        introduce(east, west, north)
        east.create_table("orders")
        east.add_replica("orders", west)
        east.add_replica("orders", north)
        writers = [Writer(region) for region in (east, west, north)]
        for writer in writers:
            self.addCleanup(writer.stop.set)
            writer.await_more()

        self.network.block("north", "east")
        north.put("orders", "only-west-has-it")
        await_true(120, lambda: "only-west-has-it" in west.items("orders"), lambda: north.rows("replica", "list"))
        self.assertNotIn("only-west-has-it", east.items("orders"))
        for name in north.cluster.commands:
            north.cluster.kill(name)
        survivors = writers[:2]
        for writer in survivors:
            writer.await_more()
        east.cluster.ringctl("replica", "remove", "orders", "north", "--force")
        await_true(120, lambda: west.replicas("orders") == {"east": "ACTIVE"}, lambda: west.replicas("orders"))

        south = self.start("south")
        introduce(east, west, south)
        west.add_replica("orders", south)
        survivors.append(Writer(south))
        for writer in survivors:
            writer.await_more()
        for writer in survivors:
            writer.finish()
        items = await_equal("orders", east, west, south)
        self.assertEqual([writer.errors for writer in survivors], [[], [], []])
        acknowledged = {key for each in survivors for key in each.acknowledged}
        self.assertLessEqual({"only-west-has-it", *acknowledged}, set(items))
        south.cluster.ringctl("region", "verify", "orders")
