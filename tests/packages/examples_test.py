"""Runs the three chat services of examples/ on one cluster, each against its installed package."""

import re
import shutil
import subprocess
import sys
import threading
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer

from cluster import Cluster, await_true, free_port
from monitoring.metrics_test import APPLICATION_METRICS, dashboard_expressions, names_in
from release_test import HERE, ROOT, ProjectTest
from suite import install_packages


def fetch(address: str, path: str, body: bytes | None = None) -> str:
    with urllib.request.urlopen(f"http://{address}{path}", body, timeout=120) as response:
        return response.read().decode()


class StaleRoom(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\nmessage 1\n")


class ExamplesTest(ProjectTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.endpoint = f"127.0.0.1:{free_port()}"
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=2,
                                                    coordinator_options=("--dynamodb-listen", cls.endpoint)))
        cls.services = []
        cls.start_python()
        cls.start_javascript()
        cls.start_cpp()

    @classmethod
    def start_python(cls) -> None:
        wheel = cls.make_project("wheel", "ringleader-*.whl")
        cls.call(sys.executable, "-m", "venv", "--system-site-packages", "--without-pip", "venv")
        cls.call("venv/bin/python", "-m", "pip", "install", "--no-index", wheel)
        cls.start("venv/bin/python", ROOT / "examples/python/chat.py")

    @classmethod
    def start_javascript(cls) -> None:
        package = cls.make_project("npm", "ringleader-*-npm-*.tgz")
        install_packages(str(HERE / "npm_project"))
        (cls.folder.parent / "node_modules").symlink_to(HERE / "npm_project/node_modules")
        (cls.folder / "package.json").write_text("{}")
        cls.call("npm", "install", "--no-audit", package)
        cls.start("node", shutil.copy(ROOT / "examples/javascript/chat.mjs", cls.folder))

    @classmethod
    def start_cpp(cls) -> None:
        cls.call("cmake", "--install", ROOT / "build/client", "--component", "client", "--prefix", cls.folder / "sdk")
        cls.call("cmake", "-G", "Ninja", "-S", ROOT / "examples/cpp", "-B", "cpp",
                 f"-DCMAKE_PREFIX_PATH={cls.folder}/sdk", "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Werror")
        cls.call("cmake", "--build", "cpp")
        cls.start("cpp/chat")

    @classmethod
    def start(cls, *words: object) -> None:
        rooms, metrics = (f"127.0.0.1:{free_port()}" for _ in range(2))
        service = cls.enterClassContext(subprocess.Popen(words, cwd=cls.folder, env={
            **cls.environment, "CHAT_LISTEN": rooms, "CHAT_METRICS": metrics, "CHAT_DYNAMODB": f"http://{cls.endpoint}",
            "RING_COORDINATORS": cls.cluster.coordinators}))
        cls.addClassCleanup(service.kill)
        cls.call(ROOT / "examples/load", rooms, rooms, "1")
        cls.services.append((rooms, metrics))

    def tearDown(self) -> None:
        """The services still run, and so may have temporary files."""

    def test_each_has_hits_and_shows_the_writes_of_another_at_once(self) -> None:
        for number, (reader, metrics) in enumerate(self.services):
            def hits() -> float:
                return sum(map(float, re.findall(r'(?m)^ringleader_\w+_cache_reads_total{result="hit"} (.*)',
                                                 fetch(metrics, "/metrics"))))

            def load_has_hits() -> bool:
                before = hits()
                self.assertEqual(self.call(ROOT / "examples/load", self.services[number - 1][0], reader, "5"),
                                 "100 reads, 0 stale\n")
                return hits() > before
            await_true(180, load_has_hits, lambda: fetch(metrics, "/metrics"))

    def test_concurrent_messages_all_arrive_unchanged(self) -> None:
        texts = [f'<b>"{number}" & grüße 🙂 %20+' for number in range(18)]
        with ThreadPoolExecutor(len(texts)) as pool:
            list(pool.map(lambda to, text: fetch(to[0], "/rooms/busy", text.encode()), self.services * 6, texts))
        for rooms, _ in self.services:
            self.assertCountEqual(fetch(rooms, "/rooms/busy").splitlines(), texts)

    def test_they_export_what_the_dashboard_shows(self) -> None:
        shown = {name for name in names_in(" ".join(dashboard_expressions())) if name.startswith(APPLICATION_METRICS)}
        self.assertTrue(shown)
        self.assertLessEqual(shown, names_in("".join(fetch(metrics, "/metrics") for _, metrics in self.services)))

    def test_bad_requests_are_refused(self) -> None:
        for rooms, _ in self.services:
            for body in (b"", b"two\nlines", b"x" * 1001, b"\xff"):
                with self.subTest(body[:10]), self.assertRaisesRegex(urllib.error.HTTPError, "400"):
                    fetch(rooms, "/rooms/empty", body)
            with self.assertRaisesRegex(urllib.error.HTTPError, "404"):
                fetch(rooms, "/rooms/")
            self.assertEqual(fetch(rooms, "/rooms/empty"), "")

    def test_the_load_detects_stale_reads(self) -> None:
        server = self.enterContext(HTTPServer(("127.0.0.1", 0), StaleRoom))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        printed = self.call(ROOT / "examples/load", self.services[0][0], f"127.0.0.1:{server.server_port}", "2", code=1)
        self.assertIn("40 reads, 20 stale", printed)

    def test_the_javascript_passes_the_type_check(self) -> None:
        self.assertEqual(self.call("../node_modules/.bin/tsc", "--noEmit", "--strict", "--checkJs", "--skipLibCheck",
                                   "--types", "node", "--module", "nodenext", "--lib", "es2023", "chat.mjs"), "")
