"""A minimal Debian root for installing packages. It needs root, and does not boot systemd."""

import shutil
import subprocess
from pathlib import Path

from docker_engine import apt_proxy, mirror, output

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "DEBIAN_FRONTEND": "noninteractive", "LANG": "C.UTF-8"}


class CleanRoot:
    """A fresh copy of a bootstrapped root. The original stays in `folder` for the next run.

    Commands run in a network namespace that has only loopback, so the servers can use their default ports.
    """

    def __init__(self, folder: Path, codename: str = "bookworm") -> None:
        base = folder / "base"
        if not base.exists():
            unfinished = folder / "base.new"
            shutil.rmtree(unfinished, ignore_errors=True)
            unfinished.mkdir(parents=True)
            output("debootstrap", "--variant=minbase", "--include=systemd", codename, unfinished, *mirror())
            unfinished.rename(base)
        self.log = folder / "servers.log"
        self.log.write_text("")
        self.path = folder / "root"
        shutil.rmtree(self.path, ignore_errors=True)
        output("cp", "--archive", base, self.path)
        for name in ("etc/hosts", "etc/resolv.conf"):
            shutil.copyfile(f"/{name}", self.path / name)
        (self.path / "etc/apt/apt.conf.d/90proxy").write_text(apt_proxy())
        (self.path / "etc/dpkg/dpkg.cfg.d/unsafe-io").write_text("force-unsafe-io\n")
        # This process holds the namespace until its standard input closes.
        holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "ip link set lo up && echo up && exec cat"],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert holder.stdout is not None and holder.stdout.readline() == b"up\n", "cannot make a network namespace"
        self.in_network = ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]
        self.processes = [holder]

    def close(self) -> None:
        for process in self.processes:
            process.kill()
            process.communicate()
        shutil.rmtree(self.path, ignore_errors=True)

    def shell(self, script: str, user: str = "root") -> list[str]:
        """Returns the command that runs a script in the root. Its mounts and child processes end with it."""
        return ["unshare", "--mount", "--pid", "--kill-child", f"--mount-proc={self.path}/proc",
                "sh", "-c", '"$@"; exit', "sh",  # stays process 1, because a change of user cancels --kill-child
                "chroot", f"--userspec={user}:{user}", str(self.path), "bash", "-e", "-o", "pipefail", "-c", script]

    def run(self, script: str, online: bool = False) -> str:
        """Returns the output of a script that must succeed. `online` gives it this machine's network, for apt."""
        result = subprocess.run([*([] if online else self.in_network), *self.shell(script)], env=ENVIRONMENT,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900)
        assert result.returncode == 0, f"{script}\nended with {result.returncode}:\n{result.stdout[-4000:]}"
        return result.stdout

    def install(self, packages: str) -> None:
        self.run(f"apt-get install -y -q --no-install-recommends -o Dpkg::Options::=--force-confold {packages}",
                 online=True)

    def start(self, script: str, user: str) -> None:
        """Runs a script until close(). Its output goes to servers.log beside the root."""
        with open(self.log, "a") as log:
            self.processes.append(subprocess.Popen([*self.in_network, *self.shell(script, user)], env=ENVIRONMENT,
                                                   stdout=log, stderr=log))
