"""Protects the table of images and actions in deploy/README.md: it lists exactly those that the files use."""

import datetime
import re
import unittest

from support_dates import ROOT, ending_soon, listed_versions


# A patch release changes neither the table nor the end of the support.
USE = re.compile(r"(?:FROM|image:|container:) (?:\$\{\w+:-)?(?!ringleader)([a-z][\w/]*:(?:[a-z]+|\d+\.\d+))"
                 r"|uses: ([\w/-]+@v\d+)")


class SupportDatesTest(unittest.TestCase):
    def test_the_table_lists_what_the_files_use(self) -> None:
        patterns = ("compose.yaml", "deploy/**/*Dockerfile", "deploy/**/*compose*.y*ml", "examples/Dockerfile",
                    ".github/workflows/*")
        used = {image or action for pattern in patterns for path in ROOT.glob(pattern)
                for image, action in USE.findall(path.read_text())}
        self.assertCountEqual(listed_versions(), used)

    def test_an_end_is_announced_months_before(self) -> None:
        first = min(filter(None, listed_versions().values()))
        self.assertEqual(ending_soon(first - datetime.timedelta(days=365)), [])
        self.assertIn(str(first), " ".join(ending_soon(first - datetime.timedelta(days=90))))
