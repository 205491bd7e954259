"""Runs the ticket shop's commands against a real cluster, and compares their output with the page.

The test starts the cluster itself, in place of the first block. tests/compose/up_test.sh covers deploy/up.
"""

import contextlib
import os
import re
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import BIN, Cluster, free_port

ROOT = Path(__file__).resolve().parents[2]
SEPARATOR = "-- end of step --"


def tutorial_steps(name: str = "../examples/ticket-shop.md") -> list[tuple[str, str]]:
    """Returns each shell block with the output that the page shows below it, which may be empty."""
    page = (ROOT / "docs" / name).read_text(encoding="utf-8")
    return re.findall(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", page, re.M | re.S)


def run_script(script: str, folder: str, environment: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """Runs the script, and then ends what it has left in the background."""
    with subprocess.Popen(["bash", "-e", "-o", "pipefail", "-c", script], cwd=folder, env=environment, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True) as shell:
        try:
            output, errors = shell.communicate(timeout=600)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
    return subprocess.CompletedProcess(shell.args, shell.returncode, output, errors)


class TutorialTest(unittest.TestCase):
    def test_every_step_prints_what_the_page_shows(self) -> None:
        (start, _), *steps = tutorial_steps()
        self.assertIn("deploy/up", start)
        self.assertTrue(any(shown for _, shown in steps))
        dynamodb, redis = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
        webhook = free_port()
        with tempfile.TemporaryDirectory() as folder:
            options = ("--dynamodb-listen", dynamodb, "--redis-listen", redis, "--backup-location", f"{folder}/backups",
                       "--trigger-targets", f"http://127.0.0.1:{webhook}/")
            Path(folder, "backups").mkdir()
            with Cluster(partitions=4, coordinator_options=options) as cluster:
                Path(folder, ".cluster").mkdir()
                Path(folder, ".cluster", "node-1.pid").write_text(str(cluster.processes["node-1"].pid))
                addresses = {"7000": cluster.coordinators, "8000": dynamodb, "6379": redis,
                             "3000": f"127.0.0.1:{webhook}"}
                script = "".join(f"{commands}echo '{SEPARATOR}'\n" for commands, _ in steps)
                script = re.sub(r"127\.0\.0\.1:(\d+)", lambda found: addresses[found[1]], script)
                script = script.replace('"127.0.0.1", 3000', f'"127.0.0.1", {webhook}')
                environment = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", "NO_PROXY": "*",
                               "AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.devnull,
                               "AWS_SHARED_CREDENTIALS_FILE": os.devnull}
                result = run_script(script, folder, environment)
                self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
                self.assertIsNotNone(cluster.processes["node-1"].poll(), "the tutorial kills this node")
                cluster.kill("node-1")
        for (commands, shown), printed in zip(steps, result.stdout.split(f"{SEPARATOR}\n")):
            if shown:
                self.assertEqual(printed, shown, commands)
