"""Forks many times while threads make calls, and while it has a watch, a lock and a kept key."""

import asyncio
import faulthandler
import os
import sys
import threading
import time

import ringleader

FORKS = 12
kv = ringleader.connect(sys.argv[1], timeout=60, cache=True)
bucket = kv.bucket("forks")
statuses: list[object] = []
watch, stop = bucket.watch("key", on_status=statuses.append), threading.Event()
watch.next()
lock, kept = kv.lock("forks"), bucket.keep("kept", "parent")


def keep_calling() -> None:
    while not stop.is_set():
        bucket.get("key"), list(bucket.list())


async def call_with_asyncio() -> None:
    await (await ringleader.aio.connect(sys.argv[1], timeout=60).bucket("forks")).put("key", "child")


def work_as_child() -> None:
    faulthandler.dump_traceback_later(60, exit=True)
    bucket.put("key", "child")
    hits = kv.cache_statistics().hits
    while kv.cache_statistics().hits == hits:
        assert bucket.get("key") == bucket.watch("key").next()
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
stop.set()
for caller in callers:
    caller.join()
assert lock.is_held() and kept.is_held() and bucket.get("kept")
lock.release()
print("the parent holds both")
