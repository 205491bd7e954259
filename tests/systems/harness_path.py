"""Lets the scripts of this folder import the shared harness. Import it before any module of the harness."""

import sys
from pathlib import Path

FOLDERS = ("cluster", "compose", "packages", "../deploy/packaging")

sys.dont_write_bytecode = True
sys.path += [str(Path(__file__).resolve().parents[1] / folder) for folder in FOLDERS]
