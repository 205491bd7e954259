"""Checks that proto/README.md leads to the main services, and describes the Raft service as the code has it."""

import re
import unittest
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]
PROTO = ROOT / "proto"
README = (PROTO / "README.md").read_text()


class ProtoTest(unittest.TestCase):
    def test_every_file_begins_with_its_purpose(self) -> None:
        files = list(PROTO.rglob("*.proto"))
        self.assertTrue(files)
        self.assertEqual([path for path in files if not path.read_text().startswith("// ")], [])

    def test_each_main_service_is_in_its_linked_file(self) -> None:
        files = dict(re.findall(r"\[`(\w+)`\]\((\S+\.proto)\)", README))
        for service in ("Data", "Cache", "Cluster"):
            self.assertIn(f"\nservice {service} {{", (PROTO / files[service]).read_text())

    def test_the_raft_service_is_that_of_the_transport(self) -> None:
        code = (ROOT / "replication/transport/transport.cc").read_text()
        for in_code, in_readme in ((r'"(/ringleader\.[\w./]+)"', r"`(/ringleader\.[\w./]+)`"),
                                   (r'"(ring-[\w-]+)"', r"(?m)^\| `(ring-[\w-]+)`"),
                                   (r"kFrameVersion = (\d+)", r"version byte (\d+)")):
            found = re.findall(in_code, code)
            self.assertTrue(found, in_code)
            self.assertCountEqual(re.findall(in_readme, README), found)
