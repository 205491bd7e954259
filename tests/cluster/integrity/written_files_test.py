"""Protects the files that ringctl writes, and the keys that servers read, from full disks and power cuts.

Needs root."""

import contextlib
import fcntl
import json
import os
import struct
import subprocess
import unittest
from collections.abc import Iterator
from pathlib import Path

from cluster import BIN, Cluster, free_port
from damage import KnownCluster
from small_disk import SmallDisk

EXT4_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2


class CutDisk(SmallDisk):
    """An ext4 file system that writes nothing to its device before a sync asks for it."""

    def mount(self) -> None:
        image = Path(f"{self.path}.image")
        if not image.exists():
            subprocess.run(["mkfs.ext4", "-q", str(image), f"{self.megabytes}M"], check=True, capture_output=True)
        subprocess.run(["mount", "-o", "loop,noauto_da_alloc,commit=600", str(image), self.path], check=True)

    def cut_power(self) -> None:
        folder = os.open(self.path, os.O_RDONLY)
        fcntl.ioctl(folder, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(folder)
        subprocess.run(["umount", self.path], check=True)
        self.mount()


class WrittenFilesTest(unittest.TestCase):
    cluster: KnownCluster
    redis: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.redis = f"127.0.0.1:{free_port()}"
        cls.cluster = cls.enterClassContext(
            KnownCluster(nodes=1, replicas=1, coordinator_options=("--redis-listen", cls.redis)))
        cls.cluster.load(300)

    @contextlib.contextmanager
    def disk(self, kind: type[SmallDisk], megabytes: int) -> Iterator[tuple[SmallDisk, Path]]:
        folder = Path(self.cluster.directory, self.id())
        with kind(str(folder), megabytes) as disk:
            yield disk, folder

    def test_an_export_that_fills_the_disk_leaves_the_last_one(self) -> None:
        with self.disk(SmallDisk, 2) as (disk, folder):
            file = folder / "things.json"
            self.cluster.ringctl("export", "things", str(file))
            before = file.read_bytes()
            self.cluster.load(300)
            failed = self.cluster.ringctl("export", "things", str(file), check=False)
            self.assertEqual(failed.returncode, 1)
            self.assertTrue(file.read_bytes() == before)
            self.assertRegex(failed.stderr, "No space left on device.*things.json was not changed")
            self.assertEqual(os.listdir(folder), ["things.json"])

    def test_what_a_command_has_written_survives_a_power_cut(self) -> None:
        self.cluster.ringctl("table", "create", "watched", "--key", "id", "--stream", "new-image")
        self.cluster.ringctl("put", "watched", '{"id": "a"}')
        with self.disk(CutDisk, 16) as (disk, folder):
            assert isinstance(disk, CutDisk)
            for command in (("export", "things"), ("doctor", "--bundle"),
                            ("watch", "watched", "--once", "--from", "oldest", "--position-file"),
                            ("redis", "export", "--gateway", f"redis://{self.redis}")):
                with self.subTest(command[0]):
                    file = folder / command[0]
                    self.cluster.ringctl(*command, str(file), check=command[0] != "doctor")
                    written = file.read_bytes()
                    disk.cut_power()
                    self.assertTrue(file.exists() and file.read_bytes() == written)

    def test_links_pipes_and_devices_stay_what_they_are(self) -> None:
        folder = Path(self.cluster.directory)
        expected = sorted(self.cluster.ringctl("export", "things").stdout.splitlines())
        link, file, pipe = folder / "link", folder / "file", folder / "pipe"
        link.symlink_to("file")
        self.cluster.ringctl("export", "things", str(link))
        file.chmod(0o604)
        self.cluster.ringctl("export", "things", str(link))
        self.assertEqual((link.is_symlink(), file.stat().st_mode & 0o777), (True, 0o604))
        self.assertTrue(sorted(file.read_text().splitlines()) == expected)

        os.mkfifo(pipe)
        export = [f"{BIN}/ringctl", "--coordinators", self.cluster.coordinators, "export", "things"]
        with subprocess.Popen([*export, pipe], stderr=subprocess.DEVNULL) as writer:
            self.assertTrue(sorted(pipe.read_text().splitlines()) == expected)
        self.assertEqual((writer.returncode, pipe.is_fifo()), (0, True))
        with file.open("w+") as redirected:
            subprocess.run([*export, "/dev/stdout"], stdout=redirected, stderr=subprocess.DEVNULL, check=True)
            self.assertTrue(sorted(redirected.read().splitlines()) == expected)
        self.assertIn("the output is incomplete", self.cluster.output("export", "things", "/dev/full"))

    def test_a_mounted_file_gets_the_export(self) -> None:
        with self.disk(SmallDisk, 16) as (_, folder):
            outside, inside = folder / "outside", folder / "inside"
            outside.write_text("old\n" * 1_000_000)
            inside.touch()
            subprocess.run(["mount", "--bind", outside, inside], check=True)
            try:
                self.cluster.ringctl("export", "things", str(inside))
            finally:
                subprocess.run(["umount", inside], check=True)
            self.assertCountEqual(outside.read_text().splitlines(),
                                  self.cluster.ringctl("export", "things").stdout.splitlines())
            self.assertCountEqual(os.listdir(folder), ["outside", "inside"])

    def test_two_exports_to_one_file_do_not_mix(self) -> None:
        file = Path(self.cluster.directory, "shared.json")
        with open(file.with_name(".shared.json.ringleader-new"), "w") as unfinished:
            fcntl.flock(unfinished, fcntl.LOCK_EX)
            self.assertIn("by another process", self.cluster.output("export", "things", str(file)))
        self.cluster.ringctl("export", "things", str(file))
        self.assertEqual(len(list(map(json.loads, file.read_text().splitlines()))), len(self.cluster.items))
        self.assertFalse(os.path.exists(unfinished.name))


class CopiedKeysTest(unittest.TestCase):
    def test_a_copied_key_is_durable_before_it_encrypts(self) -> None:
        cluster = Cluster(nodes=1, replicas=1, partitions=1, secure=True)
        disk = cluster.beneath.enter_context(CutDisk(f"{cluster.secrets}/coordinator", 16))
        keys = Path(disk.path, "access.keys")
        copied = keys.read_bytes()  # The disk got its files without a sync, as from `cp`.
        with cluster:
            cluster.ringctl("iam", "create-user", "--user-name", "ada")
            cluster.ringctl("iam", "create-access-key", "--user-name", "ada")
            cluster.kill("coordinator-0")
            disk.cut_power()
            self.assertTrue(keys.exists() and keys.read_bytes() == copied)
