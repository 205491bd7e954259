"""The conformance suite of the packages for services: feeds, updates, lifetimes, codecs and transactions."""

import json
import time
from typing import Any

from python_client import until

from package_drivers import Driver, Failure, Remote
from package_prefixes import PartitionedScenario
from package_rules import LARGE, ScriptedScenario
from package_servers import HOUR, await_hit, value_of
from ringleader.kv.v1 import kv_pb2 as kv
from scripted_server import OFFER, SILENCE, Code


def changes_until(feed: Remote, last_key: str) -> tuple[list[Any], str]:
    """Returns the changes up to the batch that has this key, and that batch's position."""
    changes: list[Any] = []
    while all(change["key"] != last_key for change in changes):
        batch = feed.next()
        changes += batch["changes"]
    return changes, batch["position"]


def change_of(key: str, value: Any, old_value: Any = None, expired: bool = False) -> dict[str, Any]:
    return {"key": key, "value": value, "old_value": old_value, "expired": expired}


class Feeds(PartitionedScenario):
    def setUp(self) -> None:
        super().setUp()
        self.bucket = self.client.bucket(name=self.name, history=True)

    def test_a_feed_that_starts_beside_a_writer_has_no_gap_and_no_repetition(self) -> None:
        keys = [f"p/{number:02}" for number in range(60)]
        self.bucket.batch_write(puts={**dict.fromkeys(keys, "0"), "outside": "0"})
        stop = self.keep_writing(lambda number: self.bucket.increment(key=keys[number * 7 % len(keys)]))
        feed, view = self.bucket.changes(prefix="p/", limit=3), dict[str, str]()

        def apply(batch: Any) -> None:
            self.assertLessEqual(len(batch["changes"]), 3)
            for change in batch["changes"]:
                self.assertEqual(change["old_value"], view.get(change["key"]), change)
                view[change["key"]] = change["value"]

        # Each new feed continues within the present entries, or after them.
        while len(view) < len(keys):
            apply(batch := feed.next())
            feed.close()
            feed = self.bucket.changes(prefix="p/", limit=3, after=batch["position"])
        increments = stop()
        while sum(map(int, view.values())) < increments:
            apply(feed.next())
        self.assertEqual(view, self.bucket.entries(prefix="p/"))

    def test_another_client_continues_after_a_position(self) -> None:
        self.bucket.put(key="k", value="1")
        feed = self.bucket.changes()
        changes, position = changes_until(feed, "k")
        self.assertEqual(changes, [change_of("k", "1")])
        feed.close()
        self.bucket.put(key="k", value="")
        self.bucket.delete(key="k")
        self.bucket.put(key="k", value="passing", ttl=100)
        feed = self.client_of(self.cluster.coordinators).bucket(name=self.name).changes(after=position)
        changes = []
        while len(changes) < 4:
            changes += feed.next()["changes"]
        self.assertEqual(changes, [change_of("k", "", "1"), change_of("k", None, ""), change_of("k", "passing"),
                                   change_of("k", None, "passing", expired=True)])

    def test_a_position_of_an_earlier_bucket_of_that_name_is_lost(self) -> None:
        self.bucket.put(key="k", value="v")
        feed = self.bucket.changes()
        position = changes_until(feed, "k")[1]
        feed.close()
        self.cluster.ringctl("table", "delete", self.name)
        until(lambda: self.client.begin("bucket", name=self.name, must_exist=True).answer.exception())
        with self.fails("PositionLost"):
            self.client.bucket(name=self.name, history=True).changes(after=position).next()

    def test_a_feed_needs_history_and_a_real_position(self) -> None:
        with self.assertRaisesRegex(Failure, "^Validation: .*history"):
            self.client.bucket(name=f"{self.name}.plain").changes().next()
        with self.fails("Validation"):
            self.bucket.changes(after="no position").next()


class Updates(PartitionedScenario):
    def test_each_of_many_concurrent_updates_applies_once(self) -> None:
        cached = self.client_of(self.cluster.coordinators, cache=True).bucket(name=self.name)
        letters = "abcdefghijklmnopqrstuvwx"
        calls = [(cached if number % 2 else self.bucket).begin("update", key="k", append=letter)
                 for number, letter in enumerate(letters)]
        results = sorted((call.wait() for call in calls), key=len)
        final = value_of(self.bucket.get(key="k")) or ""
        self.assertEqual(sorted(final), list(letters))
        self.assertEqual(results, [final[:length + 1] for length in range(len(letters))])

    def test_an_update_keeps_the_lifetime_and_may_delete_or_fail(self) -> None:
        self.assertEqual(self.bucket.update(key="k", append="a", ttl=HOUR), "a")
        expires_at = self.bucket.get(key="k")["expires_at"]
        self.assertEqual(self.bucket.update(key="k", append="b"), "ab")
        self.assertEqual(self.bucket.update(key="k", append="c", ttl=5 * HOUR), "abc")
        with self.fails("Function"):
            self.bucket.update(key="k", fail=True)
        found = self.bucket.get(key="k")
        self.assertEqual((found["value"], found["expires_at"]), ("abc", expires_at))
        for _ in range(2):
            self.assertIsNone(self.bucket.update(key="k", remove=True))
            self.assertIsNone(self.bucket.get(key="k"))


class Values(PartitionedScenario):
    def test_every_read_and_an_increment_tell_the_end_of_a_lifetime(self) -> None:
        began_ms = time.time() * 1000
        counter = self.bucket.increment_counter(key="k", by=2, ttl=HOUR)
        # The cluster's clock follows this machine's only within a tolerance.
        self.assertTrue(began_ms - 60_000 < counter["expires_at"] - HOUR < time.time() * 1000 + 60_000, counter)
        self.assertEqual(self.bucket.increment_counter(key="k", by=1, ttl=5 * HOUR), {**counter, "value": 3})
        self.assertEqual(self.bucket.increment_counter(key="lasting", by=1), {"value": 1, "expires_at": None})
        found, lasting = self.bucket.batch_get(keys=["k", "lasting"])
        self.assertEqual((found["expires_at"], "expires_at" in lasting), (counter["expires_at"], False))
        self.assertEqual([self.bucket.get(key="k"), self.bucket.watch(key="k").next()], [found, found])
        client = self.client_of(self.cluster.coordinators, cache=True)
        cached = client.bucket(name=self.name)
        await_hit(client, lambda: cached.get(key="k"), found)

    def test_a_codec_applies_to_every_call_with_a_value(self) -> None:
        bucket, values = self.client.bucket(name=self.name, history=True, codec="json"), dict[str, Any]()
        values.update(a={"name": "é", "sizes": [1, 2]}, b=[True], c="text", d=4)
        bucket.put(key="a", value=values["a"])
        bucket.batch_write(puts={"b": values["b"]})
        bucket.commit(steps=[["put", "c", values["c"]]])
        self.client.commit_across(steps=[["put", bucket.number, "d", values["d"]]])
        self.assertEqual({key: json.loads(text) for key, text in self.bucket.entries(prefix="").items()}, values)
        self.assertEqual([value_of(bucket.get(key="a")), value_of(bucket.watch(key="a").next())], [values["a"]] * 2)
        self.assertEqual([*map(value_of, bucket.batch_get(keys=[*values, "missing"]))], [*values.values(), None])
        self.assertEqual([bucket.entries(prefix=""), bucket.watch_prefix(prefix="").next()["values"]], [values] * 2)
        self.assertEqual({entry["key"]: entry["value"] for entry in bucket.page()["entries"]}, values)
        feed = bucket.changes(prefix="a")
        self.assertEqual(changes_until(feed, "a")[0], [change_of("a", values["a"])])
        kept = bucket.keep(key="a", value={"kept": True}, term=HOUR)
        self.assertEqual(changes_until(feed, "a")[0], [change_of("a", {"kept": True}, values["a"])])
        kept.release()

    def test_a_caller_may_change_a_cached_result(self) -> None:
        client = self.client_of(self.cluster.coordinators, cache=True)
        bucket, raw = client.bucket(name=self.name, codec="json"), client.bucket(name=self.name)
        self.bucket.put(key="k", value='{"n": 1}')
        await_hit(client, lambda: value_of(bucket.get_and_spoil(key="k")), {"n": 1})
        await_hit(client, lambda: value_of(raw.get(key="k")), '{"n": 1}')

    def test_a_value_that_the_codec_cannot_read_is_an_error_with_its_key(self) -> None:
        bucket = self.client.bucket(name=self.name, history=True, codec="json")
        self.bucket.put(key="damaged/7", value="{")
        for number, read in enumerate((
                lambda: bucket.get(key="damaged/7"), lambda: bucket.batch_get(keys=["damaged/7"]),
                lambda: bucket.entries(prefix=""), bucket.page, lambda: bucket.watch(key="damaged/7").next(),
                lambda: bucket.watch_prefix(prefix="").next(), lambda: changes_until(bucket.changes(), "damaged/7"))):
            with self.subTest(number), self.assertRaisesRegex(Failure, "damaged/7"):
                read()

    def test_clients_with_different_names_have_their_own_agents_and_metrics(self) -> None:
        agents = []
        for service in (f"{self.language}-shop", f"{self.language}-mail"):
            client = self.client_of(self.cluster.coordinators, cache=True, name=service)
            bucket, other = client.bucket(name=self.name), client.bucket(name=f"{self.name}.other")
            await_hit(client, lambda: other.get(key="k"), None)
            before = client.statistics()["hits"]
            await_hit(client, lambda: bucket.get(key="k"), None)
            series = f'ringleader_client_bucket_reads_total{{service="{service}",bucket="{self.name}",result='
            self.assertIn(f'{series}"hit"}} {client.statistics()["hits"] - before}\n', client.prometheus())
            self.assertRegex(client.prometheus().partition(f'{series}"miss"}} ')[2], "^[1-9]")
            until(lambda: bucket.get(key="k") or service in self.cluster.ringctl("cache", "clients").stdout)
            agents.append(client.statistics()["agent_pid"])
        self.assertNotEqual(*agents)


class Transactions(PartitionedScenario):
    def failure_of(self, call: Remote) -> tuple[str, str | None, str | None]:
        with self.assertRaises(Failure) as caught:
            call.wait()
        return caught.exception.kind, caught.exception.bucket, caught.exception.key

    def test_a_transaction_spans_buckets_and_increments(self) -> None:
        orders, stats = self.bucket, self.client.bucket(name=f"{self.name}.stats", ordered=True)
        steps = [["if_absent", orders.number, "k"], ["put", orders.number, "k", "order"],
                 ["increment", stats.number, "k", 2], ["increment", stats.number, "k", 3]]
        self.client.commit_across(steps=steps)
        self.assertEqual(self.failure_of(self.client.begin("commit_across", steps=steps)),
                         ("ConditionFailed", self.name, "k"))
        self.assertEqual([each.entries(prefix="") for each in (orders, stats)], [{"k": "order"}, {"k": "5"}])
        stats.commit(steps=[["increment", "k", -1], ["increment", "zero", 0], ["put", "other", "v"]])
        self.client.commit_across(steps=[["if_version", stats.number, "k", stats.get(key="k")["version"]],
                                         ["if_present", stats.number, "other"], ["delete", orders.number, "k"]])
        self.assertEqual([each.entries(prefix="") for each in (orders, stats)],
                         [{}, {"k": "4", "other": "v", "zero": "0"}])

    def test_a_failed_condition_has_its_bucket_and_key(self) -> None:
        self.bucket.put(key="k", value="v")
        stale = str(int(self.bucket.get(key="k")["version"]) + 1)
        calls: list[tuple[str, str, Any]] = [
            ("k", "put", {"key": "k", "value": "v", "if_absent": True}),
            ("k", "delete", {"key": "k", "if_version": stale}), ("gone", "touch", {"key": "gone", "ttl": HOUR}),
            ("gone", "commit", {"steps": [["if_present", "k"], ["if_present", "gone"], ["put", "new", "v"]]})]
        for key, op, arguments in calls:
            self.assertEqual(self.failure_of(self.bucket.begin(op, **arguments)), ("ConditionFailed", self.name, key))

    def test_a_lost_fence_is_an_error_of_its_own_and_outranks_a_conflict(self) -> None:
        lock = self.client.lock(name=f"fence-of-{self.language}")
        steps = [["if_held", lock.number], ["if_absent", "k"], ["put", "k", "v"]]
        self.bucket.commit(steps=steps)
        with self.fails("ConditionFailed"):
            self.bucket.commit(steps=steps)
        lock.release()
        with self.assertRaisesRegex(Failure, f"^FenceLost: .*fence-of-{self.language}"):
            self.bucket.commit(steps=steps)
        with self.fails("FenceLost"):
            self.client.commit_across(steps=[["if_held", lock.number], ["put", self.bucket.number, "late", "v"]])
        self.assertEqual(self.bucket.entries(prefix=""), {"k": "v"})


def changed(keys: str, position: str, value: bytes = b"v") -> kv.ChangesResponse:
    return kv.ChangesResponse(changes=[kv.Change(key=key, value=value) for key in keys], position=position)


def conflict(version: int) -> kv.UpdateResponse:
    current = kv.Value(found=True, value=str(version).encode(), version=version)
    return kv.UpdateResponse(current=current, ticket=f"ticket {version}".encode())


class ScriptedServices(ScriptedScenario):
    def test_a_feed_reconnects_with_its_last_position(self) -> None:
        renewal = kv.ChangesResponse(renews_position=True)
        script = [[changed("", "1"), changed("ab", "2"), kv.ChangesResponse(), Code.UNAVAILABLE], Code.UNAVAILABLE,
                  [changed("", "2"), changed("c", "3"), changed("", "4"), Code.UNAVAILABLE],
                  [changed("", "4"), changed("", "5"), renewal, changed("d", "6"), Code.OUT_OF_RANGE]]
        feed = self.connect(Changes=script).bucket(name="b").changes(prefix="p", after="0", limit=7)
        batches = [feed.next() for _ in range(4)]
        self.assertEqual([("".join(change["key"] for change in batch["changes"]), batch["position"])
                          for batch in batches], [("ab", "2"), ("c", "3"), ("", "5"), ("d", "6")])
        with self.fails("PositionLost"):
            feed.next()
        requests = self.server.requests("Changes")
        self.assertEqual([request.after for request in requests], ["0", "2", "2", "4"])
        self.assertEqual({(each.prefix, each.limit, each.heartbeats) for each in requests}, {("p", 7, True)})
        until(lambda: feed.reports() == ["Unavailable", "current"] * 2, feed.reports)

    def test_a_slow_reader_holds_back_its_feed_and_no_other_call(self) -> None:
        count, sent = 250, [0]

        def stream(request: kv.ChangesRequest) -> Any:
            for number in range(int(request.after or 0) + 1, count + 1):
                sent.append(number)
                yield changed("k", str(number), LARGE.encode())
            yield SILENCE

        bucket = self.connect(Changes=stream).bucket(name="b")
        feed = bucket.changes()
        self.assertEqual(feed.next()["position"], "1")
        seen = 0
        while seen != len(sent):
            seen = len(sent)
            bucket.put(key="k", value="v")
            time.sleep(0.3)
        self.assertLess(max(sent), count, "the package has taken 97 MB that its program has not asked for")
        self.assertEqual([int(feed.next()["position"]) for _ in range(count - 1)], list(range(2, count + 1)))
        feed.close()

    def test_each_step_of_an_update_has_the_ticket_and_its_own_id(self) -> None:
        script = [conflict(2), Code.UNAVAILABLE, conflict(3), kv.UpdateResponse(applied=True)]
        bucket = self.connect(Get=[kv.Value()], Update=script).bucket(name="b")
        self.assertEqual(bucket.update(key="k", append="+", ttl=HOUR), "3+")
        steps = self.server.requests("Update")
        self.assertEqual([(step.if_version, step.value, step.ticket, step.ttl_ms) for step in steps],
                         [(0, b"+", b"", HOUR), *[(2, b"2+", b"ticket 2", HOUR)] * 2, (3, b"3+", b"ticket 3", HOUR)])
        ids = [step.call.id for step in steps]
        self.assertEqual([ids.index(each) for each in ids], [0, 1, 1, 3])

    def test_an_update_gives_up_after_100_runs(self) -> None:
        with self.assertRaises(Failure):
            self.connect(Get=[kv.Value()], Update=[conflict(2)]).bucket(name="b").update(key="k", append="+")
        self.assertEqual(sum(not step.give_up for step in self.server.requests("Update")), 100)

    def test_a_server_of_0_13_ignores_nothing_in_silence(self) -> None:
        client = self.connect()
        with self.assertRaisesRegex(Failure, "history"):
            client.bucket(name="b", history=True)
        first, second = client.bucket(name="b"), client.bucket(name="c")
        first.commit(steps=[["put", "k", "v"]])
        first.commit(steps=[["if_absent", "k"], ["increment", "n", 1]])
        client.commit_across(steps=[["if_absent", first.number, "k"], ["put", second.number, "k", "v"]])
        plain, *newer = self.server.requests("Commit")
        self.assertEqual((plain.bucket, plain.reports_failure), ("b", True))
        self.assertEqual([(each.bucket, each.conditions[0].bucket, each.writes[0].bucket) for each in newer],
                         [("", "b", "b"), ("", "b", "c")])
        with self.fails("ConditionFailed"):
            self.connect(Commit=[Code.FAILED_PRECONDITION]).bucket(name="b").commit(steps=[["if_absent", "k"]])

    def test_a_lock_has_the_name_of_the_option_or_of_the_variable(self) -> None:
        self.connect(Lock=[OFFER])
        with Driver(self.language, RINGLEADER_CLIENT_NAME="variable") as driver:
            driver.connect(self.server.address).lock(name="job").release()
            driver.connect(self.server.address, name="option").lock(name="job").release()
        self.assertEqual([request.client for request in self.server.requests("Lock")], ["variable", "option"])
