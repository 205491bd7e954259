"""Protects that a folder of secrets stays out of git, and that replacing a secret leaves its access as it was."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import BIN


class SecretsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.shell("git init --quiet")

    def shell(self, script: str) -> str:
        return subprocess.check_output(["bash", "-ec", f'PATH="{BIN}:$PATH"; {script}'], cwd=self.folder, text=True)

    def staged(self) -> list[str]:
        return self.shell("git add -A; git ls-files").split()

    def test_git_takes_nothing_from_a_new_folder(self) -> None:
        self.shell("ringctl security init deep/keys; touch deep/keys/root.env deep/notes")
        self.assertEqual(self.staged(), ["deep/notes"])

    def test_a_renewal_hides_the_folder_of_an_earlier_release(self) -> None:
        self.shell("ringctl security init keys; rm -f keys/.gitignore; ringctl security renew keys")
        self.assertEqual(self.staged(), [])

    def test_a_folder_with_other_files_hides_only_its_secrets(self) -> None:
        self.shell("mkdir client; touch client/app.py junk; printf junk > .gitignore; ringctl security init .")
        ignored = self.shell("cat .gitignore")
        self.shell("ringctl security renew .")
        self.assertEqual(self.shell("cat .gitignore"), ignored)
        self.assertEqual([name for name in self.staged() if not name.endswith("/ca.pem")],
                         [".gitignore", "authority/hosts", "client/app.py"])

    def test_a_new_key_and_a_renewal_keep_the_access(self) -> None:
        self.shell("ringctl security init keys; setfacl -m u:7000:r keys/master.keys keys/node/identity.pem;"
                   "chmod 640 keys/client/identity.pem; setfacl -dm u:7001:r keys/client")
        files = "keys/master.keys keys/*/identity.pem"
        access, contents = self.shell(f"getfacl {files}"), self.shell(f"cksum {files}").splitlines()
        self.shell("ringctl security add-key keys/master.keys; ringctl security renew keys")
        self.assertEqual(self.shell(f"getfacl {files}"), access)
        self.assertFalse(set(contents) & set(self.shell(f"cksum {files}").splitlines()))
