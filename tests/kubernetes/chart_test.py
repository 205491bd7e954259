"""Checks the Helm chart without Kubernetes. It needs root, and installs `helm` from conda-forge."""

import http.client
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path

import yaml

from pods import PROGRAMS, Manifest, Pod, Pods, pods_of
from suite import conda_package

ROOT = Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy" / "helm" / "ringleader"
S3 = {"location": "s3://bucket/prefix", "endpoint": "http://127.0.0.1:1", "credentialsSecret": "s3"}
SECURED = {"partitions": 4, "zones": ["a", "b", "c"], "backup": {"existingClaim": "backups"},
           "node": {"count": 1, "options": {"cache-bytes": 1 << 24}}, "gateway": {"count": 1}}
OPEN = {"partitions": 4, "security": {"enabled": False}, "redis": {"enabled": True}, "gateway": {"count": 1}}
AUTOSCALED = {"gateway": {"autoscaling": {"enabled": True, "max": 4}}}
KEYLESS = {"webIdentity": {"kubernetesIssuer": "https://kubernetes.default.svc.cluster.local"},
           "backup": {"s3": {**S3, "credentialsSecret": ""}},
           "coordinator": {"serviceAccountName": "backups", "volumes": [{"name": "more", "emptyDir": {}}],
                           "volumeMounts": [{"name": "more", "mountPath": "/more"}]}}
VARIANTS = [{}, SECURED, OPEN, AUTOSCALED, KEYLESS, {"backup": {"s3": S3}, "onePerMachine": False}]


def helm_program() -> str:
    return conda_package("kubernetes-helm") + "/bin/helm"


def helm(words: list[str], values: Manifest) -> subprocess.CompletedProcess[str]:
    return subprocess.run([helm_program(), *words, CHART, "--set", "image.repository=ringleader", "--values", "-"],
                          input=json.dumps(values), capture_output=True, text=True)


def render(values: Manifest) -> list[Manifest]:
    result = helm(["template", "ringleader", "--namespace", "default"], values)
    assert result.returncode == 0, result.stderr
    return list(yaml.safe_load_all(result.stdout))


def port_of(pod: Pod, name: str) -> int:
    return next(each["containerPort"] for each in pod.container["ports"] if each["name"] == name)


class RenderingTest(unittest.TestCase):
    def test_helm_accepts_the_chart(self) -> None:
        for values in VARIANTS:
            result = helm(["lint", "--strict"], values)
            self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_every_option_and_variable_exists(self) -> None:
        helps = {name: subprocess.check_output([PROGRAMS / name, "--help"], text=True)
                 for name in ("ring-coordinator", "ring-node", "ring-gateway", "ringctl")}
        for pod in (pod for values in VARIANTS for pod in pods_of(render(values))):
            options = re.findall(r"--[a-z0-9-]+", " ".join(pod.container["command"] + pod.container["args"]))
            self.assertIn("--listen", options)
            for option in options:
                self.assertRegex(helps[f"ring-{pod.container['name']}"], rf"(?m)^  {option}\s")
            for name in {variable["name"] for variable in pod.container.get("env") or []} - {"POD_NAME"}:
                if name == "RING_CORES":
                    self.assertRegex(helps[f"ring-{pod.container['name']}"], r"(?m)^  --cores\s")
                else:
                    self.assertIn(f"{name}.", helps["ringctl"])

    def test_a_node_counts_only_the_cores_that_it_requests(self) -> None:
        for resources, expected in (({}, ["1"]), ({"requests": {"cpu": "2500m"}}, ["3"]), ({"requests": None}, ["1"]),
                                    ({"requests": {"cpu": 0.25}}, ["1"]), ({"requests": {"cpu": 8}}, ["8"]),
                                    ({"limits": {"cpu": 4}}, [])):
            node = next(pod for pod in pods_of(render({**OPEN, "node": {"resources": resources}}))
                        if pod.container["name"] == "node")
            self.assertEqual([each["value"] for each in node.container["env"] if each["name"] == "RING_CORES"],
                             expected)

    def test_a_users_variable_replaces_that_of_the_chart(self) -> None:
        given = [{"name": name, "value": "6"} for name in ("RING_CORES", "RING_COORDINATORS", "RING_CERTIFICATES")]
        values = {"node": {"env": given}, "coordinator": {"env": given}, "gateway": {"count": 1, "env": given}}
        for pod in pods_of(render(values)):
            self.assertEqual([each for each in pod.container["env"] if each["name"] != "POD_NAME"], given)

    def test_a_pod_without_a_limit_is_sized_by_its_request(self) -> None:
        for own, expected in (({}, [2 << 30]), ({"resources": {"requests": {"memory": "1.5G"}}}, [1_500_000_000]),
                              ({"resources": {"requests": {"memory": 50_000_000}}}, [128 << 20]),
                              ({"resources": {"limits": {"memory": "4Gi"}}}, []),
                              ({"env": [{"name": "RING_MEMORY", "value": "1GiB"}]}, []),
                              ({"options": {"memory": "1GiB"}}, ["1GiB"])):
            sizes = {pod.container["name"]: re.findall(r"--memory=(\S+)", " ".join(pod.container["args"]))
                     for pod in pods_of(render({**OPEN, "node": own}))}
            self.assertEqual(sizes, {"node": [str(each) for each in expected], "coordinator": [str(512 << 20)],
                                     "gateway": [str(512 << 20)]})

    def test_pods_start_together_and_zones_do_not_restart_together(self) -> None:
        specs = {(each["kind"], each["metadata"]["name"]): each["spec"] for each in render(SECURED)}
        for name in ("coordinator", "node-a", "node-b", "node-c"):
            spec = specs["StatefulSet", f"ringleader-{name}"]
            self.assertEqual(spec["podManagementPolicy"], "Parallel")
            self.assertEqual(spec["updateStrategy"]["type"], "RollingUpdate" if name == "coordinator" else "OnDelete")
            service, budget = specs["Service", spec["serviceName"]], specs["PodDisruptionBudget", spec["serviceName"]]
            self.assertTrue(service["publishNotReadyAddresses"])
            for selector in (service["selector"], budget["selector"]["matchLabels"]):
                self.assertLessEqual(selector.items(), spec["template"]["metadata"]["labels"].items())

    def test_only_coordinators_get_a_service_account_and_its_token(self) -> None:
        pods = {each["metadata"]["name"]: each["spec"]["template"]["spec"] for each in render(KEYLESS)
                if each["kind"] == "StatefulSet"}
        pod = pods["ringleader-coordinator"]
        self.assertEqual(pod["serviceAccountName"], "backups")
        for listed in (pod["volumes"], pod["containers"][0]["volumeMounts"]):
            self.assertLess({"more", "kubernetes"}, {each["name"] for each in listed})
        self.assertNotIn("serviceAccount", str(pods["ringleader-node"]))

    def test_the_autoscaler_owns_the_number_of_gateways(self) -> None:
        specs = {(each["kind"], each["metadata"]["name"]): each["spec"] for each in render(AUTOSCALED)}
        deployment = specs["Deployment", "ringleader-gateway"]
        autoscaler = specs["HorizontalPodAutoscaler", "ringleader-gateway"]
        self.assertNotIn("replicas", deployment)
        self.assertEqual((autoscaler["scaleTargetRef"]["name"], autoscaler["maxReplicas"]), ("ringleader-gateway", 4))
        self.assertEqual(specs["Service", "ringleader-gateway"]["selector"], deployment["selector"]["matchLabels"])
        self.assertNotIn("ringleader-gateway", [each["metadata"]["name"] for each in render({})])

    def test_the_service_of_the_gateways_reaches_their_grpc_port(self) -> None:
        manifests = render({"gateway": {"count": 1}})
        specs = {(each["kind"], each["metadata"]["name"]): each["spec"] for each in manifests if "spec" in each}
        self.assertIn({"name": "grpc", "port": 7099, "targetPort": "grpc"},
                      specs["Service", "ringleader-gateway"]["ports"])
        container = specs["Deployment", "ringleader-gateway"]["template"]["spec"]["containers"][0]
        self.assertIn({"name": "grpc", "containerPort": 7099}, container["ports"])
        self.assertIn("--listen=0.0.0.0:7099", container["args"])

    def test_every_role_takes_pod_settings(self) -> None:
        own = {"priorityClassName": "high", "serviceAccountName": "own", "env": [{"name": "TZ", "value": "UTC"}],
               "podLabels": {"team": "data", "app.kubernetes.io/name": "other"}}
        manifests = render({"userId": 0, "coordinator": own, "node": own, "gateway": {**own, "count": 1}})
        for pod in pods_of(manifests):
            self.assertEqual((pod.spec["priorityClassName"], pod.spec["serviceAccountName"]), ("high", "own"))
            self.assertIn({"name": "TZ", "value": "UTC"}, pod.container["env"])
            self.assertNotIn("runAsUser", pod.spec["securityContext"])
        labels = [each["spec"]["template"]["metadata"]["labels"] for each in manifests if "template" in each["spec"]]
        self.assertEqual([(each["team"], each["app.kubernetes.io/name"]) for each in labels],
                         [("data", "ringleader")] * 3)

    def test_nodes_check_before_they_stop_if_they_can_sign_in(self) -> None:
        for values, checks in ((OPEN, True), ({}, False), ({"stopCheck": {"credentialsSecret": "keys"}}, True)):
            node = pods_of(render(values))[3]
            self.assertEqual("stop-check" in str(node.container.get("lifecycle")), checks)
            self.assertEqual(node.spec["terminationGracePeriodSeconds"], 360 if checks else 60)

    def test_bad_values_are_refused_by_name(self) -> None:
        for values, message in (({"coordinator": {"count": 2}}, "coordinator.count"),
                                ({"node": {"count": 2}}, "fewer nodes than replicas"),
                                ({"node": {"count": 101}}, "100 nodes"),
                                ({"partitions": 48}, "power of two"),
                                ({"replicas": 8, "node": {"count": 8}}, "replicas must"),
                                ({"grpcPortBase": 7950}, "grpcPortBase"),
                                ({"coordinator": {"options": {"dead-after-s": 1}}}, "dead-after-s"),
                                ({"coordinator": {"options": {"data": "/elsewhere"}}}, "data"),
                                ({"gateway": {"options": {"no-such-option": 1}}}, "no-such-option"),
                                ({"gateway": {"autoscaling": {"enabled": True, "max": 1}}}, "gateway.autoscaling"),
                                ({"backup": {"s3": {**S3, "location": "bucket"}}}, "s3://BUCKET"),
                                ({"zones": ["a", "a"]}, "twice"),
                                ({"backup": {"existingClaim": "backups", "s3": S3}}, "choose one"),
                                ({"backup": {"s3": {"location": "s3://bucket"}}}, "backup.s3.endpoint")):
            self.assertIn(message, helm(["template", "ringleader"], values).stderr)


class RunningTest(unittest.TestCase):
    def start(self, values: Manifest) -> list[Pod]:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ring-chart-")))
        secrets = folder / "secrets"
        subprocess.run([PROGRAMS / "ringctl", "security", "init", secrets], check=True, capture_output=True)
        keys = re.findall(r"^(aws_\w+) = (.*)$", (secrets / "coordinator/root.credentials").read_text(), re.M)
        self.credentials = [f"{name.upper()}={value}" for name, value in keys]
        self.pods = Pods(pods_of(render(values)), folder,
                         {"ringleader-coordinator": secrets / "coordinator", "ringleader-node": secrets / "node",
                          "ringleader-gateway": secrets / "gateway",
                          "ringleader-client": secrets / "client", "ringleader-master-keys": secrets,
                          "backups": folder / "backups"})
        self.addCleanup(self.pods.close)
        for pod in self.pods.pods:
            self.pods.start(pod)
        self.await_health()
        return self.pods.pods

    def ringctl(self, *words: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        """Runs ringctl in the first coordinator's container, as `kubectl exec` would."""
        command = self.pods.in_container(self.pods.pods[0], [*self.credentials, "ringctl", *words])
        result = subprocess.run(command, capture_output=True, text=True, timeout=120)
        self.assertFalse(check and result.returncode != 0, result.stdout + result.stderr)
        return result

    def passes(self, pod: Pod, probe: str) -> bool:
        request = pod.container[probe]["httpGet"]
        connection = http.client.HTTPConnection(pod.ip, port_of(pod, request["port"]), timeout=10)
        try:
            connection.request("GET", request["path"])
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def wait_until(self, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + 120
        while not condition():
            if time.monotonic() > deadline:
                self.fail(self.ringctl("status", check=False))
            time.sleep(1)

    def await_health(self) -> None:
        self.wait_until(lambda: all(self.passes(pod, "readinessProbe") for pod in self.pods.pods)
                        and self.ringctl("health", check=False).returncode == 0)

    def test_a_secured_cluster_in_zones_makes_a_backup(self) -> None:
        pods = self.start(SECURED)
        self.ringctl("table", "create", "users", "--key", "id")
        self.ringctl("backup", "create", "users", "--name", "first")
        self.assertTrue(list(self.pods.sources["backups"].iterdir()))
        nodes = self.ringctl("--output", "json", "node", "list").stdout
        self.assertEqual(sorted(re.findall(r'"zone": ?"(\w)"', nodes)), ["a", "b", "c"], nodes)
        # A forwarded port: this client reaches one coordinator and cannot resolve the cluster's names.
        for ordinal, pod in enumerate(pods[:3]):
            subprocess.run(["env", *self.credentials, PROGRAMS / "ringctl", "--route", "coordinators", "--certificates",
                            self.pods.folder / "secrets/client", "--coordinators", f"{pod.ip}:{7000 + ordinal}",
                            "health"], check=True, timeout=120)

    def test_the_services_keep_their_pods_without_a_metadata_leader(self) -> None:
        pods = self.start(OPEN)
        coordinator, gateway = pods[0], pods[-1]

        def count_visit(pod: Pod) -> bytes:
            with socket.create_connection((pod.ip, port_of(pod, "redis")), timeout=30) as connection:
                connection.sendall(b"INCR visits\r\n")
                return connection.recv(100)

        self.assertEqual([count_visit(coordinator), count_visit(gateway)], [b":1\r\n", b":2\r\n"])
        self.pods.kill(pods[1])
        self.pods.kill(pods[2])
        self.wait_until(lambda: not self.passes(coordinator, "startupProbe"))
        self.assertTrue(self.passes(coordinator, "readinessProbe") and self.passes(gateway, "readinessProbe"))
        self.assertEqual([count_visit(coordinator), count_visit(gateway)], [b":3\r\n", b":4\r\n"])

    def test_pods_that_swap_ip_addresses_find_each_other(self) -> None:
        pods = self.start(OPEN)
        self.ringctl("table", "create", "users", "--key", "id")
        self.ringctl("put", "users", '{"id": "ada"}')
        moved = [pods[1], pods[2], pods[4], pods[5]]  # two coordinators and two nodes
        for pod in moved:
            self.pods.kill(pod)
        for one, other in (moved[:2], moved[2:]):
            one.slot, other.slot = other.slot, one.slot
        for pod in moved:
            self.pods.start(pod)
        # The names are still stale, so there is no quorum. Kubernetes must not restart a pod for that.
        self.wait_until(lambda: all(self.passes(pod, "livenessProbe") for pod in pods))
        time.sleep(5)  # lets the peers connect to the old addresses
        self.pods.publish_names()
        self.await_health()
        self.assertIn("ada", self.ringctl("get", "users", '{"id": "ada"}').stdout)


def setUpModule():
    helm_program()  # The namespace has no network.
    if "RING_IN_NAMESPACES" not in os.environ:
        os.execvp("unshare", ["unshare", "--net", "--mount", "env", "RING_IN_NAMESPACES=1", sys.executable, *sys.argv])
