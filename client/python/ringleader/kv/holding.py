"""Locks and kept keys. Each is a task that takes it, renews it and gives it up, so its calls never overlap."""

import math
import random
from collections.abc import Callable
from typing import Any

from .attempts import Send
from .connection import Connection
from .errors import ConditionFailedError, Error, LostError, UnavailableError, UnknownOutcomeError
from .loop import log
from .native import now
from .retries import ATTEMPT_S, Steps, call, unknown_outcome
from .tasks import Task
from .values import Data, Duration, encoded, milliseconds, seconds, term_seconds
from .wire import messages

OnLost = Callable[[LostError], object]
# The clean-up goes on for at least this long, also after a caller with a shorter timeout has stopped waiting.
_CLEAN_UP_MIN_S = 10


class Claim(Task):
    def __init__(self, connection: Connection, subject: str, term: Duration, on_lost: OnLost | None) -> None:
        super().__init__(connection)
        self._subject, self._on_lost = subject, on_lost
        self.term_s = term_seconds(term)
        # Two thirds of the term remain for a renewal, so it can try at least three servers.
        self.attempt_s = min(ATTEMPT_S, self.term_s / 5)
        self.clean_up_s = max(connection.timeout_s, _CLEAN_UP_MIN_S)
        self.grant_wait_s: float | None = None  # how long the caller waits for `is_decided`
        self._is_granted = False
        self._refusal: Exception | None = None
        self._loss: LostError | None = None

    def acquire(self) -> Steps[None]:
        raise NotImplementedError

    def maintain(self) -> Steps[None]:
        """Renews until the task is stopped, or raises the reason for the loss."""
        raise NotImplementedError

    def give_up(self) -> Steps[None]:
        raise NotImplementedError

    def is_held(self) -> bool:
        return not (self.is_stopped or self.has_ended())

    def is_decided(self) -> bool:
        return self._is_granted or self._refusal is not None or self.has_ended()

    def check_granted(self) -> None:
        if self._refusal:
            raise self._refusal
        if not self._is_granted:
            self.connection.check_open()
            raise unknown_outcome("Keep", UnavailableError(f"No server has answered for {self._subject} in time."))

    def has_ended(self) -> bool:
        """A loss counts before the clean-up."""
        return self.is_finished or self._loss is not None or self.is_inherited()

    def check_released(self) -> None:
        if self._loss and not self.is_inherited():
            raise self._loss
        if not self.has_ended():
            log.warning("%s is not released yet, and ends with its term at the latest", self._subject)

    def work(self) -> Steps[None]:
        try:
            yield from self.acquire()
        except Exception as error:
            self._refusal = error
        else:
            self._is_granted = True
            self.bell.ring()
            try:
                yield from self.maintain()
            except Exception as error:
                self._loss = LostError(f"{self._subject} is lost: {error}")
                if not self.is_stopped:
                    self.notify(self._on_lost, self._loss)
        self.bell.ring()
        try:
            yield from self.give_up()
        except ConditionFailedError as error:
            self._loss = self._loss or LostError(f"{self._subject} was lost before its release: {error}")
        except Error as error:
            self.notify(log.warning, "%s may not have been released, and then ends with its term: %s", self._subject,
                        error)


class LockClaim(Claim):
    def __init__(self, connection: Connection, name: str, table: str, value: Data, term: Duration,
                 wait: Duration | None, remove: bool, on_lost: OnLost | None) -> None:
        super().__init__(connection, f"the lock {name!r}", term, on_lost)
        self._request = messages.LockRequest(lock=messages.LockName(name=name, table=table), value=encoded(value),
                                             client=connection.name, term_ms=milliseconds(self.term_s))
        self._wait_ends = math.inf if wait is None else now() + seconds("wait", wait)
        self._remove = remove
        self._term_began = -math.inf
        self._has_expired = False  # Any thread may set it, so that a lock that was seen as lost stays lost.
        self.holding = messages.Holding()
        self.token = 0

    def acquire(self) -> Steps[None]:
        failures = 0
        while (yield from self.back_off(failures)):
            try:
                if not self.token:
                    if self._wait_ends < math.inf:
                        self._request.wait_ms = milliseconds(max(0, self._wait_ends - now()))
                    yield self.stream("Lock", self._request, self._take_offer)
                    failures = 0
                if not self.is_stopped and (yield from self._accept()):
                    return
            except UnavailableError:
                failures += 1
                if now() > self._wait_ends + self.connection.timeout_s:
                    raise
        raise Error(f"the client was closed during the wait for {self._subject}")

    def _take_offer(self, message: messages.LockResponse) -> bool:
        if message.HasField("place"):
            self._request.place.CopyFrom(message.place)
        if message.HasField("offer"):
            self.holding, self.token = message.offer, message.token
        return bool(self.token)

    def _accept(self) -> Steps[bool]:
        try:
            self._term_began = yield from self._renew(self.attempt_s)
        except ConditionFailedError:
            self.token = 0
            return False
        # After a pause of this process, the program would get a lock that is nearly over.
        return now() - self._term_began < self.term_s / 3

    def _renew(self, timeout_s: float) -> Steps[float]:
        """Makes one attempt, and returns a moment before its sending."""
        sent_at = now()
        request = messages.RenewRequest(holding=self.holding, term_ms=self._request.term_ms)
        yield Send(self.connection, "Renew", request, timeout_s, timeout_s)
        return sent_at

    def _remaining_s(self) -> float:
        if (left_s := self._term_began + self.term_s - now()) <= 0:
            self._has_expired = True
        return 0 if self._has_expired else left_s

    def is_held(self) -> bool:
        return super().is_held() and self._remaining_s() > 0

    def maintain(self) -> Steps[None]:
        failures, cause, due = 0, "", self._term_began + self.term_s / 3
        while (yield from self.sleep_until(due)) and (left_s := self._remaining_s()) > 0:
            try:
                sent_at = yield from self._renew(min(self.attempt_s, left_s))
            except UnavailableError as error:
                failures, cause = failures + 1, f". The last attempt went to {error}"
                due = now() + min(self.connection.pause_s(failures), self._remaining_s())
                continue
            if self._remaining_s() > 0:
                self._term_began = sent_at
            failures, cause, due = 0, "", self._term_began + self.term_s / 3
        if self._remaining_s() <= 0:
            raise Error(f"no renewal has succeeded for {self.term_s:g} s{cause}")

    def give_up(self) -> Steps[None]:
        if self.token:
            request = messages.UnlockRequest(holding=self.holding, remove=self._remove)
            yield from call(self.connection, "Unlock", request, self.clean_up_s, self.attempt_s)


class KeyClaim(Claim):
    def __init__(self, connection: Connection, bucket: str, key: str, value: Data, term: Duration,
                 on_lost: OnLost | None) -> None:
        super().__init__(connection, f"the kept key {key!r} of {bucket!r}", term, on_lost)
        self._request = messages.KeepRequest(bucket=bucket, key=key, value=encoded(value),
                                             owner=random.SystemRandom().randrange(1, 1 << 64),
                                             term_ms=milliseconds(self.term_s))
        self.grant_wait_s = connection.timeout_s
        self._sent_at = now()

    def acquire(self) -> Steps[None]:
        """It outlasts its caller, because the deletion must not overtake it."""
        self._sent_at = now()
        yield from call(self.connection, "Keep", self._request, self.clean_up_s)
        self._request.is_renewal = True

    def maintain(self) -> Steps[None]:
        due = self._sent_at + self.term_s / 3
        while (yield from self.sleep_until(due)):
            due = now() + self.term_s / 3
            try:
                yield from call(self.connection, "Keep", self._request, min(self.term_s, _CLEAN_UP_MIN_S),
                                self.attempt_s)
            except (UnavailableError, UnknownOutcomeError):
                due = now() + self.connection.pause_s(100)

    def give_up(self) -> Steps[None]:
        if self._is_granted and not self._loss or isinstance(self._refusal, UnknownOutcomeError):
            request = messages.DeleteRequest(bucket=self._request.bucket, key=self._request.key,
                                             if_owner=self._request.owner)
            yield from call(self.connection, "Delete", request, self.clean_up_s)


class ClaimBase:
    def __init__(self, task: Claim) -> None:
        self._task = task

    def is_held(self) -> bool:
        """Returns False after the loss or the release, and in a forked child. It never becomes True again."""
        return self._task.is_held()


class LockBase(ClaimBase):
    _task: LockClaim

    @property
    def token(self) -> int:
        """The fencing token, which exceeds those of all earlier holders."""
        return self._task.token

    def check(self) -> Any:
        """Returns an entry of TransactItems for boto3's client, which cancels the transaction of a former holder."""
        holding = self._task.holding
        return {"ConditionCheck": {"TableName": holding.lock.table or "ringleader-locks",
                                   "Key": {"name": {"S": holding.lock.name}},
                                   "ConditionExpression": "holder = :holder",
                                   "ExpressionAttributeValues": {":holder": {"N": str(holding.holder)}}}}
