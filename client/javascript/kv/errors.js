// The errors of buckets, watches and locks. index.d.ts describes them.

class RingleaderError extends Error {
  name = "RingleaderError";
}
class ValidationError extends RingleaderError {
  name = "ValidationError";
}
class ConditionFailedError extends RingleaderError {
  name = "ConditionFailedError";
}
class LostError extends RingleaderError {
  name = "LostError";
}
class NotFoundError extends RingleaderError {
  name = "NotFoundError";
}
class AccessDeniedError extends RingleaderError {
  name = "AccessDeniedError";
}
class UnavailableError extends RingleaderError {
  name = "UnavailableError";
}
class UnknownOutcomeError extends RingleaderError {
  name = "UnknownOutcomeError";
}

module.exports = {
  AccessDeniedError,
  ConditionFailedError,
  LostError,
  NotFoundError,
  RingleaderError,
  UnavailableError,
  UnknownOutcomeError,
  ValidationError,
};
