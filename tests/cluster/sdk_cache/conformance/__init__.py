"""The scenarios that every plug-in of the SDK cache must pass (../drivers/README.md)."""

import re
import sys
import unittest

import cluster
import secured
from applications import DRIVERS

from .answers import Answers, Forks
from .life_cycle import LifeCycle
from .linearizable import Linearizable
from .rights import Rights
from .set_ups import SetUps

SCENARIOS: dict[type, type] = {Answers: unittest.TestCase, Forks: unittest.TestCase, LifeCycle: unittest.TestCase,
                               Rights: secured.SecuredTest, SetUps: unittest.TestCase}


def suite_for(*drivers: str, in_depth: str = "") -> dict[str, type]:
    """Returns the test classes for the calling module, with names such as RightsPython.

    `in_depth` is a pattern of the names that only `tests/run --all` runs.
    """
    module = {"__module__": sys._getframe(1).f_globals["__name__"]}
    classes = [type(scenario.__name__ + driver.title().replace("-", ""), (scenario, base), {**module, "driver": driver})
               for driver in drivers for scenario, base in SCENARIOS.items()
               if scenario is not Forks or DRIVERS[driver].forks]
    # All drivers read at once in this one, because its faults take long.
    classes.append(type("Linearizable", (Linearizable, unittest.TestCase), {**module, "drivers": drivers}))
    return {each.__name__: cluster.in_depth(each) if re.fullmatch(in_depth, each.__name__) else each
            for each in classes}
