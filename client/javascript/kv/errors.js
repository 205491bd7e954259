// The errors of buckets, watches and locks. index.d.ts describes them.

class RingleaderError extends Error {
  name = "RingleaderError";
}
class ValidationError extends RingleaderError {
  name = "ValidationError";
}
class ConditionFailedError extends RingleaderError {
  name = "ConditionFailedError";

  /**
   * @param {string} [message]
   * @param {ErrorOptions & {bucket?: string, key?: string}} [options]
   */
  constructor(message, options) {
    super(message, options);
    this.bucket = options?.bucket;
    this.key = options?.key;
  }
}
class FenceLostError extends ConditionFailedError {
  name = "FenceLostError";

  /**
   * @param {string} message
   * @param {string} lock
   */
  constructor(message, lock) {
    super(message);
    this.lock = lock;
  }
}
class PositionLostError extends RingleaderError {
  name = "PositionLostError";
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
  FenceLostError,
  LostError,
  NotFoundError,
  PositionLostError,
  RingleaderError,
  UnavailableError,
  UnknownOutcomeError,
  ValidationError,
};
