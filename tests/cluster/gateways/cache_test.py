"""Protects cached queries over the DynamoDB API, and cache sessions through the relays of a secured cluster."""

import subprocess
from collections.abc import Callable
from typing import Any

from cluster import await_true
from gateway_process import Gateway
from secured import SecuredTest, allow, error_of

QUERY = {"TableName": "posts", "KeyConditionExpression": "id = :v", "ExpressionAttributeValues": {":v": {"S": "ada"}},
         "ReturnConsumedCapacity": "INDEXES"}
OWN_POSTS = {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": ["ada"]}}


class CacheTest(SecuredTest):
    gateway: Gateway

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.gateway = Gateway(cls.cluster, "gateway-0").start()
        cls.endpoints.append(f"https://127.0.0.1:{cls.gateway.dynamodb_port}")
        cls.create_table("posts", "id", "n", GlobalSecondaryIndexes=[
            {"IndexName": "again", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
             "Projection": {"ProjectionType": "ALL"}}])
        cls.create_table("things", "id")

    def hits(self) -> float:
        return float(self.cluster.metric("gateway-0", 'ringleader_gateway_cache_reads_total{result="hit"}'))

    def read_until_cached(self, read: Callable[[], dict[str, Any]]) -> dict[str, Any]:
        """Returns the response, which must be the same from the node and from the cache."""
        before, first = self.hits(), {**read(), "ResponseMetadata": None}

        def is_hit() -> bool:
            self.assertEqual({**read(), "ResponseMetadata": None}, first)
            return self.hits() > before

        await_true(60, is_hit, lambda: "the gateway does not cache the read", every=0.02)
        return first

    def test_sdk_queries_are_cached_current_and_authorized(self) -> None:
        database = self.client("dynamodb", self.root, 1)
        for count, writer in enumerate((self.dynamodb, database, self.dynamodb), 1):
            writer.put_item(TableName="posts", Item={"id": {"S": "ada"}, "n": {"S": str(count)}})
            for read in (lambda: database.query(**QUERY, IndexName="again"),
                         lambda: database.query(**QUERY, ConsistentRead=True),
                         lambda: database.execute_statement(Statement="SELECT * FROM posts WHERE id = 'ada'")):
                self.assertEqual(len(self.read_until_cached(read)["Items"]), count)
            newest = self.read_until_cached(lambda: database.query(**QUERY, Limit=1, ScanIndexForward=False))
            self.assertEqual(newest["LastEvaluatedKey"]["n"], {"S": str(count)})
        stranger = self.client("dynamodb", self.create_user("eve", allow("dynamodb:GetItem")), 1)
        await_true(60, lambda: error_of(stranger.list_tables) == "AccessDeniedException", lambda: "eve is unknown")
        self.assertEqual(error_of(stranger.query, **QUERY), "AccessDeniedException")

    def test_a_relayed_session_has_the_rights_of_its_client(self) -> None:
        for relay, address in (("coordinator", self.cluster.coordinators), ("gateway", self.gateway.grpc)):
            from_here = {"IpAddress": {"aws:SourceIp": "127.0.0.1/32"}}
            keys = self.create_user(relay, allow("*", Condition=OWN_POSTS | from_here))
            ask = self.start_client(keys, f"{address},{self.cluster.coordinators}")
            await_true(60, lambda: ask("query posts ada") == "ok" and ask("entries") == "1", lambda: ask("metrics"))
            self.assertGreater(self.cluster.metric(f"{relay}-0", f"ringleader_{relay}_cache_relayed_sessions "), 0)
            self.assertEqual({ask("query posts bob") for _ in range(4)}, {"permission denied"})
            self.iam.delete_access_key(UserName=relay, AccessKeyId=keys.key_id)
            await_true(60, lambda: ask("query posts ada") == "permission denied" and ask("entries") == "0",
                       lambda: "the page is still cached")

    def test_limited_readers_are_served_without_leases_and_told_why(self) -> None:
        only_id = {"ForAllValues:StringEquals": {"dynamodb:Attributes": ["id"]}}
        for name, right, command in (("oda", allow("dynamodb:Query"), "query posts ada"),
                                     ("pam", allow("*", Condition=only_id), "get things a id")):
            ask = self.start_client(self.create_user(name, right), self.cluster.coordinators)
            self.assertEqual({ask(command) for _ in range(10)}, {"ok"})
            self.assertEqual(ask("entries"), "0")
            metrics = ask("metrics").replace("\t", "\n") + "\n"
            self.assertRegex(metrics, r'uncached_total\{reason="not_allowed"\} [1-9]')
            subprocess.run(["promtool", "check", "metrics"], input=metrics, text=True, check=True)
