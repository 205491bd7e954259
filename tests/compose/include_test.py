"""Includes the cluster in an application whose own services have the same names. Needs root."""

import os
import re
import subprocess
import unittest
from pathlib import Path

from compose_cluster import (COMPOSE, ENGINE_FOLDER, MANUAL, ComposeCluster, await_that, documented,
                             enter_namespace)
from docker_engine import BASE_IMAGE, ROOT, Engine

from suite import conda_package

OWN_SERVICES = ("gateway", "coordinator", "prometheus", "setup", "balancer")
# It does not retry, so the cluster must serve when it starts.
APPLICATION = r"""
call() { curl -sS --fail-with-body -H "X-Amz-Target: DynamoDB_20120810.$1" -d "$2" "$AWS_ENDPOINT_URL_DYNAMODB"; }
call CreateTable '{"TableName": "orders", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
  "BillingMode": "PAY_PER_REQUEST", "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}'
exec 3<>/dev/tcp/ringleader/6379
printf 'SET a 1\r\n' >&3
head -n 1 <&3
"""


class IncludeTest(unittest.TestCase):
    def test_an_application_waits_for_its_cluster(self) -> None:
        with Engine(ENGINE_FOLDER, has_bridge=True) as engine, ComposeCluster(engine) as cluster:
            cluster.use_default_ports()
            cluster.environment["RING_COMPOSE_PARTITIONS"] = "1"
            cluster.copy_programs()
            cluster.shell("mkdir ringleader; mv .env .dockerignore compose.yaml build deploy ringleader")
            (text,) = re.findall(r"(?s)```yaml\n(include:.*?)```", Path(ROOT, MANUAL).read_text())
            own = [f"  {name}: {{image: '{BASE_IMAGE}', command: sleep 1d}}\n" for name in OWN_SERVICES]
            (cluster.checkout / "compose.yaml").write_text(
                "name: shop\n" + text.replace("build: .", "image: ringleader-chat-runtime") + "".join(own))
            cluster.compose("up", "-d", *OWN_SERVICES)
            build, up = documented(MANUAL, "ringleader-image").splitlines()
            cluster.shell(build)
            printed = cluster.compose("run", "--rm", "-T", "app", "bash", "-ec", APPLICATION)
            self.assertRegex(printed, r"TableDescription.*\+OK")
            cluster.shell(up)
            self.assertNotIn("->", engine.docker("ps", "--format", "{{.Ports}}"))

            cluster.change_release("ringleader")
            cluster.run("ringleader/deploy/upgrade")
            for service, image in (("ringleader-node-2", "shop-ringleader:serving"), ("gateway", BASE_IMAGE)):
                self.assertEqual(engine.docker("inspect", "--format", "{{.Image}}", f"shop-{service}-1").strip(),
                                 cluster.image_id(image))
            self.assertIn("orders", cluster.shell("docker compose exec -T ringleader-coordinator-0 ringctl table list"))

            cluster.compose("kill", "ringleader-node-0", "ringleader-node-1")
            await_that("the lost quorum shows", lambda: "unhealthy" in cluster.compose("ps", "ringleader-ready"))


def setUpModule():
    if subprocess.getoutput(f"{COMPOSE} version --short").startswith("1."):  # Compose v1 has no `include`.
        os.environ["RING_TEST_COMPOSE"] = conda_package("docker-compose=2.26", "--no-deps") + "/bin/docker-compose"
    enter_namespace()
