"""Follows docs/operations/three-hosts.md on the hosts of hosts.py, while boto3 and redis-py write. Needs root.

RING_TEST_LAST_BIN names a folder with the programs of LAST_RELEASE. Without it, the present ones run under its files.
"""

import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from compose_cluster import (BIN, IMAGE, LAST_RELEASE, await_that, documented,
                             enter_namespace)
from docker_engine import ROOT, output
from hosts import OPERATOR, PAGE, Host, build_program_layers, network

BALANCER = ("https://localhost:8200", "rediss://localhost:6379")
# Without the balancer's help, a request for a vanished host waits for the SDK's timeout of 60 s.
WAIT_FOR_A_VANISHED_HOST_MAX_S = 40


class HostsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        build_program_layers()

    def setUp(self) -> None:
        self.share = self.enterContext(network())
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.hosts: dict[int, Host] = {}
        self.balancer: subprocess.Popen[bytes] | None = None

    # --- Hosts

    def create_host(self, number: int) -> Host:
        self.hosts[number] = host = self.enterContext(Host(number, self.share))
        return host

    def configure(self, host: Host, settings: str = "", first: int = 1) -> Host:
        """Follows the page for a cluster whose founders have the three numbers from `first` on."""
        override = {"services": {"coordinator": {"environment": {"RING_PARTITIONS": "2"}}}}
        (host.folder / "compose.override.yaml").write_text(json.dumps(override))
        output("chown", OPERATOR, str(host.folder))
        script = re.sub(r"(\d):7000", lambda match: f"{int(match[1]) + first - 1}:7000", documented(PAGE, "cat > .env"))
        host.cluster.shell(script.replace("ADDRESS=10.0.0.1", f"ADDRESS={host.address}{settings}")
                           .replace("$(id -u):$(id -g)", OPERATOR))
        return host

    def add_host(self, number: int, first: int = 1) -> Host:
        return self.configure(self.create_host(number), first=first)

    def spread_secrets(self, source: Host) -> None:
        for host in self.hosts.values():
            if host is not source:
                output("cp", "-a", str(source.folder / "secrets"), str(host.folder))

    def start_cluster(self, client: Host) -> None:
        for host in self.hosts.values():
            host.shell("docker compose up -d")
        self.connect(client)

    def connect(self, host: Host) -> None:
        """Makes the tools of this host the test's clients."""
        self.watcher, self.client = host, host.cluster
        exported = host.shell(documented(PAGE, "AWS_CA_BUNDLE") + "env -0 -uAWS_{ACCESS_KEY_ID,SECRET_ACCESS_KEY}")
        self.client.environment = dict(pair.split("=", 1) for pair in exported.split("\0") if pair)
        self.client.environment["RING_COORDINATORS"] = f"{host.address}:7000"
        self.await_redundancy()

    def update_balancer(self) -> None:
        """Starts or reloads HAProxy with the shipped file and the present hosts."""
        text = Path(ROOT, "deploy/haproxy/three-hosts.cfg").read_text()
        (line,) = re.findall(r"  server db1 .*\n", text)
        config = self.scratch / "haproxy.cfg"
        servers = [line.replace("db1 10.0.0.1", f"db{number} {host.address}") for number, host in self.hosts.items()]
        config.write_text(text[:text.index(line)] + "".join(servers))
        if self.balancer is None:
            shutil.copy(Path(ROOT, "deploy/haproxy/after-reload.lua"), self.scratch)
            self.balancer = self.enterContext(subprocess.Popen(["/usr/sbin/haproxy", "-W", "-db", "-f", config]))
            self.addCleanup(self.balancer.terminate)
            await_that("HAProxy listens", lambda: ":6379" in output("ss", "-ltn"))
        else:
            self.balancer.send_signal(signal.SIGUSR2)

    # --- Checks

    def await_status(self, *texts: str) -> None:
        def state() -> object:
            printed = self.client.run("ringctl", "status", check=False)
            return all(text in printed.stdout for text in texts) or printed.stdout + printed.stderr

        await_that(f"the status has {texts}", state)

    def await_redundancy(self) -> None:
        self.await_status("1 of the nodes, 1 of the coordinators", "\nhealthy")
        self.watcher.await_labels('up{job!="ringleader-application"} == 1', "server",
                                  [f"db{each}" for each in self.hosts] * 2)

    def refusal(self, host: Host) -> str:
        """Checks that `up` fails and that the servers store nothing. Returns the log that the page names."""
        host.shell("! docker compose up -d")
        for server in ("coordinator", "node"):
            await_that(f"the {server} refuses too", lambda: "start: " in host.shell(f"docker compose logs {server}"))
            self.assertEqual(os.listdir(f"{host.engine.data}/volumes/ringleader-host_{server}/_data"), [])
        return host.shell("docker compose logs check-settings")

    # --- Tests

    def test_a_cluster_of_the_last_release_lives_on(self) -> None:
        self.start_the_last_release()
        self.update_balancer()
        for step in (self.upgrade, self.vanish, self.mount_late, self.move, self.add_a_fourth_host,
                     self.replace_at_the_same_address, self.lose_a_founder):
            with self.client.steady_load(step.__name__.replace("_", " "), *BALANCER) as summary:
                step()
                self.await_redundancy()
            for kind in ("dynamodb", "redis"):
                self.assertLess(summary[kind]["slowest_s"], WAIT_FOR_A_VANISHED_HOST_MAX_S)
        self.restore_on_new_hosts()

    def start_the_last_release(self) -> None:
        for number in (1, 2, 3):
            host = self.create_host(number)
            host.cluster.check_out(LAST_RELEASE, os.environ.get("RING_TEST_LAST_BIN", BIN))
            self.configure(host, f"\nRING_COMPOSE_NAME=db{number}\nRING_COMPOSE_ID={number - 1}")
        self.hosts[2].follow("--rm ringctl security init")
        self.spread_secrets(self.hosts[2])
        self.start_cluster(self.hosts[2])
        self.hosts[3].follow("backup create")

    def upgrade(self) -> None:
        for host in self.hosts.values():
            before = host.cluster.server_images()
            host.cluster.copy_files()
            host.cluster.copy_programs()
            output("chown", OPERATOR, str(host.folder))
            host.follow("../upgrade")
            self.assertEqual(host.cluster.server_images() ^ before, {host.cluster.image_id(IMAGE), *before})
        self.hosts[1].shell("../upgrade --raise")
        self.watcher.await_labels("up == 0", "instance", [])

    def vanish(self) -> None:
        """Each client has one connection, so each host takes its turn."""
        for number, host in self.hosts.items():
            observer = self.hosts[number % 3 + 1]
            self.client.environment["RING_COORDINATORS"] = f"{observer.address}:7000"
            host.plug(False)
            self.await_status(f"{host.address}:7100 is unresponsive", "0 of the nodes, 0 of the coordinators")
            if number == 1:
                observer.await_labels('ALERTS{alertname="RingleaderNoFailureTolerated"}', "role",
                                      ["coordinator", "node"])
            host.plug(True)
            self.await_status("1 of the nodes, 1 of the coordinators", "\nhealthy")
        self.client.environment["RING_COORDINATORS"] = "10.0.0.2:7000"

    def mount_late(self) -> None:
        """The hosts restart in turn without their share, so that the metadata leader lacks it too."""
        for host in self.hosts.values():
            host.as_root("umount /mnt/backups")
            host.engine.restart()
            self.await_redundancy()
        self.client.ringctl("backup", "schedule", "steady", "--every", "5s", "--keep", "1m")
        self.watcher.await_labels("max(ringleader_backups_stopped) > 0", "", [""])
        for host in self.hosts.values():
            host.mount_share()
        self.watcher.await_labels("max(ringleader_backups_stopped) == 0", "", [""])
        self.client.ringctl("backup", "create", "steady", "--name", "late")

    def move(self) -> None:
        host, others = self.hosts[3], [self.hosts[1], self.hosts[2]]
        before = [each.engine.docker("ps", "--quiet") for each in others]
        host.address = "10.0.0.13"
        host.as_root("ip address flush dev eth0; ip address add 10.0.0.13/24 dev eth0")
        host.follow("sed -i")
        self.await_status("10.0.0.13:7000", "10.0.0.13:7100")
        self.update_balancer()
        self.assertEqual([each.engine.docker("ps", "--quiet") for each in others], before)

    def add_a_fourth_host(self) -> None:
        self.hosts[2].follow("security renew")
        host = self.add_host(4)
        self.spread_secrets(self.hosts[2])
        self.assertIn("does not list this host as 10.0.0.4:7000", self.refusal(host))
        host.follow("JOIN=true")
        await_that("db4 has replicas", lambda: "db4" in self.client.ringctl("partition", "list"))
        self.update_balancer()
        self.await_redundancy()
        self.client.run("aws", "dynamodb", "list-tables", "--endpoint-url", "https://10.0.0.4:8000")

    def destroy(self, number: int) -> str:
        """Returns the id of the host's node."""
        node = next(row["node"] for row in self.client.listed("node")
                    if row["name"] == f"db{number}" and row["state"] == "up")
        self.hosts[number].plug(False)
        self.hosts.pop(number).close()
        self.await_status(f"db{number} (id {node}) at 10.0.0.{number}:7100 is unresponsive")
        return node

    def replace_at_the_same_address(self) -> None:
        node = self.destroy(1)
        host = self.add_host(1)
        output("cp", "-a", str(self.watcher.folder / "secrets"), str(host.folder))
        host.shell("docker compose up -d")
        await_that("the new node has joined",
                   lambda: [row["state"] for row in self.client.listed("node") if row["node"] != node].count("up") == 4)
        self.watcher.shell(documented(PAGE, "node remove").replace("remove 3", f"remove {node}"))

    def lose_a_founder(self) -> None:
        node = self.destroy(1)
        self.assertIn("until coordinator can stop",
                      self.hosts[3].shell("! ../upgrade --ignore-alarms --timeout 1 2>&1"))
        self.watcher.shell(documented(PAGE, "node remove").replace("remove 3", f"remove {node}"))
        self.watcher.follow("coordinator remove")
        self.update_balancer()
        self.hosts[4].shell("sed -i '/COORDINATORS/s/10.0.0.1:/10.0.0.4:/' .env; docker compose up -d")

    def restore_on_new_hosts(self) -> None:
        items = self.client.ringctl("export", "steady", "-").splitlines()
        self.watcher.follow("backup create")
        saved = self.scratch / "secrets"
        output("cp", "-a", str(self.watcher.folder / "secrets"), str(saved))
        while self.hosts:
            self.hosts.popitem()[1].close()
        first, second, _ = (self.add_host(number, first=5) for number in (5, 6, 7))
        output("cp", "-a", str(saved), str(first.folder))
        first.shell(documented(PAGE, "security renew").replace("10.0.0.1,", "10.0.0.5,"))
        self.spread_secrets(first)

        second.shell("mv .env own.env")
        shutil.copy(first.folder / ".env", second.folder)
        self.assertIn("is 10.0.0.5, but this host has the addresses 10.0.0.6", self.refusal(second))
        second.shell("mv own.env .env")
        self.start_cluster(first)

        arn = max((row for row in self.client.listed("backup") if row["table"] == "all-tables"),
                  key=lambda row: row["time"])["arn"]
        first.shell(documented(PAGE, "backup restore").replace("ARN", arn))
        self.assertCountEqual(self.client.ringctl("export", "steady", "-").splitlines(), items)
        self.client.run("aws", "dynamodb", "list-tables", "--endpoint-url", "https://10.0.0.5:8000")

    def test_containers_of_a_users_own_file(self) -> None:
        """The first process and the gateway have published ports. The second process is on the host's network."""
        first, second = map(self.add_host, (1, 2))
        start = (IMAGE, "start", "--data", "data", "--join", "10.0.0.1:7000", "--advertise")
        first.engine.docker("run", "-d", *(f"-p{port}:{port}" for port in (7000, 7100, 9000, 9100)), *start, "10.0.0.1")
        second.engine.docker("run", "-d", "--network=host", *start, "10.0.0.2", "--admin-listen=10.0.0.2:9000",
                             "--node-admin-listen=10.0.0.2:9100", "--name=second")
        first.engine.docker("run", "-d", "-p9200:9200", IMAGE, "gateway", "--insecure", "--coordinators=10.0.0.1:7000",
                            "--advertise=10.0.0.1")
        await_that("all are healthy", lambda: sum(host.engine.docker("ps").count("(healthy)")
                                                  for host in (first, second)) == 3)
        expected = {"10.0.0.1:9000": "10.0.0.1", "10.0.0.1:9100": "10.0.0.1", "10.0.0.1:9200": "10.0.0.1:7200",
                    "10.0.0.2:9100": "second"}
        targets = {each["targets"][0]: each["labels"]["server"]
                   for each in json.loads(second.get("http://10.0.0.1:9000/targets"))}
        self.assertLessEqual(expected.items(), targets.items())
        for address in targets:
            self.assertIn("ringleader_build_info", second.get(f"http://{address}/metrics"))
        # This node has no cluster, and must not report the health of the server on port 9000.
        lonely = first.engine.docker("run", "-d", "--network=host", "-eRING_ADVERTISE=10.0.0.1:7101", IMAGE, "node",
                                     "--insecure", "--admin-listen=0.0.0.0:9101", "--coordinators=127.0.0.1:1").strip()
        await_that("the node runs", lambda: "ringleader_build_info" in first.get("http://127.0.0.1:9101/metrics"))
        first.cluster.failure("docker", "exec", lonely, "healthcheck")


def setUpModule():
    enter_namespace(with_earlier_releases=True)
