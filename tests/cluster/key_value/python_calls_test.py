"""Protects every call of the Python client, blocking and with asyncio, against `ringleader start`."""

import asyncio
import signal
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

from python_client import WAIT_S, spawn, state_where, until

import ringleader
from one_process import OneProcess
from ringleader import ConditionFailedError, LostError, ValidationError


def setUpModule():
    global server, kv
    server = unittest.enterModuleContext(OneProcess())
    kv = unittest.enterModuleContext(ringleader.connect(server.printed["gRPC"], timeout=WAIT_S))


class CallsTest(unittest.TestCase):
    def setUp(self):
        self.bucket = kv.bucket(self._testMethodName, ordered=True)


class BucketTest(CallsTest):
    def test_opening_finds_the_kind(self):
        self.assertTrue(kv.bucket(self.bucket.name).is_ordered)
        self.assertFalse(kv.bucket("hashed").is_ordered)
        self.assertFalse(kv.bucket("hashed", ordered=True).is_ordered)
        self.assertRaises(ringleader.NotFoundError, kv.bucket, "missing", must_exist=True)

    def test_counters_and_lifetimes(self):
        bucket = self.bucket
        self.assertEqual([bucket.increment("n", by) for by in (5, 0, -7)] + [bucket.increment("n")], [5, 5, -2, -1])
        bucket.put("lasting", "v", ttl=timedelta(hours=1))
        bucket.put("touched", "v")
        bucket.touch("touched", 0.2)
        bucket.put("put", "v", ttl=0.2)
        bucket.increment("counted", ttl=0.2)
        bucket.batch_write({"batched": "v"}, ttl=0.2)
        bucket.transaction().put("committed", "v", ttl=0.2).commit()
        until(lambda: bucket.entries() == {"lasting": b"v", "n": b"-1"}, bucket.entries)
        self.assertRaises(ConditionFailedError, bucket.touch, "put", 60)
        self.assertRaises(ValidationError, bucket.increment, "lasting")

    def test_bad_input_is_refused(self):
        bucket, many = self.bucket, [str(number) for number in range(101)]
        calls = [lambda: bucket.get(""), lambda: bucket.put("k" * 1025, "v"), lambda: bucket.put("k", bytes(400_001)),
                 lambda: bucket.put("k", "v", ttl=0), lambda: bucket.put("k", "v", ttl=float("nan")),
                 lambda: bucket.batch_get(many), lambda: bucket.batch_write(deletes=many),
                 lambda: bucket.delete_prefix(""), lambda: bucket.keep("k", "v", term=1), lambda: bucket.keep("", "v"),
                 lambda: bucket.watch("").next(WAIT_S), lambda: kv.bucket("no spaces"), lambda: kv.lock(""),
                 lambda: kv.lock("l", wait=-1), lambda: ringleader.connect("http://localhost:7000"),
                 lambda: ringleader.connect([]), lambda: ringleader.connect(timeout=301),
                 lambda: ringleader.connect(credentials=ringleader.Credentials("id", "secret")),
                 lambda: ringleader.connect(certificates="missing"),
                 lambda: ringleader.connect(cache=True, cache_bytes=1)]
        for number, call in enumerate(calls):
            with self.subTest(number):
                self.assertRaises(ValidationError, call)
        self.assertRaises(TypeError, bucket.put, "k", 5)
        self.assertRaises(TypeError, bucket.batch_write, deletes="key")
        self.assertEqual(bucket.entries(), {})


class WatchTest(CallsTest):
    def test_a_key_is_followed_until_the_watch_is_closed(self):
        with self.bucket.watch("k") as watch:
            self.assertIsNone(watch.next(WAIT_S))
            self.bucket.put("k", "v")
            self.assertEqual(watch.next(WAIT_S), self.bucket.get("k"))
            self.bucket.touch("k", 0.2)
            state_where(watch, lambda state: state is None)
            threading.Timer(0.2, watch.close).start()
            self.assertEqual(list(watch), [])

    def test_a_large_prefix_under_writes_never_shows_half_of_a_transaction(self):
        for batch in range(50):
            self.bucket.batch_write({f"p/{batch}/{number}": bytes(1000) for number in range(100)})

        def write():
            for number in range(1, 101):
                self.bucket.transaction().put("p/0", str(number)).put("p/z", str(number)).commit()

        with ThreadPoolExecutor() as pool:
            writer, watch, last = pool.submit(write), self.bucket.watch_prefix("p/"), {}
            while last.get("p/z") != b"100":
                values, changed = watch.next(WAIT_S)
                self.assertEqual(values.get("p/0"), values.get("p/z"))
                self.assertEqual(changed, {"p/0", "p/z"} if last else set(values))
                last = values
            writer.result()
        self.assertTrue(dict(last) == self.bucket.entries("p/"))

    def test_a_paused_watcher_delays_no_writer_and_ends_on_the_newest_state(self):
        watcher = spawn(self, """
            import ringleader, sys
            watch = ringleader.connect(sys.argv[1]).bucket(sys.argv[2]).watch("k")
            watch.next()
            print("ready")
            print(next(count for count, state in enumerate(watch) if state.value == b"last"))
            """, server.printed["gRPC"], self.bucket.name)
        watcher.send_signal(signal.SIGSTOP)
        # These values exceed the buffers of the connection, and the watcher continues only after the last write.
        for number in range(100):
            self.bucket.put("k", bytes([number]) * 400_000)
        self.bucket.put("k", "last")
        watcher.send_signal(signal.SIGCONT)
        self.assertLess(int(watcher.communicate(timeout=WAIT_S)[0]), 100)


class KeepTest(CallsTest):
    def test_a_key_outlives_its_term_and_goes_at_the_release(self):
        with self.bucket.keep("k", "v", term=12) as kept:
            self.assertFalse(kept.wait_lost(15))
            self.assertEqual(self.bucket.get("k").value, b"v")
        self.assertIsNone(self.bucket.get("k"))

    def test_a_key_goes_after_the_end_of_its_owner(self):
        program = """
            import ringleader, sys
            ringleader.connect(sys.argv[1]).bucket(sys.argv[2]).keep("k", "v", term=int(sys.argv[3]))
            print("ready")
            sys.stdin.read()
            """
        spawn(self, program, server.printed["gRPC"], self.bucket.name, "3600").communicate(timeout=WAIT_S)
        self.assertIsNone(self.bucket.get("k"))
        owner = spawn(self, program, server.printed["gRPC"], self.bucket.name, "10")
        self.assertIsNotNone(self.bucket.get("k"))
        owner.kill()
        owner.wait()
        until(lambda: self.bucket.get("k") is None)


class LockTest(CallsTest):
    def test_holders_exclude_each_other_and_their_tokens_rise(self):
        tokens = []

        def work(_):
            with kv.lock("turns") as lock:
                tokens.append(lock.token)
                found = self.bucket.get("n")
                self.bucket.put("n", str(int(found.value) + 1 if found else 1))

        with ThreadPoolExecutor(5) as pool:
            list(pool.map(work, range(30)))
        self.assertEqual((self.bucket.get("n").value, tokens), (b"30", sorted(set(tokens))))

    def test_an_election_is_followed_and_a_wait_is_limited(self):
        leaders = kv.watch_lock("leader", table="elections")
        self.assertIsNone(leaders.next(WAIT_S))
        with kv.lock("leader", table="elections", value="ada", term=9, remove_on_release=True) as lock:
            self.assertEqual(leaders.next(WAIT_S), (lock.token, b"ada"))
            self.assertRaises(ConditionFailedError, kv.lock, "leader", table="elections", wait=0)
            self.assertFalse(lock.wait_lost(10))
        self.assertFalse(lock.is_held())
        self.assertIsNone(leaders.next(WAIT_S))
        self.assertNotIn("Item", server.call("GetItem", TableName="elections", Key={"name": {"S": "leader"}},
                                             ConsistentRead=True))

    def test_paused_waiters_do_not_each_get_an_offer(self):
        program = """
            import ringleader, sys, threading
            kv = ringleader.connect(sys.argv[1])
            for _ in range(8):
                threading.Thread(target=lambda: kv.lock("paused", value="paused")).start()
            print("ready")
            """

        def await_waiters(count):
            until(lambda: server.ringctl("locks", "show", "paused").stdout.count("waiter") == count)

        lock, holders, values = kv.lock("paused"), kv.watch_lock("paused"), []
        paused = spawn(self, program, server.printed["gRPC"])
        await_waiters(8)
        paused.send_signal(signal.SIGSTOP)
        with ThreadPoolExecutor() as pool:
            live = pool.submit(kv.lock, "paused", value="live", wait=WAIT_S)
            await_waiters(9)
            lock.release()
            state_where(holders, lambda holder: holder and (values.append(holder.value) or holder.value == b"live"))
            live.result().release()
        self.assertLess(values.count(b"paused"), 4)

    def test_a_lock_whose_table_is_gone_fences_a_commit(self):
        with self.assertRaises(LostError), kv.lock("job", table="deleted") as lock:
            server.call("UpdateTable", TableName="deleted", DeletionProtectionEnabled=False)
            server.call("DeleteTable", TableName="deleted")
            self.assertRaises(ConditionFailedError, self.bucket.transaction().if_held(lock).put("k", "v").commit)
        self.assertIsNone(self.bucket.get("k"))

    def test_a_broken_lock_fences_boto3_and_a_commit_and_is_reported(self):
        db, losses, name = server.client(), [], kv.bucket("fenced").name

        def write(text):
            db.transact_write_items(TransactItems=[
                lock.check(), {"Put": {"TableName": name, "Item": {"key": {"S": "k"}, "value": {"S": text}}}}])

        with self.assertRaises(LostError), kv.lock("report", term=9, on_lost=losses.append) as lock:
            write("held")
            self.bucket.transaction().if_held(lock).put("k", "held").commit()
            self.assertEqual(server.ringctl("locks", "break", "report").returncode, 0)
            self.assertRaises(db.exceptions.TransactionCanceledException, write, "lost")
            self.assertRaises(ConditionFailedError, self.bucket.transaction().if_held(lock).put("k", "lost").commit)
            until(lambda: losses)
            self.assertFalse(lock.is_held())
        self.assertEqual([bucket.get("k").value for bucket in (self.bucket, kv.bucket(name))], [b"held"] * 2)


class AsyncioTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.kv = await self.enterAsyncContext(ringleader.aio.connect([server.printed["gRPC"]], timeout=WAIT_S))
        self.bucket = await self.kv.bucket(self._testMethodName, ordered=True)

    async def test_the_calls_of_a_bucket(self):
        bucket = self.bucket
        await bucket.put("a", "1", if_absent=True)
        with self.assertRaises(ConditionFailedError):
            await bucket.put("a", "1", if_absent=True)
        await bucket.touch("a", 3600)
        self.assertEqual(sorted(await asyncio.gather(*(bucket.increment("n") for _ in range(50)))), [*range(1, 51)])
        await bucket.batch_write({"p/1": "x", "p/2": "y"})
        await bucket.transaction().if_version("a", (await bucket.get("a")).version).put("b", "2").commit()
        await bucket.delete("a")
        self.assertEqual([each and each.value for each in await bucket.batch_get(["a", "b"])], [None, b"2"])
        self.assertEqual([key async for key in bucket.list("p/")], ["p/1", "p/2"])
        self.assertEqual(await bucket.delete_prefix("p/"), 2)
        self.assertEqual(await bucket.entries(), {"b": b"2", "n": b"50"})

    async def test_watches_follow_a_kept_key(self):
        async with self.bucket.watch("w/1") as key, self.bucket.watch_prefix("w/") as prefix:
            self.assertEqual((await anext(key), (await anext(prefix)).values), (None, {}))
            with self.assertRaises(TimeoutError):
                await key.next(0.1)
            async with self.bucket.keep("w/1", "here"):
                self.assertEqual((await key.next(WAIT_S)).value, b"here")
                self.assertEqual(await prefix.next(WAIT_S), ({"w/1": b"here"}, {"w/1"}))
            self.assertEqual(await prefix.next(WAIT_S), ({}, {"w/1"}))
            asyncio.get_running_loop().call_later(0.1, prefix.close)
            self.assertEqual([state async for state in prefix], [])

    async def test_a_loss_is_reported_on_the_loop(self):
        threads = []
        kept = await self.bucket.keep("k", "v", term=3, on_lost=lambda _: threads.append(threading.current_thread()))
        await self.bucket.put("k", "other")
        self.assertTrue(await kept.wait_lost(WAIT_S))
        await asyncio.to_thread(until, lambda: threads)
        self.assertEqual(threads, [threading.current_thread()])
        with self.assertRaises(LostError):
            await kept.release()

    async def test_a_coroutine_learns_of_a_loss(self):
        losses = asyncio.Queue()
        await self.bucket.keep("k", "v", term=3, on_lost=losses.put)
        await self.bucket.put("k", "other")
        self.assertIsInstance(await asyncio.wait_for(losses.get(), WAIT_S), LostError)

    async def test_a_loop_of_hits_lets_a_writer_run_and_sees_its_write(self):
        client = ringleader.aio.connect(server.printed["gRPC"], timeout=WAIT_S, cache=True)
        await self.enterAsyncContext(client)
        bucket = await client.bucket(self.bucket.name)
        for key, read in (("a", bucket.get), ("b", bucket.entries)):
            hits = client.cache_statistics().hits
            while client.cache_statistics().hits == hits:
                self.assertFalse(await read(key))
            writer = asyncio.create_task(self.bucket.put(key, "v"))
            while not writer.done():
                await read(key)
            self.assertTrue(await read(key))

    async def test_a_cancelled_waiter_does_not_take_the_lock(self):
        async with self.kv.lock("async", value="first", term=3600) as first:
            self.assertEqual(await self.kv.watch_lock("async").next(WAIT_S), (first.token, b"first"))
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(self.kv.lock("async", term=3600), 0.5)
        second = await asyncio.wait_for(self.kv.lock("async"), WAIT_S)
        self.assertGreater(second.token, first.token)
        await self.kv.close()
        self.assertFalse(second.is_held())
        with kv.lock("async", wait=0) as third:
            self.assertGreater(third.token, second.token)
