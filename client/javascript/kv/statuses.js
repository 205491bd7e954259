// Turns the status of a failed attempt into an error. UnavailableError means "try again".
const errors = require("./errors.js");
const { REFUSED, TOO_LARGE } = require("./stream.js");

const RETRYABLE = new Set([
  "UNAVAILABLE",
  "UNKNOWN",
  "DEADLINE_EXCEEDED",
  "RESOURCE_EXHAUSTED",
  "ABORTED",
  "CANCELLED",
  REFUSED,
]);
/** @type {Record<string, typeof errors.RingleaderError>} */
const ERRORS = {
  INVALID_ARGUMENT: errors.ValidationError,
  FAILED_PRECONDITION: errors.ConditionFailedError,
  NOT_FOUND: errors.NotFoundError,
  OUT_OF_RANGE: errors.PositionLostError,
  UNAUTHENTICATED: errors.AccessDeniedError,
  PERMISSION_DENIED: errors.AccessDeniedError,
};

/**
 * @param {string} code
 * @param {string} details
 * @param {string} address
 * @param {number} requestBytes
 */
function errorOf(code, details, address, requestBytes) {
  if (ERRORS[code]) return new ERRORS[code](details);
  if (code === TOO_LARGE) {
    const cause = `the proxy at ${address} has refused a request of ${requestBytes} bytes with ${details}`;
    const step = "raise its limit, which is client_max_body_size in nginx, or send less";
    return new errors.ValidationError(`${cause}; ${step}`);
  }
  const described = `${address}: ${code}: ${details}`;
  if (RETRYABLE.has(code)) return new errors.UnavailableError(described);
  const advice = code === "UNIMPLEMENTED" ? ". It must be a coordinator or a gateway of an upgraded cluster" : "";
  return new errors.RingleaderError(described + advice);
}

module.exports = { errorOf };
