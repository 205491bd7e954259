"""Makes every module of the tests' harness importable by its plain name.

tests/one imports this for the tests. A script, such as a benchmark, first imports its folder's file of this name.
"""

import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parent
# A name that exists in several folders means the module of the caller's own folder, or else the first of these.
FOLDERS = [TESTS / "cluster", TESTS, *sorted(path.parent for path in TESTS.glob("cluster/*/*_test.py")),
           *(TESTS / name for name in ("compose", "packages", "docs", "bench", "../deploy/packaging"))]

sys.dont_write_bytecode = True
sys.path += map(str, dict.fromkeys(FOLDERS))
