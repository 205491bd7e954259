"""Runs the same seeds in every world but `large`.

Usage: worlds.py RING_SIM FIRST LAST     closing line: `N passed, N failed`
"""

import subprocess
import sys

sys.dont_write_bytecode = True
from suite import Suite  # noqa: E402


def main() -> int:
    suite, first, last = Suite(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3])
    for world in subprocess.check_output([suite.ring_sim, "--list-worlds"], text=True).split():
        if world != "large":
            suite.run(world, first, last)
    print(f"{suite.passed} passed, {suite.failed} failed")
    return 1 if suite.failed or not suite.passed else 0


if __name__ == "__main__":
    sys.exit(main())
