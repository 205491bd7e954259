"""The conformance suite of the packages: retries, failover, renewal and clean-up (client/README.md)."""

import contextlib
import queue
import signal
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

from python_client import WAIT_S, until

from cluster import free_port
from package_drivers import Driver, Failure, Remote
from ringleader.kv.v1 import kv_pb2 as kv
from scripted_server import OFFER, SILENCE, Code, Relay, Scripted

# The rules are mixins, so that only their combinations with a language run.
if TYPE_CHECKING:
    from unittest import TestCase as Mixin
else:
    Mixin = object

FOUND = kv.Value(found=True, value=b"v", version=1)
LARGE = "x" * 390_000
SLOW_LINK_BYTES_PER_S = 100_000


class Scenario(Mixin):
    language: str
    driver: Driver

    @classmethod
    def setUpClass(cls) -> None:
        cls.driver = cls.enterClassContext(Driver(cls.language))

    def client_of(self, *addresses: str, **options: Any) -> Remote:
        client = self.driver.connect(*addresses, **options)
        self.addCleanup(client.close)
        return client

    @contextlib.contextmanager
    def fails(self, *kinds: str) -> Iterator[None]:
        with self.assertRaises(Failure) as caught:
            yield
        self.assertIn(caught.exception.kind, kinds, caught.exception)


class ScriptedScenario(Scenario):
    def connect(self, timeout: int = WAIT_S * 1000, **scripts: Any) -> Remote:
        self.server = self.enterContext(Scripted(**scripts))
        return self.client_of(self.server.address, timeout=timeout)

    def held_back(self) -> tuple[Any, threading.Event]:
        """Returns a response that waits for the event, and then appears among the calls as "answered"."""
        may_answer = threading.Event()
        self.addCleanup(may_answer.set)

        def answer() -> Any:
            may_answer.wait(WAIT_S)
            self.server.calls.append(("answered", None, ""))
            return kv.Done()

        return answer, may_answer


class Retries(ScriptedScenario):
    def test_all_attempts_of_a_write_share_one_fresh_id(self) -> None:
        failures = [Code.UNAVAILABLE, Code.UNKNOWN, Code.DEADLINE_EXCEEDED, Code.RESOURCE_EXHAUSTED, Code.ABORTED,
                    Code.CANCELLED]
        bucket = self.connect(Put=[*failures, kv.Done()]).bucket(name="b")
        bucket.put(key="k", value="v")
        bucket.put(key="k", value="v")
        calls = [request.call for request in self.server.requests("Put")]
        self.assertEqual([call.attempt for call in calls], [1, 2, 3, 4, 5, 6, 7, 1])
        self.assertEqual([call.id == calls[0].id for call in calls], [True] * 7 + [False])

    def test_a_write_without_a_definite_answer_has_an_unknown_outcome(self) -> None:
        for script, kind in (([Code.INTERNAL], "UnknownOutcome"), ([Code.PERMISSION_DENIED], "AccessDenied"),
                             ([Code.UNKNOWN, Code.PERMISSION_DENIED], "UnknownOutcome"),
                             ([Code.UNKNOWN, Code.FAILED_PRECONDITION], "ConditionFailed")):
            with self.subTest(script), self.fails(kind):
                self.connect(Put=script).bucket(name="b").put(key="k", value="v")
        bucket = self.connect(2000, Put=[Code.UNAVAILABLE]).bucket(name="b")
        with self.assertRaisesRegex(Failure, "^UnknownOutcome"):
            bucket.put(key="k", value="v")

    def test_an_error_has_the_message_of_the_server(self) -> None:
        with self.assertRaisesRegex(Failure, "^NotFound: .*scripted, 100 % é"):
            self.connect(OpenBucket=[Code.NOT_FOUND]).bucket(name="b")

    def test_a_read_without_an_answer_is_unavailable(self) -> None:
        with self.assertRaisesRegex(Failure, r"^Unavailable: .*127\.0\.0\.1"):
            self.client_of(f"127.0.0.1:{free_port()}", timeout=300).bucket(name="b")

    def test_an_unresponsive_server_is_left_for_a_new_connection(self) -> None:
        self.assertEqual(self.connect(Get=[SILENCE, FOUND]).bucket(name="b").get(key="k")["value"], "v")
        self.assertEqual(len({peer for method, _, peer in self.server.calls if method == "Get"}), 2)

    def test_dead_addresses_and_proxy_variables_are_passed_over(self) -> None:
        server, dead = self.enterContext(Scripted()), [f"127.0.0.1:{free_port()}" for _ in range(3)]
        proxies = dict.fromkeys(("grpc_proxy", "http_proxy", "HTTPS_PROXY"), f"http://{dead[0]}")
        with Driver(self.language, (), RING_COORDINATORS=", ".join([*dead, server.address]), **proxies) as driver:
            for _ in range(8):
                driver.begin("connect", timeout=WAIT_S * 1000).wait().bucket(name="b")
        self.assertGreaterEqual(len(server.requests("OpenBucket")), 8)

    def test_a_name_leaves_its_unresponsive_address(self) -> None:
        """The resolver may sort the addresses, so each is the unresponsive one for one port."""
        server, hosts = self.enterContext(Scripted()), Path(self.enterContext(tempfile.TemporaryDirectory()), "hosts")
        hosts.write_text("127.0.0.2 both.test\n127.0.0.3 both.test\n")
        under = ["unshare", "--map-root-user", "--mount", "sh", "-c",
                 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
        driver, calls = self.enterContext(Driver(self.language, under, RESOLV_MULTI="on")), []
        for live, unresponsive in (("127.0.0.2", "127.0.0.3"), ("127.0.0.3", "127.0.0.2")):
            port = free_port()
            self.enterContext(Relay(server.address, at=(live, port)))
            self.enterContext(Relay(at=(unresponsive, port)))
            calls.append(driver.connect(f"both.test:{port}").begin("bucket", name="b"))
        self.assertEqual([call.wait() for call in calls], calls)

    def test_a_slow_link_carries_a_large_value_in_one_attempt(self) -> None:
        large = kv.Value(found=True, value=LARGE.encode())
        self.server = self.enterContext(Scripted(Get=[large], Watch=[[kv.WatchResponse(state=large), SILENCE]]))
        rates = SLOW_LINK_BYTES_PER_S, SLOW_LINK_BYTES_PER_S, 0.7 * SLOW_LINK_BYTES_PER_S
        reader, writer, watcher = (self.client_of(self.enterContext(Relay(self.server.address, rate)).address)
                                   .bucket(name="b") for rate in rates)
        get, put = reader.begin("get", key="k"), writer.begin("put", key="k", value=LARGE)
        self.assertTrue(watcher.watch(key="k").next()["value"] == get.wait()["value"] == LARGE)
        put.wait()
        self.assertEqual([request.call.attempt for request in self.server.requests("Put")], [1])
        self.assertEqual(len(self.server.requests("Get")), 1)

    def test_delete_prefix_is_sent_once(self) -> None:
        with self.fails("UnknownOutcome"):
            self.connect(DeletePrefix=[Code.UNAVAILABLE]).bucket(name="b").delete_prefix(prefix="p")
        self.assertEqual(len(self.server.requests("DeletePrefix")), 1)
        self.assertTrue(self.server.requests("OpenBucket")[-1].must_exist)

    def test_an_oversized_request_and_a_call_after_close_are_never_sent(self) -> None:
        client = self.connect()
        bucket = client.bucket(name="b")
        with self.fails("Validation"):
            bucket.batch_write(puts={str(number): LARGE for number in range(14)})
        client.close()
        with self.assertRaisesRegex(Failure, "the client is closed"):
            bucket.put(key="k", value="v")
        self.assertEqual(self.server.methods(), ["OpenBucket"])


class Watches(ScriptedScenario):
    def feed(self) -> "queue.Queue[Any]":
        fed: queue.Queue[Any] = queue.Queue()
        self.addCleanup(fed.put, None)
        return fed

    def test_a_key_outlasts_silence_and_errors_and_repeats_no_state(self) -> None:
        first, second = (kv.WatchResponse(state=kv.Value(found=True, value=b"v", version=n)) for n in (1, 2))
        fed = self.feed()
        script = [[first, kv.WatchResponse(), SILENCE], Code.UNAVAILABLE, iter(fed.get, None)]
        watch = self.connect(Watch=script).bucket(name="b").watch(key="k")
        self.assertEqual(watch.next()["version"], "1")
        later = watch.begin("next")
        until(watch.reports)
        fed.put(first)
        until(lambda: watch.reports() == ["Unavailable", "current"], watch.reports)
        fed.put(second)
        self.assertEqual(later.wait()["version"], "2")
        fed.put(Code.PERMISSION_DENIED)
        with self.fails("AccessDenied"):
            watch.next()
        self.assertTrue(all(request.heartbeats for request in self.server.requests("Watch")))

    def test_a_prefix_shows_no_partial_state_and_only_real_changes(self) -> None:
        def message(keys: str, **fields: Any) -> Any:
            return kv.WatchPrefixResponse(entries=[kv.Entry(key=key, value=b"1") for key in keys], **fields)

        fed = self.feed()
        script = [iter(fed.get, None), [message("bc", reset=True, more=True), message("d"), SILENCE]]
        watch = self.connect(WatchPrefix=script).bucket(name="b").watch_prefix(prefix="")
        fed.put(message("abc", reset=True))
        self.assertEqual(watch.next(), {"values": dict.fromkeys("abc", "1"), "changed": ["a", "b", "c"]})
        fed.put(message("x", deleted=["b"], more=True))
        fed.put(None)
        self.assertEqual(watch.next(), {"values": dict.fromkeys("bcd", "1"), "changed": ["a", "d"]})


class Claims(ScriptedScenario):
    def test_a_waiter_keeps_its_place_through_an_error_and_a_lost_offer(self) -> None:
        queued = kv.LockResponse(place=kv.Place(waiter=5, ticket=8))
        client = self.connect(Lock=[[queued, Code.UNAVAILABLE], OFFER],
                              Renew=[Code.FAILED_PRECONDITION, Code.UNAVAILABLE, kv.Done()])
        lock = client.lock(name="job", wait=600_000, term=3_600_000)
        self.assertEqual(lock.token(), "42")
        lock.release()
        self.assertEqual(self.server.methods(), ["Lock", "Lock", "Renew", "Lock", "Renew", "Renew", "Unlock"])
        waits = self.server.requests("Lock")
        self.assertEqual([request.place.ticket for request in waits], [0, 8, 9])
        self.assertLess(waits[2].wait_ms, waits[0].wait_ms)

    def test_a_refused_renewal_loses_the_lock_and_unlocks_it(self) -> None:
        renewals = [kv.Done()]
        lock = self.connect(Lock=[OFFER], Renew=renewals).lock(name="job", term=3000)
        renewals[0] = Code.FAILED_PRECONDITION
        until(lambda: lock.reports() == ["Lost"] and self.server.requests("Unlock"), lock.reports)
        self.assertFalse(lock.is_held())
        with self.fails("Lost"):
            lock.release()

    def test_a_lock_is_lost_for_good_after_a_pause_of_its_term(self) -> None:
        lock = self.connect(Lock=[OFFER]).lock(name="job", term=3000)
        self.driver.process.send_signal(signal.SIGSTOP)
        try:
            time.sleep(3.1)
            asked = lock.begin("is_held")
        finally:
            self.driver.process.send_signal(signal.SIGCONT)
        self.assertFalse(asked.wait())
        until(lambda: lock.reports() == ["Lost"], lock.reports)
        self.assertFalse(lock.is_held())

    def test_a_release_reports_a_loss_that_no_renewal_has_noticed(self) -> None:
        lock = self.connect(Lock=[OFFER], Unlock=[Code.FAILED_PRECONDITION]).lock(name="job", term=3_600_000)
        with self.fails("Lost"):
            lock.release()

    def test_a_cancelled_wait_unlocks_its_offer(self) -> None:
        self.server = self.enterContext(Scripted(Lock=[OFFER], Renew=[Code.UNAVAILABLE]))
        wait = self.client_of(self.server.address, cancels=True).begin("lock", name="job")
        until(lambda: self.server.requests("Renew"))
        wait.cancel()
        with self.fails("Cancelled"):
            wait.wait()
        until(lambda: self.server.requests("Unlock"))
        self.assertEqual(self.server.requests("Unlock")[0].holding, OFFER.offer)

    def test_a_keep_that_is_cancelled_or_too_slow_deletes_its_key_afterwards(self) -> None:
        for cancels in (True, False):
            answer, may_answer = self.held_back()
            self.server = self.enterContext(Scripted(Keep=[answer]))
            client = self.driver.connect(self.server.address, cancels=cancels,
                                         timeout=WAIT_S * 1000 if cancels else 1500)
            keep = client.bucket(name="b").begin("keep", key="k", value="v", term=3_600_000)
            until(lambda: self.server.requests("Keep"))
            if cancels:
                keep.cancel()
            with self.fails("Cancelled", "UnknownOutcome"):
                keep.wait()
            may_answer.set()
            until(lambda: self.server.requests("Delete"))
            self.assertLess(self.server.methods().index("answered"), self.server.methods().index("Delete"))
            self.assertEqual(self.server.requests("Delete")[0].if_owner, self.server.requests("Keep")[0].owner)

    def test_a_kept_key_outlasts_errors_and_is_deleted_after_the_renewal_in_flight(self) -> None:
        answer, may_answer = self.held_back()
        bucket = self.connect(Keep=[kv.Done(), Code.UNAVAILABLE, answer]).bucket(name="b")
        kept = bucket.keep(key="k", value="v", term=15_000)
        until(lambda: len(self.server.requests("Keep")) >= 3)
        self.assertTrue(kept.is_held())
        release = kept.begin("release")
        until(lambda: not kept.is_held())
        may_answer.set()
        release.wait()
        self.assertLess(self.server.methods().index("answered"), self.server.methods().index("Delete"))
        first, renewal = self.server.requests("Keep")[:2]
        self.assertEqual((first.is_renewal, renewal.is_renewal), (False, True))
        self.assertEqual({renewal.owner, self.server.requests("Delete")[0].if_owner}, {first.owner})
        self.assertNotEqual(first.call.id, renewal.call.id)

    def test_the_end_of_the_program_releases_and_waits_for_no_dead_server(self) -> None:
        for unlock, timeout in ((kv.Done(), WAIT_S * 1000), (SILENCE, 2000)):
            server = self.enterContext(Scripted(Lock=[OFFER], Unlock=[unlock]))
            driver = self.enterContext(Driver(self.language))
            client = driver.connect(server.address, timeout=timeout)
            client.lock(name="job", term=3_600_000)
            client.bucket(name="b").keep(key="k", value="v", term=3_600_000)
            self.assertEqual(driver.end(), 0)
            self.assertEqual(server.requests("Unlock")[0].holding, OFFER.offer)
            self.assertEqual(server.requests("Delete")[0].if_owner, server.requests("Keep")[0].owner)
