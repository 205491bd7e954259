"""Cross-builds the release for Arm, and runs its archive under qemu-user: alone, beside x86-64, and on that one's data.

RING_TEST_DIST names a folder with the finished files, and RINGLEADER_TEST_BIN one with finished native programs.
"""

import json
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
import unittest
import zipfile
from pathlib import Path

import redis
import sysroot
from cluster import BIN, ROOT, Cluster, await_true

EMULATE = f"{ROOT}/tests/systems/emulate"
BUILD = Path(ROOT, "build-arm64")
NODES = ("node-0", "node-1", "node-2")
WAIT_S = 600
scratch = Path()


def output(*words, **options):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def released(pattern):
    (path,) = Path(os.environ.get("RING_TEST_DIST", scratch / "dist")).glob(pattern)
    return path


def setUpModule():
    global scratch
    scratch = Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    if "RINGLEADER_TEST_BIN" not in os.environ:
        if not Path(ROOT, "build/cmake_install.cmake").exists():
            output("cmake", "-S", ROOT, "--preset", "release")
        output(f"{ROOT}/deploy/build", "ring-node", "ring-coordinator", "ringctl", "ring-sim")
    if "RING_TEST_DIST" not in os.environ:
        output(f"{ROOT}/deploy/release", "--arch", "arm64", "--fast", "--output", scratch / "dist")
    (scratch / "archive").mkdir()
    output("tar", "-xf", released("*-linux-aarch64.tar.gz"), "--strip-components=1", "-C", scratch / "archive")
    # The archive must need no library besides glibc's.
    (scratch / "glibc/lib").mkdir(parents=True)
    for name in output("dpkg-query", f"--admindir={BUILD}/sysroot/var/lib/dpkg", "--listfiles", "libc6").splitlines():
        if re.search(r"/(ld-|lib)[^/]*\.so\.\d+$", name):
            shutil.copy(f"{BUILD}/sysroot{name}", scratch / "glibc/lib")
    # A kernel maps all of a file's last page. With larger pages, qemu-user 7.2 still stops at the next 4 KiB, and
    # system calls then fail with EFAULT on the variables behind that.
    for path in scratch.glob("*/lib/*.so*"):
        os.truncate(path, path.stat().st_size + -path.stat().st_size % (64 << 10))


def on_arm(program, page_kib=4):
    """Returns the command of a program of the archive."""
    return [EMULATE, "-L", f"{scratch}/glibc", *(["-p", str(page_kib << 10)] if page_kib != 4 else []),
            f"{scratch}/archive/bin/{program}"]


def item_of(number):
    """Its keys and values have bytes above 127, on which the sign of `char` has an effect."""
    return {"id": f"é{number % 7}ÿ世", "at": f"{chr(0x70 + number)}\U0001f600", "n": (number - 50) / 8,
            "tone": "ü" * (number % 3 + 1), "rgb": [number / 3, number % 5 - 2.1, 0.7], "fill": f"{number}ß" * 8000}


class MixedCluster(Cluster):
    """`arm` has the page size in KiB of each process that runs on Arm."""

    def __init__(self, arm, **options):
        self.arm, self.count = arm, 0
        super().__init__(partitions=2, node_options=["--hash-pass-h", "0.001"], **options)
        self.redis_port = int(self.new_address("coordinator-0").split(":")[1])
        self.commands["coordinator-0"] += ["--redis-listen", f"127.0.0.1:{self.redis_port}",
                                           "--backup-location", f"{self.directory}/backups"]

    def start(self, name):
        program, *options = native = self.commands[name]
        if name in self.arm:
            self.commands[name] = [*on_arm(Path(program).name, self.arm[name]), *options]
        super().start(name)
        self.commands[name] = native

    def await_health(self, seconds=0):
        super().await_health(WAIT_S)

    def ringctl(self, *words, **options):
        return super().ringctl("--timeout-ms", "60000", *words, seconds=WAIT_S, **options)

    def restart_on(self, arm):
        """Kills the processes, so that they also replay each other's logs."""
        for name in self.commands:
            self.kill(name)
        self.arm = arm
        for name in self.commands:
            self.start(name)
        self.await_health()

    def redis(self):
        tls = {"ssl": True, "ssl_ca_certs": f"{self.secrets}/client/ca.pem",
               **dict(zip(("username", "password"), self.root_keys()))} if self.secure else {}
        return redis.Redis(port=self.redis_port, host="127.0.0.1", **tls)

    def write(self, count):
        if self.count == 0:
            self.ringctl("table", "create", "things", "--key", "id:S", "--sort", "at:S", "--vector-index",
                         "similar,vector=rgb,dimensions=3,distance=euclidean,keys-only")
        numbers = range(self.count, self.count + count)
        path = Path(self.directory, f"{self.count}.jsonl")
        path.write_text("".join(json.dumps(item_of(number)) + "\n" for number in numbers))
        self.ringctl("import", "things", str(path))
        with self.redis() as client:
            members = {bytes([255 - number, number]): number / 7 for number in numbers}
            client.zadd(b"\xffscores", members)
            client.hset(b"\x80fields", mapping=members)
            client.pfadd(b"\xfeseen", *members)
        self.count += count

    def read(self, table="things"):
        """Checks the items, and returns the answers that must not depend on the processor."""
        found = self.exported(table)
        Path(self.directory, f"{table}.export").unlink()
        assert sorted(found, key=lambda item: item["n"]) == [item_of(number) for number in range(self.count)]
        nearest = self.ringctl("--output", "json", "search", "things", "similar", "--vector", "[7.1, 0.3, 0.9]").stdout
        assert item_of(22)["at"] in (json.loads(line)["item"]["at"] for line in nearest.splitlines()), nearest
        item = self.ringctl("get", table, json.dumps({name: item_of(22)[name] for name in ("id", "at")})).stdout
        with self.redis() as client:
            scores, fields = client.zrange(b"\xffscores", 0, -1, withscores=True), client.hgetall(b"\x80fields")
            assert len(scores) == len(fields) == self.count and client.hget(b"\x80fields", b"\xff\0") == b"0.0"
            return nearest, item, scores, fields, client.get(b"\xfeseen"), client.pfcount(b"\xfeseen")

    def await_comparison(self):
        """Waits until each replica has hashed all its ranges. The cursor of a replica changes with each range."""
        changes = {}

        def have_hashed():
            for path in Path(self.directory).glob("node-*/groups/*/*/hash-cursor"):
                changes.setdefault(path, set()).add(path.stat().st_mtime_ns)
            return len(changes) >= len(NODES) and min(map(len, changes.values())) > 5

        await_true(WAIT_S, have_hashed, lambda: changes)


class FilesTest(unittest.TestCase):
    def test_every_file_is_for_arm_and_loads_with_pages_of_64_kib(self):
        with zipfile.ZipFile(released("*-manylinux_*_aarch64.whl")) as wheel:
            wheel.extractall(scratch / "wheel")
        with tarfile.open(released("*-npm-linux-arm64.tgz")) as package:
            package.extractall(scratch / "npm")
        for folder, module in (("archive", "so"), ("wheel/ringleader/linux-aarch64", "so"),
                               ("npm/package/linux-arm64", "node")):
            paths = [*(scratch / folder).glob("bin/*"), *(scratch / folder).glob("lib/*.so*")]
            self.assertLess({"ringleader", "ringctl", f"ringleader-board.{module}"}, {path.name for path in paths})
            headers = output("aarch64-linux-gnu-objdump", "--private-headers", *paths)
            self.assertEqual(re.findall(r"file format (\S+)", headers), ["elf64-littleaarch64"] * len(paths))
            for offset, address in re.findall(r"LOAD off +(\S+) vaddr (\S+)", headers):
                self.assertEqual((int(address, 16) - int(offset, 16)) % (64 << 10), 0, folder)
            newest = max(map(int, re.findall(r"GLIBC_2\.(\d+)", headers)))
            self.assertEqual((scratch / folder / "GLIBC").read_text(), f"2.{newest}\n")
        self.assertIn("===== grpc=", (scratch / "archive/NOTICES.txt").read_text())


class ClusterTest(unittest.TestCase):
    def test_an_arm_cluster_with_three_page_sizes_survives_the_loss_of_a_node(self):
        with MixedCluster({"coordinator-0": 64, "node-0": 4, "node-1": 16, "node-2": 64}) as cluster:
            cluster.write(30)
            cluster.kill("node-0")
            cluster.write(10)
            cluster.read()
            cluster.start("node-0")
            cluster.await_health()
            key = json.dumps({name: item_of(39)[name] for name in ("id", "at")})
            item = output(*on_arm("ringctl", 16), "--coordinators", cluster.coordinators, "--timeout-ms", "60000",
                          "get", "things", key)
            self.assertEqual(json.loads(item), item_of(39))

    def test_encrypted_data_and_backups_of_either_processor_open_on_the_other(self):
        with MixedCluster({}, secure=True) as cluster:
            for number, arm in enumerate((dict.fromkeys(cluster.commands, 4), {})):
                cluster.write(30)
                backup = re.findall(r"arn:\S+/backup/[\w-]+", cluster.ringctl("backup", "create", "things").stdout)[0]
                before = cluster.read()
                cluster.restart_on(arm)
                self.assertEqual(cluster.read(), before)
                cluster.ringctl("backup", "restore", backup, f"restored-{number}")
                self.assertEqual(cluster.read(f"restored-{number}"), before)

    def test_replicas_on_both_processors_hold_the_same_bytes_and_give_the_same_answers(self):
        with MixedCluster({"coordinator-1": 4, "node-1": 4}, coordinators=3) as cluster:
            cluster.write(100)
            answers = []
            for name in NODES[:2]:
                cluster.lead(name, seconds=WAIT_S)
                answers.append(cluster.read())
            self.assertEqual(*answers)
            cluster.write(10)
            cluster.read()
            cluster.await_comparison()
            cluster.await_health()
            # A replica whose hash differs is outvoted, and its data is set aside.
            self.assertEqual(list(Path(cluster.directory).glob("node-*/groups/*/quarantined/*")), [])


class KernelTest(unittest.TestCase):
    """qemu-user has no seccomp, so this boots Debian's Arm kernel in an emulated machine without a network."""

    def test_scripts_run_under_the_seccomp_filter(self) -> None:
        root, unpacked = scratch / "machine", scratch / "unpacked"
        for package in sysroot.download("arm64", ["linux-image-cloud-arm64", "busybox-static"], scratch / "apt"):
            if package.name.startswith(("linux-image", "busybox")):
                output("dpkg-deb", "--extract", package, unpacked)
        shutil.copytree(scratch / "glibc", root)
        shutil.copytree(scratch / "archive", root / "archive")
        shutil.copy(next(unpacked.glob("**/bin/busybox")), root)
        shutil.copy(f"{ROOT}/tests/systems/machine-init", root / "init")
        output("sh", "-c", "find . | cpio --quiet --create --format=newc >../initrd", cwd=root)
        console = output("qemu-system-aarch64", "-machine", "virt", "-cpu", "cortex-a72", "-m", "2G", "-nic", "none",
                         "-nographic", "-no-reboot", "-kernel", *unpacked.glob("boot/vmlinuz-*"),
                         "-initrd", scratch / "initrd", "-append", "quiet panic=-1 rdinit=/busybox -- sh /init",
                         stdin=subprocess.DEVNULL, timeout=WAIT_S)
        for expected in ("command: :42", "libraries: :48", "memory: :4000000", "error: -.*on purpose",
                         "endless: -ERR", "afterwards: :43", r"Seccomp:\s+2"):
            self.assertTrue(re.search(expected, console), f"'{expected}' is missing from:\n{console}")


class SimulatorTest(unittest.TestCase):
    def test_a_seed_gives_the_same_trace_on_both_processors(self):
        worlds = output(f"{BIN}/ring-sim", "--list-worlds").split()
        worlds.remove("large")
        for world in worlds:
            with self.subTest(world):
                traces = [re.findall(r"trace (\w+)", output(*program, "--world", world, "--seed", "1"))
                          for program in ([f"{BIN}/ring-sim"], [EMULATE, f"{BUILD}/bin/ring-sim"])]
                self.assertEqual(traces[0][0], traces[1][0])
