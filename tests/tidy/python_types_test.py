"""Protects the types of the Python package: a bucket's values have the type of its codec."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[2] / "client/python"
PROGRAM = """
import json, ringleader, ringleader.aio

class Numbers:
    def dumps(self, value: int) -> str: return str(value)
    def loads(self, data: bytes) -> int: return int(data)

async def use(kv: ringleader.aio.Client) -> int | None:
    numbers: ringleader.aio.BucketOf[int] = await kv.bucket("numbers", codec=Numbers())
    await numbers.put("k", "text")  # wrong
    await kv.transaction().put(numbers, "k", 1).increment(numbers, "n").commit()
    return await numbers.update("k", lambda old: (old or 0) + 1)

kv = ringleader.connect()
raw, numbers = kv.bucket("raw"), kv.bucket("numbers", codec=Numbers())
kv.bucket("documents", codec=json).put("k", {"any": 1})
raw.put("k", "text")
raw.put("k", 1)  # wrong
numbers.transaction().put("k", 1).commit()
numbers.transaction().if_absent("k").put("k", b"1")  # wrong
if found := numbers.get("k"):
    value, version = found
    print(value + version, found.expires_at, raw.increment_counter("n").expires_at)
    value.decode()  # wrong
numbers.page().entries[0].value.decode()  # wrong
numbers.watch_prefix("").next().values["k"].decode()  # wrong
text: str | None = numbers.changes().next().changes[0].value  # wrong
"""


class TypesTest(unittest.TestCase):
    def test_mypy_reports_exactly_the_wrong_lines(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        Path(folder, "typed.py").write_text(PROGRAM)
        printed = subprocess.run(["mypy", "--follow-imports=silent", "--ignore-missing-imports", "typed.py"],
                                 cwd=folder, env={**os.environ, "MYPYPATH": str(PACKAGE)}, text=True,
                                 stdout=subprocess.PIPE).stdout
        self.assertEqual([int(line.split(":")[1]) for line in printed.splitlines() if ": error:" in line],
                         [number for number, line in enumerate(PROGRAM.split("\n"), 1) if "# wrong" in line], printed)
