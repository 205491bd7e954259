"""The errors of buckets, watches and locks."""


class Error(Exception):
    """The base of all errors of a client."""


class ValidationError(Error, ValueError):
    """The call never succeeds as it is."""


class _KeyedError(Error):
    def __init__(self, message: object = "", bucket: str | None = None, key: str | None = None) -> None:
        super().__init__(message)
        self.bucket, self.key = bucket, key


class CodecError(_KeyedError, ValidationError):
    """The bucket's codec cannot read the value of `key` in `bucket`."""


class ConditionFailedError(_KeyedError):
    """A condition does not hold, or a lock was not free in time. Nothing was written.

    `bucket` and `key` name the condition. They are None for a lock, and for a transaction at a server of 0.13.
    """


class FenceLostError(ConditionFailedError):
    """A transaction's `if_held` has failed for the lock with the name `lock`. Another attempt would fail too."""

    def __init__(self, message: object = "", lock: str = "") -> None:
        super().__init__(message)
        self.lock = lock


class PositionLostError(Error):
    """Changes after a feed's position are gone. Discard what was derived from the feed, and begin without `after`."""


class LostError(Error):
    """A lock or a kept key no longer belongs to this client."""


class NotFoundError(Error):
    """The bucket does not exist. A missing key is not an error."""


class AccessDeniedError(Error):
    """The cluster has refused the credentials, or their policies do not allow the call."""


class UnavailableError(Error):
    """No server has answered in time. The call has changed no key."""


class UnknownOutcomeError(Error):
    """A write has ended without a definite answer. It may have been applied, or may still be."""
