#!/usr/bin/python3
"""Runs Debian's Compose v1, but parses and validates each file only once.

Compose v1 repeats both steps for each `extends`, which takes most of every command's processor time.
"""

import copy
import functools
import importlib
import os
import sys
from typing import Any


def main() -> None:
    try:
        config: Any = importlib.import_module("compose.config.config")
    except ImportError:  # Debian 13 packages v2.
        os.execvp("docker-compose", ["docker-compose", *sys.argv[1:]])
    load, validate = functools.cache(config.load_yaml), config.validate_against_config_schema
    valid: set[str] = set()

    def validate_once(*arguments: object) -> None:
        if (text := repr(arguments)) not in valid:
            validate(*arguments)
            valid.add(text)

    config.load_yaml = lambda *arguments, **options: copy.deepcopy(load(*arguments, **options))
    config.validate_against_config_schema = validate_once
    importlib.import_module("compose.cli.main").main()


if __name__ == "__main__":
    main()
