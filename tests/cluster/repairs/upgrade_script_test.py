"""Runs the steps of deploy/upgrade, with shell functions in place of Docker and the cluster."""

import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import ROOT

# A tag is a file. Each step prints whether `up` would find the servers' image, and the image of the guard.
HOST = r"""
exec 3>&1
has() { [[ -e $1 ]] && echo tagged || echo untagged; }
step() { echo "$* $(has ringleader:serving) $(has guard-image)" >&3; }
docker() { case $1 in tag) cp "$2" "$3" ;; rmi) rm "$4" ;; image) [[ -e $5 ]] && echo new ;; esac; }
compose() { step "$1 ${*: -1}"; [[ $* != up*${CRASH:-never} ]] || kill -KILL $$; }
ringctl() { step "$*"; }
containers() { echo "$1"; }
inspect() {
  case $1 in
    *Env*) echo "RING_ADVERTISE=$2" ;; *Status*) echo running ;; *Config.Image*) echo guard-image ;; *) echo new ;;
  esac
}
coordinator_can_stop() { :; }
release_of() { :; }
check_cluster_version() { :; }
check_settings() { :; }
say() { :; }
action=upgrade ignores_alarms=true timeout=5 prefix='' builder=coordinator servers='coordinator node'
repository=ringleader image=ringleader:serving target=ringleader:built project=shop defined=$GUARD
find_guard
build
roll
step ended
"""
DOCKERFILES = {"prometheus": "docker/prometheus.Dockerfile", "balancer": "haproxy/Dockerfile"}


class UpgradeScriptTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("docker", "haproxy"):
            shutil.copytree(f"{ROOT}/deploy/{name}", self.folder / name,
                            ignore=shutil.ignore_patterns("unfinished-upgrade"))
        for tag in ("ringleader:serving", "ringleader:built", "guard-image"):
            (self.folder / tag).touch()

    def upgrade(self, guard, crash=""):
        functions = Path(ROOT, "deploy/upgrade").read_text(encoding="utf-8").split("\naction=upgrade")[0]
        script = f"docker() {{ :; }}\nGUARD={guard} CRASH={crash}\n{functions}{HOST}"
        result = subprocess.run(["bash", "-c", script, "./upgrade"], cwd=self.folder, text=True, capture_output=True,
                                timeout=60)
        self.assertEqual(result.stderr, "")
        return result.stdout.splitlines()

    def build(self, guard):
        """Runs the Dockerfile's two steps that look for the notice, with a temporary folder as their target."""
        dockerfile = self.folder / DOCKERFILES[guard]
        ((sources, target, check),) = re.findall(r"(?m)^COPY (.*\[e\]) (\S+)\nRUN (.*)", dockerfile.read_text())
        with tempfile.TemporaryDirectory() as image:
            script = f"shopt -s nullglob; cp {sources} {image} && {check.replace(target, image + '/')}"
            result = subprocess.run(["bash", "-c", script], cwd=dockerfile.parent, text=True, capture_output=True)
        return result.returncode, result.stdout + result.stderr

    def test_the_host_is_reserved_and_up_lacks_an_image_in_every_step(self):
        self.assertEqual(self.upgrade("prometheus"), [
            "build prometheus tagged tagged", "build coordinator tagged tagged",
            "node stop-check node untagged untagged", "up coordinator tagged untagged",
            "node stop-check node untagged untagged", "up node tagged untagged",
            "node stop-check node --release untagged untagged", "ended tagged tagged"])

    def test_after_a_crash_up_fails_with_the_remedy_until_the_upgrade_is_resumed(self):
        for guard in DOCKERFILES:
            with self.subTest(guard):
                self.assertEqual(self.upgrade(guard, crash="node")[-1], "up node tagged untagged")
                code, printed = self.build(guard)
                self.assertEqual(code, 1)
                self.assertIn("resume it with deploy/upgrade", printed)
                *steps, built, ended = self.upgrade(guard)
                self.assertEqual([step for step in steps if not step.endswith(" untagged")], [])
                self.assertEqual((built, ended), (f"build {guard} tagged tagged", "ended tagged tagged"))
                self.assertEqual(self.build(guard), (0, ""))
