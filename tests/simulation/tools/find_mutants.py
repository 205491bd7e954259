"""Runs seeds without a mutant, and then finds every mutant with those seeds. Closing line: `N passed, N failed`.

A seed that never reaches a mutant cannot find it. Each mutant is therefore tried only on the seeds that reach it, and
first on those that reach it most often for their length.
"""

import argparse
import functools
import math
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from mutants import CAUGHT_BY_TESTS, MUTANTS, checker_of


@dataclass
class Run:
    world: str
    seed: int
    events: int
    reached: dict[str, int]
    failure: str  # empty if the seed has passed


def run_seed(binary: str, world: str, seed: int, *options: str) -> Run:
    command = [binary, "--world", world, "--seeds", f"{seed}-{seed}", "--jobs", "1", "--each", *options]
    result = subprocess.run(command, capture_output=True, text=True, errors="replace")
    events = re.search(r"^seed .* (\d+) events", result.stdout, re.M)
    if events is None:
        sys.exit(f"{' '.join(command)} ended with {result.returncode} and no result:\n{result.stderr}")
    reached = re.findall(r"(\d+) in +1 seeds: mutant reached: (\S+)", result.stdout)
    failed = re.search(r"^FAILED (.*)$", result.stdout, re.M)
    return Run(world, seed, int(events[1]), {name: int(times) for times, name in reached},
               checker_of(failed[1], result.stderr) if failed else "")


def candidates(name: str, runs: list[Run]) -> list[Run]:
    return sorted((run for run in runs if name in run.reached and not run.failure),
                  key=lambda run: run.events / math.sqrt(run.reached[name]))


def find(binary: str, runs: list[Run], name: str) -> bool:
    ranked = candidates(name, runs)
    for tries, run in enumerate(ranked, 1):
        if failure := run_seed(binary, run.world, run.seed, "--mutant", name).failure:
            print(f"{name}: found in try {tries} by seed {run.seed} of {run.world}: {failure}", flush=True)
            return True
    print(f"{name}: not found by the {len(ranked)} seeds that reach it", flush=True)
    return False


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build")
    parser.add_argument("names", nargs="*", help="of mutants; the default is all that have no unit test")
    parser.add_argument("--first", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=1000, help="of each world")
    arguments = parser.parse_intermixed_args()
    if unknown := set(arguments.names) - {mutant.name for mutant in MUTANTS}:
        parser.error(f"there is no mutant {', '.join(sorted(unknown))}")
    binary = f"{arguments.build}/bin/mutants/ring-sim-mutants"
    names = arguments.names or {mutant.name for mutant in MUTANTS} - set(CAUGHT_BY_TESTS)
    wanted = [mutant for mutant in MUTANTS if mutant.name in names]
    outcomes: list[bool] = []
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for world in sorted({mutant.world for mutant in wanted}):
            runs = list(pool.map(functools.partial(run_seed, binary, world),
                                 range(arguments.first, arguments.first + arguments.seeds)))
            for run in runs:
                outcomes.append(not run.failure)
                if run.failure:
                    print(f"seed {run.seed} of {world} fails without a mutant: {run.failure}", flush=True)
            outcomes += pool.map(functools.partial(find, binary, runs),
                                 [mutant.name for mutant in wanted if mutant.world == world])
    print(f"{outcomes.count(True)} passed, {outcomes.count(False)} failed")
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
