"""Protects the compose files and the manual's commands for them.

The test follows the user's path (user_path.py) and then secures that cluster. It takes the programs from build/bin.
With RING_TEST_COMPILE=1, it runs `up -d` in a copy of the sources instead, which takes about 30 minutes of CPU.
"""

import os
import time
import unittest
import urllib.error
import urllib.request

from compose_cluster import COMPOSE, MANUAL, ComposeCluster, await_that, documented, documented_line
from docker_engine import ROOT, Engine
from user_path import NODES, TABLE, UserPath

from cluster import free_port

COMPILES = "RING_TEST_COMPILE" in os.environ


class ComposeTest(unittest.TestCase):
    def setUp(self) -> None:
        self.engine = self.enterContext(Engine(os.path.join(ROOT, "build", "compose")))
        self.cluster = ComposeCluster(self.engine)
        self.cluster.build_package_layers()

    def test_what_a_user_does(self) -> None:
        with self.cluster:
            path = UserPath(self.cluster)
            if COMPILES:
                self.run_compiled_image(path)
            else:
                self.cluster.copy_programs()
                path.run()
                self.down()
                self.secure(path)
            self.down("--volumes")
            if not COMPILES:
                self.replicate_between_two_regions()
            self.assertEqual(self.engine.docker("volume", "ls", "--quiet", "--filter", "name=ringleader-test"), "")

    def down(self, *words: str) -> None:
        # No node is left to take over leadership, so a longer wait shows nothing more.
        command = documented_line(MANUAL, "down  ").split("#")[0]
        self.cluster.shell(" ".join([command, "--timeout", "3", *words]))
        self.assertEqual(self.engine.docker("ps", "--all", "--quiet"), "")
        self.cluster.report("down")

    def replicate_between_two_regions(self) -> None:
        cluster = self.cluster
        del cluster.environment["RING_CERTIFICATES"]
        cluster.environment["COMPOSE_FILE"] = "deploy/docker-compose.regions.yml"
        cluster.shell(documented("docs/global-tables.md", "docker-compose.regions.yml"))
        west = ("ringctl", "--coordinators", f"127.0.0.1:{cluster.ports['GRPC'][1]}")
        await_that("the other region has the item",
                   lambda: "first" in cluster.run(*west, "get", "orders", '{"id": "first"}', check=False).stdout)
        self.down("--volumes")

    def run_compiled_image(self, path: UserPath) -> None:
        cluster = self.cluster
        cluster.copy_sources()
        chats = [str(free_port()), str(free_port())]
        cluster.environment.update(RING_COMPOSE_CHAT_0=chats[0], RING_COMPOSE_CHAT_1=chats[1])
        del cluster.environment["RING_IMAGE_TARGET"]
        # Compose builds only the images that are missing.
        cluster.run(self.engine.command, "rmi", "--no-prune", "ringleader-chat", check=False)
        started = cluster.run(COMPOSE, "up", "-d", seconds=3 * 3600)
        self.assertRegex(started.stdout + started.stderr, r"building: \d+ of \d+ steps after \d+ s, about")
        cluster.report("the images are compiled")
        cluster.await_health()
        path.write()
        path.read_back()
        load = ("examples/load", *(f"127.0.0.1:{port}" for port in chats))
        self.assertIn("200 reads, 0 stale", cluster.run(*load, "10").stdout)

    def secure(self, path: UserPath) -> None:
        cluster = self.cluster
        cluster.shell("RING_COMPOSE_SECURE=true docker compose up -d")
        started = time.time()
        cluster.source_root_env()
        self.assertEqual(cluster.environment["RING_COORDINATORS"], cluster.coordinators)
        cluster.await_health()
        cluster.await_gateways(2)
        cluster.compose("run", "--rm", "setup", "renew")
        path.read_with_ringctl()
        with self.assertRaisesRegex(urllib.error.HTTPError, "400"):
            urllib.request.urlopen(f"http://127.0.0.1:{cluster.ports['DYNAMODB'][0]}/", timeout=30)
        self.assertEqual(cluster.compose("exec", "-T", "node-0", "sh", "-c", "grep -rl item-1 . || true"), "")
        cluster.await_scrapes(NODES, since=started)
        cluster.report("secured, with its data")
        self.use_ringctl_in_containers()

    def use_ringctl_in_containers(self) -> None:
        cluster = self.cluster
        get = ("ringctl", "--coordinators", "coordinator-0:7000", "get", TABLE, '{"id": "item-1"}')
        keys = ("-e", "AWS_ACCESS_KEY_ID", "-e", "AWS_SECRET_ACCESS_KEY")
        for service in ("coordinator-0", "node-0"):
            self.assertIn("item-1", cluster.compose("exec", "-T", *keys, service, *get))
        licence = "/usr/share/doc/ringleader/LICENSE.leveldb"
        self.assertIn("Redistribution", cluster.compose("exec", "-T", "node-0", "cat", licence))
        self.assertIn("Set AWS_ACCESS_KEY_ID", cluster.run(COMPOSE, "exec", "-T", "node-0", *get, check=False).stderr)
        # The cluster stays secured without the setting.
        cluster.compose("up", "-d", "--force-recreate", "setup", "node-0")
        cluster.await_health()
        cluster.report("ringctl works in the containers")
