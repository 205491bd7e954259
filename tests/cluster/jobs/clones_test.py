"""Protects a backup location from the copies of its cluster, and the backups of a cluster that has moved."""

import shutil
import unittest
from pathlib import Path

from backup_cluster import BackupCluster
from cluster import await_true, free_port
from small_disk import SmallDisk

WAIT_S = 180


class ClonesTest(unittest.TestCase):
    def setUp(self):
        self.cluster = BackupCluster("LOCATION", partitions=1)
        self.location = Path(self.cluster.directory, "backups")
        words = self.cluster.commands["coordinator-0"]
        words[words.index("LOCATION")] = str(self.location)
        self.enterContext(self.cluster)
        self.cluster.record_orders(1, 2)
        self.assertEqual(self.cluster.restored("first"), [1, 2])

    def stop(self):
        for name in self.cluster.commands:
            self.cluster.kill(name)

    def start(self):
        for name in self.cluster.commands:
            self.cluster.start(name)

    def save(self, image):
        for name in self.cluster.commands:
            shutil.copytree(Path(self.cluster.directory, name), Path(self.cluster.directory, image, name))

    def load(self, image):
        """Keeps the directories' paths and inodes, as the clone of a disk does."""
        for name in self.cluster.commands:
            directory = Path(self.cluster.directory, name)
            for path in directory.iterdir():
                shutil.rmtree(path) if path.is_dir() else path.unlink()
            shutil.copytree(Path(self.cluster.directory, image, name), directory, dirs_exist_ok=True)

    def files(self):
        return {path: path.read_bytes() for path in self.location.rglob("*") if path.is_file()}

    def await_alarm(self, cure):
        def health():
            return self.cluster.ringctl("health", check=False).stdout

        await_true(WAIT_S, lambda: any(line.startswith("alarm:") and cure in line for line in health().splitlines()),
                   health)
        self.assertGreater(self.cluster.metric("coordinator-0", "ringleader_backups_stopped"), 0)

    def test_the_clone_of_a_machine_neither_writes_nor_deletes(self):
        self.stop()
        self.save("clone")
        self.start()
        self.cluster.await_health(WAIT_S)
        self.cluster.put_orders(3)
        self.assertEqual(self.cluster.restored("second"), [1, 2, 3])
        self.stop()
        self.save("original")
        before = self.files()

        self.load("clone")
        self.start()
        self.await_alarm("accept-location")
        self.cluster.put_orders(9)
        refused = self.cluster.ringctl("--timeout-ms", "2000", "backup", "create", "orders", check=False)
        self.assertIn("another copy of this cluster", refused.stderr)
        self.cluster.ringctl("--timeout-ms", "6000", "backup", "continuous", "orders", "off", check=False)
        self.stop()
        self.assertTrue(self.files() == before, "the clone has changed the location")

        self.load("original")
        self.start()
        self.cluster.await_health(WAIT_S)
        self.assertEqual(self.cluster.restored("third"), [1, 2, 3])

    def test_a_copy_with_the_same_path_and_inode_raises_an_alarm(self) -> None:
        """The first folder of each new file system has the same inode."""
        words = self.cluster.commands["coordinator-0"]
        volume, source = Path(self.cluster.directory, "volume"), Path(words[words.index("--data") + 1])
        words[words.index("--data") + 1] = str(volume / "data")
        inodes = set()
        self.stop()
        for image in ("first", "second"):
            with SmallDisk(str(volume), 64):
                inodes.add(shutil.copytree(source, volume / "data").stat().st_ino)
                self.start()
                self.await_alarm("confirm-move")
                self.cluster.ringctl("cluster", "confirm-move")
                await_true(WAIT_S, lambda: any(bytes(volume) in path.read_bytes() for path in volume.glob("data/*")
                                               if path.is_file()), lambda: "the directory's id is not stored")
                self.stop()
                source = shutil.copytree(volume / "data", Path(self.cluster.directory, image))
        self.assertEqual(len(inodes), 1)

    def test_a_copied_directory_and_a_new_address_raise_an_alarm_until_the_move_is_confirmed(self):
        words = self.cluster.commands["coordinator-0"]
        for number in (3, 4):
            self.stop()
            before = self.files()
            if number == 3:
                at = words.index("--data") + 1
                words[at] = shutil.copytree(words[at], f"{words[at]}-copy")
            else:
                old, self.cluster.coordinators = self.cluster.coordinators, f"127.0.0.1:{free_port()}"
                for each in self.cluster.commands.values():
                    each[each.index(old)] = self.cluster.coordinators
                words[words.index("--data") + 1] = shutil.copytree(words[at], f"{words[at]}-moved")
            self.start()
            self.await_alarm("confirm-move")
            self.assertTrue(self.files() == before, "the copy has changed the location")
            self.cluster.ringctl("cluster", "confirm-move")
            self.cluster.await_health(WAIT_S)
            self.cluster.put_orders(number)
            self.assertEqual(self.cluster.restored(f"after-{number}"), list(range(1, number + 1)))
