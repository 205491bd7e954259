"""Installs the Go module and the jar outside the checkout, and runs the manual's snippets and the chat example.

RING_TEST_ENDPOINT and RING_COORDINATORS select a running cluster.
"""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request
from pathlib import Path

import boto3
from applications import HERE, WAIT_S, blocks, create_table
from cluster import BIN, ROOT, await_true, free_port
from one_process import OneProcess
from toolchains import GO_IMPORT, JDK, LIST_LIBRARIES, go, go_root, java, java_libraries, maven, run


def fetch(address, path, body=None):
    with urllib.request.urlopen(f"http://{address}{path}", body, timeout=WAIT_S) as response:
        return response.read().decode()


class InstalledTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.scratch = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        endpoint, cls.coordinators = os.environ.get("RING_TEST_ENDPOINT"), os.environ.get("RING_COORDINATORS")
        if not endpoint:
            printed = cls.enterClassContext(OneProcess()).printed
            endpoint, cls.coordinators = printed["DynamoDB"], printed["gRPC"]
        cls.variables = {"AWS_ENDPOINT_URL": endpoint, "CHAT_DYNAMODB": endpoint, "RING_COORDINATORS": cls.coordinators,
                         "RINGLEADER_BIN": "", "RING_ROUTE": "", "PATH": f"{BIN}:{os.environ['PATH']}"}
        plain = boto3.client("dynamodb", endpoint_url=endpoint)
        cls.addClassCleanup(plain.delete_table, TableName=create_table(plain, "products"))
        run("deploy/release", "--built", Path(BIN).resolve().parent, "--output", cls.scratch / "dist", "go", "java",
            JAVA_HOME=str(JDK))
        (cls.jar,) = cls.scratch.glob("dist/*.jar")
        cls.repository = cls.scratch / "repository"
        for language in ("go", "java"):
            shutil.copytree(f"{ROOT}/client/{language}", cls.repository / "client" / language)
        run("sh", "-ec", "git init -qb main; git add .; git -c user.name=test -c user.email= commit -qm test",
            folder=cls.repository)

    def install(self, text, folder, **variables):
        """Runs the manual's commands that contain the text."""
        (script,) = (block for block in blocks("install.md", "sh") if text in block)
        (folder / "dist").symlink_to(self.scratch / "dist")
        run("sh", "-ec", script, folder=folder, PATH=f"{go_root()}/bin:{os.environ['PATH']}", GOROOT=str(go_root()),
            GOFLAGS="-modcacherw", JAVA_HOME=str(JDK), REPOSITORY=f"file://{self.repository}",
            GIT_CONFIG_GLOBAL=str(folder / "gitconfig"), **variables)

    def go_project(self, name):
        folder = shutil.copytree(f"{ROOT}/examples/go", self.scratch / name)
        go("mod", "edit", f"-replace={GO_IMPORT}={ROOT}/client/go", folder=folder)
        go("mod", "download", folder=folder)
        go("mod", "edit", f"-dropreplace={GO_IMPORT}", f"-droprequire={GO_IMPORT}", folder=folder)
        return folder

    def write_snippets(self, language, target):
        """services_test.py runs the recipe for Spring Boot."""
        found = blocks("sdk-cache.md", language)
        imports = [block for block in found if block.startswith("import ")]
        snippets = "".join(each for each in found if each not in imports).replace("127.0.0.1:7000", self.coordinators)
        template = (HERE / "manual" / f"{target.name}.in").read_text()
        target.write_text(template.replace("// IMPORTS", "".join(imports)).replace("// SNIPPETS", snippets))

    def test_the_manual_names_the_oldest_go_sdk(self):
        (oldest,) = re.findall(r"service/dynamodb (v\S+)", Path(ROOT, "client/go/go.mod").read_text())
        self.assertIn(oldest, Path(ROOT, "docs/sdk-cache.md").read_text())

    def test_the_go_snippets_have_hits_with_the_module_from_git(self):
        folder = self.go_project("go-manual")
        (folder / "chat.go").unlink()
        self.write_snippets("go", folder / "main.go")
        # Go also asks the module's host, which does not exist. The closed proxy keeps that request on this machine.
        self.install("insteadOf", folder, GOPROXY="off", HTTPS_PROXY=f"http://127.0.0.1:{free_port()}")
        go("get", "github.com/guregu/dynamo/v2@v2.1.1", "github.com/prometheus/client_golang/prometheus@v1.23.2",
           "github.com/aws/aws-sdk-go-v2/config@v1.34.3", folder=folder, GOPRIVATE="ringleader.invalid")
        # With -race, it uses the packages that were compiled for the driver.
        go("build", "-race", "-o", "manual", folder=folder)
        self.assertEqual(run(folder / "manual", **self.variables), "6 hits\n")

    def test_the_java_snippets_have_hits_with_the_jar_from_git(self):
        run("git", "clone", f"file://{self.repository}", self.scratch / "clone")
        folder = self.scratch / "clone/client/java"
        maven("package", folder=folder)
        self.write_snippets("java", folder / "Manual.java")
        class_path = f"target/ringleader-cache-0-SNAPSHOT.jar:{java_libraries()}"
        self.assertEqual(run(*java(class_path), "Manual.java", folder=folder, **self.variables), "3 hits\n")

    def start_chat(self, *words):
        rooms, metrics = (f"127.0.0.1:{free_port()}" for _ in range(2))
        service = self.enterContext(subprocess.Popen(words, env={
            **os.environ, **self.variables, "CHAT_LISTEN": rooms, "CHAT_METRICS": metrics}))
        self.addCleanup(service.kill)
        run("examples/load", rooms, rooms, "1")
        return rooms, metrics

    def start_go_chat(self):
        folder = self.go_project("go-chat")
        self.install("-replace", folder)
        go("build", "-race", "-o", "chat", folder=folder)
        return self.start_chat(folder / "chat")

    def start_java_chat(self):
        folder = shutil.copytree(f"{ROOT}/examples/java", self.scratch / "java-chat")
        self.install("install-file", folder)
        version = self.jar.stem.removeprefix("ringleader-cache-")
        maven("compile", LIST_LIBRARIES, f"-Dringleader.version={version}", "-Dmdep.outputFile=listed", folder=folder)
        libraries = (folder / "listed").read_text()
        (installed,) = (Path(path) for path in libraries.split(":") if path.endswith(self.jar.name))
        self.addCleanup(shutil.rmtree, installed.parent)
        return self.start_chat(*java(f"{folder}/target/classes:{libraries}"), "Chat")

    def test_each_chat_has_hits_and_shows_the_writes_of_the_other_with_the_released_files(self):
        services = [self.start_go_chat(), self.start_java_chat()]
        for (writer, _), (reader, metrics) in (services, services[::-1]):
            def hits():
                return int(re.findall(r'reads_total{result="hit"} (\d+)', fetch(metrics, "/metrics"))[0])

            def load_has_hits():
                before = hits()
                self.assertEqual(run("examples/load", writer, reader, "3"), "60 reads, 0 stale\n")
                return hits() > before

            await_true(WAIT_S, load_has_hits, lambda: fetch(metrics, "/metrics"))
            room, text = f"/rooms/{os.urandom(4).hex()}", '<b>"1" & grüße 🙂 %20+'
            fetch(writer, room, text.encode())
            for body in (b"", b"two\nlines", b"x" * 1001, b"\xff"):
                with self.assertRaisesRegex(urllib.error.HTTPError, "400"):
                    fetch(writer, room, body)
            self.assertEqual(fetch(reader, room), f"{text}\n")
