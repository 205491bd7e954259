"""The retry policy, and the two ways to run it.

An operation is a generator of steps without I/O of its own. `blocking` makes it a method, and `awaitable` a coroutine.
"""

import asyncio
import functools
import itertools
import os
import time
from collections.abc import Callable, Coroutine, Generator
from typing import Any, NamedTuple, ParamSpec, TypeVar

from .connection import Attempt, Connection
from .errors import ConditionFailedError, Error, UnavailableError, UnknownOutcomeError, ValidationError

ATTEMPT_S = 3.0
T = TypeVar("T")
P = ParamSpec("P")


class Send(NamedTuple):
    connection: Connection
    method: str
    request: Any
    timeout_s: float


# A number is a pause in seconds. A Send is answered with its response or its error.
Steps = Generator[Send | float, Any, T]


def now() -> float:
    """Returns the seconds of a clock that also runs while the machine sleeps, where the system has one."""
    return time.monotonic() if _CLOCK is None else time.clock_gettime(_CLOCK)


# On macOS, CLOCK_MONOTONIC counts sleep, and time.monotonic() does not.
_CLOCK = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))


def unknown_outcome(method: str, cause: Error) -> UnknownOutcomeError:
    return UnknownOutcomeError(f"{method} may or may not have been applied; read the keys to find out. {cause}")


def call(connection: Connection, method: str, request: Any, timeout_s: float | None = None,
         attempt_s: float = ATTEMPT_S) -> Steps[Any]:
    """Repeats a request until it has a definite answer. A request with the field `call` is a write."""
    timeout_s = timeout_s or connection.timeout_s
    deadline, left_s = now() + timeout_s, timeout_s
    is_write = hasattr(request, "call")
    if is_write:
        request.call.id = os.urandom(16).hex()
    for attempt in itertools.count(1):
        if is_write:
            request.call.attempt = attempt
        try:
            return (yield Send(connection, method, request, min(attempt_s, left_s)))
        except UnavailableError as error:
            failure = str(error)
        except (ConditionFailedError, ValidationError):
            raise
        except Error as error:
            # A refusal says nothing about the earlier attempts, and an unexpected status nothing about this one.
            if is_write and (attempt > 1 or type(error) is Error and not connection.is_closed):
                raise unknown_outcome(method, error) from error
            raise
        yield max(0, min(connection.pause_s(attempt), deadline - now()))
        left_s = deadline - now()
        if left_s <= 0:
            break
    late = UnavailableError(f"No server has answered within {timeout_s:g} s. The last attempt went to {failure}")
    raise unknown_outcome(method, late) if is_write else late


def send(step: Send) -> Any:
    with Attempt(step.connection, step.method, step.request) as attempt:
        return attempt.send(step.timeout_s)


def _perform(step: Send | float) -> Any:
    if isinstance(step, Send):
        return send(step)
    time.sleep(step)


def run(steps: Steps[T]) -> T:
    try:
        step = next(steps)
        while True:
            try:
                result = _perform(step)
            except Error as error:
                step = steps.throw(error)
            else:
                step = steps.send(result)
    except StopIteration as end:
        return end.value


async def _perform_async(step: Send | float) -> Any:
    if not isinstance(step, Send):
        return await asyncio.sleep(step)
    with Attempt(step.connection, step.method, step.request) as attempt:
        return await attempt.send_async(step.timeout_s)


async def run_async(steps: Steps[T]) -> T:
    try:
        step = next(steps)
        while True:
            try:
                result = await _perform_async(step)
            except Error as error:
                step = steps.throw(error)
            else:
                step = steps.send(result)
    except StopIteration as end:
        return end.value


def blocking(operation: Callable[P, Steps[T]]) -> Callable[P, T]:
    @functools.wraps(operation)
    def method(*arguments: P.args, **options: P.kwargs) -> T:
        return run(operation(*arguments, **options))
    return method


def awaitable(operation: Callable[P, Steps[T]]) -> Callable[P, Coroutine[Any, Any, T]]:
    @functools.wraps(operation)
    async def method(*arguments: P.args, **options: P.kwargs) -> T:
        return await run_async(operation(*arguments, **options))
    return method
