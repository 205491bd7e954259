"""Protects what is particular to the npm package: its own tests, its schema, and the manual from an installed copy."""

import shutil
import tempfile
import unittest
from pathlib import Path

from python_client import HERE

import bucket_pages
from cluster import BIN, ROOT
from one_process import OneProcess
from suite import install_packages
from toolchains import run

PACKAGE = Path(ROOT, "client/javascript")
TOOLS = Path(ROOT, "tests/packages/npm_project")


class PackageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        printed = cls.enterClassContext(OneProcess()).printed
        cls.variables = {"RING_COORDINATORS": printed["gRPC"], "RINGLEADER_BIN": BIN}

    def test_the_schema_matches_the_contract(self):
        self.assertTrue(run(PACKAGE / "kv/generate-schema") == (PACKAGE / "kv/schema.js").read_text(),
                        "run kv/generate-schema in client/javascript")

    def run_tests(self, name: str) -> None:
        self.assertRegex(run("node", "--test-reporter=tap", HERE / "javascript" / name, **self.variables),
                         r"# pass [1-9]")

    def project_with(self, source: Path) -> Path:
        """Returns a folder with a copy of the source and of the package, beside TypeScript and Vitest."""
        install_packages(str(TOOLS))
        scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (scratch / "node_modules").symlink_to(TOOLS / "node_modules")
        shutil.copytree(PACKAGE, scratch / "project/node_modules/ringleader")
        shutil.copy(source, scratch / "project")
        return scratch / "project"

    def test_the_calls_of_javascript(self):
        self.run_tests("calls_test.mjs")

    def test_codecs_updates_and_names(self):
        self.run_tests("services_test.mjs")

    def test_the_requests_of_a_failed_update_and_of_a_full_feed(self):
        self.run_tests("scripted_test.mjs")

    def test_the_outcomes_and_timeouts_of_calls_on_a_stream(self):
        self.run_tests("exchange_test.mjs")

    def test_the_encoding_of_messages(self):
        self.run_tests("wire_test.mjs")

    def test_the_declarations_follow_the_type_of_a_codec(self):
        printed = run(TOOLS / "node_modules/.bin/tsc", "--noEmit", "--strict", "--types", "node", "--module",
                      "nodenext", "--lib", "es2023", "--skipLibCheck", "generics.mts",
                      folder=self.project_with(HERE / "javascript/generics.mts"))
        self.assertEqual(printed, "")

    def test_vitest_resets_between_tests(self):
        printed = run(TOOLS / "node_modules/.bin/vitest", "run", "--testTimeout=0", "--hookTimeout=0",
                      folder=self.project_with(TOOLS / "reset.test.mjs"), RINGLEADER_BIN=BIN, NO_COLOR="1")
        self.assertIn("3 passed", printed)

    def test_the_examples_run_from_a_built_file_and_from_a_git_url(self):
        scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        source = shutil.copytree(PACKAGE, scratch / "repository/client/javascript")
        for words in (["init"], ["add", "."],
                      ["-c", "user.name=t", "-c", "user.email=t@invalid", "commit", "-m."]):
            run("git", *words, folder=scratch / "repository")
        # npm installs only the root of a repository, so the manual clones it first.
        run("git", "clone", (scratch / "repository").as_uri(), "clone", folder=scratch)
        packed = run("npm", "pack", "--offline", source, folder=scratch).split()[-1]
        blocks = [bucket_pages.connection("js"), *(f"{{\n{page}}}\n" for page in bucket_pages.examples("js"))]
        self.assertGreater(len(blocks), 5)
        for name, origin in (("file", scratch / packed), ("git", scratch / "clone/client/javascript")):
            (project := scratch / name).mkdir()
            (project / "package.json").write_text("{}")
            run("npm", "install", "--offline", "--no-audit", "--install-links", origin, folder=project)
            (project / "manual.mjs").write_text("".join(blocks) + 'console.log("the end");')
            with OneProcess() as server:
                printed = run("node", "manual.mjs", folder=project,
                              **{**self.variables, "RING_COORDINATORS": server.printed["gRPC"]})
            self.assertRegex(printed, "(?s)the leader is 10.0.0.1:80\n.*the end\n$")
