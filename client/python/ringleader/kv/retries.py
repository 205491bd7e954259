"""The retry policy, and the two ways to run it.

An operation is a generator of steps without I/O of its own. `blocking` makes it a method, and `awaitable` a coroutine.
A `Task` runs such steps on the loop.
"""

import asyncio
import functools
import itertools
import os
from collections.abc import Awaitable, Callable, Coroutine, Generator
from typing import Any, NamedTuple, ParamSpec, TypeVar

from .connection import Attempt, Connection, Send
from .errors import ConditionFailedError, Error, UnavailableError, UnknownOutcomeError, ValidationError
from .native import Bell, now

ATTEMPT_S = 3.0
# A caller stops waiting this long after the loop should have ended its attempt.
GRACE_S = 1.0
T = TypeVar("T")
P = ParamSpec("P")


class Pause(NamedTuple):
    """A pause of a task, which a stop ends."""

    until: float


class Local(NamedTuple):
    """Work in the caller's own thread or asyncio task."""

    run: Callable[[], Any]
    run_async: Callable[[], Awaitable[Any]]


# A number is a pause in seconds. A Send is answered with its response or its error.
Step = Send | Pause | Local | float
Steps = Generator[Step, Any, T]


def unknown_outcome(method: str, cause: Error) -> UnknownOutcomeError:
    return UnknownOutcomeError(f"{method} may or may not have been applied; read the keys to find out. {cause}")


def call(connection: Connection, method: str, request: Any, timeout_s: float | None = None,
         attempt_s: float = ATTEMPT_S, abort_is_final: bool = False) -> Steps[Any]:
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
            return (yield Send(connection, method, request, attempt_s, left_s, abort_is_final=abort_is_final))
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


def _perform(step: Step) -> Any:
    if isinstance(step, Local):
        return step.run()
    bell = Bell()
    if not isinstance(step, Send):
        assert not isinstance(step, Pause)
        return bell.wait(lambda: False, step)
    step.connection.check_open()
    attempt = Attempt(step, bell.ring)
    try:
        attempt.loop.post(attempt.start)
        bell.wait(lambda: attempt.has_ended, step.limit_s + GRACE_S)
        return attempt.result()
    finally:
        if not attempt.has_ended:
            attempt.loop.post(attempt.cancel)


def run(steps: Steps[T]) -> T:
    try:
        step = next(steps)
        while True:
            try:
                result = _perform(step)
            except Exception as error:
                step = steps.throw(error)
            else:
                step = steps.send(result)
    except StopIteration as end:
        return end.value


async def _perform_async(step: Step) -> Any:
    if isinstance(step, Local):
        return await step.run_async()
    if not isinstance(step, Send):
        assert not isinstance(step, Pause)
        return await asyncio.sleep(step)
    step.connection.check_open()
    attempt = Attempt(step, (bell := Bell()).ring)
    try:
        attempt.loop.post(attempt.start)
        await bell.wait_async(lambda: attempt.has_ended, step.limit_s + GRACE_S)
        return attempt.result()
    finally:
        if not attempt.has_ended:
            attempt.loop.post(attempt.cancel)


async def run_async(steps: Steps[T]) -> T:
    try:
        step = next(steps)
        while True:
            try:
                result = await _perform_async(step)
            except Exception as error:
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
