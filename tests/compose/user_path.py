"""The path of a new user, from `docker compose up` to a rolling upgrade. compose_test.py runs it.

Three clients write: ringctl and ring-history with the C++ client library, boto3 and redis-py. After each step, each
client must read exactly what has been acknowledged.
"""

import collections
import contextlib
import json
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from compose_cluster import IMAGE, MANUAL, PARTITIONS, ComposeCluster, await_that, documented, documented_line
from docker_engine import ROOT
from history import History

TABLE = "things"
IMPORTED_ITEMS = 2000
SDK_WRITES = 30
NODES = 5


class UserPath:
    def __init__(self, cluster: ComposeCluster) -> None:
        self.cluster = cluster
        self.imported = [{"id": f"item-{number}", "number": number, "tags": ["a", "b"]}
                         for number in range(IMPORTED_ITEMS)]
        self.sdk_count = 0  # boto3 and redis-py have each written the numbers below this.

    def run(self) -> None:
        for step in (self.start, self.write, self.kill_a_node, self.kill_everything, self.scale_out,
                     self.scale_gateways, self.upgrade, self.find_in_prometheus, self.cache_in_sdks):
            step()
            self.cluster.report(step.__name__.replace("_", " "))

    def start(self) -> None:
        self.cluster.compose("up", "-d", "--build")
        self.cluster.await_health()
        for command in ("ringctl status  ", "exec coordinator-0 ringctl status"):
            # Compose v1 needs -T where there is no terminal.
            printed = self.cluster.shell(documented_line(MANUAL, command).replace(" exec ", " exec -T "))
            assert f"{PARTITIONS} partitions" in printed, printed

    def write(self) -> None:
        printed = self.cluster.shell(documented("docs/first-table.md", "ringctl table create"))
        assert printed.count("Sinnerman") == 3, f"get, query and sql must each print the item:\n{printed}"
        printed = self.cluster.shell(documented("docs/first-table.md", "aws dynamodb"))
        assert "Sinnerman" in printed, printed
        self.cluster.ringctl("table", "create", TABLE, "--key", "id:S")
        self.cluster.ringctl("import", TABLE, "-", stdin="".join(json.dumps(item) + "\n" for item in self.imported))
        self.write_with_sdks()
        self.check_published_ports()
        self.cluster.ringctl("backup", "create", TABLE)
        backups = list((self.cluster.checkout / "deploy/backups").glob("*/manifests"))
        assert len(backups) == 1, "the backup is not on the host"

    def kill_a_node(self) -> None:
        victim = self.cluster.servers()["node-1"]
        self.cluster.engine.docker("kill", victim)
        self.write_with_sdks()
        self.read_back()
        self.cluster.await_metric("count(ringleader_cluster_node_alive == 0) == 1")
        self.cluster.engine.docker("start", victim)
        self.cluster.await_health()

    def kill_everything(self) -> None:
        """The nodes start first, and in reverse, so they get other IP addresses and find no coordinator."""
        servers = self.cluster.servers()
        self.cluster.engine.docker("kill", *servers.values())
        for name in sorted(servers, reverse=True):
            self.cluster.engine.docker("start", servers[name])
        self.cluster.await_health()
        self.read_back()
        self.write_with_sdks()

    def scale_out(self) -> None:
        # `up` must also replace this container with the same node.
        self.cluster.engine.docker("rm", "--force", self.cluster.servers()["node-2"])
        self.cluster.shell(documented(MANUAL, "NODE_{3,4}=on").replace("RING_COMPOSE_COORDINATOR_{3,4}=on", ""))
        assert len(self.cluster.servers()) == 3 + NODES, self.cluster.servers()
        await_that(f"replicas and leaders are even on {NODES} nodes", self.balance)
        self.cluster.await_health()
        self.read_back()

    def scale_gateways(self) -> None:
        """The SDKs write through HAProxy alone, while gateways are added and removed."""
        self.cluster.await_gateways(2)
        with self.sdk_load(self.cluster.balancer_ports):
            self.cluster.shell(documented(MANUAL, "GATEWAYS=4"))
            self.cluster.await_gateways(4)
            self.cluster.shell(documented(MANUAL, "GATEWAYS=4").replace("=4", "=2"))
            self.cluster.await_gateways(2)
        self.read_back()

    def upgrade(self) -> None:
        self.cluster.change_release()
        services = sorted(self.cluster.servers())
        with History(self.cluster, "--route", "mixed", "--clients", "4", "--reads-percent", "70",
                     "--caching", "2", "--queries-percent", "50", "--think-us", "40000", seconds=3600) as history:
            with self.sdk_load(), self.container_events() as events:
                self.cluster.shell(documented("docs/operations/upgrading.md", "deploy/upgrade"))
            result = history.stop()
            self.cluster.report(f"the history is linearizable: {result}")
        assert result["query_hits"] and result["coordinator_query_hits"], f"the host's clients cache nothing: {result}"
        events = [event for event in events if event.split()[1] in services]
        expected = [f"{event} {service}" for service in services for event in ("die", "start")]
        assert events == expected, f"the upgrade must replace one container at a time: {events}"
        assert self.cluster.server_images() == {self.cluster.image_id(IMAGE)}, "not every server runs the new image"
        assert len(self.cluster.listed("node")) == NODES, "a new container must be the same node as the old one"
        self.read_back()

    def find_in_prometheus(self) -> None:
        # The upgrade has reset all counters and moved the leaders. A node serves requests only if it leads.
        await_that(f"replicas and leaders are even on {NODES} nodes", self.balance)
        self.read_with_ringctl()
        self.write_with_sdks()
        self.cluster.await_scrapes(NODES, since=time.time())
        for query in (f'sum(ringleader_dynamodb_requests_total{{operation="PutItem"}}) >= {SDK_WRITES}',
                      f'sum(ringleader_redis_commands_total{{command="set"}}) >= {SDK_WRITES}',
                      f'count(sum by (instance) (ringleader_requests_total{{job="ringleader-node"}}) > 0) == {NODES}',
                      f"count(ringleader_cluster_node_replicas > 0) == {NODES}",
                      "max(ringleader_cluster_partitions_under_replicated) == 0",
                      # The history shows the killed node and the restart of each coordinator.
                      "min_over_time(ringleader_cluster_node_alive[1h]) == 0",
                      'count(changes(process_start_time_seconds{job="ringleader-coordinator"}[1h]) > 0) == 3'):
            self.cluster.await_metric(query)

    def cache_in_sdks(self) -> None:
        """Installs the wheel and the npm package on the host, which reaches the nodes only through relays."""
        self.cluster.run("env", f"RING_TEST_ENDPOINT=http://127.0.0.1:{self.cluster.ports['DYNAMODB'][0]}",
                         f"{ROOT}/tests/one", f"{ROOT}/tests/cluster/sdk_cache/installed_test.py")

    def sdk_command(self, action: str, *words: str, coordinators: slice = slice(None)) -> list[str]:
        return ["/usr/bin/python3", str(Path(__file__).with_name("sdk_clients.py")), action, "--table", TABLE,
                "--dynamodb-ports", *map(str, self.cluster.ports["DYNAMODB"][coordinators]),
                "--redis-ports", *map(str, self.cluster.ports["REDIS"][coordinators]),
                "--first", str(self.sdk_count), *words]

    def write_with_sdks(self) -> None:
        self.cluster.run(*self.sdk_command("write", "--count", str(SDK_WRITES)))
        self.sdk_count += SDK_WRITES

    def check_published_ports(self) -> None:
        """Writes through each port alone, because the clients would otherwise skip a port that is closed."""
        for number in range(3):
            self.cluster.run(*self.sdk_command("write", "--count", "1", coordinators=slice(number, number + 1)))
            self.sdk_count += 1

    @contextlib.contextmanager
    def sdk_load(self, ports: dict[str, int] | None = None) -> Iterator[None]:
        """`ports` replace those of the coordinators."""
        command = self.sdk_command("write")
        for kind, port in (ports or {}).items():
            command += [f"--{kind.lower()}-ports", str(port)]
        with subprocess.Popen(command, env=self.cluster.environment, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as writer:
            try:
                assert writer.stdout is not None and writer.stdout.readline() == "running\n", "the SDKs cannot write"
                yield
                printed = writer.communicate()[0]
                assert writer.returncode == 0, "a write of boto3 or redis-py failed"
            finally:
                writer.kill()
        self.cluster.report(f"boto3 and redis-py each wrote {int(printed) - self.sdk_count} values meanwhile")
        self.sdk_count = int(printed)

    @contextlib.contextmanager
    def container_events(self) -> Iterator[list[str]]:
        """Yields a list that, after the block, holds each start and end of a container as "EVENT SERVICE"."""
        events: list[str] = []
        command = [self.cluster.engine.command, "events", "--since", str(time.time()), "--filter", "event=die",
                   "--filter", "event=start", "--filter", "label=com.docker.compose.service",
                   "--format", '{{.Action}} {{index .Actor.Attributes "com.docker.compose.service"}}']
        with subprocess.Popen(command, env=self.cluster.environment, stdout=subprocess.PIPE, text=True) as watcher:
            try:
                yield events
            finally:
                watcher.terminate()
            events += watcher.communicate()[0].splitlines()

    def balance(self) -> object:
        """Returns True if the nodes share the replicas and the leaders evenly, and their numbers otherwise."""
        partitions = self.cluster.listed("partition")
        leaders = collections.Counter(row["leader"] for row in partitions)
        replicas = collections.Counter(node.strip(" *()") for row in partitions for node in row["nodes"].split(","))
        even = (len(replicas) == len(leaders) == NODES and sum(replicas.values()) == PARTITIONS * 3
                and all(abs(count - PARTITIONS * 3 / NODES) <= 1.5 for count in replicas.values())
                and max(leaders.values()) - min(leaders.values()) <= 2)
        return even or f"replicas {dict(replicas)}, leaders {dict(leaders)}"

    def check_items(self, client: str, items: list[dict[str, object]]) -> None:
        expected = self.imported + [{"id": f"sdk-{number}", "number": number} for number in range(self.sdk_count)]
        assert sorted(items, key=lambda item: str(item["id"])) == sorted(expected, key=lambda item: str(item["id"])), \
            f"{client} read {len(items)} items, which differ from the {len(expected)} acknowledged ones"

    def read_with_ringctl(self) -> None:
        exported = self.cluster.ringctl("export", TABLE, "-")
        self.check_items("ringctl", list(map(json.loads, exported.splitlines())))

    def read_back(self) -> None:
        self.read_with_ringctl()
        seen = json.loads(self.cluster.run(*self.sdk_command("read")).stdout)
        self.check_items("boto3", seen["items"])
        assert seen["keys"] == {f"sdk-{number}": str(number) for number in range(self.sdk_count)}, \
            f"redis-py read {len(seen['keys'])} keys, which differ from the {self.sdk_count} acknowledged ones"
