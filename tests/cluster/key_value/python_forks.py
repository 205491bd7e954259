"""Forks many times while threads make calls, and while it has a watch, a lock and a kept key."""

import asyncio
import contextlib
import faulthandler
import os
import sys
import threading
import time
from pathlib import Path

import ringleader

FORKS = 30
risky_forks = []


def note_native_threads() -> None:
    """Runs after the client's own hook, which `connect` registers later. Python's threads keep the program's name."""
    with contextlib.suppress(OSError):
        if len(names := {path.read_text() for path in Path("/proc/self/task").glob("*/comm")}) > 1:
            risky_forks.append(names)


os.register_at_fork(before=note_native_threads)
kv = ringleader.connect(sys.argv[1], timeout=60)
bucket = kv.bucket("forks")
statuses: list[object] = []
watch, stop = bucket.watch("key", on_status=statuses.append), threading.Event()
watch.next()
lock, kept = kv.lock("forks"), bucket.keep("kept", "parent")


def keep_calling() -> None:
    while not stop.is_set():
        bucket.get("key")


async def call_with_asyncio() -> None:
    await (await ringleader.aio.connect(sys.argv[1], timeout=60).bucket("forks")).put("key", "child")


def work_as_child() -> None:
    faulthandler.dump_traceback_later(60, exit=True)
    bucket.put("key", "child")
    bucket.watch("key").next()
    asyncio.run(call_with_asyncio())
    assert not lock.is_held() and not kept.is_held() and not watch.is_current()
    lock.release()
    kept.release()


callers = [threading.Thread(target=keep_calling, daemon=True) for _ in range(2)]
for caller in callers:
    caller.start()
for number in range(FORKS):
    time.sleep(number % 3 * 0.01)
    if (child := os.fork()) == 0:
        work_as_child()
        sys.exit()  # This runs the exit handlers, as a worker of gunicorn does.
    assert (status := os.waitpid(child, 0)[1]) == 0, f"child {number} ended with {status}"
assert all(caller.is_alive() for caller in callers) and not statuses, statuses
# A child hangs if one of gRPC's threads holds a mutex at the fork. The client waits for them, but only for a second.
assert len(risky_forks) < FORKS / 5, risky_forks
stop.set()
for caller in callers:
    caller.join()
assert lock.is_held() and kept.is_held()
print("the parent holds both")
