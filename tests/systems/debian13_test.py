"""Runs the README's two commands in a new Debian 13, which debootstrap makes. It needs root.

The root's base and its compiler cache stay in build/debian13/ for the next run.
"""

import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from clean_root import ENVIRONMENT, CleanRoot
from cluster import ROOT

FOLDER = Path(ROOT, "build/debian13")
USER = "setpriv --reuid=4321 --regid=4321 --clear-groups env HOME=/tmp"
# Unlike a plain chroot, a root that is moved to / lets the tests make namespaces of their own.
ENTER = """mount --rbind "$0" "$0" && cd "$0" && mount -t proc proc proc && mount --rbind /dev dev &&
    mount --rbind /sys sys && mount --bind ../ccache ccache && mount --move . / &&
    chroot . bash -e -o pipefail -c "cd /src; $1"; exit"""
# These and the machine's own authorities let apt reach its mirror as it does outside.
INHERITED = re.compile(r"(https?|no)_proxy", re.I)
AUTHORITIES = "usr/local/share/ca-certificates"


class Debian13Test(unittest.TestCase):
    def setUp(self):
        self.root = CleanRoot(FOLDER, "trixie")
        self.addCleanup(self.root.close)
        for folder in (FOLDER / "ccache", self.root.path / "ccache"):
            folder.mkdir(exist_ok=True)
        if Path("/", AUTHORITIES).exists():
            shutil.copytree(f"/{AUTHORITIES}", self.root.path / AUTHORITIES, dirs_exist_ok=True)
        # The clone has the history, which some tests read. The uncommitted changes are copied over it.
        subprocess.run(["sh", "-ec", """git clone --quiet --no-hardlinks --no-checkout . "$0" && git -C "$0" reset -q
            git ls-files -coz --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$0" """,
                        self.root.path / "src"], cwd=ROOT, check=True)

    def call(self, script, code=0, online=False):
        environment = {**ENVIRONMENT, "HOME": "/root", "CCACHE_DIR": "/ccache",
                       **{name: value for name, value in os.environ.items() if online and INHERITED.fullmatch(name)}}
        result = subprocess.run([*([] if online else self.root.in_network), "unshare", "--mount", "--pid",
                                 "--kill-child", "sh", "-c", ENTER, self.root.path, script], env=environment,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        self.assertEqual(result.returncode, code, f"{script}:\n{result.stdout[-8000:]}")
        return result.stdout

    def test_an_ordinary_user_starts_a_cluster_and_runs_the_tests(self):
        self.call("chown -R 4321:4321 /src /ccache")
        (command,) = re.findall(r"^  sudo (.*)$", self.call(f"{USER} deploy/up", code=1), re.M)
        self.call(command, online=True)
        self.call(f"""{USER} deploy/up
            build/bin/ringctl table create music --key artist:S
            build/bin/ringctl put music '{{"artist": "Nina Simone"}}'
            build/bin/ringctl scan music | grep Nina
            {USER} deploy/down --wipe""")
        (command,) = re.findall(r"^  sudo (.*)$", self.call(f"{USER} tests/run", code=1), re.M)
        self.call(command, online=True)
        self.assertRegex(self.call(f"{USER} tests/run"), r"\n\d+ passed, 0 failed")
