"""Protects indexes, expiry and deletion protection as a user of ringctl meets them, on real processes."""

import json
import os
import re
import subprocess
import time
import unittest
from pathlib import Path
from typing import Any

from cluster import BIN, ROOT, Cluster, await_true

Item = dict[str, Any]


class IndexesTest(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=3, partitions=4))

    def ringctl(self, *words: str, stdin: str | None = None) -> str:
        return self.cluster.ringctl("--timeout-ms", "60000", *words, seconds=300, stdin=stdin).stdout

    def refusal(self, *words: str) -> str:
        result = self.cluster.ringctl(*words, check=False)
        self.assertEqual(result.returncode, 1, result.stdout + result.stderr)
        return result.stderr

    def read(self, *words: str) -> list[Item]:
        return [json.loads(line) for line in self.ringctl(*words).splitlines()]

    def write(self, table: str, items: list[Item]) -> None:
        self.ringctl("import", table, "-", stdin="".join(json.dumps(item) + "\n" for item in items))

    def describe(self, table: str) -> Item:
        return json.loads(self.ringctl("--output", "json", "table", "describe", table))[0]

    def await_index(self, table: str, index: str, expected: list[Item]) -> None:
        def entries() -> list[Item]:
            return sorted(self.read("scan", table, "--index", index), key=lambda item: item["id"])

        await_true(120, lambda: entries() == expected, lambda: f"{len(entries())} entries, {len(expected)} expected")

    def test_indexes_of_a_new_table_order_and_project_its_items(self) -> None:
        self.ringctl("table", "create", "sales", "--key", "customer:S", "--sort", "id:N",
                     "--local-index", "by_price,sort=price:N,keys-only",
                     "--global-index", "by_place,key=land:S,key=town:S,sort=price:N,include=note")
        orders = [{"customer": "ada", "id": number, "price": price, "land": "no", "town": town, "note": "n", "x": 1}
                  for number, (price, town) in enumerate([(30, "Oslo"), (10, "Oslo"), (20, "Bergen")])]
        self.write("sales", [*orders, {"customer": "ada", "id": 9}])

        by_price = ("query", "sales", "customer = :c", "--values", '{":c": "ada"}', "--index", "by_price")
        self.assertEqual(self.read(*by_price),
                         [{"customer": "ada", "id": n, "price": orders[n]["price"]} for n in (1, 2, 0)])
        self.assertEqual(self.read(*by_price, "--all-attributes", "--backward"), [orders[n] for n in (0, 2, 1)])

        projected = [{name: value for name, value in order.items() if name != "x"} for order in orders]
        self.await_index("sales", "by_place", projected)
        self.assertEqual(self.read("query", "sales", "land = :l AND town = :t", "--index", "by_place",
                                   "--values", '{":l": "no", ":t": "Oslo"}'), [projected[1], projected[0]])
        self.assertIn("Type mismatch for Index Key price",
                      self.refusal("put", "sales", '{"customer": "ada", "id": 5, "price": "free"}'))
        self.assertIn("by_nothing", self.refusal("scan", "sales", "--index", "by_nothing"))

    def test_a_backfill_with_concurrent_writes_survives_a_killed_node(self) -> None:
        self.ringctl("table", "create", "things", "--key", "id:N")
        items = {n: {"id": n, "colour": f"c{n % 7}", "padding": "p" * 200} for n in range(4000)}
        self.write("things", [*items.values(), {"id": -1, "colour": 5}])
        leaders = self.cluster.leaders_by_node()
        victim = max(self.cluster.node_addresses, key=lambda name: leaders[self.cluster.node_id(name)])

        self.ringctl("table", "update", "things", "--global-index", "by_colour,key=colour:S")
        self.cluster.kill(victim)
        try:
            changed = {n: {"id": n, "colour": "changed"} for n in range(0, 4000, 10)}
            self.write("things", list(changed.values()))
            self.ringctl("delete", "things", '{"id": 1}')
            self.ringctl("table", "update", "things", "--wait")
            self.assertEqual(self.describe("things")["indexes"][0]["state"], "active")
            expected = [item for number, item in (items | changed).items() if number != 1]
            self.await_index("things", "by_colour", expected)
        finally:
            self.cluster.start(victim)
            self.cluster.await_health(120)

        def counts() -> tuple[int, int]:
            table = self.describe("things")
            return int(table["items"]), int(table["indexes"][0]["items"])

        await_true(120, lambda: counts() == (len(expected) + 1, len(expected)), counts)
        self.ringctl("table", "update", "things", "--delete-index", "by_colour")
        self.assertEqual(self.describe("things")["indexes"], [])
        self.assertIn("by_colour", self.refusal("scan", "things", "--index", "by_colour"))

    def test_expiry_deletes_only_expired_items_and_their_index_entries(self) -> None:
        self.ringctl("table", "create", "logins", "--key", "id:N", "--global-index", "by_owner,key=owner:S")
        now = int(time.time())
        kept = [{"id": 1, "owner": "a", "expires": now + 86400}, {"id": 2, "owner": "a", "expires": str(now - 60)},
                {"id": 3, "owner": "a", "expires": now - 6 * 365 * 86400}, {"id": 4, "owner": "a"}]
        self.write("logins", kept + [{"id": n, "owner": "a", "expires": now - 60} for n in range(10, 50)])
        self.ringctl("table", "update", "logins", "--expiry", "expires")
        self.assertEqual(self.describe("logins")["expiry attribute"], "expires")
        self.await_index("logins", "by_owner", kept)
        self.assertEqual(sorted(self.read("scan", "logins"), key=lambda item: item["id"]), kept)
        self.ringctl("table", "update", "logins", "--no-expiry")
        self.assertEqual(self.describe("logins")["expiry attribute"], "")

    def test_the_commands_of_the_manual_run(self) -> None:
        environment = {**os.environ, "RING_COORDINATORS": self.cluster.coordinators,
                       "PATH": f"{BIN}:{os.environ['PATH']}"}
        for page, printed in (("indexes.md", '"Oslo"'), ("expiry.md", '"ada"')):
            script = "".join(re.findall(r"^```sh\n(.*?)^```", Path(ROOT, "docs", page).read_text(), re.M | re.S))
            result = subprocess.run(["bash", "-e", "-c", script], env=environment, capture_output=True, text=True,
                                    timeout=300)
            self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
            self.assertIn(printed, result.stdout)

    def test_a_protected_table_is_deleted_only_after_the_protection_is_lifted(self) -> None:
        self.ringctl("table", "create", "ledger", "--key", "id", "--protect")
        self.assertIn("protected against deletion", self.refusal("table", "delete", "ledger"))
        self.ringctl("table", "update", "ledger", "--no-protect")
        self.ringctl("table", "delete", "ledger")
        self.assertIn("not found", self.refusal("table", "update", "ledger", "--protect"))
