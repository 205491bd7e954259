"""The conformance suite of the packages against real servers: each call, the cache, and a secured cluster."""

import functools
import json
import os
import signal
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

from python_client import until

from board_clock import jump_time_of_day
from cluster import SHARED, Cluster
from one_process import OneProcess
from package_drivers import Driver, Failure, Remote
from package_rules import LARGE, Scenario
from scripted_server import Relay, Scripted

HOUR = 3_600_000


@functools.cache
def shared_server(name: str = "first") -> OneProcess:
    return SHARED.enter_context(OneProcess())


@functools.cache
def secured_cluster() -> Cluster:
    return SHARED.enter_context(Cluster(nodes=1, partitions=1, replicas=1, secure=True))


def value_of(entry: Any) -> str | None:
    return entry and entry["value"]


def await_hit(client: Remote, read: Callable[[], Any], expected: Any) -> None:
    """Repeats the read until it is a hit. Each one must return what is expected."""
    def is_hit() -> bool:
        before = client.statistics()["hits"]
        assert (found := read()) == expected, f"{found} instead of {expected}"
        return client.statistics()["hits"] > before

    until(is_hit, client.statistics)


class ServedScenario(Scenario):
    def setUp(self) -> None:
        self.server, self.name = shared_server(), f"{self.language}.{self._testMethodName}"
        self.address = self.server.printed["gRPC"]
        self.client = self.client_of(self.address)
        self.bucket = self.client.bucket(name=self.name, ordered=True)


class Calls(ServedScenario):
    def test_values_conditions_and_counters(self) -> None:
        bucket = self.bucket
        self.assertIsNone(bucket.get(key="ключ"))
        bucket.put(key="ключ", value="é", if_absent=True)
        first = bucket.get(key="ключ")
        bucket.put(key="ключ", value="", if_version=first["version"])
        for stale in (functools.partial(bucket.put, value="x"), bucket.delete):
            with self.fails("ConditionFailed"):
                stale(key="ключ", if_version=first["version"])
        with self.fails("ConditionFailed"):
            bucket.put(key="ключ", value="x", if_absent=True)
        second = bucket.get(key="ключ")
        self.assertEqual((first["value"], second["value"]), ("é", ""))
        bucket.delete(key="ключ", if_version=second["version"])
        self.assertEqual([bucket.increment(key="n", by=by) for by in (5, 0, -5, -7)], [5, 5, 0, -7])
        self.assertEqual(bucket.entries(prefix=""), {"n": "-7"})
        with self.fails("NotFound"):
            self.client.bucket(name="missing", must_exist=True)
        with self.fails("Validation"):
            bucket.get(key="")

    def test_lifetimes_and_transactions(self) -> None:
        bucket = self.bucket
        bucket.batch_write(puts={"a": "1", "b": "2", "touched": "v"})
        bucket.touch(key="touched", ttl=200)
        bucket.put(key="put", value="v", ttl=200)
        bucket.increment(key="counted", ttl=200)
        bucket.batch_write(puts={"batched": "v"}, ttl=200)
        version = bucket.get(key="a")["version"]
        for condition in (["if_absent", "a"], ["if_present", "c"], ["if_version", "a", str(int(version) + 1)]):
            with self.fails("ConditionFailed"):
                bucket.commit(steps=[condition, ["put", "d", "4"]])
        bucket.commit(steps=[["if_version", "a", version], ["if_present", "b"], ["if_absent", "c"], ["delete", "b"],
                             ["put", "c", "3"]])
        until(lambda: bucket.entries(prefix="") == {"a": "1", "c": "3"})

    def test_batches_and_prefixes_beyond_one_message(self) -> None:
        bucket, large = self.bucket, {f"large/{number:02}": LARGE for number in range(12)}
        bucket.batch_write(puts={**large, "other": "v"})
        self.assertTrue([*map(value_of, bucket.batch_get(keys=[*large, "missing"]))] == [*large.values(), None])
        self.assertTrue(bucket.entries(prefix="large/") == large)
        self.assertTrue(bucket.watch_prefix(prefix="large/").next()["values"] == large)
        self.assertEqual(bucket.list(prefix="large/"), list(large))
        bucket.batch_write(deletes=["large/00"])
        self.assertEqual((bucket.delete_prefix(prefix="large/"), bucket.list(prefix="")), (11, ["other"]))

    def test_a_write_whose_response_is_lost_applies_once(self) -> None:
        relay = self.enterContext(Relay(self.address))
        bucket = self.client_of(relay.address).bucket(name=self.name)
        relay.drops_responses = 2
        self.assertEqual((bucket.increment(key="n"), relay.drops_responses, bucket.increment(key="n")), (1, 0, 2))

    def test_a_kept_key_reaches_a_watch_and_is_lost_to_another_write(self) -> None:
        watch = self.bucket.watch(key="k")
        self.assertIsNone(watch.next())
        kept = self.bucket.keep(key="k", value="mine", term=HOUR)
        self.assertEqual(value_of(watch.next()), "mine")
        kept.release()
        self.assertIsNone(watch.next())
        kept = self.bucket.keep(key="k", value="mine", term=3000)
        self.bucket.put(key="k", value="other")
        until(lambda: kept.reports() == ["Lost"])
        with self.fails("Lost"):
            kept.release()
        self.assertEqual(value_of(self.bucket.get(key="k")), "other")

    def test_an_election_is_followed_and_its_holders_take_turns(self) -> None:
        leaders = self.client.watch_lock(name=self.name)
        self.assertIsNone(leaders.next())
        first = self.client.lock(name=self.name, value="ada")
        self.assertEqual(leaders.next(), {"token": first.token(), "value": "ada"})
        with self.fails("ConditionFailed"):
            self.client.lock(name=self.name, wait=0)
        second = self.client.begin("lock", name=self.name)
        self.bucket.commit(steps=[["if_held", first.number], ["put", "k", "first"]])
        first.release()
        self.assertGreater(int(second.wait().token()), int(first.token()))
        with self.fails("FenceLost"):
            self.bucket.commit(steps=[["if_held", first.number], ["put", "k", "late"]])

    def test_the_server_counts_a_broken_lock_and_its_takeover(self) -> None:
        def counts() -> list[float]:
            address = self.server.printed["Admin"].removeprefix("http://").rstrip("/")
            with urllib.request.urlopen(f"http://{address}/metrics") as response:
                lines = response.read().decode().splitlines()
            return [sum(float(line.split()[-1]) for line in lines if line.startswith(f"ringleader_kv_locks_{name}"))
                    for name in ("lost_total", "taken_over_total")]

        self.client.lock(name=self.name).release()
        (lost, taken_over), lock = counts(), self.client.lock(name=self.name, term=3000)
        self.assertEqual(self.server.ringctl("locks", "break", self.name).returncode, 0)
        self.client.lock(name=self.name).release()
        self.assertEqual((lock.reports(), lock.is_held()), (["Lost"], False))
        until(lambda: (now := counts())[0] > lost and now[1] > taken_over, counts)


class Caching(ServedScenario):
    def cached(self, address: str = "") -> tuple[Remote, Remote]:
        client = self.client_of(address or self.address, cache=True)
        return client, client.bucket(name=self.name, ordered=True)

    def test_each_read_is_a_hit_and_ends_at_any_write(self) -> None:
        client, bucket = self.cached()
        reads = (lambda each: each.get(key="p/a"), lambda each: each.batch_get(keys=["p/b", "p/a"]),
                 lambda each: each.entries(prefix="p/"))
        for read in reads:
            await_hit(client, lambda: read(bucket), read(self.bucket))
            # The same value gets a new version.
            for writer in (self.bucket, self.bucket, bucket):
                writer.put(key="p/a", value=str(reads.index(read)) + "own" * (writer is bucket))
                await_hit(client, lambda: read(bucket), read(self.bucket))
        bucket.delete(key="p/a", if_version=bucket.get(key="p/a")["version"])
        self.assertEqual([read(bucket) for read in reads], [None, [None, None], {}])
        self.assertIn(f'ringleader_sdk_cache_reads_total{{result="hit"}} {client.statistics()["hits"]}\n',
                      client.prometheus())

    def test_a_prefix_too_large_for_a_lease_of_its_own_is_a_hit_too(self) -> None:
        client, bucket = self.cached()
        values = {f"p/{number}": "v" * 30_000 for number in range(10)}
        self.bucket.batch_write(puts=values)
        for key in ("p/0", "p/new"):
            await_hit(client, lambda: bucket.entries(prefix="p/") == values, True)
            values[key] = "changed"
            self.bucket.put(key=key, value="changed")
            self.assertTrue(bucket.entries(prefix="p/") == values)

    def test_no_hit_outlives_its_value(self) -> None:
        client, bucket = self.cached()
        reads = (lambda: value_of(bucket.get(key="k")), lambda: value_of(bucket.batch_get(keys=["k"])[0]),
                 lambda: bucket.entries(prefix="k").get("k"))
        self.bucket.put(key="k", value="v", ttl=HOUR)
        for read in reads:
            await_hit(client, read, "v")
        # Without the table's expiry, no node deletes the item, so no invalidation can end the hits.
        self.server.call("UpdateTimeToLive", TableName=self.name,
                         TimeToLiveSpecification={"AttributeName": "expires", "Enabled": False})
        self.server.call("UpdateItem", TableName=self.name, Key={"bucket": {"S": "keys"}, "key": {"S": "k"}},
                         UpdateExpression="SET expires = :end",
                         ExpressionAttributeValues={":end": {"N": f"{time.time() + 1.5:.3f}"}})
        while self.bucket.get(key="k"):
            self.assertLessEqual({read() for read in reads}, {"v", None})
        self.assertEqual([read() for read in reads], [None] * 3)

    def test_what_cannot_be_cached_is_read_from_a_server(self) -> None:
        client, bucket = self.cached()
        await_hit(client, lambda: bucket.get(key="k"), None)
        hashed, large = client.bucket(name=f"{self.name}.hashed"), {f"large/{number}": LARGE for number in range(9)}
        hashed.put(key="k", value="v")
        await_hit(client, lambda: value_of(hashed.get(key="k")), "v")
        bucket.batch_write(puts=large)
        for _ in range(3):
            self.assertTrue((hashed.entries(prefix=""), bucket.entries(prefix="")) == ({"k": "v"}, large))
        with self.fails("Validation"):
            bucket.get(key="")
        self.server.call("DeleteTable", TableName=f"{self.name}.hashed")
        until(lambda: f"{self.name}.hashed" not in self.server.call("ListTables")["TableNames"])
        until(lambda: isinstance(hashed.begin("get", key="k").answer.exception(), Failure))

    def test_a_paused_program_delays_no_writer_and_a_dead_agent_is_replaced(self) -> None:
        client, bucket = self.cached()
        await_hit(client, lambda: bucket.get(key="k"), None)
        self.driver.process.send_signal(signal.SIGSTOP)
        try:
            self.assertEqual(self.server.ringctl("kv", "put", self.name, "k", "paused").returncode, 0)
        finally:
            self.driver.process.send_signal(signal.SIGCONT)
        await_hit(client, lambda: value_of(bucket.get(key="k")), "paused")
        until(lambda: bucket.get(key="other") or client.statistics()["agent_pid"])
        os.kill(client.statistics()["agent_pid"], signal.SIGKILL)
        self.bucket.put(key="k", value="killed")
        await_hit(client, lambda: value_of(bucket.get(key="k")), "killed")

    def test_a_jump_of_the_time_of_day_ends_all_hits(self) -> None:
        client, bucket = self.cached()
        await_hit(client, lambda: bucket.get(key="k"), None)
        before = client.statistics()
        jump_time_of_day(before["agent_pid"], 4)
        self.assertIsNone(bucket.get(key="k"))
        self.assertEqual([client.statistics()[name] for name in ("hits", "misses")], [before["hits"], before["misses"]])
        await_hit(client, lambda: bucket.get(key="k"), None)

    def test_an_address_that_leads_to_another_cluster_gets_its_values(self) -> None:
        other = shared_server("second")
        self.bucket.put(key="k", value="first")
        self.client_of(other.printed["gRPC"]).bucket(name=self.name, ordered=True).put(key="k", value="second")
        relay = self.enterContext(Relay(self.address))
        (writer, written), (reader, read) = self.cached(relay.address), self.cached(relay.address)
        for client, bucket in ((writer, written), (reader, read)):
            await_hit(client, lambda: value_of(bucket.get(key="k")), "first")
        relay.target = other.printed["gRPC"]
        relay.cut()
        written.put(key="another", value="v")
        await_hit(writer, lambda: value_of(written.get(key="k")), "second")
        until(lambda: value_of(read.get(key="k")) == "second")
        await_hit(reader, lambda: value_of(read.get(key="k")), "second")

    def test_without_an_agent_the_program_works_and_says_why(self) -> None:
        with Driver(self.language, RINGLEADER_BIN="/nonexistent") as driver:
            # Other addresses give it another agent than the one that may be running.
            client = driver.connect(self.address, self.address, cache=True)
            bucket = client.bucket(name=self.name)
            bucket.put(key="k", value="v")
            until(lambda: value_of(bucket.get(key="k")) != "v" or client.statistics()["failures"])
            self.assertEqual((value_of(bucket.get(key="k")), client.statistics()["hits"]), ("v", 0))
            self.assertIn("/nonexistent", json.dumps(client.statistics()))


class Secured(Scenario):
    def connect(self, keys: Any) -> Remote:
        cluster = secured_cluster()
        return self.client_of(cluster.coordinators, certificates=f"{cluster.secrets}/client", credentials=keys,
                              cache=True)

    def test_a_reader_has_hits_until_its_policy_is_deleted(self) -> None:
        cluster, name = secured_cluster(), f"reader-{self.language}"
        policy = {"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Resource": "*", "Action": ["dynamodb:GetItem", "ringleader:Lease"]}]}
        root = self.connect(cluster.root_keys())
        owned = root.bucket(name=name, ordered=True)
        owned.put(key="k", value="v")
        await_hit(root, lambda: owned.entries(prefix=""), {"k": "v"})
        cluster.ringctl("iam", "create-user", "--user-name", name)
        cluster.ringctl("iam", "put-user-policy", "--user-name", name, "--policy-name", "reads", "--policy-document",
                        json.dumps(policy))
        key = json.loads(cluster.ringctl("iam", "create-access-key", "--user-name", name).stdout)["AccessKey"]
        reader = self.connect([key["AccessKeyId"], key["SecretAccessKey"]])
        until(lambda: not reader.begin("bucket", name=name).answer.exception())
        bucket = reader.bucket(name=name)
        await_hit(reader, lambda: value_of(bucket.get(key="k")), "v")
        for denied in (lambda: bucket.entries(prefix=""), lambda: bucket.put(key="k", value="x")):
            with self.fails("AccessDenied"):
                denied()
        cluster.ringctl("iam", "delete-user-policy", "--user-name", name, "--policy-name", "reads")
        until(lambda: "AccessDenied" in str(bucket.begin("get", key="k").answer.exception()))

    def test_a_server_with_the_certificate_of_a_node_gets_no_call(self) -> None:
        cluster = secured_cluster()
        gateway, node = (self.enterContext(Scripted(identity=Path(cluster.secrets, role, "identity.pem").read_bytes()))
                         for role in ("gateway", "node"))
        options: Any = {"certificates": f"{cluster.secrets}/client", "credentials": cluster.root_keys()}
        self.client_of(gateway.address, **options).bucket(name="b")
        with self.fails("Unavailable"):
            self.client_of(node.address, timeout=1000, **options).bucket(name="b")
        self.assertEqual((gateway.methods(), node.methods()), (["OpenBucket"], []))

    def test_a_wrong_secret_is_refused(self) -> None:
        with self.fails("AccessDenied"):
            self.connect([secured_cluster().root_keys()[0], "x" * 40]).bucket(name="config")

    def test_the_environment_supplies_the_keys_and_the_end_of_the_program_releases(self) -> None:
        cluster = secured_cluster()
        for wait in ({}, {"wait": 0}):
            with Driver(self.language, (), **cluster.client_environment()) as driver:
                lock = driver.connect(cluster.coordinators).lock(name=self.language, term=HOUR, **wait)
                self.assertTrue(lock.is_held())
                self.assertEqual(driver.end(), 0)
