"""Asks CTest which unit test programs a configured build has."""

import json
import subprocess
from pathlib import Path

from suites import LONG_SCENARIOS, Command, Suite, folder_of


def unit_commands(suite: Suite, root: Path) -> list[Command]:
    """Returns one command for each program of `suite.units`. The programs need not be built."""
    if suite.units is None or suite.preset is None:
        return []
    folder = folder_of(suite.preset)
    excluded = ["--label-exclude", f"^({'|'.join(suite.units.without.split())})$"] if suite.units.without else []
    listed = subprocess.run(["ctest", "--show-only=json-v1", "--label-regex", f"^{suite.units.label}$", *excluded],
                            cwd=root / folder, check=True, capture_output=True).stdout
    names = [test["name"] for test in json.loads(listed)["tests"]]
    if not names:
        raise SystemExit(f"the suite {suite.name} selects no unit test; check its labels in tests/suites.py")
    patterns = ":".join([LONG_SCENARIOS, *suite.units.excluded_tests])
    return [[*suite.units.launcher.split(), f"{folder}/bin/tests/{name}", f"--gtest_filter=-{patterns}"]
            for name in names]
