"""Lets the scripts of this folder find the harness as the tests do. Import it before any module of the harness."""

import runpy
from pathlib import Path

runpy.run_path(str(Path(__file__).resolve().parents[1] / "harness_path.py"))
