"""Starts the agent that all processes with the same user, settings and credentials share."""

import hashlib
import io
import os
import subprocess
import time

from ..program import program_path
from .settings import Settings

Keys = tuple[str, str, str]  # the access key id, the secret and the session token

_START_PERIOD_S = 1
_STARTS_MAX = 8


def digest(*lines: str) -> str:
    return hashlib.sha256("\n".join(lines).encode()).hexdigest()


class Launcher:
    """The agent lives while a process is connected to it, or holds the pipe of its standard error. Not thread-safe."""

    def __init__(self, settings: Settings, label: str, keys: Keys) -> None:
        self._settings = settings
        self._is_secured = "/secured/" in label
        self._variables = {"RING_COORDINATORS": settings.coordinators, "RING_CACHE_BYTES": str(settings.bytes_max // 2),
                           "RING_ROUTE": os.environ.get("RING_ROUTE") or "auto"}
        if self._is_secured:
            self._variables.update(RING_CERTIFICATES=settings.certificates, AWS_ACCESS_KEY_ID=keys[0],
                                   AWS_SECRET_ACCESS_KEY=keys[1], AWS_SESSION_TOKEN=keys[2])
        self.name = settings.agent or digest(label.partition("/")[0], *self._variables.values())[:32]
        self.starts = 0  # since the last connection
        self._next_start = 0.0
        self._pipe: io.FileIO | None = None
        self._errors = b""

    def ensure_started(self) -> None:
        """Starts an agent unless one is starting. Raises OSError with the cause if the previous start has failed."""
        if self._settings.agent:
            raise OSError(f"this user runs no agent called {self.name}; start `ringleader agent --name {self.name}`")
        if self._is_secured and not self._settings.certificates:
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
            self._start()

    def _start(self) -> None:
        self.starts += 1
        self._next_start, self._errors = time.monotonic() + _START_PERIOD_S, b""
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("RING_", "AWS_"))}
        # The shell leaves no child that the application's os.wait() could wait for.
        shell = ["/bin/sh", "-c", '"$@" &', "sh"] if os.path.exists("/bin/sh") else []
        words = [*shell, program_path("ringleader"), "agent", "--stop-when-unused", f"--name={self.name}"]
        reading, writing = os.pipe()
        os.set_blocking(reading, False)
        self._pipe = io.FileIO(reading)
        with io.FileIO(writing, "w") as errors:
            # In its own session, the agent keeps answering writers while the application's group is stopped.
            process = subprocess.Popen(words, env={**inherited, **self._variables}, cwd="/", start_new_session=True,
                                       stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=errors)
        if shell:
            process.wait()

    def release(self) -> None:
        pipe, self._pipe = self._pipe, None
        if pipe is not None:
            pipe.close()
