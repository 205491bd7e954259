"""Runs the recipes of docs/repairs.md as they are written, and compares their output with the page."""

import os
import re

from cluster import BIN
from repairing import RepairTest
from tutorial_test import run_script, tutorial_steps

VERSION = r"\b[0-9a-f]{12}-[0-9a-f]{8}\b"


class RecipesTest(RepairTest):
    def test_every_recipe_prints_what_the_page_shows(self):
        environment = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}",
                       "RING_COORDINATORS": self.cluster.coordinators}
        steps = tutorial_steps("repairs.md")
        self.assertGreater(len(steps), 5)
        versions = {}  # those of this run, by the ones on the page
        for script, shown in steps:
            result = run_script(re.sub(VERSION, lambda name: versions[name[0]], script), self.folder, environment)
            self.assertEqual(result.returncode, 0, script + result.stderr)
            versions.update(zip(re.findall(VERSION, shown), re.findall(VERSION, result.stdout)))
            self.assertEqual(*(re.sub(rf"{VERSION}|\d{{4}}-\S+Z", "*", text) for text in (result.stdout, shown)))
