"""Installs the archive, the npm package and the wheel of deploy/release, and uses them as the manual shows.

RING_TEST_DIST names a folder with those files. Without it, they are made from build/bin. ArchiveTest needs root.
"""

import json
import os
import re
import select
import shutil
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path

import redis
from glibc_root import GlibcRoot
from links_test import links
from suite import install_packages, released_files

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
WAIT_S = 600
WORKER_TESTS = """
import boto3, pytest

@pytest.mark.parametrize("number", range(4))
def test_own_table(ringleader_server, number):
    table = boto3.resource("dynamodb", **ringleader_server.client_config).Table("orders-dev")
    table.put_item(Item={"id": "mine"}, ConditionExpression="attribute_not_exists(id)")
    assert table.scan(ConsistentRead=True)["Count"] == 2

def test_shared_process(ringleader_session):
    assert boto3.client("dynamodb", **ringleader_session.client_config).list_tables()["TableNames"] == ["orders-dev"]
"""


class ProjectTest(unittest.TestCase):
    @classmethod
    def make_project(cls, part, pattern):
        """Makes a folder with the files of the manual's examples, and returns the path of the part's file."""
        scratch = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.folder, cls.temporary = scratch / "my shop", scratch / "tmp"
        cls.folder.mkdir()
        cls.temporary.mkdir()
        cls.environment = {"PATH": os.environ["PATH"], "HOME": str(scratch), "TMPDIR": str(cls.temporary),
                           "AWS_EC2_METADATA_DISABLED": "true", "NO_COLOR": "1", "npm_config_offline": "true",
                           "npm_config_update_notifier": "false"}
        shutil.copy(HERE / "shop.yml", cls.folder / "serverless.yml")
        (cls.folder / "orders.csv").write_text("id\nseeded\n")
        page = (ROOT / "docs/dynamodb-local.md").read_text()
        for name, text in re.findall(r"^```\w+\n(?://|#) (\S+)\n(.*?)^```", page, re.M | re.S):
            (cls.folder / name).write_text(text)
        dist = released_files(part)
        subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=dist, check=True)
        return next(dist.glob(pattern))

    @classmethod
    def call(cls, *words, code=0):
        result = subprocess.run(words, cwd=cls.folder, env=cls.environment, stdin=subprocess.DEVNULL, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=WAIT_S)
        assert result.returncode == code, f"{words} ended with {result.returncode}:\n{result.stdout[-4000:]}"
        return result.stdout

    def spawn(self, *words):
        process = self.enterContext(subprocess.Popen(words, cwd=self.folder, env=self.environment, text=True,
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def assert_server_ends_with(self, *words):
        """The command prints the pid of its server, and is then killed."""
        runner = self.spawn(*words)
        with open(os.pidfd_open(int(runner.stdout.readline()))) as server:
            runner.kill()
            self.assertTrue(select.select([server], [], [], WAIT_S)[0])

    def tearDown(self):
        self.assertEqual(list(self.temporary.glob("ringleader-*")), [])


class ArchiveTest(ProjectTest):
    @classmethod
    def setUpClass(cls):
        archive = cls.make_project("archive", "ringleader-*-linux-*.tar.gz")
        cls.root = GlibcRoot(cls.folder)
        (cls.folder / "any place").mkdir()
        cls.call("tar", "-xf", archive, "--strip-components=1", "-C", "any place")

    def start(self, *options):
        server = self.spawn(*self.root.command("/any place/bin/ringleader", "start", "--dynamodb-listen=127.0.0.1:0",
                                               *options))
        return dict(line.split()[:2] for line in iter(server.stdout.readline, "Ringleader is ready.\n"))

    def ringctl(self, printed, *words, code=0):
        return self.call(*self.root.command("/any place/bin/ringctl", "--coordinators", printed["gRPC"], *words),
                         code=code)

    def test_a_table_a_script_the_console_and_a_backup_need_only_glibc(self):
        printed = self.start("--tables", "serverless.yml", "--seed", "orders-dev=orders.csv")
        self.assertIn("seeded", self.ringctl(printed, "scan", "orders-dev"))
        self.assertEqual(redis.Redis.from_url(printed["Redis"]).eval("return cjson.encode({7})", 0), b"[7]")
        self.assertIn(b"chart.min.js", urllib.request.urlopen(printed["Console"]).read())
        self.ringctl(printed, "backup", "create", "orders-dev")
        self.assertIn("orders-dev", self.ringctl(printed, "backup", "list"))
        for name in ("ring-node", "ring-coordinator", "ring-gateway"):
            self.assertIn("Ringleader", self.call(*self.root.command(f"/any place/bin/{name}", "--version")))

    def test_the_manual_has_every_file_that_it_links_to(self):
        top = self.folder / "any place"
        linked = {target.relative_to(top) for page in top.rglob("*.md") for target, _ in links(page)}
        self.assertLess({Path("replication/raft.md"), Path("deploy/prometheus/alerts.yml")}, linked)
        self.assertEqual([path for path in linked if not (top / path).exists() and not (ROOT / path).is_dir()], [])

    def test_the_authorities_are_found_where_red_hat_keeps_them(self):
        target = self.start()
        self.ringctl(target, "security", "init", "/tmp/secrets")
        source = self.start("--secrets", "/tmp/secrets", "--master-keys", "/tmp/secrets/master.keys")
        copy = ("copy", "orders", "--from", source["DynamoDB"])
        self.assertIn("certificate", self.ringctl(target, *copy, code=1))
        self.root.add(self.folder / "tmp/secrets/client/ca.pem", "/etc/pki/tls/certs/ca-bundle.crt")
        (self.folder / "etc/pki/tls/certs/ca-bundle.crt").chmod(0o644)
        # The source can refuse the key only after a handshake.
        self.assertIn("UnrecognizedClient", self.ringctl(target, *copy, code=1))

    def test_no_file_needs_more_than_glibc_2_34(self) -> None:
        place = self.folder / "any place"
        headers = self.call("objdump", "--private-headers", *place.glob("bin/*"), *place.glob("lib/*.so*"))
        self.assertEqual(max(map(int, re.findall(r"GLIBC_2\.(\d+)", headers))), 34)
        self.assertEqual((place / "GLIBC").read_text(), "2.34\n")
        # The parser of the options throws an exception, which needs the supplied _dl_find_object.
        self.assertIn("backup", self.call(*self.root.command("/any place/bin/ringctl", "--help")))

    def test_the_proto_files_compile(self) -> None:
        folder = self.folder / "any place/proto"
        names = {path.relative_to(folder) for path in folder.rglob("*.proto")}
        self.assertIn(Path("ringleader/kv/v1/kv.proto"), names)
        self.call("protoc", f"--proto_path={folder}", "--descriptor_set_out=/dev/null", *names)

    def test_the_notices_cover_shared_and_embedded_libraries(self):
        notices = (self.folder / "any place/NOTICES.txt").read_text()
        for title in ("grpc=", "openssl=", "leveldb=", "lua5.1=", "/usr/share/common-licenses/Apache-2.0"):
            self.assertIn(f"===== {title}", notices)


class NpmTest(ProjectTest):
    @classmethod
    def setUpClass(cls):
        package = cls.make_project("npm", "ringleader-*-npm-*.tgz")
        install_packages(str(HERE / "npm_project"))
        (cls.folder.parent / "node_modules").symlink_to(HERE / "npm_project/node_modules")
        for name in ("orders.cjs", "typed.mts"):
            shutil.copy(HERE / "npm_project" / name, cls.folder)
        (cls.folder / "package.json").write_text("{}")
        cls.call("npm", "install", "--no-audit", package)

    def test_four_vitest_workers(self):
        for number in range(4):
            (self.folder / f"vi{number}.test.mjs").write_text('import body from "./orders.cjs"; test("own", body);')
        self.assertIn("4 passed", self.call("../node_modules/.bin/vitest", "run", ".test.mjs", "--globals",
                                            "--maxWorkers=4", "--minWorkers=4", "--testTimeout=0", "--hookTimeout=0"))

    def test_four_jest_workers(self):
        for number in range(4):
            (self.folder / f"je{number}.test.js").write_text('test("own", require("./orders.cjs"));')
        self.assertIn("4 passed", self.call("../node_modules/.bin/jest", "--maxWorkers=4", "--transform={}",
                                            f"--testTimeout={WAIT_S}000"))

    def test_the_declarations_and_the_sources_pass_the_type_check(self):
        sources = shutil.copytree(ROOT / "client/javascript", self.folder.parent / "sources")
        self.call("../node_modules/.bin/tsc", "--noEmit", "--strict", "--checkJs", "--skipLibCheck", "--types", "node",
                  "--module", "nodenext", "--lib", "es2023", "typed.mts", *sources.rglob("*js"))

    def test_yarn_learns_of_the_programs_and_of_every_import(self) -> None:
        package = self.folder / "node_modules/ringleader"
        manifest = json.loads((package / "package.json").read_text())
        sources = "".join(path.read_text() for path in package.glob("*js"))
        imported = re.findall(r'(?:require(?:\.resolve)?\(|from )"([\w-]+)"', sources)
        self.assertEqual(set(imported), set(manifest["peerDependencies"]))
        self.assertTrue(manifest["preferUnplugged"])

    def test_the_commands_and_the_example(self):
        self.assertIn("orders-dev", self.call("node", "example.mjs"))
        self.assertIn("Ringleader", self.call("npx", "--no", "--", "ringctl", "--version"))
        command = self.spawn("node_modules/.bin/ringleader", "start", "--dynamodb-listen=127.0.0.1:0")
        self.assertIn("Ringleader is ready.\n", command.stdout)
        command.kill()
        self.assertEqual(command.stdout.read(), "", "the output ends when the server does")

    def test_a_killed_run_leaves_nothing(self):
        self.assert_server_ends_with("node", "-e", "require('ringleader').start().then((r) => console.log(r.pid));"
                                     "process.stdin.resume()")

    def test_errors_name_their_cause(self):
        for script, cause in (("start({tables: 'absent.yml'})", "before it was ready:\n.*absent.yml"),
                              ("start({table: 'a.yml'})", "no option table")):
            self.assertRegex(self.call("node", "-e", f"require('ringleader').{script}", code=1), cause)
        on_mac = "Object.defineProperty(process, 'platform', {value: 'darwin'}); require('ringleader').start()"
        self.assertRegex(self.call("node", "-e", on_mac, code=1), "darwin-.*image ringleader-local")


class WheelTest(ProjectTest):
    @classmethod
    def setUpClass(cls):
        wheel = cls.make_project("wheel", "ringleader-*.whl")
        cls.call(sys.executable, "-m", "venv", "--system-site-packages", "--without-pip", "venv")
        cls.call("venv/bin/python", "-m", "pip", "install", "--no-index", wheel)

    def test_four_pytest_workers(self):
        (self.folder / "test_workers.py").write_text(WORKER_TESTS)
        self.assertIn("6 passed", self.call("venv/bin/python", "-m", "pytest", "-n", "4"))

    def test_the_commands(self):
        for name in ("ringleader", "ringctl"):
            self.assertIn("Ringleader", self.call(f"venv/bin/{name}", "--version"))

    def test_a_killed_run_leaves_nothing(self):
        self.assert_server_ends_with("venv/bin/python", "-uc", "from ringleader import *; print(start().pid); input()")

    def test_errors_name_their_cause(self):
        for script, cause in (("ringleader.start('absent.yml')", "StartError: .*\n.*absent.yml"),
                              ("sys.platform = 'darwin'; ringleader.start()", "darwin-.*image ringleader-local")):
            self.assertRegex(self.call("venv/bin/python", "-c", f"import ringleader, sys; {script}", code=1), cause)
