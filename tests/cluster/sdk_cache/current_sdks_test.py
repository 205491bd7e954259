"""Runs the conformance suite with the current SDKs, which it installs from PyPI and npm."""

from conformance import suite_for

globals().update(suite_for("python-current", "asyncio", "javascript-current",
                           in_depth="(LifeCycle|Rights|SetUps)Asyncio"))
