"""Reads the items from 20 green threads of the library that the argument names, and prints the cache's failures."""

import importlib
import sys

if sys.argv[1] == "gevent":
    importlib.import_module("gevent.monkey").patch_all()
else:
    importlib.import_module("eventlet").monkey_patch()

import threading  # noqa: E402
from concurrent.futures import ThreadPoolExecutor  # noqa: E402

import store  # noqa: E402

keys = list(range(60)) * 5
with ThreadPoolExecutor(20) as pool:
    assert [item["n"] for item in pool.map(store.read, map(str, keys))] == keys
# The writer runs only if the loop's hits yield.
writer = threading.Timer(0.05, store.write, ("7", 8))
writer.start()
while store.read("7")["n"] == 7:
    pass
writer.join()
store.write("7", 7)
print(store.statistics()["last_failure"])
