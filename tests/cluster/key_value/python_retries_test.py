"""Protects the Python client's rules for retries, watches, locks and forks, against servers that follow a script."""

import asyncio
import os
import queue
import random
import subprocess
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from python_client import HERE, WAIT_S, until

import grpc
import ringleader
from cluster import free_port
from ringleader.kv import holding
from ringleader.kv.v1 import kv_pb2 as kv
from ringleader.kv.values import Snapshot

Code = grpc.StatusCode
SILENCE = object()
OFFER = kv.LockResponse(place=kv.Place(waiter=5, ticket=9), offer=kv.Holding(lock=kv.LockName(name="job"), holder=7),
                        token=42)


class Scripted(grpc.GenericRpcHandler):
    """Answers each call with the next entry of its method's script, and then repeats the last one.

    An entry is a status, SILENCE, a response, a function that returns one, or a sequence of those for a stream.
    """

    def __init__(self, scripts):
        self.scripts, self.calls = {"OpenBucket": [kv.OpenBucketResponse()], **scripts}, []

    def requests(self, method):
        return [request for name, request, _ in self.calls if name == method]

    def service(self, details):
        method = details.method.rpartition("/")[2]

        def answer(request, context):
            self.calls.append((method, request, context.peer()))
            script, ended = self.scripts.get(method, [kv.Done()]), threading.Event()
            entry = script.pop(0) if len(script) > 1 else script[0]
            context.add_callback(ended.set)
            for step in entry if hasattr(entry, "__next__") or isinstance(entry, list) else [entry]:
                if isinstance(step, Code):
                    context.abort(step, "scripted")
                if step is SILENCE:
                    ended.wait(WAIT_S)
                    return
                yield (step() if callable(step) else step).SerializeToString()

        return grpc.unary_stream_rpc_method_handler(answer, getattr(kv, f"{method}Request").FromString)


class ScriptedTest(unittest.TestCase):
    def connect(self, timeout=WAIT_S, **scripts):
        self.server = Scripted(scripts)
        listener = grpc.server(ThreadPoolExecutor(32), [self.server])
        self.address = f"127.0.0.1:{listener.add_insecure_port('127.0.0.1:0')}"
        listener.start()
        self.addCleanup(listener.stop, 0)
        return self.enterContext(ringleader.connect(self.address, timeout=timeout))


class RetriesTest(ScriptedTest):
    def test_all_attempts_of_a_write_share_one_fresh_id(self):
        failures = [Code.UNAVAILABLE, Code.UNKNOWN, Code.DEADLINE_EXCEEDED, Code.RESOURCE_EXHAUSTED, Code.ABORTED,
                    Code.CANCELLED]
        bucket = self.connect(Put=[*failures, kv.Done()]).bucket("b")
        bucket.put("k", "v")
        bucket.put("k", "v")
        calls = [request.call for request in self.server.requests("Put")]
        self.assertEqual([call.attempt for call in calls], [1, 2, 3, 4, 5, 6, 7, 1])
        self.assertEqual([call.id == calls[0].id for call in calls], [True] * 7 + [False])

    def test_a_write_without_a_definite_answer_has_an_unknown_outcome(self):
        for script, error in (([Code.UNAVAILABLE], ringleader.UnknownOutcomeError),
                              ([Code.INTERNAL], ringleader.UnknownOutcomeError),
                              ([Code.UNKNOWN, Code.PERMISSION_DENIED], ringleader.UnknownOutcomeError),
                              ([Code.UNKNOWN, Code.FAILED_PRECONDITION], ringleader.ConditionFailedError),
                              ([Code.PERMISSION_DENIED], ringleader.AccessDeniedError)):
            with self.subTest(script):
                self.assertRaises(error, self.connect(5, Put=script).bucket("b").put, "k", "v")

    def test_a_read_without_an_answer_is_unavailable(self):
        with self.assertRaisesRegex(ringleader.UnavailableError, "127.0.0.1"):
            ringleader.connect(f"127.0.0.1:{free_port()}", timeout=0.5).bucket("b")

    def test_a_silent_server_is_left_for_a_new_connection(self):
        self.assertEqual(self.connect(Get=[SILENCE, kv.Value(found=True, value=b"v")]).bucket("b").get("k").value, b"v")
        self.assertEqual(len({peer for method, _, peer in self.server.calls if method == "Get"}), 2)

    def test_dead_addresses_and_proxy_variables_are_passed_over(self):
        self.connect()
        dead = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        with mock.patch.dict(os.environ, RING_COORDINATORS=", ".join([*dead, self.address]),
                             grpc_proxy=f"http://{dead[0]}"):
            for _ in range(8):
                self.enterContext(ringleader.connect()).bucket("b")
        self.assertEqual(len(self.server.requests("OpenBucket")), 8)

    def test_delete_prefix_is_sent_once(self):
        bucket = self.connect(DeletePrefix=[Code.UNAVAILABLE]).bucket("b")
        self.assertRaises(ringleader.UnknownOutcomeError, bucket.delete_prefix, "p")
        self.assertEqual(len(self.server.requests("DeletePrefix")), 1)
        self.assertTrue(self.server.requests("OpenBucket")[-1].must_exist)

    def test_oversized_input_is_never_sent(self):
        bucket = self.connect().bucket("b")
        self.assertRaises(ringleader.ValidationError, bucket.put, "k", bytes(400_001))
        self.assertRaises(ringleader.ValidationError, bucket.batch_write, {str(n): bytes(400_000) for n in range(14)})
        self.assertEqual([method for method, _, _ in self.server.calls], ["OpenBucket"])


class WatchTest(ScriptedTest):
    def test_a_key_outlasts_silence_and_errors_and_repeats_no_state(self):
        first, second = (kv.WatchResponse(state=kv.Value(found=True, value=b"v", version=n)) for n in (1, 2))
        fed, statuses = queue.Queue(), []
        script = [[first, kv.WatchResponse(), SILENCE], Code.UNAVAILABLE, iter(fed.get, None)]
        watch = self.connect(Watch=script).bucket("b").watch("k", on_status=statuses.append)
        self.addCleanup(fed.put, None)
        self.assertEqual(watch.next(WAIT_S).version, 1)
        until(lambda: statuses)
        self.assertFalse(watch.is_current())
        fed.put(first)
        until(lambda: len(statuses) == 2)
        self.assertEqual([type(status) for status in statuses], [ringleader.UnavailableError, type(None)])
        self.assertRaises(TimeoutError, watch.next, 0)
        fed.put(second)
        fed.put(Code.PERMISSION_DENIED)
        self.assertEqual(watch.next(WAIT_S).version, 2)
        self.assertRaises(ringleader.AccessDeniedError, watch.next, WAIT_S)
        self.assertTrue(all(request.heartbeats for request in self.server.requests("Watch")))

    def test_a_prefix_shows_no_partial_state_and_only_real_changes(self):
        def message(keys, **fields):
            return kv.WatchPrefixResponse(entries=[kv.Entry(key=key, value=b"1") for key in keys], **fields)

        fed = queue.Queue()
        script = [iter(fed.get, None), [message("bc", reset=True, more=True), message("d"), SILENCE]]
        watch = self.connect(WatchPrefix=script).bucket("b").watch_prefix("")
        fed.put(message("abc", reset=True))
        first = watch.next(WAIT_S)
        fed.put(message("x", deleted=["b"], more=True))
        fed.put(None)
        second = watch.next(WAIT_S)
        self.assertEqual((list(second.values), second.changed), (["b", "c", "d"], {"a", "d"}))
        self.assertEqual((list(first.values), first.changed), (["a", "b", "c"], {"a", "b", "c"}))

    def test_a_watch_ends_when_nothing_refers_to_it(self):
        for _ in self.connect(Watch=[[kv.WatchResponse(state=kv.Value()), SILENCE]]).bucket("b").watch("k"):
            break
        until(lambda: not [thread for thread in threading.enumerate() if thread.name.startswith("ringleader")])

    def test_snapshots_equal_dictionaries_and_never_change(self):
        chance, history = random.Random(1), [(Snapshot({}), {})]
        for _ in range(1000):
            changes = {str(chance.randrange(300)): chance.choice([None, b"", b"a"]) for _ in range(chance.randrange(4))}
            snapshot, model = history[-1]
            model = {key: value for key, value in {**model, **changes}.items() if value is not None}
            history.append((snapshot.after(changes), model))
        for snapshot, model in history:
            self.assertEqual((list(snapshot.items()), len(snapshot)), (sorted(model.items()), len(model)))


class LockTest(ScriptedTest):
    def test_a_waiter_keeps_its_place_through_an_error_and_a_lost_offer(self):
        queued = kv.LockResponse(place=kv.Place(waiter=5, ticket=8))
        client = self.connect(Lock=[[queued, Code.UNAVAILABLE], OFFER],
                              Renew=[Code.FAILED_PRECONDITION, Code.UNAVAILABLE, kv.Done()])
        with client.lock("job", wait=600, term=3600) as lock:
            self.assertEqual(lock.token, 42)
        self.assertEqual([method for method, _, _ in self.server.calls],
                         ["Lock", "Lock", "Renew", "Lock", "Renew", "Renew", "Unlock"])
        waits = self.server.requests("Lock")
        self.assertEqual([request.place.ticket for request in waits], [0, 8, 9])
        self.assertLess(waits[1].wait_ms, waits[0].wait_ms)

    def test_the_term_counts_from_the_sending_and_a_lost_lock_stays_lost(self):
        clock = [holding.now()]

        def slow_answer():
            clock[0] += 1000
            return kv.Done()

        self.enterContext(mock.patch.object(holding, "now", lambda: clock[0]))
        lock = self.connect(Lock=[OFFER], Renew=[slow_answer]).lock("job", term=3600)
        clock[0] += 2599
        self.assertTrue(lock.is_held())
        clock[0] += 2
        self.assertFalse(lock.is_held())
        self.assertRaises(ringleader.LostError, lock.release)

    def test_a_renewal_that_is_answered_after_the_term_does_not_revive_the_lock(self):
        ahead, real_now, losses = [0], holding.now, []

        def late_answer():
            ahead[0] = 2.1
            return kv.Done()

        self.enterContext(mock.patch.object(holding, "now", lambda: real_now() + ahead[0]))
        client = self.connect(Lock=[OFFER], Renew=[kv.Done(), late_answer, kv.Done()])
        lock = client.lock("job", term=3, on_lost=losses.append)
        until(lambda: losses)
        self.assertFalse(lock.is_held())
        self.assertLessEqual(len(self.server.requests("Renew")), 2)

    def test_a_release_reports_a_loss_that_no_renewal_has_noticed(self):
        lock = self.connect(Lock=[OFFER], Unlock=[Code.FAILED_PRECONDITION]).lock("job", term=3600)
        self.assertRaises(ringleader.LostError, lock.release)

    def test_a_cancelled_wait_unlocks_its_offer(self):
        self.connect(Lock=[OFFER], Renew=[Code.UNAVAILABLE])

        async def cancel():
            async with ringleader.aio.connect(self.address) as client:
                wait = asyncio.ensure_future(client.lock("job"))
                await asyncio.to_thread(until, lambda: self.server.requests("Renew"))
                wait.cancel()
                await asyncio.to_thread(until, lambda: self.server.requests("Unlock"))

        asyncio.run(cancel())
        self.assertEqual(self.server.requests("Unlock")[0].holding, OFFER.offer)

    def test_a_kept_key_is_deleted_after_the_renewal_in_flight(self):
        def slow_answer():
            time.sleep(1)
            self.server.calls.append(("answered", None, None))
            return kv.Done()

        with self.connect(Keep=[kv.Done(), slow_answer]).bucket("b").keep("k", "v", term=15):
            until(lambda: len(self.server.requests("Keep")) >= 2)
        self.assertEqual([method for method, _, _ in self.server.calls][-2:], ["answered", "Delete"])
        first, renewal = self.server.requests("Keep")[:2]
        self.assertEqual((first.is_renewal, renewal.is_renewal), (False, True))
        self.assertEqual({renewal.owner, self.server.requests("Delete")[0].if_owner}, {first.owner})
        self.assertNotEqual(first.call.id, renewal.call.id)


class ForkTest(ScriptedTest):
    def test_children_of_a_busy_parent_make_calls_and_leave_its_claims_alone(self):
        self.connect(Lock=[OFFER], Get=[kv.Value()], Watch=[[kv.WatchResponse(state=kv.Value()), SILENCE]])
        ended = subprocess.run([sys.executable, HERE / "python_forks.py", self.address], capture_output=True, text=True,
                               timeout=3 * WAIT_S)
        self.assertEqual((ended.returncode, ended.stdout), (0, "the parent holds both\n"), ended.stderr)
        for method in ("Unlock", "Delete"):
            self.assertEqual(len({request.call.id for request in self.server.requests(method)}), 1)
