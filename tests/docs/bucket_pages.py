"""Reads the examples of the manual's pages on buckets, for the tests that run them in each language.

docs/key-value.md creates the client. Each further page may use that client, but nothing of another page. A block whose
first line is a comment with a file name is a whole file instead.
"""

import re
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / "docs"
PAGES = [DOCS / "cache.md", *sorted(DOCS.glob("buckets/*.md"))]
FILE_NAME = re.compile(r"(?:#|//) (\S+\.\w+)\n")


def blocks_of(page: Path, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", page.read_text(encoding="utf-8"), re.M | re.S)


def connection(language: str) -> str:
    (block,) = blocks_of(DOCS / "key-value.md", language)
    return block


def examples(language: str) -> list[str]:
    """Returns the statements of each page that has some."""
    pages = ("".join(block for block in blocks_of(page, language) if not FILE_NAME.match(block)) for page in PAGES)
    return list(filter(None, pages))


def files(page: str, language: str) -> dict[str, str]:
    """Returns a page's whole files by their names."""
    return {found[1]: block for block in blocks_of(DOCS / page, language) if (found := FILE_NAME.match(block))}
