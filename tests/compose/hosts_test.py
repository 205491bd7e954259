"""Follows docs/operations/three-hosts.md with a Docker engine in each of three network namespaces. Needs root."""

import contextlib
import json
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
from compose_cluster import (ENGINE_FOLDER, IMAGE, ComposeCluster, await_that, documented,  # noqa: E402
                             run_in_namespace)
from docker_engine import ROOT, Engine, output  # noqa: E402

PAGE = "docs/operations/three-hosts.md"
OPERATOR = "1234:1234"


class Host(contextlib.ExitStack):
    """A network namespace at 10.0.0.NUMBER, with an engine and a checkout. Closing it destroys all three."""

    def __init__(self, number: int, backups: str) -> None:
        super().__init__()
        self.number, self.backups = number, backups
        holder = self.enter_context(subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"],
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert holder.stdout is not None and holder.stdout.readline()
        self.enter = ("nsenter", f"--net=/proc/{holder.pid}/ns/net")
        output("sh", "-ec", f"ip link add host{number} type veth peer name eth0 netns {holder.pid};"
               f"ip link set host{number} master switch up")
        self.callback(output, "ip", "link", "delete", f"host{number}")
        output(*self.enter, "sh", "-ec", f"ip link set lo up; ip address add 10.0.0.{number}/24 dev eth0;"
               "ip link set eth0 up")
        # The engines share the files of the cached layers, because they have no network to install packages.
        folder = self.enter_context(tempfile.TemporaryDirectory(dir=ENGINE_FOLDER))
        output("sh", "-ec", f"mkdir {folder}/engine; cd {ENGINE_FOLDER}/engine; cp -al overlay2 {folder}/engine;"
               f"cp -a image {folder}/engine")
        self.engine = self.enter_context(Engine(folder, has_bridge=True, launcher=self.enter))
        self.cluster = ComposeCluster(self.engine)
        self.callback(shutil.rmtree, self.cluster.checkout)
        self.cluster.use_default_ports()
        self.cluster.copy_programs()
        self.folder = self.cluster.checkout / "deploy/hosts"
        override = {"services": {"coordinator": {"environment": {"RING_PARTITIONS": "2"}}}}
        (self.folder / "compose.override.yaml").write_text(json.dumps(override))
        output("chown", OPERATOR, str(self.folder), backups)

    def shell(self, script: str) -> str:
        return self.cluster.shell("cd deploy/hosts\n" + script.replace("run --rm", "run --rm -T"))

    def follow(self, text: str) -> str:
        return self.shell(documented(PAGE, text))

    def configure(self) -> None:
        script = documented(PAGE, "cat > .env")
        for old, new in (("=db1", f"=db{self.number}"), ("ADDRESS=10.0.0.1", f"ADDRESS=10.0.0.{self.number}"),
                         ("ID=0", f"ID={self.number - 1}" if self.number <= 3 else "JOIN=true"),
                         ("/mnt/backups", self.backups), ("$(id -u):$(id -g)", OPERATOR)):
            script = script.replace(old, new)
        self.cluster.shell(script)

    def start_balancer(self) -> str:
        """Runs HAProxy with the page's servers and the shipped defaults. Returns its DynamoDB endpoint."""
        (servers,) = re.findall(r"(?s)```text\n(listen .*?)```", Path(ROOT, PAGE).read_text())
        config = self.folder / "haproxy.cfg"
        config.write_text(Path(ROOT, "deploy/haproxy/haproxy.cfg").read_text().split("\nresolvers ")[0] + servers)
        self.engine.docker("run", "-d", "--name=balancer", "--network=host", "--no-healthcheck", "--entrypoint=haproxy",
                           f"-v{config}:/haproxy.cfg:ro", "ringleader-balancer", "-f", "/haproxy.cfg")
        return f"https://10.0.0.{self.number}:8200"

    def get(self, url: str, *options: str) -> str:
        return self.cluster.run(*self.enter, "curl", "-sG", "--noproxy", "*", url, *options, check=False).stdout

    def await_servers(self, query: str, names: list[str]) -> None:
        def state() -> object:
            answer = self.get("http://127.0.0.1:9090/api/v1/query", "--data-urlencode", f"query={query}")
            rows = json.loads(answer)["data"]["result"] if answer.startswith("{") else []
            return sorted(row["metric"]["server"] for row in rows) == sorted(names) or rows

        await_that(f"{query} shows {names}", state)


class HostsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        """Builds the layers of the programs once for all hosts."""
        with Engine(ENGINE_FOLDER) as engine, ComposeCluster(engine) as cluster:
            cluster.copy_programs()
            engine.build("-f", "deploy/docker/Dockerfile", "--target", "prebuilt", "--build-arg",
                         "RING_IMAGE_TARGET=prebuilt", "-t", "ringleader:layers", ".", folder=cluster.checkout)

    def setUp(self) -> None:
        output("sh", "-ec", "ip link add switch address 02:00:00:00:00:01 type bridge;"
               "ip address add 10.0.0.100/24 dev switch; ip link set switch up")
        self.addCleanup(output, "ip", "link", "delete", "switch")
        self.backups = self.enterContext(tempfile.TemporaryDirectory())
        self.hosts: dict[int, Host] = {}

    def add_host(self, number: int) -> Host:
        self.hosts[number] = host = self.enterContext(Host(number, self.backups))
        host.configure()
        return host

    def start(self, host: Host, secrets_from: Host) -> None:
        output("cp", "-a", str(secrets_from.folder / "secrets"), str(host.folder))
        host.follow("docker compose up -d")

    def await_status(self, *texts: str) -> None:
        def state() -> object:
            printed = self.hosts[2].cluster.run("ringctl", "status", check=False)
            return all(text in printed.stdout for text in texts) or printed.stdout + printed.stderr

        await_that(f"the status has {texts}", state)

    def await_redundancy(self) -> None:
        self.await_status("1 of the nodes, 1 of the coordinators", "\nhealthy")
        self.hosts[2].await_servers('up{job!="ringleader-application"} == 1', [f"db{each}" for each in self.hosts] * 2)

    def start_cluster(self) -> ComposeCluster:
        first, second, third = map(self.add_host, (1, 2, 3))
        first.follow("security init")
        self.start(second, first)
        self.start(third, first)
        first.follow("docker compose up -d")
        client = second.cluster
        exported = second.shell(documented(PAGE, "AWS_CA_BUNDLE") + "env -0 -uAWS_{ACCESS_KEY_ID,SECRET_ACCESS_KEY}")
        client.environment = dict(pair.split("=", 1) for pair in exported.split("\0") if pair)
        self.await_redundancy()
        self.assertIn("db3", first.follow("ringctl status"))
        return client

    def test_lost_hosts_are_replaced(self) -> None:
        client = self.start_cluster()
        self.hosts[3].follow("backup create")
        self.assertTrue(list(Path(self.backups).glob("*/manifests")))
        with client.steady_load("replaced at a new address", "https://10.0.0.2:8000"):
            self.hosts[2].follow("security renew")
            self.replace(1, 4, "node remove", "coordinator remove")
        self.hosts[4].shell("sed -i '/COORDINATORS/s/$/,10.0.0.4:7000/' .env; docker compose up -d")
        self.await_redundancy()
        with client.steady_load("replaced at the same address", "https://10.0.0.2:8000", "https://10.0.0.4:8000"):
            self.replace(3, 3, "node remove")

    def test_the_hosts_are_upgraded_in_turn(self) -> None:
        """The client uses a load balancer, because a host can restart for longer than an SDK retries."""
        with self.start_cluster().steady_load("upgraded", self.hosts[2].start_balancer()):
            for host in self.hosts.values():
                before = host.cluster.server_images()
                host.cluster.change_release()
                host.follow("../upgrade")
                self.assertEqual(host.cluster.server_images() ^ before, {host.cluster.image_id(IMAGE), *before})
            self.hosts[1].shell("../upgrade --raise; docker compose kill")
            self.await_status("db1 (id 0) is unresponsive")
            self.assertIn("until coordinator can stop",
                          self.hosts[2].shell("! ../upgrade --ignore-alarms --timeout 1 2>&1"))

    def replace(self, lost: int, new: int, *steps: str) -> None:
        survivor = self.hosts[2]
        node = next(row["node"] for row in survivor.cluster.listed("node") if row["name"] == f"db{lost}")
        output("ip", "link", "set", f"host{lost}", "down")
        self.hosts.pop(lost).close()
        self.await_status(f"db{lost} (id {node}) at 10.0.0.{lost}:7100 is unresponsive")
        survivor.await_servers('ALERTS{alertname="RingleaderCoordinatorDown"}', [f"db{lost}"])
        self.start(self.add_host(new), survivor)
        await_that("the new node has joined", lambda: [row["state"] for row in survivor.cluster.listed("node")
                                                       if row["node"] != node].count("up") == 3)
        for step in steps:
            survivor.shell(documented(PAGE, step).replace("remove 3", f"remove {node}"))
        self.await_redundancy()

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


if __name__ == "__main__":
    run_in_namespace()
