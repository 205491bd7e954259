"""Protects deploy/replace-file.sh: a failure at any step leaves the old file, and the steps come in a durable order."""

import os
import stat
import subprocess
import tempfile
import unittest
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]


class ReplaceFileTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.target = self.folder / "-a file"
        self.target.write_text("old\n")

    def shell(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["bash", "-uc", f'source "$0"; {script}', ROOT / "deploy/replace-file.sh",
                               self.target.name], cwd=self.folder, capture_output=True, text=True, timeout=60)

    def output(self, script: str) -> str:
        result = self.shell(script)
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        return result.stdout

    def test_the_new_bytes_are_synced_before_the_rename_and_the_folder_after_it(self) -> None:
        steps = self.output('sync() { if [[ -d $2 ]]; then echo "sync $2"; else echo "sync $(cat "$2")"; fi; };'
                            'mv() { echo "rename over $(cat "$4")"; command mv "$@"; }; replace_file "$1" echo new')
        self.assertEqual(steps.splitlines(), ["sync new", "rename over old", f"sync {self.folder}/"])
        self.assertEqual(self.target.read_text(), "new\n")

    def test_a_failure_leaves_the_old_file_and_nothing_else(self) -> None:
        scripts = [f'{step}() {{ return 1; }}; replace_file "$1" echo new'
                   for step in ("mktemp", "cp", "sync", "mv")]
        scripts += ['replace_file "$1" sh -c "echo half; exit 1"', 'replace_file "$1" cat missing',
                    'ulimit -f 1; replace_file "$1" head -c 100000 /dev/zero']
        for script in scripts:
            self.assertEqual(self.shell(script + " || exit 7").returncode, 7, script)
            self.assertEqual([path.read_text() for path in self.folder.iterdir()], ["old\n"], script)

    def test_a_folder_that_cannot_be_synced_is_an_error(self) -> None:
        self.assertEqual(self.shell('sync() { [[ ! -d $2 ]]; }; replace_file "$1" echo new').returncode, 1)

    def test_modes_are_kept_and_a_secret_is_never_readable(self) -> None:
        self.target.chmod(0o640)
        self.output('umask 022; replace_file "$1" true; replace_file new true;'
                    'replace_file -m 0400 secret sh -c "stat -c %a .replace-*"')
        self.assertEqual({path.name: stat.S_IMODE(path.stat().st_mode) for path in self.folder.iterdir()},
                         {self.target.name: 0o640, "new": 0o644, "secret": 0o400})
        self.assertEqual((self.folder / "secret").read_text(), "600\n")

    @unittest.skipUnless(os.geteuid() == 0, "only root can give a file away")
    def test_the_owner_is_kept_or_set(self) -> None:
        os.chown(self.target, 12, 34)
        printed = self.output('replace_file "$1" true; replace_file -o 56:78 new true; stat -c %u:%g -- "$1" new')
        self.assertEqual(printed, "12:34\n56:78\n")

    def test_an_access_control_list_is_kept_and_none_is_inherited(self) -> None:
        self.output('chmod 600 -- "$1"; setfacl -m u:7000:r -- "$1"; touch plain; setfacl -dm u:7001:r .')
        before = self.output('getfacl -- "$1" plain')
        self.assertEqual(self.output('replace_file "$1" true; replace_file plain true; getfacl -- "$1" plain'), before)

    @unittest.skipUnless(os.geteuid() == 0, "only root can give a file away")
    def test_the_mode_of_a_lost_group_is_not_given_to_another(self) -> None:
        os.chown(self.target, 0, 34)
        self.target.chmod(0o640)
        self.output('chown() { false; }; chgrp() { false; }; replace_file "$1" true')
        self.assertEqual(stat.S_IMODE(self.target.stat().st_mode), 0o600)

    def test_patterns_are_added_to_a_gitignore_once(self) -> None:
        printed = self.output('printf own > .gitignore; ignore_in_git . /a /b; ignore_in_git . /b; cat .gitignore')
        self.assertEqual(printed, "own\n/a\n/b\n")

    def test_links_pipes_and_devices_stay_what_they_are(self) -> None:
        printed = self.output('ln -s -- "$1" link; ln -s absent dangling; mkfifo pipe; cat pipe &'
                              'for name in link dangling pipe /dev/null; do replace_file $name echo $name; done; wait;'
                              'replace_file /dev/stdout echo out; stat -c %F link dangling pipe /dev/null')
        self.assertEqual(printed, "pipe\nout\nsymbolic link\nsymbolic link\nfifo\ncharacter special file\n")
        self.assertEqual((self.target.read_text(), (self.folder / "absent").read_text()), ("link\n", "dangling\n"))
