"""Checks that no request fails during typos, growth, shrinking, upgrades and a rollback. Needs root.

RING_TEST_COMPOSE chooses the version of Compose. The images are built with BuildKit unless DOCKER_BUILDKIT is 0, which
Compose 5 needs if the plug-in buildx is missing.
"""

import os
import unittest

from compose_cluster import COMPOSE, ENGINE_FOLDER, IMAGE, MANUAL, ComposeCluster, await_that, documented
from docker_engine import Engine


class NoOutageTest(unittest.TestCase):
    def test_every_request_succeeds(self) -> None:
        self.engine = self.enterContext(Engine(ENGINE_FOLDER))
        self.cluster = cluster = ComposeCluster(self.engine)
        with cluster:
            self.start()
            for step in (self.mistype, self.grow, self.shrink, self.pull, self.fail_and_roll_back, self.upgrade,
                         self.change_the_balancer, self.check_out_the_first_commit):
                with cluster.steady_load(step.__name__.replace("_", " ")):
                    step()
            self.secure()

    def running(self) -> dict[str, str]:
        """Returns the start time of each container that clients or alerts need."""
        lines = self.engine.docker("inspect", "--format", "{{.Name}} {{.State.StartedAt}}",
                                   *self.engine.docker("ps", "--quiet").split()).splitlines()
        return dict(line.split() for line in lines if "ready" not in line)

    def refused(self, *words: str) -> str:
        """Runs a command that must fail and restart nothing. Returns its output and the log of setup."""
        before = self.running()
        printed = self.cluster.failure(*words)
        self.assertEqual(self.running(), before)
        return printed + self.cluster.compose("logs", "--no-color", "setup")

    def start(self) -> None:
        cluster = self.cluster
        buildkit = os.environ.get("DOCKER_BUILDKIT", "1")
        cluster.environment.update(DOCKER_BUILDKIT=buildkit, RING_COMPOSE_PARTITIONS="2")
        cluster.build_on_the_host_network("context: ./deploy/haproxy", "context: ./deploy/docker",
                                          "dockerfile: deploy/docker/Dockerfile")
        cluster.copy_programs()
        cluster.compose("up", "-d", "--build")
        self.assertEqual("buildkit" in self.engine.docker("history", IMAGE), buildkit == "1")
        cluster.await_health()
        cluster.await_gateways(2)
        self.first_image = cluster.server_images()
        cluster.await_scrapes(nodes=3, since=0)
        self.assertEqual(cluster.query("up == 0"), [])

    def mistype(self) -> None:
        for name, value in (("SECURE", "ture"), ("PARTITIONS", "1o"), ("REDIS_CLUSTER", "portless"), ("NODE_1", "onn")):
            self.assertIn(value, self.refused("env", f"RING_COMPOSE_{name}={value}", COMPOSE, "up", "-d"))
        # A server that ends after a refusal must come back.
        self.engine.docker("restart", self.cluster.servers()["node-0"])
        self.cluster.await_health()

    def grow(self) -> None:
        cluster = self.cluster
        self.before_growth = self.running()
        cluster.shell(documented(MANUAL, "NODE_{3,4}=on").replace("{3,4}", "4"))
        cluster.shell(documented(MANUAL, "GATEWAYS=4").replace("=4", "=3"))
        await_that("node-4 has replicas", lambda: "node-4" in cluster.ringctl("partition", "list"))
        await_that("four coordinators vote", lambda: cluster.ringctl("coordinator", "list").count("follower") == 3)
        cluster.await_gateways(3)
        self.assertLess(self.before_growth.items(), self.running().items())

    def shrink(self) -> None:
        cluster = self.cluster
        cluster.ringctl("coordinator", "remove", "coordinator-4")
        cluster.shell("printf '%s\\n' RING_COMPOSE_COORDINATOR_4=off RING_COMPOSE_GATEWAYS=2 >> .env")
        cluster.shell(documented(MANUAL, "node drain"))
        self.assertEqual(self.running(), self.before_growth)

    def pull(self) -> None:
        self.cluster.change_release()
        self.assertRegex(self.refused(COMPOSE, "up", "-d"), "(?s)servers-match-checkout.*Run: deploy/upgrade")
        for words in (("up", "-d", "--build"), ("build",)):
            self.assertIn("a new image would restart", self.refused(COMPOSE, *words))

    def fail_and_roll_back(self) -> None:
        """The nodes of this release do not start."""
        cluster = self.cluster
        before = cluster.servers()
        cluster.shell("sed -i 's/exec ring-node /&--unknown /' deploy/docker/entrypoint")
        self.assertIn("node-0 does not run", cluster.failure("deploy/upgrade"))
        self.assertEqual({name for name, _ in before.items() & cluster.servers().items()}, {"node-1", "node-2"})
        cluster.compose("stop", "node-0")
        self.assertIn("deploy/upgrade", self.refused(COMPOSE, "up", "-d"))
        self.assertIn("unfinished", self.refused("deploy/upgrade", "--raise"))
        cluster.run("deploy/upgrade", "--rollback")
        self.assertEqual(cluster.server_images(), self.first_image)
        cluster.shell("sed -i 's/--unknown //' deploy/docker/entrypoint")

    def upgrade(self) -> None:
        """The first attempt ends when nobody reads its output any more."""
        cluster = self.cluster
        cluster.shell("deploy/upgrade | sed '/upgrade: step 2 /q'")
        self.assertEqual(len(cluster.server_images()), 2)
        replaced = cluster.servers()["coordinator-0"]
        cluster.run("deploy/upgrade")
        self.assertEqual(cluster.servers()["coordinator-0"], replaced)
        self.assertEqual(cluster.server_images(), {cluster.image_id(IMAGE)})
        self.assertEqual({cluster.image_id("ringleader:previous")}, self.first_image)
        cluster.await_gateways(2)
        before = self.running()
        cluster.compose("up", "-d")
        self.assertEqual(self.running(), before)

    def change_the_balancer(self) -> None:
        cluster = self.cluster
        (name,) = (name for name in self.running() if "balancer" in name)
        started = self.running()[name]
        cluster.shell("printf 'frontend added\\n  bind :8406\\n' >> deploy/haproxy/coordinators.cfg")
        self.assertNotIn("closes its ports", cluster.run("deploy/upgrade").stdout)
        self.engine.docker("exec", name, "bash", "-c", ": </dev/tcp/127.0.0.1/8406")
        cluster.compose("up", "-d", "--build")
        self.assertEqual(self.running()[name], started)

    def check_out_the_first_commit(self) -> None:
        """Docker has every step of that commit's image in its cache."""
        self.cluster.shell("cp -p deploy/docker/entrypoint build/; sed -i '$d' deploy/docker/entrypoint")
        self.cluster.shell("cp -p deploy/haproxy/c*.cfg build/; sed -i '/^frontend added/,$d' deploy/haproxy/c*.cfg")
        self.assertIn("a new image would restart", self.refused(COMPOSE, "up", "-d", "--build"))
        self.cluster.shell("mv build/entrypoint deploy/docker/; mv build/coordinators.cfg deploy/haproxy/")

    def secure(self) -> None:
        cluster = self.cluster
        cluster.shell(documented(MANUAL, "SECURE=true"))
        cluster.failure("ringctl", "--timeout-ms", "1000", "table", "list")
        cluster.source_root_env()
        cluster.await_health()
        cluster.await_gateways(2)
        with cluster.steady_load("security stays on"):
            self.assertIn("cannot be turned off", self.refused("env", "RING_COMPOSE_SECURE=false", COMPOSE, "up", "-d"))
