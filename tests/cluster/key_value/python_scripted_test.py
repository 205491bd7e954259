"""Protects the parts of the Python client that the conformance suite cannot reach, against scripted servers."""

import gc
import json
import random
import unittest
from unittest import mock

from python_client import WAIT_S, until

import ringleader
from ringleader.kv import holding, tasks, watching
from ringleader.kv.codecs import Coding
from ringleader.kv.v1 import kv_pb2 as kv
from ringleader.kv.values import Snapshot
from scripted_server import OFFER, SILENCE, Code, Scripted


class ScriptedTest(unittest.TestCase):
    def connect(self, **scripts):
        self.server = self.enterContext(Scripted(**scripts))
        return self.enterContext(ringleader.connect(self.server.address, timeout=WAIT_S))


class CallTest(ScriptedTest):
    def test_update_does_not_take_a_stored_null_for_a_missing_key(self):
        bucket = self.connect(Get=[kv.Value(found=True, value=b"null", version=1)]).bucket("b", codec=json)
        self.assertRaisesRegex(ringleader.CodecError, "null", bucket.update, "k", lambda old: old)
        self.assertEqual(self.server.requests("Update"), [])

    def test_the_blocking_client_refuses_a_coroutine_as_a_callback(self):
        async def on_lost(error):
            pass

        self.assertRaisesRegex(TypeError, "ringleader.aio", self.connect().lock, "job", on_lost=on_lost)


class WatchTest(ScriptedTest):
    def test_a_slow_loop_gets_exactly_the_changed_keys(self):
        self.enterContext(mock.patch.object(watching, "_CHANGES_MAX", 5))
        follower = watching.PrefixFollower(self.connect()._connection, "b", Coding("b", None), "", None)
        chance, model, delivered = random.Random(1), {"first": b""}, {}
        follower.apply(kv.WatchPrefixResponse(reset=True, entries=[kv.Entry(key="first")]))
        for _ in range(3000):
            key, value = str(chance.randrange(20)), chance.choice([None, b"", b"a"])
            model = {name: data for name, data in {**model, key: value}.items() if data is not None}
            change = {"deleted": [key]} if value is None else {"entries": [kv.Entry(key=key, value=value)]}
            follower.apply(kv.WatchPrefixResponse(**change))
            if chance.random() < 0.2:
                changed = {key for key in {*model, *delivered} if model.get(key) != delivered.get(key)}
                self.assertEqual(follower.take(), [(model, changed)] if changed else [])
                delivered = model

    def test_a_watch_ends_when_nothing_refers_to_it(self):
        for _ in self.connect(Watch=[[kv.WatchResponse(state=kv.Value()), SILENCE]]).bucket("b").watch("k"):
            break
        gc.collect()
        until(lambda: not tasks._running)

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
    def test_a_failed_release_at_the_end_of_a_block_is_logged(self):
        client = self.connect(Lock=[OFFER], Unlock=[Code.PERMISSION_DENIED], Delete=[Code.INTERNAL])
        for held in (client.lock("job"), client.bucket("b").keep("k", "v")):
            with self.assertLogs("ringleader", "WARNING") as logs:
                with held:
                    pass
                until(lambda: logs.output)
            self.assertIn("ends with its term", logs.output[0])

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
