"""Starts grown and secured clusters with the compose files of earlier releases, and continues with the present ones.

Each wrong start must stop, and its remedy is run as it is printed. RING_TEST_OLD_BIN and RING_TEST_LAST_BIN name
folders with the programs of RELEASE and LAST_RELEASE; without them, the present programs run under the old files.
Needs root and the repository's history.
"""

import json
import os
import re
import unittest

from compose_cluster import (BIN, COMPOSE, ENGINE_FOLDER, IMAGE, LAST_RELEASE, ComposeCluster,
                             await_that, enter_namespace)
from docker_engine import ROOT, Engine

RELEASE = "93e9c44"
# The changelog's step for a cluster of that release.
KEEP_PROJECT = ("docker compose down; printf '%s\\n' COMPOSE_PROJECT_NAME=deploy RING_COMPOSE_REDIS_0=6379 "
                "RING_COMPOSE_EXAMPLE=off >> .env; docker compose down")
ITEMS = [{"id": f"item-{number}"} for number in range(200)]
SERVERS = {"coordinator-0", "coordinator-1", "coordinator-2", "node-0", "node-1", "node-2", "node-3"}


class EarlierReleaseTest(unittest.TestCase):
    def setUp(self) -> None:
        self.engine = self.enterContext(Engine(ENGINE_FOLDER, has_bridge=True))
        self.cluster = ComposeCluster(self.engine)
        self.cluster.use_default_ports()

    def test_its_cluster_continues(self) -> None:
        with self.cluster:
            for step in (self.refuse_an_empty_image, self.start_the_release, self.pull_and_start, self.raise_version,
                         self.lose_the_settings, self.refuse_wrong_secrets, self.replace_the_root_key):
                step()
                self.cluster.report(step.__name__.replace("_", " "))

    def test_the_last_release_is_upgraded_and_restored_under_load(self) -> None:
        with self.cluster as cluster:
            self.check_out_the_release(LAST_RELEASE, "RING_TEST_LAST_BIN")
            cluster.environment["RING_COMPOSE_PARTITIONS"] = "2"
            settings = "printf '%s\\n' RING_COMPOSE_{SECURE=true,NODE_3=on,COORDINATOR_3=on,REDIS_0=6379} >> .env"
            cluster.shell(settings + "; docker compose up -d --build")
            cluster.source_root_env()
            self.write_items()
            cluster.ringctl("backup", "create", "things")
            old = cluster.server_images()
            cluster.copy_files()
            cluster.copy_programs()
            cluster.change_release()
            cluster.shell(settings)
            with cluster.steady_load("upgraded"):
                self.assertIn("HAProxy has reloaded", cluster.run("deploy/upgrade").stdout)
            self.assertEqual(cluster.server_images(), {cluster.image_id(IMAGE)})
            self.check_cluster(SERVERS | {"coordinator-3"})
            self.assertEqual([row["table"] for row in cluster.listed("backup")], ["things"])
            with cluster.steady_load("rolled back"):
                cluster.run("deploy/upgrade", "--rollback")
            self.assertEqual(cluster.server_images(), old)
            self.check_cluster(SERVERS | {"coordinator-3"})
            self.refuse_a_rollback_after_the_raise()

    def refuse_a_rollback_after_the_raise(self) -> None:
        """The previous image reports a release that is older than the cluster's version."""
        running = self.cluster.servers()
        self.engine.docker("build", "-t", "ringleader:previous", "-", input=f"FROM {IMAGE}\nUSER root\n"
                           "RUN sed -i 's/^exec .*/echo Ringleader 0.9.0/' /usr/local/bin/ringctl")
        self.assertIn("has been raised", self.cluster.failure("deploy/upgrade", "--rollback"))
        self.assertEqual(self.cluster.servers(), running)

    def test_a_new_clone_finds_its_stopped_cluster(self) -> None:
        with self.cluster as cluster:
            self.check_out_the_release()
            cluster.compose("up", "-d", "--build")
            self.write_items()
            cluster.shell("docker compose down --timeout 1; rm -r deploy")
            cluster.copy_files()
            cluster.copy_programs()
            cluster.shell(KEEP_PROJECT)
            cluster.run("deploy/upgrade")
            self.check_cluster(SERVERS - {"node-3"})
            await_that("Redis answers", lambda: cluster.run("redis-cli", "ping", check=False).stdout == "PONG\n")

    def test_a_windows_clone_has_unix_line_ends(self) -> None:
        with self.cluster:
            self.cluster.run("git", "-C", ROOT, "-c", "core.autocrlf=true", "checkout-index", "--force",
                             f"--prefix={self.cluster.checkout}/", "deploy/docker/entrypoint")
            self.assertNotIn(b"\r", (self.cluster.checkout / "deploy/docker/entrypoint").read_bytes())

    def check_that_no_server_has_started(self) -> None:
        for service in ("coordinator-0", "node-0"):
            self.assertEqual(self.cluster.compose("exec", "-T", service, "ls", "-A"), "")

    def refusal(self, cause: str) -> str:
        """Checks that `up` fails, and returns the line of the log that names the cause."""
        self.assertNotEqual(self.cluster.run(COMPOSE, "up", "-d", "--timeout", "1", check=False).returncode, 0)
        log = self.cluster.compose("logs", "--no-color", "setup")
        self.assertIn(cause, log)
        return [line for line in log.splitlines() if cause in line][-1]

    def follow_remedy(self, cause: str, check: bool = True) -> None:
        remedy = re.split(r"Run: |To keep its data: ", self.refusal(cause))[1]
        self.cluster.shell(remedy.replace("up -d", "up -d --timeout 1") + ("" if check else " || true"))

    def check_cluster(self, servers: set[str] = SERVERS) -> None:
        self.cluster.await_health()
        self.assertEqual(set(self.cluster.servers()), servers)
        self.assertIn("6379->6379", self.engine.docker("ps"))
        self.assertEqual(len(self.cluster.listed("node")), sum(name.startswith("node") for name in servers))
        self.assertCountEqual(map(json.loads, self.cluster.ringctl("export", "things", "-").splitlines()), ITEMS)

    def refuse_an_empty_image(self) -> None:
        failed = self.cluster.run(COMPOSE, "up", "-d", check=False)
        self.assertNotEqual(failed.returncode, 0)
        self.assertIn("unset RING_IMAGE_TARGET", failed.stdout + failed.stderr)
        self.assertEqual(self.engine.docker("images", "--quiet", IMAGE), "")
        self.cluster.compose("down", "--volumes")

    def check_out_the_release(self, release: str = RELEASE, programs: str = "RING_TEST_OLD_BIN") -> None:
        self.cluster.check_out(release, os.environ.get(programs, BIN))

    def write_items(self) -> None:
        self.cluster.await_health()
        self.cluster.ringctl("table", "create", "things", "--key", "id")
        self.cluster.ringctl("import", "things", "-", stdin="".join(f"{json.dumps(item)}\n" for item in ITEMS))

    def start_the_release(self) -> None:
        cluster = self.cluster
        self.check_out_the_release()
        secure = ("-f", "deploy/docker-compose.secure.yml")
        cluster.compose(*secure, "up", "-d", "--build")
        cluster.compose(*secure, "up", "-d", "node-3")
        root_env = cluster.checkout / "deploy/secure/root.env"
        await_that("root.env is complete", lambda: root_env.exists() and "RING_ROUTE" in root_env.read_text())
        cluster.source_root_env()
        cluster.await_health()
        await_that("node-3 has joined", lambda: len(cluster.listed("node")) == 4)
        self.write_items()
        self.keys = cluster.compose(*secure, "exec", "-T", "node-0", "cat", "/run/ringleader/master/master.keys")

    def pull_and_start(self) -> None:
        cluster = self.cluster
        cluster.copy_files()
        cluster.copy_programs()
        cluster.change_release()
        running = cluster.servers()
        self.assertIn("run: deploy/upgrade", cluster.failure(COMPOSE, "up", "-d"))
        self.assertIn("another project name", cluster.failure("deploy/upgrade"))
        self.assertEqual(cluster.servers(), running)
        cluster.shell(KEEP_PROJECT)
        self.follow_remedy("RING_COMPOSE_NODE_3=on")
        self.check_cluster()
        self.assertEqual((cluster.checkout / "deploy/secure/secrets/master.keys").read_text(), self.keys)
        cluster.await_metric('count(up{job=~"ringleader-(node|coordinator)"} == 1) == 7')

    def raise_version(self) -> None:
        self.cluster.ringctl("cluster", "version", "--raise")
        await_that("the servers have names", lambda: SERVERS == {
            row.get("name") for kind in ("node", "coordinator") for row in self.cluster.listed(kind)})

    def lose_the_settings(self) -> None:
        self.cluster.compose("down", "--timeout", "1")
        self.cluster.reset_settings()
        self.refusal("another project name")
        self.check_that_no_server_has_started()
        self.follow_remedy("another project name", check=False)
        self.follow_remedy("RING_COMPOSE_NODE_3=on")
        self.check_cluster()

    def refuse_wrong_secrets(self) -> None:
        cluster = self.cluster
        turned_off = cluster.run("env", "RING_COMPOSE_SECURE=false", COMPOSE, "run", "--rm", "-T", "setup", check=False)
        self.assertIn("security cannot be turned off", turned_off.stdout + turned_off.stderr)
        cluster.shell("rm -r deploy/secure/secrets; ringctl security init deploy/secure/secrets")
        self.refusal("lacks the key that encrypts this cluster")
        cluster.shell("mv deploy/secure/secrets other-secrets; docker compose up -d")
        self.assertEqual((cluster.checkout / "deploy/secure/secrets/master.keys").read_text(), self.keys)
        cluster.compose("run", "--rm", "-T", "setup", "add-master-key")
        cluster.await_metric("count(ringleader_master_key_number == 2) == 7")
        self.check_cluster()

    def replace_the_root_key(self) -> None:
        """As in that release, the coordinators' file also counts for the gateways."""
        cluster = self.cluster
        at_a_gateway = ("aws", "dynamodb", "list-tables", "--endpoint-url", "https://127.0.0.1:8200")
        cluster.shell("cp other-secrets/coordinator/root.credentials deploy/secure/secrets/coordinator/")
        cluster.compose("run", "--rm", "-T", "setup")
        await_that("the gateways refuse the old key", lambda: "UnrecognizedClient" in cluster.run(
            *at_a_gateway, check=False).stderr)
        cluster.source_root_env()
        await_that("they accept the new key", lambda: "things" in cluster.run(*at_a_gateway, check=False).stdout)


def setUpModule():
    enter_namespace(with_earlier_releases=True)
