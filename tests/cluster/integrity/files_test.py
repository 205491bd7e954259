"""Damages single files of nodes and coordinators under checked load, while another server is behind.

DAMAGE_SEED chooses the files and the damage. With DAMAGE_ALL=1, each kind of file gets a round."""

import contextlib
import os
import random
import shutil
import unittest
import unittest.mock

from cluster import await_true
from damage import KnownCluster
from history import History

SEED = int(os.environ.get("DAMAGE_SEED", "1"))
SHARED = ["log/*.segment", "log-witness", "progress", "promise-length", "outgoing/promised-until", "keyring*"]
KINDS = [*(("node", pattern) for pattern in [
    *SHARED, "groups/*.*/*/*.ldb", "groups/*.*/*/MANIFEST-*", "groups/*.*/*/CURRENT", "identity", "plans/*", "peers",
    "address", "cluster-version", "metadata-c*", "scrub-position"]),
    *(("coordinator", pattern) for pattern in [*SHARED, "groups/*.*/*/metadata", "coordinator.identity"])]


def damage(path, earlier, draws):
    content = path.read_bytes()
    kept = draws.randint(0, max(len((earlier or content).rstrip(b"\0")) - 1, 0))
    results = {"deleted": None, "truncated": content[:kept], "zeroed": content[:kept].ljust(len(content), b"\0"),
               "rolled back": earlier}
    how = draws.choice(list(results))
    print(f"seed {SEED}: {path} is {how}", flush=True)
    path.unlink() if results[how] is None else path.write_bytes(results[how])


def restart_empty(cluster, name):
    cluster.kill(name)
    shutil.rmtree(f"{cluster.directory}/{name}")
    cluster.start(name)


def await_repair(cluster, victim):
    """Empties the victim's directory only if it refuses to start, or if health asks for that."""
    def is_repaired():
        health = cluster.health()
        if cluster.processes[victim].poll() is not None or "with an empty directory" in health:
            print(f"{victim} is emptied: {cluster.log(victim, 1).strip()}", flush=True)
            restart_empty(cluster, victim)
            return False
        with contextlib.suppress(OSError):
            return (cluster.page(victim, "/readyz")[0] == 200 and health.startswith("healthy") and cluster.is_settled()
                    and cluster.status()["tolerance"] == {"nodes": 1, "coordinators": 1})

    await_true(240, is_repaired, cluster.health, every=1)


def run_round(cluster, number, kind, draws):
    role, pattern = kind
    victim, behind, third = draws.sample([f"{role}-{n}" for n in range(3)], 3)
    if pattern.endswith("/metadata"):  # a short log is never flushed, so only a snapshot creates this file
        restart_empty(cluster, victim)
        await_repair(cluster, victim)
    # Some files appear only with the first scrub, a minute after the start.
    await_true(300, lambda: cluster.files(victim, pattern), lambda: f"{victim} has no file {pattern}")
    earlier = {}
    for path in cluster.files(victim, pattern):
        with contextlib.suppress(FileNotFoundError):
            earlier[path] = path.read_bytes()
    cluster.kill(behind)
    cluster.load(30)
    cluster.ringctl("--timeout-ms", "60000", "table", "create", f"round-{number}", "--key", "id")
    cluster.kill_all([victim, third])
    found = cluster.files(victim, pattern)
    assert found, f"{victim} has no file {pattern}, so this round would damage nothing"
    damage(found[-1], earlier.get(found[-1]), draws)
    cluster.start_all([victim, behind])
    assert cluster.scan() in (None, cluster.items), "the two have served without some items"
    cluster.start(third)
    cluster.await_items()
    cluster.await_output(f"round-{number}", "table", "list")
    await_repair(cluster, victim)


class DamagedFilesTest(unittest.TestCase):
    def run_rounds(self, role, secure):
        draws = random.Random(2 * SEED + secure)
        present = [kind for kind in KINDS if secure or kind[1] != "keyring*"]
        kinds = present if os.environ.get("DAMAGE_ALL") else [(role, SHARED[0]), draws.choice(present)]
        # Only a partition's first replicas have a plan, and the other rounds replace those.
        kinds.sort(key=lambda kind: kind[1] != "plans/*")
        with KnownCluster(flushes=True, coordinators=3, partitions=2, secure=secure) as cluster:
            cluster.load(100)
            with unittest.mock.patch.dict(os.environ, cluster.client_environment()), \
                    History(cluster, "--clients", "3", "--think-us", "50000", seconds=3000) as history:
                for number, kind in enumerate(kinds):
                    run_round(cluster, number, kind, draws)
                history.stop()
            cluster.await_items()

    def test_plain_files(self):
        self.run_rounds("coordinator", secure=False)

    def test_encrypted_files(self):
        self.run_rounds("node", secure=True)
