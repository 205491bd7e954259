"""Runs the tests of library_client.cc, and operates their secured cluster when they ask for it."""

import json
import re
import subprocess
from collections.abc import Callable

READ_POLICY = {"Version": "2012-10-17",
               "Statement": [{"Effect": "Allow", "Action": "dynamodb:GetItem", "Resource": "*"}]}


def create_reader(ringctl: Callable[..., str]) -> str:
    """Returns the id and the secret of the new user's key."""
    user = ("--user-name", "reader")
    ringctl("iam", "create-user", *user)
    ringctl("iam", "put-user-policy", *user, "--policy-name", "read", "--policy-document", json.dumps(READ_POLICY))
    key = json.loads(ringctl("--output", "json", "iam", "create-access-key", *user))["AccessKey"]
    return f"{key['AccessKeyId']} {key['SecretAccessKey']}"


def run_library_tests(program: str, environment: dict[str, str], ringctl: Callable[..., str],
                      restart: Callable[[], None], stop: Callable[[], None]) -> None:
    reader = create_reader(ringctl)
    operations: dict[str, Callable[[], str | None]] = {"reader": lambda: reader, "restart": restart, "stop": stop}
    printed = ""
    with subprocess.Popen(["timeout", "1200", program], env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True, errors="replace") as tests:
        assert tests.stdout is not None
        try:
            for line in tests.stdout:
                printed += line
                if request := re.fullmatch(r"operate (\w+)\n", line):
                    print(operations.pop(request[1])(), file=tests.stdin, flush=True)
            assert tests.wait() == 0 and not operations, printed
        finally:
            tests.terminate()
