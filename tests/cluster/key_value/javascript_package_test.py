"""Protects what is particular to the npm package: its own tests, its schema, and the manual from an installed copy."""

import re
import shutil
import tempfile
import unittest
from pathlib import Path

from python_client import HERE

from cluster import BIN, ROOT
from one_process import OneProcess
from toolchains import run

PACKAGE = Path(ROOT, "client/javascript")


class PackageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        printed = cls.enterClassContext(OneProcess()).printed
        cls.variables = {"RING_COORDINATORS": printed["gRPC"], "RINGLEADER_BIN": BIN}

    def test_the_schema_matches_the_contract(self):
        self.assertTrue(run(PACKAGE / "kv/generate-schema") == (PACKAGE / "kv/schema.js").read_text(),
                        "run kv/generate-schema in client/javascript")

    def test_the_calls_of_javascript(self):
        self.assertRegex(run("node", "--test-reporter=tap", HERE / "javascript/calls_test.mjs",
                             **self.variables), r"# pass [1-9]")

    def test_the_examples_run_from_a_built_file_and_from_a_git_url(self):
        scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        source = shutil.copytree(PACKAGE, scratch / "repository/client/javascript")
        for words in (["init"], ["add", "."],
                      ["-c", "user.name=t", "-c", "user.email=t@invalid", "commit", "-m."]):
            run("git", *words, folder=scratch / "repository")
        # npm installs only the root of a repository, so the manual clones it first.
        run("git", "clone", (scratch / "repository").as_uri(), "clone", folder=scratch)
        packed = run("npm", "pack", "--offline", source, folder=scratch).split()[-1]
        blocks = re.findall(r"^```js\n(.*?)^```", Path(ROOT, "docs/key-value.md").read_text(), re.M | re.S)
        self.assertGreater(len(blocks), 5)
        for name, origin in (("file", scratch / packed), ("git", scratch / "clone/client/javascript")):
            (project := scratch / name).mkdir()
            (project / "package.json").write_text("{}")
            run("npm", "install", "--offline", "--no-audit", "--install-links", origin, folder=project)
            (project / "manual.mjs").write_text("".join(blocks))
            with OneProcess() as server:
                printed = run("node", "manual.mjs", folder=project,
                              **{**self.variables, "RING_COORDINATORS": server.printed["gRPC"]})
            self.assertRegex(printed, "the leader is 10.0.0.1:80\n$")
