"""A small cluster with a backup location, and the commands that the tests of jobs repeat."""

import json
import re
from typing import Any

from endpoint import Cluster, await_true


class BackupCluster(Cluster):
    def __init__(self, location: str, *options: str, **more: Any) -> None:
        sizes = {"nodes": 1, "replicas": 1, "partitions": 2, **more}
        super().__init__(coordinator_options=("--backup-location", location, *options), **sizes)

    def json(self, *words: str) -> Any:
        return json.loads(self.ringctl("--output", "json", *words).stdout)

    def record_orders(self, *numbers: int) -> None:
        """Creates the table `orders` with these items, and turns point-in-time recovery on."""
        self.ringctl("table", "create", "orders", "--key", "id")
        self.put_orders(*numbers)
        self.ringctl("backup", "continuous", "orders", "on")

    def put_orders(self, *numbers: int) -> None:
        for number in numbers:
            self.ringctl("put", "orders", json.dumps({"id": f"order-{number}"}))

    def orders(self, table: str) -> list[int]:
        return sorted(map(int, re.findall(r"order-(\d+)", self.ringctl("export", table).stdout)))

    def restored(self, target: str, time: str = "latest") -> list[int]:
        self.ringctl("backup", "restore", "orders", target, "--time", time)
        return self.orders(target)

    def warnings(self) -> str:
        output = self.ringctl("--output", "json", "health", check=False).stdout
        return "\n".join(each["warning"] for each in json.loads(output)["warnings"]) if output else "no answer"

    def await_warning(self, text: str) -> None:
        await_true(180, lambda: text in self.warnings(), self.warnings, every=1)

    def await_no_warning(self) -> None:
        await_true(180, lambda: not self.warnings(), self.warnings, every=1)

    def job(self, kind: str) -> dict[str, str]:
        """Returns the newest job of a kind."""
        return [each for each in self.json("job", "list") if each["kind"] == kind][-1]

    def restart(self, name: str) -> None:
        self.kill(name)
        self.start(name)
        self.await_health(60)
