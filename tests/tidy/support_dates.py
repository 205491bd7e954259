"""Fails if an image of deploy/README.md is near the end of its support. The weekly workflow runs it."""

import datetime
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
NOTICE = datetime.timedelta(days=120)


def listed_versions() -> dict[str, datetime.date | None]:
    """Returns each image and action of the table, with the end of its support if that is announced."""
    section = (ROOT / "deploy/README.md").read_text().split("## Images and actions")[1]
    return {name: datetime.date.fromisoformat(end) if end else None
            for name, end in re.findall(r"(?m)^\| `(\S+)` \| [^|]+ \| *([\d-]*) *\|$", section)}


def ending_soon(today: datetime.date) -> list[str]:
    return [f"{name} is supported only until {end}. Replace it, and update deploy/README.md."
            for name, end in listed_versions().items() if end is not None and end - today < NOTICE]


if __name__ == "__main__":
    sys.exit("\n".join(ending_soon(datetime.date.today())) or None)
