"""Runs the conformance suite of buckets, watches and locks with the package for JavaScript."""

from package_suite import suite_for

globals().update(suite_for("javascript"))
