"""Protects two rules: usual set-ups of an application get hits, and none is served worse than by the plain SDK."""

import os
import unittest
from typing import Any

from applications import WAIT_S, Application, create_table, manual_agent, paused, put, reads_of, value_of
from cluster import await_true
from endpoint import definitions, key_schema
from one_process import OneProcess

from .proxy import Proxy
from .scenario import OpenScenario


def fast_hits(application: Application) -> int:
    return int(application.statistics["hits"] - application.statistics["slow_hits"])


def create_rows(plain: Any, table: str, count: int, page: int) -> dict[str, Any]:
    """Returns the query for the rows of a new table."""
    plain.create_table(TableName=table, KeySchema=key_schema("p", "s"), BillingMode="PAY_PER_REQUEST",
                       AttributeDefinitions=definitions("p", "s"))
    plain.get_waiter("table_exists").wait(TableName=table, WaiterConfig={"Delay": 0.1, "MaxAttempts": 10 * WAIT_S})
    puts = [{"PutRequest": {"Item": {"p": {"S": "a"}, "s": {"S": str(number)}}}} for number in range(count)]
    while puts:
        left = plain.batch_write_item(RequestItems={table: puts[:25]})["UnprocessedItems"]
        puts = left.get(table, []) + puts[25:]
    return {"TableName": table, "KeyConditionExpression": "p = :p", "ExpressionAttributeValues": {":p": {"S": "a"}},
            "Limit": page}


class SetUps(OpenScenario):
    def second_cluster(self) -> str:
        """Returns the endpoint of another cluster, in which the item has the value 2."""
        other = self.enterContext(OneProcess())
        put(other.client(), create_table(other.client(), self.table), 2)
        return str(other.printed["DynamoDB"])

    def await_hits(self, application: Application, count: int, result: Any, *command: Any) -> None:
        """Repeats the command until one run has that many hits."""
        def has_hits() -> bool:
            before = application.statistics["hits"]
            self.assertEqual(application.ask(*command), result)
            return bool(application.statistics["hits"] - before == count)

        await_true(WAIT_S, has_hits, lambda: application.statistics, every=0.01)

    def test_an_http_client_that_may_choose_the_cluster_has_hits_only_if_it_is_trusted(self) -> None:
        application, second = self.start(), self.second_cluster()
        application.await_hit(self.get)
        for endpoint, value in [(None, 1), (second, 2)] * 11:
            application.ask("reroute", endpoint)
            self.assertEqual(application.read(self.get), value)
        self.assertEqual(application.statistics["reasons"]["unknown_route"], 22)
        self.assertEqual(application.error_output().count("(unknown_route)"), 1)
        trusting = self.start(trustRoute=True)
        trusting.ask("reroute", None)
        self.assertEqual(trusting.await_hit(self.get), 1)

    def test_a_proxy_may_choose_the_cluster_by_a_header_or_the_access_key(self) -> None:
        proxy = self.enterContext(Proxy(self.server.printed["DynamoDB"]))
        proxy.targets_by_word["second-tenant"] = self.second_cluster()
        application = self.enterContext(Application(self.driver, proxy.url, coordinators=self.server.printed["gRPC"]))
        for command, *more in (("rotate", "secret", ""), ("tenant",)):
            for tenant in ("first-tenant", "second-tenant") * 2 + ("first-tenant",):
                application.ask(command, tenant, *more)
                if tenant == "first-tenant":
                    application.await_hit(self.get, only=1)
                else:
                    self.assertEqual([application.read(self.get) for _ in range(3)], [2] * 3)

    def test_reads_meet_their_deadline_and_report_a_stopped_agent(self) -> None:
        def has_failed() -> bool:
            values.append(value_of(application.ask("cancel", reads_of(self.table, os.urandom(4).hex())[0], 500)))
            return bool(application.statistics["failures"] > failures)

        application = self.start()
        # On a slow machine, the endpoint itself may miss the deadline.
        for _ in range(10):
            application.await_hit(self.get)
            agent, failures, values = application.agent_pid(), application.statistics["failures"], list[Any]()
            with paused(agent):
                await_true(WAIT_S, has_failed, lambda: application.statistics, every=0.1)
            if set(values) == {0}:
                break
        self.assertEqual(set(values), {0})
        self.assertIn("agent_slow", application.statistics["reasons"])
        self.assertRegex(application.error_output(), "cache is bypassed: the agent d\\w+ not answer")

    def test_paginators_and_timeouts_have_fast_hits_and_hooks_have_slow_ones(self) -> None:
        application = self.start()
        self.await_hits(application, 3, 5, "pages", create_rows(self.plain, f"{self.table}-rows", 5, page=2))
        self.await_hits(application, 1, application.ask("call", *self.get), "cancel", self.get, 1000 * WAIT_S)
        self.assertEqual(fast_hits(application), 0 if self.driver == "go-option" else application.statistics["hits"])
        application.ask("observe")
        before = fast_hits(application)
        application.await_hit(self.get)
        self.assertEqual(fast_hits(application), before)
        self.assertIn(f"ringleader_sdk_cache_slow_hits_total {application.statistics['slow_hits']}\n",
                      application.ask("metrics"))

    def test_a_client_for_each_request_has_hits(self) -> None:
        def is_hit() -> bool:
            result, hits = application.ask("once", self.get)
            self.assertEqual(value_of(result), value)
            return bool(hits)

        application = self.start()
        # In Go, the application itself keeps the cache. Elsewhere, no client is open between two requests.
        if not self.driver.startswith("go"):
            application.ask("close")
        for value in (2, 3):
            put(self.plain, self.table, value)
            await_true(WAIT_S, is_hit, application.error_output, every=0.05)

    @unittest.skipUnless(os.geteuid() == 0, "a time namespace needs root")
    def test_a_sidecar_gives_hits_unless_its_clocks_are_shifted(self) -> None:
        with manual_agent(self.server.printed["gRPC"], under=["unshare", "--time"]) as name:
            self.assertEqual(self.start(agent=name).await_hit(self.get), 1)
        with manual_agent(self.server.printed["gRPC"], under=["unshare", "--time", "--boottime=60"]) as name:
            self.start(agent=name).await_failure(self.get, 1, "time namespace has other offsets")
