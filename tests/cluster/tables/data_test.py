"""Protects real data: Debian's package index, tens of thousands of records with lists, maps and numbers, goes in while a
node is killed and restarted three times, and comes out as the same set. And memtables that never fill are written out.
Closing line: `N passed, N failed`."""

import json
import subprocess
import threading
import time
import unittest

from cluster import Cluster, await_true, in_depth

RECORDS_MAX = 60000


def packages():
    """Debian's package index as items, one for each package, version and architecture."""
    text = subprocess.run(["apt-cache", "dumpavail"], capture_output=True, text=True, check=True).stdout
    items = {}
    for stanza in text.split("\n\n"):
        fields = {}
        name = None
        for line in stanza.splitlines():
            if line.startswith((" ", "\t")):
                fields[name] += "\n" + line.strip()
            elif ":" in line:
                name, _, value = line.partition(":")
                fields[name] = value.strip()
        if "Package" not in fields or "Version" not in fields:
            continue
        item = {
            "package": fields["Package"],
            "version": fields["Version"] + "/" + fields.get("Architecture", ""),
            "size": int(fields.get("Size", "0")),
            "installed_kib": int(fields.get("Installed-Size", "0")),
            "depends": [one.strip() for one in fields.get("Depends", "").split(",") if one.strip()],
            "section": {"name": fields.get("Section", ""), "priority": fields.get("Priority", "")},
            "tags": {key: fields[key] for key in ("Multi-Arch", "Homepage", "Source", "Essential") if key in fields},
            "description": fields.get("Description", ""),
        }
        items[item["package"], item["version"]] = item
        if len(items) == RECORDS_MAX:
            break
    return items


class DataTest(unittest.TestCase):
    @in_depth
    def test_a_package_index_survives_three_kills_during_its_import(self):
        items = packages()
        self.assertGreater(len(items), 10000, "this machine's package index is empty: apt-get update")
        with Cluster(nodes=3, coordinators=1) as cluster:
            path = f"{cluster.directory}/packages.json"
            with open(path, "w") as file:
                for item in items.values():
                    file.write(json.dumps(item) + "\n")
            cluster.ringctl("table", "create", "packages", "--key", "package:S", "--sort", "version:S")
            results = []
            importing = threading.Thread(target=lambda: results.append(
                cluster.ringctl("import", "packages", path, "--parallel", "16", check=False, seconds=600)))
            importing.start()
            kills = 0
            for _ in range(3):
                time.sleep(1)
                kills += importing.is_alive()
                cluster.kill("node-1")
                time.sleep(1.5)
                cluster.start("node-1")
                cluster.await_health(60)
            importing.join()
            self.assertEqual(results[0].returncode, 0, results[0].stdout + results[0].stderr)
            self.assertGreaterEqual(kills, 2, "the import was over before the node was killed")
            exported = cluster.exported("packages")
            self.assertEqual(len(exported), len(items), "an item is missing or there twice")
            self.assertEqual({(item["package"], item["version"]): item for item in exported}, items)


class CheckpointTest(unittest.TestCase):
    """Protects the time that a start takes (node/maintenance/checkpointer.h)."""

    def test_a_tenth_of_a_memtable_is_written_out(self):
        self.check_written_out(400)

    def test_hashing_counts_as_work_that_a_start_would_repeat(self):
        self.check_written_out(40, "--hash-pass-h", "0.001")

    def test_nothing_is_written_out_to_a_full_disk(self):
        with Cluster(nodes=1, replicas=1, partitions=1) as cluster:
            self.write(cluster, 400)
            cluster.kill("node-0")
            cluster.commands["node-0"] += ["--replay-bytes", str(64 << 10), "--free-min-bytes", str(1 << 40)]
            cluster.start("node-0")

            def is_due():
                try:
                    return cluster.metric("node-0", "ringleader_storage_replay_bytes") > 64 << 10
                except OSError:  # it does not listen yet
                    return False

            await_true(120, is_due, lambda: "no checkpoint is due")
            time.sleep(3)  # periods, in each of which one is due
            self.assertEqual(cluster.metric("node-0", "ringleader_storage_table_written_bytes_total"), 0)

    def write(self, cluster, rows):
        cluster.ringctl("table", "create", "rows", "--key", "id:N")
        cluster.ringctl("import", "rows", "-", stdin="".join(json.dumps({"id": row, "v": "x" * 1000}) + "\n" for row in range(rows)))

    def check_written_out(self, rows, *options):
        with Cluster(nodes=1, replicas=1, partitions=1, node_options=("--replay-bytes", str(64 << 10), *options)) as cluster:
            self.write(cluster, rows)
            await_true(120, lambda: cluster.metric("node-0", "ringleader_storage_table_written_bytes_total") > 0,
                       lambda: "no table was written")
            cluster.kill("node-0")
            cluster.start("node-0")
            cluster.await_health(60)
            self.assertEqual(len(cluster.exported("rows")), rows)
