"""The conformance suite of the packages: the stream of calls, bursts and proxies (client/streams.md)."""

from typing import Any

from python_client import until

from cluster import Cluster, in_depth
from grpc_balancer import default_proxy
from package_drivers import Failure, Remote
from package_rules import FOUND, LARGE, Scenario, ScriptedScenario
from package_servers import ServedScenario, shared_server, value_of
from ringleader.kv.v1 import kv_pb2 as kv
from scripted_server import SILENCE, RefusingRelay, Relay, Scripted

WATCHED = [[kv.WatchResponse(state=FOUND), SILENCE]]


class Streams(ScriptedScenario):
    def test_calls_share_one_stream_and_watches_another(self) -> None:
        bucket = self.connect(Get=[FOUND], Watch=WATCHED).bucket(name="b")
        for key in "ab":
            bucket.put(key=key, value="v")
            self.assertEqual([value_of(bucket.get(key=key)), value_of(bucket.watch(key=key).next())], ["v", "v"])
        self.assertEqual([{call.method for message in stream for call in message.calls}
                          for stream in self.server.exchanges[:2]], [{"Put", "Get"}, {"Watch"}])

    def test_a_slow_call_delays_no_other(self) -> None:
        answer, may_answer = self.held_back()
        bucket = self.connect(Put=lambda request: answer if request.key == "slow" else kv.Done()).bucket(name="b")
        slow = bucket.begin("put", key="slow", value="v")
        until(lambda: self.server.requests("Put"))
        for other in [bucket.begin("put", key=str(number), value="v") for number in range(20)]:
            other.wait()
        self.assertFalse(slow.answer.done())
        may_answer.set()
        slow.wait()

    def test_the_server_learns_of_a_closed_watch(self) -> None:
        bucket = self.connect(Watch=WATCHED).bucket(name="b")
        for watch in (bucket.watch(key="kept"), bucket.watch(key="closed")):
            watch.next()
        watch.close()
        until(lambda: any(1 in message.cancel for message in self.server.exchanges[0]))

    def test_a_server_without_the_stream_gets_each_call_alone_in_its_first_attempt(self) -> None:
        bucket = self.connect(has_exchange=False, Get=[FOUND], Watch=WATCHED).bucket(name="b")
        for put in [bucket.begin("put", key=str(number), value="v") for number in range(10)]:
            put.wait()
        watch = bucket.watch(key="k")
        self.assertEqual([value_of(watch.next()), watch.reports()], ["v", []])
        refused = len(self.server.exchanges)
        self.assertEqual([value_of(bucket.get(key="k")), len(self.server.exchanges)], ["v", refused])
        self.assertEqual([request.call.attempt for request in self.server.requests("Put")], [1] * 10)

    def test_a_refused_stream_has_no_unknown_outcome(self) -> None:
        for goes_away in (True, False):
            with self.subTest(goes_away=goes_away):
                server = self.enterContext(Scripted(DeletePrefix=[kv.DeletePrefixResponse(deleted=3)]))
                relay = self.enterContext(RefusingRelay(server.address, b"refused/", goes_away))
                self.assertEqual(self.client_of(relay.address).bucket(name="b").delete_prefix(prefix="refused/"), 3)
                self.assertEqual((relay.has_refused, len(server.requests("DeletePrefix"))), (True, 1))


class Bursts(Scenario):
    def check_burst(self, address: str, count: int, size: int, bytes_per_s: float = 1e12, **options: Any) -> None:
        """The margin allows for the few calls in flight when a busy machine pauses the server."""
        relay, name = self.enterContext(Relay(address, bytes_per_s)), f"{self.language}.{self._testMethodName}"
        self.client_of(address).bucket(name=name)
        bucket = self.client_of(relay.address, cancels=True, **options).bucket(name=name)
        bucket.put_many(prefix="k", count=count, size=size)
        self.assertLess(relay.uploaded_bytes, 1.25 * count * size)
        self.assertEqual(len(self.client_of(address).bucket(name=name).list(prefix="k")), count)

    def small_server(self) -> str:
        return self.enterContext(Cluster(nodes=1, partitions=1, replicas=1,
                                         coordinator_options=["--memory", "256MiB"])).coordinators

    def test_a_server_with_little_memory_gets_each_put_once(self) -> None:
        self.check_burst(self.small_server(), 1000, 70_000)

    def test_a_slow_link_carries_each_put_once(self) -> None:
        self.check_burst(shared_server().printed["gRPC"], 500, 10_000, 1_000_000)

    @in_depth
    def test_a_burst_beyond_the_memory_of_its_server_is_stored(self) -> None:
        self.check_burst(self.small_server(), 4000, 70_000, timeout=10_000)

    @in_depth
    def test_the_timeout_does_not_run_while_a_call_waits_for_its_turn(self) -> None:
        self.check_burst(shared_server().printed["gRPC"], 300, 50_000, 1_000_000, timeout=10_000)


class Proxies(ServedScenario):
    def behind(self, proxy: str) -> tuple[Remote, Relay]:
        """Returns the bucket through the proxy, and the link to that."""
        relay = self.enterContext(Relay(self.enterContext(default_proxy(proxy, self.address))))
        return self.client_of(relay.address, cancels=True).bucket(name=self.name), relay

    def check_calls_and_watches(self, proxy: str) -> None:
        bucket, relay = self.behind(proxy)
        bucket.put_many(prefix="large/", count=300, size=10_000)
        self.assertLess(relay.uploaded_bytes, 1.25 * 300 * 10_000)
        watches = [each.wait() for each in [bucket.begin("watch", key=f"k{number}") for number in range(2000)]]
        self.assertEqual({each.wait() for each in [watch.begin("next") for watch in watches]}, {None})
        bucket.put_many(prefix="k", count=len(watches), size=1)
        self.assertEqual({value_of(each.wait()) for each in [watch.begin("next") for watch in watches]}, {"x"})

    def test_nginx_carries_megabytes_of_calls_and_thousands_of_watches(self) -> None:
        self.check_calls_and_watches("nginx")

    def test_haproxy_carries_megabytes_of_calls_and_thousands_of_watches(self) -> None:
        self.check_calls_and_watches("haproxy")

    def test_a_request_beyond_the_limit_of_nginx_fails_in_one_attempt_and_alone(self) -> None:
        bucket, relay = self.behind("nginx")
        bucket.put(key="before", value="v")
        commit = bucket.begin("commit", steps=[["put", str(number), LARGE] for number in range(9)])
        beside = bucket.begin("put_many", prefix="beside", count=20, size=1)
        with self.assertRaisesRegex(Failure, "^Validation: (?=.*proxy)(?=.*(limit|client_max_body_size))"):
            commit.wait()
        beside.wait()
        self.assertLess(relay.uploaded_bytes, 10 * len(LARGE))
        self.assertIsNone(bucket.get(key="0"))
