"""A ring-gateway process beside a test cluster, and clients that do not retry."""

import contextlib
from typing import Any

import boto3
from botocore.config import Config

from cluster import BIN, Cluster, await_true, free_port


class Gateway:
    """The cluster ends the process, and prints its log after a failure."""

    def __init__(self, cluster: Cluster, name: str, *options: str, threads: int = 2) -> None:
        self.cluster, self.name = cluster, name
        self.dynamodb_port, self.redis_port = free_port(), free_port()
        self.grpc = cluster.new_address(name)
        secrets = ["--secrets", f"{cluster.secrets}/gateway"] if cluster.secure else []
        cluster.commands[name] = [
            f"{BIN}/ring-gateway", "--coordinators", cluster.coordinators, "--name", name, "--listen", self.grpc,
            "--admin-listen", cluster.admin_address(name), "--dynamodb-listen", f"127.0.0.1:{self.dynamodb_port}",
            "--redis-listen", f"127.0.0.1:{self.redis_port}", "--gateway-threads", str(threads),
            *secrets, *options]

    def start(self) -> "Gateway":
        self.cluster.start(self.name)
        await_readiness(self.cluster, self.name, 200, "ready")
        return self


def await_readiness(cluster: Cluster, name: str, status: int, text: str, path: str = "/readyz") -> None:
    page = (0, "the admin port does not answer")

    def is_so() -> bool:
        nonlocal page
        with contextlib.suppress(OSError):
            page = cluster.page(name, path)
        return page[0] == status and text in page[1]

    await_true(120, is_so, lambda: f"{name}{path}: {page}", every=0.05)


def listed(cluster: Cluster) -> dict[str, str]:
    """Returns the state of each gateway in `ringctl status`."""
    return {each["name"]: each.get("state", "STATE_UNRESPONSIVE") for each in cluster.status().get("gateways", [])}


def aws_client(port: int, service: str = "dynamodb") -> Any:
    return boto3.Session().client(service, endpoint_url=f"http://127.0.0.1:{port}",
                                  config=Config(retries={"total_max_attempts": 1}, read_timeout=120))


def create_table(client: Any, name: str, **more: Any) -> dict[str, Any]:
    """Creates a table with the key `id`, and returns its description once it is active."""
    client.create_table(TableName=name, BillingMode="PAY_PER_REQUEST", **more,
                        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
    client.get_waiter("table_exists").wait(TableName=name, WaiterConfig={"Delay": 1, "MaxAttempts": 120})
    return dict(client.describe_table(TableName=name)["Table"])
