"""Starts and drives the servers of the benchmarks of the DynamoDB API."""

import contextlib
import glob
import json
import random
import string
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import harness_path  # noqa: F401
from cluster import BIN, await_true, free_port

# dynalite checks the form of a signature, but not its value.
HEADERS = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Date": "20250101T000000Z",
           "Authorization": "AWS4-HMAC-SHA256 Credential=local/20250101/us-east-1/dynamodb/aws4_request, "
                            "SignedHeaders=host, Signature=0"}
LETTERS = (string.ascii_letters * 5)[:256].encode()
CREATE = """{"TableName": "bench", "BillingMode": "PAY_PER_REQUEST",
             "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
             "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}"""


def distinct_text(length: int) -> str:
    """Returns random letters, which no store can compress by their neighbours."""
    return random.randbytes(length).translate(LETTERS).decode()


def call_headers(operation: str) -> dict[str, str]:
    """Returns the headers of the first attempt of an SDK's call."""
    return {**HEADERS, "X-Amz-Target": f"DynamoDB_20120810.{operation}", "Amz-Sdk-Invocation-Id": str(uuid.uuid4()),
            "Amz-Sdk-Request": "attempt=1"}


def call(url: str, operation: str, body: str) -> str:
    request = urllib.request.Request(url, body.encode(), call_headers(operation))
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
        return response.read().decode()


def answers(url: str) -> bool:
    try:
        return "TableNames" in call(url, "ListTables", "{}")
    except urllib.error.URLError:
        return False


def create_table(url: str) -> None:
    await_true(60, lambda: answers(url), lambda: f"{url} answers")
    call(url, "CreateTable", CREATE)
    await_true(60, lambda: '"TableStatus":"ACTIVE"' in call(url, "DescribeTable", '{"TableName": "bench"}'),
               lambda: "the table is active")


@contextlib.contextmanager
def dynalite(program: str) -> Iterator[str]:
    port = free_port()
    with tempfile.TemporaryDirectory() as directory:
        with subprocess.Popen([program, "--host", "127.0.0.1", "--port", str(port), "--path", f"{directory}/data"],
                              stdout=subprocess.DEVNULL) as process:
            try:
                yield f"http://127.0.0.1:{port}/"
            finally:
                process.kill()


def ring_bench(url: str, **options: object) -> Any:
    """Runs ring-bench with items of 1 KB, and returns its report."""
    options = {"target": "dynamodb", "endpoints": urllib.parse.urlsplit(url).netloc, "output": "json",
               "value_bytes": 1000, "outstanding": 64, "warm_up_s": 1, **options}
    words = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
    ran = subprocess.run([f"{BIN}/ring-bench", *words], capture_output=True, text=True, check=False)
    if not ran.stdout:
        raise SystemExit(ran.stderr)
    return json.loads(ran.stdout)


def rate_of(report: Any) -> float:
    return float(report["all"]["count"] / report["seconds"])


def processor_s(pid: int) -> float:
    total = 0
    for path in glob.glob(f"/proc/{pid}/task/*/schedstat"):
        with contextlib.suppress(OSError), open(path) as file:
            total += int(file.read().split()[0])
    return total / 1e9


def memory_mib(pid: int, field: str = "VmRSS") -> float:
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(f"{field}:")) / 1024
