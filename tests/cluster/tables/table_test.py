"""Runs the tests of table_client.cc on a real cluster. Its arguments go to GoogleTest."""

import os
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1]))
from cluster import BIN, Cluster  # noqa: E402

if __name__ == "__main__":
    # A stream read asks 16 shards at a time, so it needs two rounds here.
    with Cluster(nodes=1, replicas=1, partitions=32) as cluster:
        result = subprocess.run([f"{BIN}/table-client", *sys.argv[1:]], timeout=900,
                                env={**os.environ, "RING_COORDINATORS": cluster.coordinators})
    sys.exit(result.returncode)
