"""The gRPC channels of a process, which are all closed before it forks.

A child cannot use gRPC if it has inherited an open channel. The calls that a fork interrupts in the parent are
retried on new channels.

`guard` protects the channels of all clients. It is held during a fork, and never during a call.
"""

import contextlib
import os
import threading
import time
from pathlib import Path
from typing import Any

from ..caching import forks
from .errors import ValidationError
from .wire import grpc, messages

_OPTIONS = [
    ("grpc.max_receive_message_length", -1),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 800),  # gRPC adds up to a fifth
    ("grpc.dns_min_time_between_resolutions_ms", 1000),
    ("grpc.enable_retries", 0),
    # http_proxy names the way out of a network, and not the way to a cluster inside it.
    ("grpc.enable_http_proxy", 0),
    # Otherwise a new channel would share the connection of the one that it replaces.
    ("grpc.use_local_subchannel_pool", 1),
]
_FORK_WAITS_S = 1
_GRPC_THREADS = ("grpc_", "event_engine", "lifeguard", "timer_manager", "default-executo", "resolver-execut")
_SERVICE = messages.DESCRIPTOR.services_by_name["KeyValue"]


def read_certificates(folder: str) -> tuple[bytes, bytes]:
    """Returns the authority's certificate, and the client's key with its certificate."""
    try:
        return Path(folder, "ca.pem").read_bytes(), Path(folder, "identity.pem").read_bytes()
    except OSError as error:
        raise ValidationError(f"certificates must be the folder `client` of `ringctl security init`: {error}") from None


def _has_grpc_threads() -> bool:
    """Returns False on a system without Linux's /proc."""
    for name in Path("/proc/self/task").glob("*"):
        with contextlib.suppress(OSError):
            if (name / "comm").read_text(errors="replace").startswith(_GRPC_THREADS):
                return True
    return False


class Channel:
    """A channel with its calls. A retired channel gets no new calls, and is closed after its last one."""

    def __init__(self, address: str, server_name: str, certificates: tuple[bytes, bytes] | None) -> None:
        if certificates:
            authority, identity = certificates
            self._channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(authority, identity, identity),
                                                [*_OPTIONS, ("grpc.ssl_target_name_override", server_name)])
        else:
            self._channel = grpc.insecure_channel(address, _OPTIONS)
        self._stubs: dict[str, Any] = {}
        self.opened_at = time.monotonic()
        # Each attempt with gRPC's handle, which a blocking call lacks. Attempts change it without the guard.
        self.calls: dict[object, Any] = {}
        self.has_answered = self.is_retired = self.is_closed = False
        process.channels.add(self)
        process.has_started_grpc = True

    def stub(self, method: str) -> Any:
        """Returns the callable of a method, which takes a serialized request."""
        if method not in self._stubs:
            response = getattr(messages, _SERVICE.methods_by_name[method].output_type.name)
            is_stream = method == "Lock" or method.startswith("Watch")
            create = self._channel.unary_stream if is_stream else self._channel.unary_unary
            self._stubs[method] = create(f"/{_SERVICE.full_name}/{method}", response_deserializer=response.FromString)
        return self._stubs[method]

    def retire(self) -> None:
        if not self.is_retired:
            self.is_retired = True
            process.retired.add(self)

    def drain(self, deadline: float) -> None:
        """Waits for the blocking calls, and cancels the others. gRPC may crash if it is closed while a call starts."""
        self.is_closed = True
        while None in list(self.calls.values()) and time.monotonic() < deadline:
            time.sleep(0.001)
        for handle in [handle for handle in list(self.calls.values()) if handle]:
            handle.cancel()
        # The thread that polls for those calls ends after their last event. gRPC has no public way to see that.
        polling = getattr(self._channel, "_call_state", None)
        while getattr(polling, "managed_calls", 0) and time.monotonic() < deadline:
            time.sleep(0.001)

    def close(self) -> None:
        """Cancels the calls, and drops all objects that keep gRPC running."""
        self.is_retired = self.is_closed = True
        process.channels.discard(self)
        process.retired.discard(self)
        self._channel.close()
        self._stubs.clear()
        del self._channel


class _Process:
    def __init__(self) -> None:
        self._inherited: list[set[Channel]] = []
        self.channels: set[Channel] = set()
        self.after_fork()

    def after_fork(self) -> None:
        # Channels are left only after a fork without Python's hooks. Closing them would break the parent's calls.
        for channel in self.channels:
            channel.is_retired = channel.is_closed = True
        self._inherited.append(self.channels)
        self.channels = set()
        self.retired: set[Channel] = set()
        self.has_started_grpc = False  # since the last fork
        self.guard = threading.RLock()

    def close_idle(self) -> None:
        """Closes the retired channels without calls. gRPC's own threads must not call this."""
        for channel in [channel for channel in self.retired if not channel.calls]:
            channel.close()

    def before_fork(self) -> None:
        forks.check()
        self.guard.acquire()
        deadline = time.monotonic() + _FORK_WAITS_S
        for channel in list(self.channels):
            channel.drain(deadline)
            channel.close()
        # gRPC shuts down in the background after its last channel. A child would wait for ever for a mutex that one
        # of those threads holds. They stay if the program has channels of its own.
        deadline = time.monotonic() + _FORK_WAITS_S
        while self.has_started_grpc and _has_grpc_threads() and time.monotonic() < deadline:
            time.sleep(0.001)
        self.has_started_grpc = False

    def after_fork_in_parent(self) -> None:
        self.guard.release()


process = _Process()
forks.watchers.add(process)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=process.before_fork, after_in_parent=process.after_fork_in_parent)
