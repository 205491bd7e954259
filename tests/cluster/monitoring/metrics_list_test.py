"""Protects docs/reference/metrics.md from falling behind the metrics that the programs serve."""

import runpy
import unittest

from cluster import ROOT


class MetricListTest(unittest.TestCase):
    def test_the_list_of_metrics_is_current(self) -> None:
        generator = runpy.run_path(f"{ROOT}/docs/generate-metrics")
        self.assertEqual(generator["PAGE"].read_text(), generator["page"](), "run docs/generate-metrics")
