"""Combines the rules of package_rules.py and package_servers.py with the driver of one language."""

import unittest

from package_rules import Claims, Retries, Watches
from package_servers import Caching, Calls, Secured


def suite_for(language: str) -> dict[str, type]:
    return {f"{rules.__name__}Test": type(f"{rules.__name__}Test", (rules, unittest.TestCase), {"language": language})
            for rules in (Retries, Watches, Claims, Calls, Caching, Secured)}
