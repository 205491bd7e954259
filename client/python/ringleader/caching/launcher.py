"""Starts the agent that all processes with the same user, cluster and settings share."""

import contextlib
import hashlib
import io
import os
import subprocess
import sys
import threading
import time
from pathlib import Path

from ..program import program_path
from .fork_gate import fork_gate
from .settings import Settings

_START_PERIOD_S = 1
_STARTS_MAX = 8
_PR_GET_CHILD_SUBREAPER = 37


def _would_leave_a_zombie() -> bool:
    """Returns whether an orphan goes to a Python program, such as process 1 of a container, which will not reap it."""
    import ctypes

    adopts = ctypes.c_int()
    ctypes.CDLL(None).prctl(_PR_GET_CHILD_SUBREAPER, ctypes.byref(adopts), 0, 0, 0)
    with contextlib.suppress(OSError):
        if os.getppid() == 1 and Path("/proc/1/comm").read_text().startswith("python"):
            return True
    return os.getpid() == 1 or adopts.value != 0


def _default_name() -> str:
    script = Path(next(iter(sys.argv), ""))
    program = script.parent.name if script.name == "__main__.py" else script.name
    return f"{program if program[:1].isalnum() else 'python'}@{os.uname().nodename}"


def _run(words: list[str], environment: dict[str, str], errors: io.FileIO) -> None:
    with errors:
        try:
            # In its own session, the agent keeps answering writers while the application's group is stopped.
            # Popen would wait for the end of a forked child that has inherited its pipe.
            process = fork_gate.run(subprocess.Popen, words, env=environment, cwd="/", start_new_session=True,
                                    stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=errors)
        except OSError as error:
            errors.write(str(error).encode())
            return
    process.wait()


class Launcher:
    """The agent lives while a process is connected to it, or holds the pipe of its standard error. Not thread-safe."""

    def __init__(self, settings: Settings, label: str) -> None:
        self._settings = settings
        self._variables = {"RING_COORDINATORS": settings.coordinators, "RING_CACHE_BYTES": str(settings.bytes_max // 2),
                           "RING_ROUTE": os.environ.get("RING_ROUTE") or "auto"}
        if "/secured/" in label:
            self._variables["RING_CERTIFICATES"] = settings.certificates
        if settings.name:
            self._variables["RINGLEADER_CLIENT_NAME"] = settings.name
        named = "\n".join(("2", label.partition("/")[0], *self._variables.values()))
        self.name = settings.agent or hashlib.sha256(named.encode()).hexdigest()[:32]
        self.starts = 0  # since the last connection
        self._next_start = 0.0
        self._pipe: io.FileIO | None = None
        self._errors = b""

    def ensure_started(self, may_block: bool) -> None:
        """Starts an agent unless one is starting. Raises OSError with the cause if the previous start has failed."""
        if self._settings.agent:
            raise OSError(f"this user runs no agent called {self.name} of this release or a later one; "
                          f"start `ringleader agent --name {self.name}`")
        if self._variables.get("RING_CERTIFICATES") == "":
            raise OSError("the cluster is secured; set the option `certificates` or RING_CERTIFICATES")
        if self._pipe is not None:
            while text := self._pipe.read(4096):
                self._errors = (self._errors + text)[-4096:]
            if text is None:
                return
            self.release()
            # An agent ends without a message if another process has started one first.
            if self._errors or self.starts >= _STARTS_MAX:
                raise OSError(f"the agent has ended: {self._errors.decode(errors='replace').strip() or 'no message'}")
        if time.monotonic() >= self._next_start:
            self._start(may_block)

    def _start(self, may_block: bool) -> None:
        self.starts += 1
        self._next_start, self._errors = time.monotonic() + _START_PERIOD_S, b""
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("RING_", "AWS_"))}
        inherited["RINGLEADER_CLIENT_NAME"] = inherited.get("RINGLEADER_CLIENT_NAME") or _default_name()
        # The shell leaves no child that the application's os.wait() could wait for. Without it, a thread waits.
        shell = ["/bin/sh", "-c", '"$@" &', "sh"] if os.path.exists("/bin/sh") and not _would_leave_a_zombie() else []
        words = [*shell, program_path("ringleader"), "agent", "--stop-when-unused", f"--name={self.name}"]
        reading, writing = os.pipe()
        os.set_blocking(reading, False)
        self._pipe = io.FileIO(reading)
        arguments = (words, {**inherited, **self._variables}, io.FileIO(writing, "w"))
        if shell and may_block:
            return _run(*arguments)
        try:
            threading.Thread(target=_run, args=arguments, name="ringleader-agent", daemon=True).start()
        except RuntimeError as error:
            raise OSError(f"cannot start the agent: {error}") from error

    def release(self) -> None:
        pipe, self._pipe = self._pipe, None
        if pipe is not None:
            pipe.close()
