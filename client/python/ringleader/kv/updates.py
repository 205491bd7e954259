"""Changes a value by a function, with the steps of the method Update in kv.proto."""

import contextlib
import inspect
from collections.abc import Callable
from typing import Any

from .errors import CodecError, ConditionFailedError, Error
from .operations import AnyBucket, read
from .retries import ATTEMPT_S, Local, Steps, call
from .values import Duration, lifetime_ms
from .watching import value_of
from .wire import messages

# Only a function that outlasts its turn can lose so often.
_RUNS_MAX = 100


def _run(function: Callable[[Any], Any], old: Any) -> Local:
    async def run_async() -> Any:
        return await result if inspect.isawaitable(result := function(old)) else result

    return Local(lambda: function(old), run_async)


def _give_up(self: AnyBucket, key: str, ticket: bytes) -> Steps[None]:
    """Ends the turn early. It ends by itself after a second, so a failure here does not matter."""
    if ticket:
        request = messages.UpdateRequest(bucket=self.name, key=key, give_up=True, ticket=ticket)
        with contextlib.suppress(Error):
            yield from call(self._connection, "Update", request, min(self._connection.timeout_s, ATTEMPT_S))


def update(self: AnyBucket, key: str, function: Callable[[Any], Any], ttl: Duration | None) -> Steps[Any]:
    coding, ttl_ms, ticket = self._coding, lifetime_ms(ttl), b""
    found = yield from read(self, key)
    for _ in range(_RUNS_MAX):
        try:
            old = coding.decode(key, found.value) if found else None
            if found and old is None:
                raise CodecError(f"the key {key!r} of the bucket {self.name!r} holds a null, which the function of "
                                 "`update` would take for a missing key; use `put` with `if_version`", self.name, key)
            new = yield _run(function, old)
            data = None if new is None else coding.encode(new)
        except Exception:
            yield from _give_up(self, key, ticket)
            raise
        response = yield from self._call("Update", key=key, if_version=found.version if found else 0, ttl_ms=ttl_ms,
                                         ticket=ticket, value=data, remove=True if data is None else None)
        if response.applied:
            return data if coding.is_raw else new
        found, ticket = value_of(response.current), response.ticket
    yield from _give_up(self, key, ticket)
    raise ConditionFailedError(f"the key {key!r} of the bucket {self.name!r} has changed during each of {_RUNS_MAX} "
                               "runs of the function; make the function take less than a second", self.name, key)
