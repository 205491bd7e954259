"""python_worker.py ADDRESSES ID is the nemesis's load through the Python package, as go/main.go is through Go's."""

import contextlib
import os
import random
import sys
import threading
import time
import traceback
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor

import ringleader
from ringleader import ConditionFailedError, LostError, UnavailableError, UnknownOutcomeError

EXPECTED = (ConditionFailedError, UnavailableError, UnknownOutcomeError)


def now() -> int:
    return time.clock_gettime_ns(time.CLOCK_MONOTONIC_RAW)


def start(work: Callable[..., None], *arguments: object) -> threading.Thread:
    """Ends the worker after an error that no fault may cause."""
    def guarded() -> None:
        try:
            work(*arguments)
        except BaseException:
            traceback.print_exc()
            os._exit(1)

    thread = threading.Thread(target=guarded, daemon=True)
    thread.start()
    return thread


class Worker:
    def __init__(self, addresses: str, number: str) -> None:
        self.id, self.stopped, self.kv = number, threading.Event(), ringleader.connect(addresses, cache=True)
        while not hasattr(self, "services"):
            with contextlib.suppress(UnavailableError):
                self.hashed, self.pairs = self.kv.bucket("checked"), self.kv.bucket("pairs")
                self.services = self.kv.bucket("services", history=True)

    def record(self, kind: str, number: int, at: int | None = None) -> None:
        os.write(1, f"{kind} {self.id} {number} {at or now()}\n".encode())

    def repeat(self, step: Callable[[], None], pause_max_s: float) -> None:
        while not self.stopped.wait(random.choice((0, random.uniform(0, pause_max_s)))):
            with contextlib.suppress(*EXPECTED):
                step()

    def compare_and_set(self) -> None:
        value, version = self.hashed.get("counter") or (b"0", 0)
        self.record("t", number := int(value) + 1)
        try:
            self.hashed.put("counter", str(number), if_version=version)
            self.record("+", number)
        except ConditionFailedError:
            self.record("-", number)

    def increment(self) -> None:
        self.record("i", 0)
        try:
            self.record("I", self.pairs.increment("sum"))
        except ConditionFailedError:
            self.record("j", 0)

    def write_pair(self) -> None:
        value, version = self.pairs.get("pair/a") or (b"0", 0)
        text = str(int(value) + 1)
        self.pairs.transaction().if_version("pair/a", version).put("pair/a", text).put("pair/z", text).commit()
        self.record("P", int(text))

    def record_pair(self, kind: str, values: Mapping[str, bytes], at: int) -> None:
        first, last = (int(values.get(key, b"0")) for key in ("pair/a", "pair/z"))
        self.record(kind if first == last else "x", first, at)

    def read_pair(self) -> None:
        began = now()
        self.record_pair("e", self.pairs.entries("pair/"), began)
        began = now()
        self.record("e", int((self.pairs.get("pair/z") or (b"0",))[0]), began)

    def hold(self) -> None:
        """Writes once more after a loss, as a holder does that was paused before its write."""
        def write(before: int) -> None:
            with contextlib.suppress(*EXPECTED):
                self.hashed.transaction().if_held(lock).put("fenced", str(lock.token)).commit()
                self.record("f", lock.token, before)

        lock = self.kv.lock("checked", term=3, remove_on_release=random.random() < 0.3,
                            wait=random.uniform(0, 2) if random.random() < 0.3 else None)
        self.record("a", lock.token)
        ends, is_held, writes = time.monotonic() + random.uniform(0, random.choice((0.1, 0.1, 8))), True, []
        with ThreadPoolExecutor() as pool:
            while is_held and time.monotonic() < ends and not self.stopped.wait(0.025):
                before = now()
                if is_held := lock.is_held():
                    self.record("h", lock.token, before)
                if not is_held or random.random() < 0.05:
                    writes.append(pool.submit(write, before))
            try:
                lock.release()
            except LostError:
                self.record("l", 0)
        for each in writes:
            each.result()

    def report(self, kind: str, *values: bytes | None) -> None:
        words = ["services", kind, self.id, *("-" if value is None else value.decode() for value in values)]
        os.write(1, f"{' '.join(words)}\n".encode())

    def update(self) -> None:
        self.report("began")
        self.report("updated", self.services.update("sum", lambda old: str(int(old or 0) + 1)))

    def follow_changes(self) -> None:
        for batch in self.services.changes(""):
            for change in batch.changes:
                if change.key == "sum":
                    self.report("change", change.old_value, change.value)

    def watch_counter(self, kind: str, pause_s: float) -> None:
        for state in self.hashed.watch("counter"):
            self.record(kind, int(state.value) if state else 0)
            time.sleep(pause_s)

    def watch_pair(self) -> None:
        for state in self.pairs.watch_prefix("pair/"):
            self.record_pair("p", state.values, now())


def main() -> None:
    worker = Worker(*sys.argv[1:])
    start(worker.watch_counter, "k", 0.3)
    start(worker.watch_counter, "q", 0)
    start(worker.watch_pair)
    start(worker.follow_changes)
    pauses_max_s = {worker.compare_and_set: 2, worker.increment: 3, worker.write_pair: 4, worker.read_pair: 0.2,
                    worker.hold: 0.2, worker.update: 0.8}
    loops = [start(worker.repeat, *step) for step in pauses_max_s.items()]
    sys.stdin.read()
    worker.stopped.set()
    for loop in loops:
        loop.join()
    os.write(1, f"idle {worker.id} {worker.kv.cache_statistics().hits}\n".encode())
    threading.Event().wait()


if __name__ == "__main__":
    main()
