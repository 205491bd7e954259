"""Protects Python programs under Ctrl-C, signal handlers, forks, gevent, another gRPC channel and many watches."""

import contextlib
import gc
import os
import signal
import subprocess
import sys
import textwrap
import threading
import unittest

from python_client import HERE, WAIT_S, spawn, state_where, until

import ringleader
from one_process import OneProcess


def setUpModule():
    global address, kv
    address = unittest.enterModuleContext(OneProcess()).printed["gRPC"]
    kv = unittest.enterModuleContext(ringleader.connect(address, timeout=WAIT_S))


class ProcessTest(unittest.TestCase):
    def setUp(self):
        self.name = self._testMethodName
        self.bucket = kv.bucket(self.name)

    def program(self, body, first=""):
        """The program has the client `kv`, and a `bucket` and a `name` of this test."""
        return (f"{first}\nimport os, ringleader, signal, sys, threading, time\nname = {self.name!r}\n"
                f"kv = ringleader.connect({address!r}, timeout={WAIT_S}, cache=True)\nbucket = kv.bucket(name)\n"
                + textwrap.dedent(body))

    def output_of(self, body, first=""):
        ended = subprocess.run([sys.executable, "-c", self.program(body, first)], capture_output=True, text=True,
                               timeout=WAIT_S)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return ended.stdout

    def assert_nothing_is_left(self):
        kv.lock(self.name, wait=0).release()
        self.assertIsNone(self.bucket.get("kept"))

    def test_keyboard_interrupts_at_any_point_leave_a_client_that_works_and_releases(self):
        self.assertEqual(self.output_of("""
            lock, kept, watch = kv.lock(name, term=3600), bucket.keep("kept", "v", term=3600), bucket.watch("n")
            signal.signal(signal.SIGALRM, signal.default_int_handler)
            for number in range(1000):
                try:
                    signal.setitimer(signal.ITIMER_REAL, (1 + number % 97) * 1e-5)
                    for _ in range(1000):  # Python ignores an exception in a destructor.
                        bucket.get("k"), lock.is_held(), list(bucket.list("none")), watch.is_current()
                except KeyboardInterrupt:
                    pass
            print(bucket.increment("n"), next(state for state in watch if state).value, lock.is_held())
            """), "1 b'1' True\n")
        self.assert_nothing_is_left()

    def test_ctrl_c_ends_a_wait_for_a_lock_and_the_program(self):
        with kv.lock("taken"):
            process = spawn(self, self.program("""
                signal.signal(signal.SIGINT, signal.default_int_handler)
                sys.excepthook = lambda *error: None
                lock, kept = kv.lock(name, term=3600), bucket.keep("kept", "v", term=3600)
                print("ready")
                kv.lock("taken")
                """))
            process.send_signal(signal.SIGINT)
            self.assertEqual(process.wait(WAIT_S), -signal.SIGINT)
        self.assert_nothing_is_left()

    def test_a_signal_handler_releases_and_closes_during_calls(self):
        for first in ("", "from gevent import monkey; monkey.patch_all()"):
            self.assertEqual(self.output_of("""
                def handle(*_):
                    lock.release()
                    client.close()

                signal.signal(signal.SIGALRM, handle)
                for number in range(20):
                    client = ringleader.connect(kv._connection.addresses, timeout=120)
                    own = client.bucket(name)
                    lock, kept = client.lock(name, term=3600, wait=0), own.keep("kept", "v", term=3600)
                    signal.setitimer(signal.ITIMER_REAL, (1 + number) * 1e-4)
                    try:
                        while True:
                            own.get("k"), [lock.is_held() for _ in range(100)]
                    except ringleader.Error as error:
                        assert "closed" in str(error) and not bucket.get("kept"), error
                print("done", flush=True)
                os._exit(0)
                """, first), "done\n")
            self.assert_nothing_is_left()

    def test_gevent_runs_other_greenlets_during_waits_and_hits(self):
        self.assertEqual(self.output_of("""
            import gevent, gevent.event
            first, watch, lost = kv.lock(name, wait=120), bucket.watch("k"), gevent.event.Event()
            waiter, watcher = gevent.spawn(kv.lock, name, wait=120), gevent.spawn(lambda: next(filter(None, watch)))
            gevent.sleep(0.1)
            first.release()
            gevent.spawn_later(0.5, bucket.put, "k", "v")
            while not bucket.get("k") or not kv.cache_statistics().hits:
                pass
            kept = bucket.keep("lost", "v", term=3, on_lost=lambda error: lost.set())
            bucket.put("lost", "other")
            print(waiter.get().token > first.token, watcher.get().value, lost.wait(120))
            """, "from gevent import monkey; monkey.patch_all()"), "True b'v' True\n")
        self.assert_nothing_is_left()

    def test_children_of_a_busy_parent_make_calls_and_leave_its_claims_alone(self):
        ended = subprocess.run([sys.executable, HERE / "python_forks.py", address], capture_output=True, text=True,
                               timeout=3 * WAIT_S)
        self.assertEqual((ended.returncode, ended.stdout), (0, "the parent holds both\n"), ended.stderr)

    def test_subprocesses_with_a_user_and_forks_beside_another_grpc_channel(self):
        self.assertEqual(self.output_of("""
            import grpc, multiprocessing, subprocess
            lock, watch = kv.lock(name, term=3600), bucket.watch("k", on_status=print)
            watch.next()
            for _ in range(300):
                subprocess.run(["true"], user=os.getuid(), check=True)
            channel = grpc.insecure_channel(kv._connection.addresses[0])
            grpc.channel_ready_future(channel).result()

            def add(by):
                return bucket.increment("n", by)

            with multiprocessing.get_context("fork").Pool(8) as pool:
                print(max(pool.map(add, [1] * 16)), lock.is_held(), watch.is_current())
            """), "16 True True\n")
        self.assert_nothing_is_left()

    def test_a_worker_of_multiprocessing_releases_after_its_threads(self):
        self.assertEqual(self.output_of("""
            import multiprocessing

            def work(has_thread):
                lock, kept = kv.lock(name, term=3600, wait=0), bucket.keep("kept", "v", term=3600)
                if has_thread:
                    threading.Timer(0.3, lambda: print(lock.is_held(), flush=True)).start()

            for has_thread in (False, True):
                (worker := multiprocessing.get_context("fork").Process(target=work, args=[has_thread])).start()
                worker.join()
                assert worker.exitcode == 0
            """), "True\n")
        self.assert_nothing_is_left()

    def test_dropped_clients_close_their_sockets(self):
        before = len(os.listdir("/proc/self/fd"))
        for _ in range(100):
            ringleader.connect(address, timeout=WAIT_S).bucket(self.name).get("k")
        gc.collect()
        until(lambda: len(os.listdir("/proc/self/fd")) <= before)

    def test_one_client_follows_5000_keys_without_threads(self):
        with contextlib.closing(ringleader.connect(address, timeout=WAIT_S)) as client:
            bucket, threads = client.bucket(self.name), len(os.listdir("/proc/self/task"))
            watches = {str(number): bucket.watch(str(number)) for number in range(5000)}
            until(lambda: all(watch.is_current() for watch in watches.values()))
            keys = list(watches)
            for first in range(0, len(keys), 100):
                self.bucket.batch_write({key: key for key in keys[first:first + 100]})
            for key, watch in watches.items():
                self.assertEqual(state_where(watch, bool).value, key.encode())
            self.assertLessEqual(len(os.listdir("/proc/self/task")), threads)

    def test_a_callback_that_blocks_delays_no_other_and_may_close_the_client(self):
        client, second_ran, closed = ringleader.connect(address, timeout=WAIT_S), threading.Event(), threading.Event()
        bucket = client.bucket(self.name)
        bucket.keep("a", "v", term=3, on_lost=lambda _: (second_ran.wait(WAIT_S), client.close(), closed.set()))
        bucket.keep("b", "v", term=6, on_lost=lambda _: second_ran.set())
        self.bucket.batch_write({"a": "other", "b": "other"})
        self.assertTrue(closed.wait(WAIT_S) and second_ran.is_set())
