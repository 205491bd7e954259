"""Follows "Without Docker" of docs/operations/three-hosts.md on three network namespaces. Needs root.

Folders stand for the machines' disks, `cp` for `scp`, and a restart of the same build for the upgrade.
"""

import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from cluster import BIN, ROOT, await_true
from network import NetworkCluster, enter_clients_namespace

MACHINES = ("10.0.0.1", "10.0.0.2", "10.0.0.3")
COPY = 'scp() { local to=${!#}; mkdir -p "${to%%:*}"; cp "${@:1:$#-1}" "${to%%:*}"; }\n'
# An operator's later steps. A comment is a part of the expected output.
WAIT = """
until ringctl status | grep 'now: 1 of the nodes, 1 of'; do sleep 1; done
# failures tolerated now: 1 of the nodes, 1 of the coordinators
"""
METRICS = """
curl -s --cacert secrets/client/ca.pem \\
  --cert secrets/client/identity.pem https://10.0.0.2:9000/metrics | grep _ready
# ringleader_coordinator_ready 1
"""
BACKUP = """
ringctl table create orders --key id
ringctl put orders '{"id": "first"}'
ringctl backup create orders --name drill
"""
RESTORE = """
ringctl table delete orders
ringctl backup restore "$(ringctl backup list orders | grep drill | grep -o 'arn:[^ ]*')" orders
ringctl get orders '{"id": "first"}'
# first
ringctl backup schedule --all --every 1d --keep 14d
"""
STOP_CHECK = """
ringctl node stop-check $OWN:7100 --wait
# can stop now
"""
FINISH = """
until ringctl health; do sleep 1; done
ringctl cluster version --raise
ringctl doctor
# problems: 0
"""


class WalkthroughTest(unittest.TestCase):
    def setUp(self) -> None:
        enter_clients_namespace()
        self.cluster = NetworkCluster(nodes=0, coordinators=0)
        self.addCleanup(self.cluster.__exit__, None)

    def script(self, block: str, machine: str) -> str:
        text = f"cd {self.cluster.directory}; PATH={BIN}:$PATH; OWN={machine}\n{COPY}{block}"
        text = text.replace(" /srv/ringleader", f" $PWD/{machine}").replace("/mnt/backups", "$PWD/backups")
        return re.sub(r"10\.0\.0\.\d", lambda address: str(self.cluster.network.add(address[0])), text)

    def run_block(self, block: str, machine: str = "") -> None:
        result = subprocess.run(["bash", "-e", "-c", self.script(block, machine)], capture_output=True, text=True,
                                timeout=300, env={"PATH": os.environ["PATH"]})
        self.assertEqual(result.returncode, 0, block + result.stdout + result.stderr)
        for expected in re.findall(r"(?m)^# (.*)", block):
            self.assertIn(expected, result.stdout)

    def start(self, block: str, machine: str) -> None:
        Path(self.cluster.directory, f"{machine}.log").write_text("")
        self.cluster.commands[machine] = ["bash", "-c", self.script(f"exec {block}", machine)]
        self.cluster.start(machine)
        await_true(120, lambda: "is ready." in self.cluster.log(machine, 1000), lambda: self.cluster.log(machine))

    def test_the_commands_work(self) -> None:
        page, section = Path(ROOT, "docs/operations/three-hosts.md").read_text().split("## Without Docker")
        secrets, start = re.findall(r"(?s)```sh\n(.*?)```", section)
        (sign_in,) = re.findall(r"(?s)```sh\n(export .*?)```", page)
        self.run_block(secrets)
        for machine in MACHINES:
            self.start(start.split("--join")[0] if machine == MACHINES[0] else start, machine)
        for block in (WAIT, METRICS, BACKUP, RESTORE):
            self.run_block(sign_in + block)
        for machine in MACHINES:
            self.run_block(sign_in + STOP_CHECK, machine)
            self.cluster.terminate(machine)
            self.start(start, machine)
        self.run_block(sign_in + FINISH)

        self.cluster.kill(MACHINES[0])
        shutil.rmtree(f"{self.cluster.directory}/{self.cluster.network.add(MACHINES[0])}/data")
        self.start(start, MACHINES[0])
        self.run_block(f"{sign_in}{WAIT}ringctl node remove 1\nringctl scan orders\n# first")
