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

const errors = {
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

// A bundler may load the package twice, and an error of one copy must be an instance of the other copy's class. Each
// prototype therefore has a mark that all copies share. A program's own subclass is tested in the usual way.
for (const [name, type] of Object.entries(errors)) {
  const mark = Symbol.for(`ringleader.${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    /** @type {(this: Function, value: any) => boolean} */
    value(value) {
      return this === type ? value?.[mark] === true : Function.prototype[Symbol.hasInstance].call(this, value);
    },
  });
}

module.exports = errors;
