"""Lives through a month of a compose cluster, with the manual's commands. Needs root.

After each step it checks the data, and that exactly the right alerts fire in the cluster's own Prometheus. The rules
are the shipped ones with seconds for their durations. All volumes share one small disk, as they do on a real machine.
"""

import json
import os
import re
import signal
import socket
import subprocess
import threading
import time
import unittest
import urllib.request
from collections.abc import Collection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from compose_cluster import (COMPOSE, ENGINE_FOLDER, MANUAL, ComposeCluster, await_that, documented,
                             enter_namespace)
from docker_engine import BASE_IMAGE, ROOT, Engine

FOR_S = 6
STEADY_S = 2 * FOR_S
OPERATOR = "1234"  # the user and the group that own the checkout
# These depend on the speed of the test's machine.
SLOWNESS = {"LogSyncSlow", "DynamoDbSlow", "RedisSlow", "RequestsSlow"}
# These average over minutes, and so outlast their step. hosts_test.py checks them.
AVERAGED = {"NoFailureTolerated", "BackupsStopped"}
NODE_LOSS = {"PartitionUnderReplicated", "Alarm"}
NEIGHBOUR = {"services": {"prometheus": {"image": BASE_IMAGE, "command": ["sleep", "infinity"], "network_mode": "none",
                                         "restart": "always", "volumes": ["prometheus:/data"]}},
             "volumes": {"prometheus": {}}}


class Alertmanager(BaseHTTPRequestHandler):
    received: set[str] = set()

    def do_POST(self) -> None:
        alerts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.received.update(alert["labels"]["alertname"] for alert in alerts)
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")


class MonthTest(unittest.TestCase):
    def setUp(self) -> None:
        self.disk = Path(ENGINE_FOLDER, "engine/volumes")
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=2g", "tmpfs", self.disk], check=True)  # Engine unmounts it.
        self.engine = self.enterContext(Engine(ENGINE_FOLDER, has_bridge=True))
        self.cluster = cluster = ComposeCluster(self.engine)
        cluster.use_default_ports()
        cluster.environment["RING_COMPOSE_PARTITIONS"] = "8"
        cluster.copy_programs()
        cluster.shell(documented("docs/cpp-service.md", "cmake --install"))
        self.shorten_durations()
        cluster.run("chown", "-R", f"{OPERATOR}:{OPERATOR}", ".")
        self.items: list[dict[str, str]] = []
        self.usual = SLOWNESS | AVERAGED | {"DiskHalfFull"}  # alerts that may fire at any step
        self.chats: list[subprocess.Popen[bytes]] = []
        self.addCleanup(self.stop_host_chats)

    def shorten_durations(self) -> None:
        for path in (self.cluster.checkout / "deploy/prometheus").rglob("*.yml"):
            text = re.sub(r"for: \d+[smh]", f"for: {FOR_S}s", path.read_text())
            path.write_text(re.sub(r"\[\d+[mh]\]", "[15s]", text).replace("_interval: 10s", "_interval: 4s"))

    def test_a_month(self) -> None:
        with self.cluster:
            for step in (self.crowd_the_machine, self.start, self.watch_the_cache, self.grow, self.lose_a_quorum,
                         self.secure, self.back_up, self.restart, self.kill_each_kind, self.fill_the_disk,
                         self.remove_a_node, self.delete_the_volumes, self.restore, self.take_the_archive):
                step()
                self.cluster.report(step.__name__.replace("_", " "))

    # --- Checks

    def firing(self) -> set[str]:
        """Returns the alerts without their common prefix, each with the name of its server if it has one."""
        return {f"{labels['alertname'].removeprefix('Ringleader')} {labels.get('server', '')}".strip()
                for labels in self.cluster.query('ALERTS{alertstate="firing"}')}

    def expect_alerts(self, *expected: str, possible: Collection[str] = ()) -> None:
        """Waits until exactly these fire, for longer than any other would need to follow."""
        wanted, steady_since = {"Heartbeat", *expected}, time.monotonic()

        def state() -> object:
            nonlocal steady_since
            try:
                found = {alert for alert in self.firing()
                         if alert in wanted or alert.split()[0] not in {*self.usual, *possible}}
            except OSError as error:
                found = {str(error)}
            if found != wanted:
                steady_since = time.monotonic()
            return time.monotonic() - steady_since > STEADY_S or sorted(found)

        await_that(f"exactly {sorted(wanted)} fire", state)

    def expect_targets(self, nodes: Collection[int], coordinators: int) -> None:
        wanted = {*(f"node-{number}:9100" for number in nodes),
                  *(f"coordinator-{number}:9000" for number in range(coordinators)),
                  *(f"{name}:9200" for name in self.gateways()), "balancer:8405"}

        def state() -> object:
            found = {labels["instance"] for labels in self.cluster.query('up{job!="ringleader-application"} == 1')}
            return found == wanted or found ^ wanted

        self.cluster.await_metric("up")
        await_that("Prometheus scrapes exactly the members", state)

    def check_data(self, writes: bool = True) -> None:
        """Writes through the README's two addresses, and reads everything that was ever acknowledged."""
        ringctl = ("--coordinators", "127.0.0.1:7000")
        if writes:
            *imported, put = new = [{"id": f"item-{len(self.items) + number}"} for number in range(20)]
            self.cluster.ringctl(*ringctl, "import", "things", "-", stdin="".join(f"{json.dumps(each)}\n"
                                                                                  for each in imported))
            self.cluster.run("aws", "dynamodb", "put-item", "--table-name", "things", "--item",
                             json.dumps({"id": {"S": put["id"]}}), "--endpoint-url",
                             self.cluster.environment.get("AWS_ENDPOINT_URL", "http://127.0.0.1:8000"))
            self.items += new
        exported = self.cluster.ringctl(*ringctl, "export", "things", "-")
        self.assertCountEqual(map(json.loads, exported.splitlines()), self.items)

    def check_examples(self) -> None:
        """The C++ and Python services on the host know one address each. The third runs in a container."""
        for writer, reader in (("8080", "8082"), ("8082", "8080"), ("8083", "8080"), ("8080", "8083")):
            self.assertEqual(self.cluster.shell(f"examples/load 127.0.0.1:{writer} 127.0.0.1:{reader} 2"),
                             "40 reads, 0 stale\n")

    def check_all_is_well(self) -> None:
        self.cluster.await_health()
        self.check_data()
        self.expect_alerts()

    # --- Actions

    def gateways(self) -> list[str]:
        return sorted(self.engine.docker("ps", "--filter", "name=gateway", "--format", "{{.Names}}").split())

    def leader(self) -> str:
        return next(row["name"] for row in self.cluster.listed("coordinator") if row["role"] == "leader")

    def crash(self, service: str) -> None:
        """Kills the container's process, which Docker then starts again."""
        container = self.cluster.compose("ps", "-q", service).strip()
        process = self.engine.docker("inspect", "--format", "{{.State.Pid}}", container).strip()
        os.kill(int(process), signal.SIGKILL)
        await_that(f"{service} runs again", lambda: self.engine.docker(
            "inspect", "--format", "{{.State.Pid}}", container).strip() not in ("0", process))

    def stop_host_chats(self) -> None:
        for chat in self.chats:
            chat.kill()
            chat.wait()

    def start_host_chats(self) -> None:
        environment = {**self.cluster.environment, "RING_COORDINATORS": "127.0.0.1:7000"}
        self.chats.append(subprocess.Popen([self.cluster.checkout / "build/examples/chat"], env={
            **environment, "CHAT_METRICS": "0.0.0.0:9464"}))
        self.chats.append(subprocess.Popen(["/usr/bin/python3", "-B", f"{ROOT}/examples/python/chat.py"], env={
            **environment, "CHAT_LISTEN": "127.0.0.1:8083", "CHAT_METRICS": "127.0.0.1:9465",
            "PYTHONPATH": f"{ROOT}/client/python"}))

    def down(self, *words: str) -> None:
        # No node is left to take over leadership, so a longer wait shows nothing more.
        result = self.cluster.run(COMPOSE, "down", "--timeout", "1", *words, check=False)
        self.assertEqual(self.engine.docker("ps", "--all", "--quiet", "--filter", "name=ringleader"), "", result.stderr)
        if result.returncode != 0:  # Docker sometimes miscounts a network's endpoints. This is the manual's remedy.
            self.assertIn("has active endpoints", result.stderr)
            self.engine.restart()
            self.cluster.compose("down", *words)

    # --- Steps

    def crowd_the_machine(self) -> None:
        """It has a Redis, a proxy, an Alertmanager, and another stack in a folder named deploy."""
        self.enterContext(socket.create_server(("127.0.0.1", 6379)))
        config = Path(self.engine.environment["DOCKER_CONFIG"])
        config.mkdir(exist_ok=True)
        self.proxy_settings = config / "config.json"
        server = self.enterContext(ThreadingHTTPServer(("0.0.0.0", 9093), Alertmanager))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        self.cluster.shell(documented("docs/operations/monitoring.md", "deploy/prometheus/alertmanager.yml"))
        neighbour = self.cluster.checkout / "other/deploy"
        neighbour.mkdir(parents=True)
        (neighbour / "compose.yaml").write_text(json.dumps(NEIGHBOUR))
        self.cluster.shell("cd other/deploy; docker compose up -d; docker compose exec -T prometheus touch /data/kept")

    def start(self) -> None:
        self.cluster.shell("echo RING_COMPOSE_EXAMPLE=on >> .env; docker compose build")
        self.proxy_settings.write_text(json.dumps({"proxies": {"default": {"httpProxy": "http://127.0.0.1:1"}}}))
        self.cluster.compose("up", "-d")
        self.cluster.await_health()
        self.cluster.ringctl("table", "create", "things", "--key", "id")
        self.expect_targets(range(3), 3)
        self.check_all_is_well()

    def watch_the_cache(self) -> None:
        def state() -> object:
            self.cluster.compose("run", "--rm", "-T", "chat-load", "load", "chat-0:8080", "chat-1:8080", "10")
            request = urllib.request.Request("http://127.0.0.1:8000/console/cluster", b"{}")
            with urllib.request.urlopen(request, timeout=60) as answer:
                counts = [each["counts"] for each in (json.load(answer)["traffic"] or {}).get("intervals", [])]
            hits, misses = (sum(each[name] for each in counts) for name in ("applicationHits", "applicationMisses"))
            return (hits > misses > 0 and any(each["nodeRequestsWithin"][-1] for each in counts)) or counts

        await_that("the console has the applications' hits and the nodes' latency", state)
        self.assertRegex(self.cluster.ringctl("cache"), r"(?s)node-0.*all")

    def grow(self) -> None:
        before = self.cluster.servers()
        self.cluster.shell(documented(MANUAL, "NODE_{3,4}=on"))
        self.assertLess(before.items(), self.cluster.servers().items(), "growing must replace no server")
        self.expect_targets(range(5), 5)
        await_that("the new nodes have replicas", lambda: all(
            name in self.cluster.ringctl("partition", "list") for name in ("node-3", "node-4")))
        await_that("all coordinators vote", lambda: {row["role"] for row in self.cluster.listed("coordinator")}
                   == {"leader", "follower"})
        while (leader := self.leader()) not in ("coordinator-3", "coordinator-4"):
            self.cluster.compose("restart", leader)
            self.cluster.await_health()
        await_that("no replica moves", lambda: not any(row["moving"] for row in self.cluster.listed("partition")))
        self.check_all_is_well()

    def lose_a_quorum(self) -> None:
        names = {row["node"]: row["name"] for row in self.cluster.listed("node")}
        victims = [names[node] for node in self.cluster.listed("partition")[0]["nodes"].split(", ")[:2]]
        self.cluster.compose("kill", *victims)
        # The other alerts depend on where the remaining replicas and the examples' rooms are.
        self.expect_alerts("PartitionWithoutQuorum", "PartitionWithoutLeader", *NODE_LOSS,
                           *(f"NodeDown {name}" for name in victims),
                           possible=("NodeBehind", "NodeNotReady", "LeadersUnstable", "RequestErrors"))
        alarms = self.cluster.run("ringctl", "health", check=False).stdout
        for name in victims:
            self.assertRegex(alarms, rf"alarm: {name} \(id \d\) at {name}:\d+ is unresponsive")
        self.cluster.compose("up", "-d")
        self.check_all_is_well()

    def secure(self) -> None:
        self.cluster.shell(documented(MANUAL, "SECURE=true").replace("up -d", "up -d --timeout 1"))
        self.cluster.source_root_env()
        self.cluster.await_health()
        self.start_host_chats()
        self.check_examples()
        self.cluster.await_metric('ALERTS{alertname="RingleaderRootUsed", alertstate="firing"}')
        self.usual.add("RootUsed")  # The test and the examples keep using that key.
        self.expect_targets(range(5), 5)
        self.cluster.await_metric('count(up{job="ringleader-application"} == 1) == 3')
        self.assertRegex(self.cluster.ringctl("cache"), r"(?s)node-0.*all")
        self.check_all_is_well()

    def back_up(self) -> None:
        self.cluster.shell(documented(MANUAL, "backup create"))
        self.backed_up = list(self.items)
        copy = "tar -c deploy/backups deploy/secure/secrets | tar -t"
        listed = self.cluster.run("setpriv", "--reuid", OPERATOR, "--regid", OPERATOR, "--clear-groups", "bash", "-o",
                                  "pipefail", "-c", copy).stdout
        self.assertRegex(listed, r"(?s)manifests/.*master\.keys")
        self.expect_alerts()

    def restart(self) -> None:
        servers = set(self.cluster.servers())
        self.down()
        self.engine.restart()
        self.cluster.compose("up", "-d")
        self.assertEqual(set(self.cluster.servers()), servers)
        self.expect_targets(range(5), 5)
        self.check_all_is_well()
        self.assertEqual(len(self.cluster.listed("node")), 5)

    def kill_each_kind(self) -> None:
        gateway, leader = self.gateways()[0], self.leader()
        servers = self.cluster.servers()
        for container, alerts in ((gateway, [f"GatewayDown {gateway}"]),
                                  (servers["node-1"], ["NodeDown node-1", *NODE_LOSS]),
                                  *((servers[name], [f"CoordinatorDown {name}", "Alarm"])
                                    for name in {leader, "coordinator-0"})):
            self.engine.docker("kill", container)
            self.check_examples()
            self.check_data()
            self.expect_alerts(*alerts)
            self.engine.docker("start", container)
            self.cluster.await_health()
        self.cluster.compose("kill", "balancer")
        self.expect_alerts("BalancerDown balancer")
        self.cluster.compose("up", "-d")
        for service in ("balancer", "prometheus", "chat-1"):
            self.crash(service)
            self.check_examples()
        self.assertRegex(self.cluster.shell("curl -s 127.0.0.1:9465/metrics"), r'reads_total{result="hit"} [1-9]')
        self.check_all_is_well()

    def fill_the_disk(self) -> None:
        space = os.statvfs(self.disk)
        filler = self.disk / "filler"
        self.cluster.run("fallocate", "--length", str(space.f_bavail * space.f_frsize - (200 << 20)), str(filler))
        self.expect_alerts("Alarm", *(f"{alert} node-{number}" for number in range(5)
                                      for alert in ("DiskFull", "DiskNearlyFull", "NodeNotReady")))
        self.assertTrue(self.cluster.query('ALERTS{alertname="RingleaderDiskFull", severity="critical"}'))
        self.assertLessEqual({"RingleaderHeartbeat", "RingleaderDiskFull"}, Alertmanager.received)
        refused = self.cluster.run("ringctl", "--timeout-ms", "2000", "put", "things", '{"id": "no"}', check=False)
        self.assertNotEqual(refused.returncode, 0)
        self.check_data(writes=False)
        await_that("Compose shows it", lambda: "unhealthy" in self.cluster.compose("ps", "node-0"))
        filler.unlink()
        self.check_all_is_well()

    def remove_a_node(self) -> None:
        drain, wait, remove, *switch_off = documented(MANUAL, "node drain").splitlines()
        self.cluster.shell("\n".join([drain, wait, remove]))
        await_that("the removed node is not ready", lambda: self.cluster.run(
            COMPOSE, "exec", "-T", "node-4", "healthcheck", check=False).returncode == 1)
        self.expect_targets(range(4), 5)
        self.cluster.shell("\n".join(switch_off))
        self.assertNotIn("node-4", self.cluster.servers())
        self.assertEqual({row["name"]: row["state"] for row in self.cluster.listed("node")},
                         {**{f"node-{number}": "up" for number in range(4)}, "node-4": "removed"})
        self.check_all_is_well()

    def delete_the_volumes(self) -> None:
        self.stop_host_chats()
        self.down("--volumes")
        self.assertEqual(self.engine.docker("volume", "ls", "--quiet", "--filter", "name=ringleader"), "")
        self.cluster.shell("cd other/deploy; docker compose exec -T prometheus test -e /data/kept")

    def restore(self) -> None:
        """The new cluster has the default size, and an arbitrary user id."""
        self.cluster.reset_settings()
        self.cluster.environment["RING_COMPOSE_USER"] = "1000670000:0"
        self.cluster.compose("up", "-d")
        self.cluster.await_health()
        self.assertEqual(json.loads(self.cluster.ringctl("--output", "json", "table", "list")), [])
        backups = self.cluster.listed("backup")
        arn = next(row["arn"] for row in backups if row["table"] == "all-tables")
        self.cluster.ringctl("backup", "restore", "--all", arn)
        self.items = self.backed_up
        self.expect_targets(range(3), 3)
        self.check_all_is_well()

    def take_the_archive(self) -> None:
        self.proxy_settings.unlink()  # With a proxy, the build would not reuse the layers of the packages.
        self.cluster.run(f"{ROOT}/deploy/release", "--built", f"{ROOT}/build", "--fast", "--output", "dist", "archive")
        self.cluster.shell("rm -r build/bin; deploy/upgrade")
        self.cluster.compose("exec", "-T", "node-0", "test", "-e", "/opt/ringleader/NOTICES.txt")
        self.check_all_is_well()


def setUpModule():
    enter_namespace()
