"""The errors of buckets, watches and locks."""


class Error(Exception):
    """The base of all errors of a client."""


class ValidationError(Error, ValueError):
    """The call never succeeds as it is."""


class ConditionFailedError(Error):
    """A condition does not hold, or a lock was not free in time. Nothing was written."""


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
