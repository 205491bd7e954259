"""Combines the rules of the other package_*.py with the driver of one language."""

import unittest

from package_prefixes import Lists, Prefixes
from package_rules import Claims, Retries, Watches
from package_servers import Caching, Calls, Secured
from package_services import Feeds, ScriptedServices, Transactions, Updates, Values
from package_streams import Bursts, Proxies, Streams


def suite_for(language: str) -> dict[str, type]:
    return {f"{rules.__name__}Test": type(f"{rules.__name__}Test", (rules, unittest.TestCase), {"language": language})
            for rules in (Retries, Watches, Claims, Calls, Caching, Secured, Prefixes, Lists, Feeds, Updates, Values,
                          Transactions, ScriptedServices, Streams, Bursts, Proxies)}
