"""The retry policy, and the two ways to run it.

An operation is a generator of steps without I/O of its own. `blocking` makes it a method, and `awaitable` a coroutine.
A `Task` runs such steps on the loop.
"""

import asyncio
import functools
import math
from collections.abc import Awaitable, Callable, Coroutine, Generator
from typing import Any, NamedTuple, ParamSpec, TypeVar

from .attempts import Attempt, Send
from .connection import TIMEOUT_MAX_S, Connection
from .errors import ConditionFailedError, Error, UnavailableError, UnknownOutcomeError, ValidationError
from .loop import own_loop
from .mailbox import Mailbox
from .native import Bell, now
from .wire import messages

ATTEMPT_S = 3.0
_WRITES = {method.name for method in messages.DESCRIPTOR.services_by_name["KeyValue"].methods
           if "call" in method.input_type.fields_by_name}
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
    deadline, left_s, wait_max_s = now() + timeout_s, timeout_s, math.inf
    attempt, may_have_run = 0, False
    write = request.call if method in _WRITES else None
    if write is not None:
        write.id = own_loop().new_call_id()
    while left_s > 0:
        attempt += 1
        if write is not None:
            write.attempt = attempt
        send = Send(connection, method, request, attempt_s, left_s, None, abort_is_final, wait_max_s)
        try:
            return (yield send)
        except UnavailableError as error:
            failure = str(error)
        except Error as error:
            if write is not None and _leaves_doubt(error, send, may_have_run):
                raise unknown_outcome(method, error) from error
            raise
        deadline, wait_max_s = deadline + send.waited_s, wait_max_s - send.waited_s
        if write is not None and send.may_have_run and not may_have_run:
            # No later attempt may be sent after the cluster has forgotten the id.
            may_have_run, wait_max_s = True, TIMEOUT_MAX_S - timeout_s
        yield max(0, min(connection.pause_s(attempt), deadline - now()))
        left_s = deadline - now()
    late = UnavailableError(f"No server has answered within {timeout_s:g} s. The last attempt went to {failure}")
    raise unknown_outcome(method, late) if may_have_run else late


def _leaves_doubt(error: Error, last: Send, earlier_may_have_run: bool) -> bool:
    """A refusal says nothing about the earlier attempts of a write, and an unexpected status nothing about the last."""
    if isinstance(error, (ConditionFailedError, ValidationError)) and last.may_have_run:
        return False
    return earlier_may_have_run or type(error) is Error and last.may_have_run


def _perform(step: Step) -> Any:
    if isinstance(step, Local):
        return step.run()
    bell = Bell()
    if not isinstance(step, Send):
        assert not isinstance(step, Pause)
        return bell.wait(lambda: False, step)
    step.connection.check_open()
    attempt = Attempt(own_loop(), step, lambda _: bell.ring())
    try:
        attempt.loop.post(attempt.start)
        while not attempt.has_ended and (patience_s := attempt.patience_s()) > 0:
            bell.wait(lambda: attempt.has_ended, patience_s)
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


def _mailbox_of(connection: Connection) -> Mailbox:
    mailbox, loop, event_loop = connection.mailbox, own_loop(), asyncio.get_running_loop()
    if not mailbox or mailbox.event_loop is not event_loop or mailbox.loop is not loop:
        mailbox = connection.mailbox = Mailbox(loop, event_loop)
    return mailbox


async def _perform_async(step: Step) -> Any:
    assert not isinstance(step, (Send, Pause))
    return await (step.run_async() if isinstance(step, Local) else asyncio.sleep(step))


async def run_async(steps: Steps[T]) -> T:
    attempt = None
    try:
        step = next(steps)
        while True:
            try:
                if isinstance(step, Send):
                    step.connection.check_open()
                    mailbox = _mailbox_of(step.connection)
                    attempt = Attempt(mailbox.loop, step, mailbox.add)
                    await mailbox.start(attempt)
                    result = attempt.result()
                else:
                    result = await _perform_async(step)
            except Exception as error:
                step = steps.throw(error)
            else:
                step = steps.send(result)
    except StopIteration as end:
        return end.value
    finally:
        if attempt and not attempt.has_ended:
            attempt.loop.post(attempt.cancel)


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
