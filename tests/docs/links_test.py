"""Checks that the manual's links and cited files exist, and that its index lists every page."""

import os
import re
import unittest
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ("client", "cmake", "coordinator", "deploy", "docs", "examples", "gateway", "jobs", "lib", "node", "proto",
           "replication", "tests", "tools")
PAGES = sorted([*ROOT.glob("*.md"), *(page for folder in FOLDERS for page in (ROOT / folder).rglob("*.md")
                                      if "node_modules" not in page.parts)])
# Released programs, packages and charts name these, so they must stay. metrics_test.py checks the anchors of alerts.
RELEASED = ("access-control.md", "redis.md",
            "operations/alerts.md", "operations/backup.md", "operations/certificates.md", "operations/deployment.md",
            "operations/kubernetes.md#larger-volumes", "operations/security.md")


def prose(page: Path) -> str:
    """Returns the page without its fenced code blocks."""
    return re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.M | re.S)


def anchors(page: Path) -> set[str]:
    headings = re.findall(r"^#+ (.*)$", prose(page), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links(page: Path) -> list[tuple[Path, str]]:
    """Returns the file and the anchor of each relative link."""
    targets = re.findall(r"\]\((?!\w+:)([^)#\s]*)#?([^)\s]*)\)", prose(page))
    return [(Path(os.path.normpath(page.parent / path)) if path else page, anchor) for path, anchor in targets]


class LinksTest(unittest.TestCase):
    def test_every_link_resolves(self) -> None:
        found = [(page, target, anchor) for page in PAGES for target, anchor in links(page)]
        self.assertTrue(found)
        broken = [f"{page}: {target}#{anchor}" for page, target, anchor in found
                  if not target.exists() or (anchor and anchor not in anchors(target))]
        self.assertEqual(broken, [])

    def test_every_cited_source_file_exists(self) -> None:
        pattern = rf"`((?:{'|'.join(FOLDERS)})/[\w/.-]+\.(?:h|cc|py|proto|cmake|md))`"
        cited = [(page, path) for page in PAGES for path in re.findall(pattern, prose(page))]
        self.assertTrue(cited)
        self.assertEqual([f"{page}: {path}" for page, path in cited if not (ROOT / path).exists()], [])

    def test_the_index_lists_every_page(self) -> None:
        index = ROOT / "docs" / "README.md"
        listed = {index, *(target for target, _ in links(index))}
        self.assertEqual(set((ROOT / "docs").rglob("*.md")) - listed, set())

    def test_no_page_outside_the_reference_is_long(self) -> None:
        # Released alert rules name the page of alerts, so it cannot move into the folder of the reference.
        reference = {*ROOT.glob("docs/reference/*.md"), ROOT / "docs/operations/alerts.md"}
        words = {page: len(page.read_text(encoding="utf-8").split()) for page in ROOT.glob("docs/**/*.md")}
        self.assertEqual([page for page, count in words.items() if count > 2000 and page not in reference], [])

    def test_the_names_in_released_programs_still_lead_somewhere(self) -> None:
        for link in RELEASED:
            name, _, anchor = link.partition("#")
            self.assertIn(anchor, {"", *anchors(ROOT / "docs" / name)}, link)
