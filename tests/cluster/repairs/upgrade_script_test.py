"""Runs the steps of deploy/upgrade on one of several hosts, with shell functions in place of Docker and the cluster."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import ROOT

# A tag is a file. Each step prints whether `up` would find the servers' image.
HOST = r"""
exec 3>&1
step() { echo "$* $([[ -e ringleader:serving ]] && echo tagged || echo untagged)" >&3; }
docker() { case $1 in tag) touch "$3" ;; rmi) rm "$4" ;; image) [[ -e $5 ]] && echo new ;; esac; }
compose() { step "up ${*: -1}"; }
ringctl() { step "$*"; }
containers() { echo "$1"; }
inspect() { case $1 in *Env*) echo "RING_ADVERTISE=$2" ;; *Status*) echo running ;; *) echo new ;; esac; }
coordinator_can_stop() { :; }
release_of() { :; }
check_cluster_version() { :; }
check_settings() { :; }
say() { :; }
action=upgrade ignores_alarms=true timeout=5 prefix='' builder=coordinator servers='coordinator node'
repository=ringleader image=ringleader:serving target=ringleader:built
touch "$image" "$target"
roll
step ended
"""


class UpgradeScriptTest(unittest.TestCase):
    def test_the_host_is_reserved_and_up_finds_no_image_between_the_steps(self):
        functions = Path(ROOT, "deploy/upgrade").read_text(encoding="utf-8").split("\naction=upgrade")[0]
        with tempfile.TemporaryDirectory() as folder:
            result = subprocess.run(["bash", "-c", "docker() { :; }\n" + functions + HOST], cwd=folder, text=True,
                                    capture_output=True, timeout=60)
        self.assertEqual(result.stdout.splitlines(), [
            "node stop-check node untagged", "up coordinator tagged", "node stop-check node untagged", "up node tagged",
            "node stop-check node --release untagged", "ended tagged"], result.stderr)
