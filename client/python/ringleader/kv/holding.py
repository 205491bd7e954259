"""Locks and kept keys. Each has a thread that takes it, renews it and gives it up, so its calls never overlap."""

import math
import random
from collections.abc import Callable
from typing import Any

from .connection import Connection
from .errors import ConditionFailedError, Error, LostError, UnavailableError, UnknownOutcomeError
from .retries import ATTEMPT_S, Send, call, now, run, send
from .tasks import Task, log, new_future, notify
from .values import Data, Duration, encoded, milliseconds, seconds, term_seconds
from .wire import messages

OnLost = Callable[[LostError], object]


class Claim(Task):
    """`granted` reports the outcome of `acquire`. `ended` fails with LostError if the claim was lost before its end."""

    def __init__(self, connection: Connection, subject: str, term: Duration, on_lost: OnLost | None) -> None:
        super().__init__(connection)
        self._subject, self._on_lost = subject, on_lost
        self.term_s = term_seconds(term)
        # Two thirds of the term remain for a renewal, so it can try at least three servers.
        self.attempt_s = min(ATTEMPT_S, self.term_s / 5)
        self.granted = new_future()

    def acquire(self) -> None:
        raise NotImplementedError

    def maintain(self) -> None:
        """Renews until the task is stopped, or raises the reason for the loss."""
        raise NotImplementedError

    def give_up(self) -> None:
        raise NotImplementedError

    def is_held(self) -> bool:
        return not (self.is_inherited() or self.is_stopped or self.ended.done())

    def work(self) -> None:
        try:
            self.acquire()
        except Exception as error:
            self.granted.set_exception(error)
        else:
            self.granted.set_result(None)
            try:
                self.maintain()
            except Exception as error:
                lost = LostError(f"{self._subject} is lost: {error}")
                self.ended.set_exception(lost)
                if not self.is_stopped:
                    notify(self._on_lost, lost)
        try:
            self.give_up()
        except ConditionFailedError as error:
            if not self.ended.done():
                self.ended.set_exception(LostError(f"{self._subject} was lost before its release: {error}"))
        except Error as error:
            log.warning("%s may not have been released, and then ends with its term: %s", self._subject, error)


class LockClaim(Claim):
    def __init__(self, connection: Connection, name: str, table: str, value: Data, term: Duration,
                 wait: Duration | None, remove: bool, on_lost: OnLost | None) -> None:
        super().__init__(connection, f"the lock {name!r}", term, on_lost)
        self._request = messages.LockRequest(lock=messages.LockName(name=name, table=table), value=encoded(value),
                                             client=connection.name, term_ms=milliseconds(self.term_s))
        self._wait_ends = math.inf if wait is None else now() + seconds("wait", wait)
        self._remove = remove
        self._term_began = -math.inf  # guarded by the condition
        self.holding = messages.Holding()
        self.token = 0

    def acquire(self) -> None:
        failures = 0
        while self.back_off(failures):
            try:
                if not self.token:
                    self._await_offer()
                    failures = 0
                if not self.is_stopped and self._accept():
                    return
            except UnavailableError:
                failures += 1
                if now() > self._wait_ends + self.connection.timeout_s:
                    raise
        raise Error(f"the client was closed during the wait for {self._subject}")

    def _await_offer(self) -> None:
        if self._wait_ends < math.inf:
            self._request.wait_ms = milliseconds(max(0, self._wait_ends - now()))
        with self.stream("Lock", self._request) as stream:
            for message in stream:
                if message.HasField("place"):
                    self._request.place.CopyFrom(message.place)
                if message.HasField("offer"):
                    self.holding, self.token = message.offer, message.token
                    return

    def _accept(self) -> bool:
        try:
            sent_at = self._renew(self.attempt_s)
        except ConditionFailedError:
            self.token = 0
            return False
        self._term_began = sent_at
        # After a pause of this process, the program would get a lock that is nearly over.
        return now() - sent_at < self.term_s / 3

    def _renew(self, timeout_s: float) -> float:
        """Makes one attempt, and returns a moment before its sending."""
        sent_at = now()
        request = messages.RenewRequest(holding=self.holding, term_ms=self._request.term_ms)
        send(Send(self.connection, "Renew", request, timeout_s))
        return sent_at

    def _remaining_s(self) -> float:
        with self.condition:
            return self._term_began + self.term_s - now()

    def is_held(self) -> bool:
        return super().is_held() and self._remaining_s() > 0

    def maintain(self) -> None:
        failures, cause, due = 0, "", self._term_began + self.term_s / 3
        while self.sleep_until(due) and (left_s := self._remaining_s()) > 0:
            try:
                sent_at = self._renew(min(self.attempt_s, left_s))
            except UnavailableError as error:
                failures, cause = failures + 1, f". The last attempt went to {error}"
                due = now() + min(self.connection.pause_s(failures), self._remaining_s())
                continue
            with self.condition:
                # The program may already have seen the end of the term, and a lost lock stays lost.
                if self._remaining_s() > 0:
                    self._term_began = sent_at
            failures, cause, due = 0, "", self._term_began + self.term_s / 3
        if self._remaining_s() <= 0:
            raise Error(f"no renewal has succeeded for {self.term_s:g} s{cause}")

    def give_up(self) -> None:
        if self.token:
            request = messages.UnlockRequest(holding=self.holding, remove=self._remove)
            run(call(self.connection, "Unlock", request, attempt_s=self.attempt_s))


class KeyClaim(Claim):
    def __init__(self, connection: Connection, bucket: str, key: str, value: Data, term: Duration,
                 on_lost: OnLost | None) -> None:
        super().__init__(connection, f"the kept key {key!r} of {bucket!r}", term, on_lost)
        self._request = messages.KeepRequest(bucket=bucket, key=key, value=encoded(value),
                                             owner=random.SystemRandom().randrange(1, 1 << 64),
                                             term_ms=milliseconds(self.term_s))
        self._sent_at = now()

    def acquire(self) -> None:
        run(call(self.connection, "Keep", self._request))
        self._request.is_renewal = True

    def maintain(self) -> None:
        due = self._sent_at + self.term_s / 3
        while self.sleep_until(due):
            due = now() + self.term_s / 3
            try:
                run(call(self.connection, "Keep", self._request, min(self.term_s, self.connection.timeout_s),
                         self.attempt_s))
            except UnknownOutcomeError as error:
                log.info("%s was not renewed: %s", self._subject, error)
                due = now() + self.connection.pause_s(100)

    def give_up(self) -> None:
        if self._request.is_renewal and not self.ended.done():
            request = messages.DeleteRequest(bucket=self._request.bucket, key=self._request.key,
                                             if_owner=self._request.owner)
            run(call(self.connection, "Delete", request))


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
