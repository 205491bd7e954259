"""Runs the sections for gRPC of the compose cluster's HAProxy files on loopback."""

import re
import shutil
from pathlib import Path

from cluster import ROOT, Cluster, free_port


def start_balancer(cluster: Cluster) -> str:
    """Returns the balancer's address. The cluster ends its process."""
    folder, address = Path(ROOT, "deploy/haproxy"), f"127.0.0.1:{free_port()}"
    text = (folder / "haproxy.cfg").read_text().partition("\nresolvers ")[0]
    text += (folder / "coordinators.cfg").read_text().partition("\nlisten ")[0].replace(":7000\n", f"{address}\n")
    servers = (f"server coordinator-{number} {each} port {cluster.admin_address(f'coordinator-{number}').split(':')[1]}"
               for number, each in enumerate(cluster.coordinators.split(",")))
    text = re.sub(r"server-template .*", "\n  ".join(servers), text)
    Path(cluster.directory, "haproxy.cfg").write_text(re.sub(r"  (user|group) haproxy\n", "", text))
    shutil.copy(folder / "after-reload.lua", cluster.directory)
    cluster.commands["haproxy"] = ["/usr/sbin/haproxy", "-db", "-f", f"{cluster.directory}/haproxy.cfg"]
    cluster.start("haproxy")
    return address
