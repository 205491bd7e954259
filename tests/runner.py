"""Chooses the suites of suites.py, installs their packages and runs them; called by tests/run."""

import argparse
import signal
import subprocess
import sys

sys.dont_write_bytecode = True
from running.commands import Launcher  # noqa: E402  (beside this file)
from running.confinement import confined  # noqa: E402
from running.run import Run  # noqa: E402
from suites import GROUPS, ROOT, SUITES, Suite, Tier  # noqa: E402


def chosen_suites(arguments: argparse.Namespace) -> list[Suite]:
    if arguments.suites or arguments.group:
        return [suite for suite in SUITES if suite.name in arguments.suites or suite.group == arguments.group]
    tier = Tier.ALL if arguments.all else Tier.FULL if arguments.full else Tier.DEFAULT
    return [suite for suite in SUITES if suite.tier <= tier]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/run", description="Builds and runs the main tests.")
    parser.add_argument("suites", nargs="*", metavar="SUITE", help="only these")
    extent = parser.add_mutually_exclusive_group()
    extent.add_argument("--full", action="store_true", help="everything that CI runs")
    extent.add_argument("--all", action="store_true", help="also the slow suites")
    extent.add_argument("--group", choices=GROUPS, help="one group of the slow suites")
    parser.add_argument("--again", action="store_true", help="also repeat the commands that have passed")
    parser.add_argument("--list", action="store_true", help="describe the suites and stop")
    arguments = parser.parse_args()
    names = [suite.name for suite in SUITES]
    if unknown := [name for name in arguments.suites if name not in names]:
        parser.error(f"no suite is called {', '.join(unknown)}; there are {', '.join(names)}")
    if arguments.suites and (arguments.full or arguments.all):
        print("tests/run: only the named suites run, not the whole tier", file=sys.stderr)
    return arguments


def main() -> int:
    arguments = parse_arguments()
    if arguments.list:
        for suite in SUITES:
            when = {Tier.DEFAULT: "", Tier.FULL: "--full", Tier.ALL: f"--group {suite.group}"}[suite.tier]
            print(f"{suite.name:19} {when:25} {suite.description}")
        return 0
    suites = chosen_suites(arguments)
    groups = sorted({group for suite in suites for group in suite.groups()})
    if code := subprocess.run([ROOT / "deploy/install-packages", *groups]).returncode:
        return code
    launcher = Launcher(ROOT)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup ignores it
            signal.signal(number, lambda *_: launcher.stop())
    with confined():
        counts = Run(suites, launcher, reuses=not arguments.again).run()
    print(counts)
    return 0 if counts.failed == 0 and counts.passed > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
