"""Protects the nemesis's check of updates and feeds: one that found nothing would pass every run."""

import unittest

from nemesis_services import violation_of_services

# One update has an unknown outcome. Worker 2 starts late, and worker 3 is killed.
UPDATES = ["began 1", "updated 1 1", "began 1", "began 2", "updated 2 3", "began 3"]
FEEDS = ["change 1 - 1", "change 3 - 1", "change 1 1 2", "change 2 - 2", "change 1 2 3", "change 2 2 3"]


def violation(lines: list[str], final: int = 3) -> str:
    return violation_of_services([f"services {line}" for line in lines], final, [1, 2])


class ServicesTest(unittest.TestCase):
    def test_a_correct_history_passes(self) -> None:
        self.assertEqual(violation(UPDATES + FEEDS), "")

    def test_a_gap_is_found(self) -> None:
        self.assertIn("from 2 to 3 after the value 1", violation(UPDATES + FEEDS[:2] + FEEDS[3:]))
        self.assertIn("from 1 to 3", violation(UPDATES + ["change 1 - 1", "change 1 1 3"]))
        self.assertIn("from 1 to 2", violation(UPDATES + FEEDS[1:]))

    def test_a_repetition_is_found(self) -> None:
        self.assertIn("from 2 to 3 after the value 3", violation(UPDATES + FEEDS + FEEDS[-1:]))
        self.assertIn("from - to 3 after the value 3", violation(UPDATES + FEEDS + ["change 2 - 3"]))

    def test_a_feed_that_stops_early_is_found(self) -> None:
        self.assertIn("worker 2 ends at 2", violation(UPDATES + FEEDS[:-1]))

    def test_a_lost_update_and_one_that_applied_twice_are_found(self) -> None:
        self.assertIn("2 updates have returned 3", violation(UPDATES + ["updated 3 3"] + FEEDS))
        self.assertIn("returned 3, and the sum is 2", violation(UPDATES + FEEDS, final=2))
        self.assertIn("4 updates have begun", violation(UPDATES + FEEDS, final=5))
