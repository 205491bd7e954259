"""Transactions of one bucket, and across buckets."""

import operator
from typing import Any, Generic, TypeVar

from .connection import Connection
from .errors import ConditionFailedError, FenceLostError, ValidationError
from .holding import LockBase
from .operations import AnyBucket, BucketBase
from .retries import Steps, call
from .values import Duration, lifetime_ms
from .wire import messages

W = TypeVar("W")
Self = TypeVar("Self", bound="TransactionParts")


class TransactionParts:
    """Tests and changes up to 100 keys atomically.

    A key may have one condition. Only its last write counts, but its increments add up.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._request = messages.CommitRequest(reports_failure=True)
        self._buckets: set[str] = set()

    def _name(self, bucket: AnyBucket) -> str:
        if not isinstance(bucket, BucketBase):
            raise TypeError(f"each step of a client's transaction begins with an open bucket, and not with {bucket!r}")
        if bucket._connection is not self._connection:
            raise ValidationError(f"the bucket {bucket.name!r} belongs to another client; open it with this one")
        self._buckets.add(bucket.name)
        return bucket.name

    def _test(self: Self, bucket: AnyBucket, key: str, **test: Any) -> Self:
        self._request.conditions.add(bucket=self._name(bucket), key=key, **test)
        return self

    def _write(self: Self, bucket: AnyBucket, key: str, ttl: Duration | None = None, **write: Any) -> Self:
        name = self._name(bucket)
        if "value" in write:
            write["value"] = bucket._coding.encode(write["value"])
        self._request.writes.add(bucket=name, key=key, ttl_ms=lifetime_ms(ttl), **write)
        return self

    def if_held(self: Self, lock: LockBase) -> Self:
        """Requires that this acquisition of the lock has not been released, broken or taken over."""
        self._request.locks.append(lock._task.holding)
        return self


def commit(self: TransactionParts) -> Steps[None]:
    """Applies all writes, or none and raises ConditionFailedError, which is a FenceLostError if a lock is lost."""
    request = messages.CommitRequest()
    request.CopyFrom(self._request)
    # A server of 0.13 would ignore increments and the buckets of the parts, but refuses a request without a bucket.
    if len(self._buckets) == 1 and not any(write.HasField("increment") for write in request.writes):
        (request.bucket,) = self._buckets
    done = yield from call(self._connection, "Commit", request)
    if done.failure.HasField("lost_lock"):
        lock = done.failure.lost_lock.name
        raise FenceLostError(f"the lock {lock!r} is no longer held, so nothing was written; stop the work that it "
                             "guards", lock)
    if done.HasField("failure"):
        raise ConditionFailedError(done.failure.message, done.failure.bucket, done.failure.key)


Single = TypeVar("Single", bound="BucketTransactionBase[Any]")


class BucketTransactionBase(TransactionParts, Generic[W]):
    def __init__(self, bucket: BucketBase[Any, W]) -> None:
        super().__init__(bucket._connection)
        self._bucket = bucket
        self._buckets.add(bucket.name)

    def if_version(self: Single, key: str, version: int) -> Single:
        return self._test(self._bucket, key, version=version)

    def if_absent(self: Single, key: str) -> Single:
        return self._test(self._bucket, key, exists=False)

    def if_present(self: Single, key: str) -> Single:
        return self._test(self._bucket, key, exists=True)

    def put(self: Single, key: str, value: W, *, ttl: Duration | None = None) -> Single:
        return self._write(self._bucket, key, ttl, value=value)

    def delete(self: Single, key: str) -> Single:
        return self._write(self._bucket, key, remove=True)

    def increment(self: Single, key: str, by: int = 1, *, ttl: Duration | None = None) -> Single:
        return self._write(self._bucket, key, ttl, increment=operator.index(by))


class ClientTransactionBase(TransactionParts):
    """Has the steps of a bucket's transaction, each with its bucket as the first argument."""

    def if_version(self: Self, bucket: AnyBucket, key: str, version: int) -> Self:
        return self._test(bucket, key, version=version)

    def if_absent(self: Self, bucket: AnyBucket, key: str) -> Self:
        return self._test(bucket, key, exists=False)

    def if_present(self: Self, bucket: AnyBucket, key: str) -> Self:
        return self._test(bucket, key, exists=True)

    def put(self: Self, bucket: BucketBase[Any, W], key: str, value: W, *, ttl: Duration | None = None) -> Self:
        return self._write(bucket, key, ttl, value=value)

    def delete(self: Self, bucket: AnyBucket, key: str) -> Self:
        return self._write(bucket, key, remove=True)

    def increment(self: Self, bucket: AnyBucket, key: str, by: int = 1, *,
                  ttl: Duration | None = None) -> Self:
        return self._write(bucket, key, ttl, increment=operator.index(by))
