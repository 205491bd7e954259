"""Runs proxies for gRPC on loopback: the compose cluster's HAProxy files, and nginx and HAProxy at their defaults."""

import contextlib
import re
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from cluster import ROOT, Cluster, await_true, free_port

# Each has its command and its file. The paths of nginx let it run without root.
_PROXIES = {
    "nginx": (["/usr/sbin/nginx", "-e", "error.log", "-p", ".", "-c", "proxy.conf"], """
        daemon off; master_process off; pid nginx.pid; error_log error.log;
        events {}
        http {
          access_log off;
          client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
          server { listen ADDRESS http2; location / { grpc_pass grpc://TARGET; } }
        }\n"""),
    "haproxy": (["/usr/sbin/haproxy", "-q", "-db", "-f", "proxy.conf"], """
        listen grpc
          mode http
          bind ADDRESS proto h2
          server only TARGET proto h2\n""")}


@contextlib.contextmanager
def default_proxy(name: str, target: str) -> Iterator[str]:
    """Yields the address of a proxy that ends HTTP/2, with all its limits at their defaults."""
    (command, text), port = _PROXIES[name], free_port()

    def is_listening() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "proxy.conf").write_text(text.replace("ADDRESS", f"127.0.0.1:{port}").replace("TARGET", target))
        with subprocess.Popen(command, cwd=folder) as process:
            try:
                await_true(60, is_listening, lambda: f"{name} does not listen", every=0.02)
                yield f"127.0.0.1:{port}"
            finally:
                process.kill()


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
