"""Installs the packages for Python and JavaScript from the repository, without programs. They use those on the PATH."""

import json
import os
import shutil
import sys
import tempfile
from pathlib import Path

import release_test
from release_test import HERE, ROOT
from suite import install_packages

PYTHON_CACHE = """
import boto3, os, ringleader
with ringleader.start("serverless.yml", {"orders-dev": "orders.csv"}) as server:
    os.environ.update(server.env)
    table = boto3.resource("dynamodb", **server.client_config).Table("orders-dev")
    cache = ringleader.cache(table)
    while not cache.statistics().hits:
        item = table.get_item(Key={"id": "seeded"})["Item"]
    print("hit", item["id"])
"""
NODE_CACHE = """
import { DynamoDBClient, GetItemCommand } from "@aws-sdk/client-dynamodb";
import { cache, start } from "ringleader";
const server = await start({ tables: "serverless.yml", seed: { "orders-dev": "orders.csv" } });
Object.assign(process.env, server.env);
const client = new DynamoDBClient(server.clientConfig);
const handle = cache(client);
let answer;
while (!handle.statistics().hits) {
  answer = await client.send(new GetItemCommand({ TableName: "orders-dev", Key: { id: { S: "seeded" } } }));
}
console.log("hit", answer.Item.id.S);
await server.stop();
"""
CACHES = (("venv/bin/python", "-c", PYTHON_CACHE), ("node", "--input-type=module", "-e", NODE_CACHE))


class SourcesTest(release_test.ProjectTest):
    @classmethod
    def setUpClass(cls):
        archive = cls.make_project("archive", f"ringleader-*-linux-{os.uname().machine}.tar.gz")
        cls.scratch = cls.folder.parent
        (cls.scratch / "archive").mkdir()
        cls.call("tar", "-xf", archive, "--strip-components=1", "-C", "../archive")
        # The clone is not below the project, whose modules its JavaScript therefore does not find by itself.
        clone = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for language in ("python", "javascript"):
            shutil.copytree(ROOT / "client" / language, clone / "client" / language)
        shutil.copy(ROOT / ".gitignore", clone)
        cls.call("sh", "-ec", 'cd "$0"; git init -q; git add .; git -c user.name=t -c user.email=t commit -qm t', clone)
        cls.call(sys.executable, "-m", "venv", "--system-site-packages", "--without-pip", "venv")
        cls.call("venv/bin/python", "-m", "pip", "install", "--no-index", "--no-build-isolation",
                 f"git+{clone.as_uri()}#subdirectory=client/python")
        install_packages(str(HERE / "npm_project"))
        (cls.scratch / "node_modules").symlink_to(HERE / "npm_project/node_modules")
        shutil.copy(HERE / "npm_project/orders.cjs", cls.folder)
        (cls.folder / "package.json").write_text("{}")
        cls.call("npm", "install", "--no-audit", clone / "client/javascript")

    def use(self, *folders):
        """The packages' own commands come first, as in an active environment or under `npm run`."""
        path = [self.folder / "venv/bin", self.folder / "node_modules/.bin", *folders,
                Path(shutil.which("node")).parent, "/usr/bin"]
        self.environment["PATH"] = os.pathsep.join(map(str, path))

    def assert_all_works(self):
        for command in CACHES:
            self.assertIn("hit seeded", self.call(*command))
        for folder in ("venv/bin", "node_modules/.bin"):
            for name in ("ringleader", "ringctl"):
                self.assertIn("Ringleader 0.", self.call(f"{folder}/{name}", "--version"))

    def test_a_link_to_one_program_of_the_archive_is_enough(self):
        (self.scratch / "links").mkdir()
        (self.scratch / "links/ringleader").symlink_to("../archive/bin/ringleader")
        self.use(self.scratch / "links")
        self.assert_all_works()

    def test_the_layout_of_the_debian_packages(self):
        self.call("cmake", "--install", ROOT / "build", "--component", "server", "--prefix", self.scratch / "usr")
        shutil.copy(ROOT / "build/bin/ringctl", self.scratch / "usr/bin")
        self.use(self.scratch / "usr/bin")
        self.assert_all_works()
        shutil.rmtree(self.scratch / "usr/lib/ringleader")
        script = "from ringleader.caching import board; board.library()"
        self.assertIn("lacks ringleader-board.so", self.call("venv/bin/python", "-c", script, code=1))

    def test_the_test_runners(self):
        self.use(self.scratch / "archive/bin")
        (self.folder / "vi.test.mjs").write_text('import body from "./orders.cjs"; test("own", body);')
        (self.folder / "je.test.js").write_text('test("own", require("./orders.cjs"));')
        (self.folder / "test_workers.py").write_text(release_test.WORKER_TESTS)
        self.assertIn("1 passed", self.call("../node_modules/.bin/vitest", "run", "vi.test.mjs", "--globals",
                                            "--testTimeout=0", "--hookTimeout=0"))
        self.assertIn("1 passed", self.call("../node_modules/.bin/jest", "--transform={}", "--testTimeout=600000"))
        self.assertIn("5 passed", self.call("venv/bin/python", "-m", "pytest", "test_workers.py"))

    def test_without_programs_the_error_names_the_next_step(self):
        if shutil.which("ringleader", path="/usr/bin"):
            self.skipTest("this machine has the Debian package")
        self.use()
        for command in (*CACHES, ("venv/bin/ringctl",), ("node_modules/.bin/ringleader",)):
            self.assertIn("add the folder bin of its archive to the PATH", self.call(*command, code=1))

    def test_both_packages_have_the_version_of_the_programs(self):
        version = self.call("../archive/bin/ringctl", "--version").split()[1]
        self.assertIn(f"Version: {version}\n", self.call("venv/bin/python", "-m", "pip", "show", "ringleader"))
        self.assertEqual(json.loads((self.folder / "node_modules/ringleader/package.json").read_text())["version"],
                         version)
