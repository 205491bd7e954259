// One call at one server. UnavailableError means "try again".
const { performance, timers } = require("../builtins.js");
const errors = require("./errors.js");
const { responses } = require("./schema.js");
const { decode } = require("./wire.js");

const UPLOAD_BYTES_PER_MS = 16;
const KEY_HEADERS = ["ringleader-access-key-id", "ringleader-secret-access-key", "ringleader-session-token"];
const RETRYABLE = new Set([
  "UNAVAILABLE",
  "UNKNOWN",
  "DEADLINE_EXCEEDED",
  "RESOURCE_EXHAUSTED",
  "ABORTED",
  "CANCELLED",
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
 * @typedef {object} Limits
 * @property {number} silenceMs The attempt ends when its server is silent for this long.
 * @property {number} limitMs It ends after this time in any case.
 * @property {AbortSignal} [signal]
 * @property {boolean} [continuesState] ABORTED then means that the state is gone, so a retry cannot help.
 * @property {(message: any) => unknown} [onMessage] It makes it a stream, and ends that by returning true.
 */

/**
 * @param {string} method
 * @param {string[]} keys
 * @returns {Record<string, string>}
 */
function headersOf(method, keys) {
  const path = `/ringleader.kv.v1.KeyValue/${method}`;
  const secrets = Object.fromEntries(keys.map((key, index) => [KEY_HEADERS[index], key]).filter(([, key]) => key));
  return { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers", ...secrets };
}

class Attempt {
  #connection;
  #method;
  #request;
  #headers;
  #limits;
  #cluster;
  #deadline;
  #mark = "";
  #sentAt = 0;
  #heardAt = 0;
  #hasChangedCluster = false;
  #hasEnded = false;
  /** @type {any} */
  #response;
  /** @type {import("./channel.js").Channel} */
  #channel = /** @type {any} */ (undefined);
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  /** @type {(error?: Error) => void} */
  #settle = () => {};

  /**
   * @param {import("./connection.js").Connection} connection
   * @param {string} method
   * @param {Buffer} request
   * @param {string[]} keys
   * @param {Limits} limits
   */
  constructor(connection, method, request, keys, limits) {
    this.#connection = connection;
    this.#method = method;
    this.#request = request;
    this.#limits = limits;
    this.#headers = headersOf(method, keys);
    this.#cluster = limits.onMessage ? undefined : connection.cluster;
    this.#deadline = performance.now() + limits.limitMs;
  }

  /** @returns {Promise<any>} */
  run() {
    const { silenceMs, limitMs, signal } = this.#limits;
    return new Promise((resolve, reject) => {
      const abort = () => this.#end(new errors.UnavailableError("this process has interrupted the attempt"));
      this.#settle = (error) => {
        signal?.removeEventListener("abort", abort);
        return error ? reject(error) : resolve(this.#response);
      };
      if (signal?.aborted) return abort();
      signal?.addEventListener("abort", abort);
      // Nothing shows the progress of an upload, so a large request gets more time, but leaves half for a retry.
      const uploadMs = Math.min(this.#request.length / UPLOAD_BYTES_PER_MS, Math.max(0, limitMs / 2 - silenceMs));
      this.#checkAfter(Math.min(silenceMs + uploadMs, limitMs));
      this.dispatch();
    });
  }

  /** @param {number} ms The immediate comes after the sockets are read, so no server is blamed for a blocked loop. */
  #checkAfter(ms) {
    this.#timer = timers.setTimeout(() => timers.setImmediate(() => this.#checkSilence()), ms).unref();
  }

  #checkSilence() {
    if (this.#hasEnded) return;
    // A response may wait behind those of other calls.
    const heardAt = this.#heardAt && !this.#limits.onMessage ? this.#channel.heardAt : this.#heardAt;
    const leftMs = Math.min(heardAt + this.#limits.silenceMs, this.#deadline) - performance.now();
    if (heardAt && leftMs > 0) return this.#checkAfter(leftMs);
    this.onStatus("DEADLINE_EXCEEDED", "the server has not answered in time");
  }

  dispatch() {
    this.#channel = this.#connection.choose();
    if (!this.#channel.isReady) return this.#channel.awaitReady(this);
    this.#mark = this.#cluster?.mark ?? "";
    this.#sentAt = performance.now();
    this.#heardAt = 0;
    const headers = this.#mark ? { ...this.#headers, "ringleader-cluster": this.#mark } : this.#headers;
    this.#channel.start(this, headers, this.#request);
  }

  onBytes() {
    this.#heardAt = performance.now();
  }

  /** @param {Buffer} message */
  onMessage(message) {
    if (this.#hasEnded) return;
    try {
      this.#response = decode(responses[this.#method], message);
      if (this.#limits.onMessage?.(this.#response)) this.#end();
    } catch (error) {
      this.#end(new errors.RingleaderError(`the server's answer to ${this.#method} cannot be used: ${error}`));
    }
  }

  /**
   * @param {string} code
   * @param {string} details
   */
  onStatus(code, details) {
    if (code === "OK" && this.#response && !this.#limits.onMessage) {
      this.#cluster?.confirm(this.#mark, this.#sentAt);
      return this.#end();
    }
    if (code === "FAILED_PRECONDITION" && this.#cluster?.adopt(details)) {
      code = "UNAVAILABLE";
      if (!this.#hasChangedCluster) {
        this.#hasChangedCluster = true;
        return this.dispatch();
      }
    }
    if (code === "OK") [code, details] = ["UNAVAILABLE", "the server has ended the stream"];
    if (code === "ABORTED" && this.#limits.continuesState) code = "FAILED_PRECONDITION";
    const described = `${this.#channel.address}: ${code}: ${details}`;
    if (RETRYABLE.has(code)) {
      this.#connection.avoid(this.#channel, code);
      return this.#end(new errors.UnavailableError(described));
    }
    const advice = code === "UNIMPLEMENTED" ? ". It must be a coordinator or a gateway of an upgraded cluster" : "";
    this.#end(ERRORS[code] ? new ERRORS[code](details) : new errors.RingleaderError(described + advice));
  }

  /** @param {Error} [error] */
  #end(error) {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    timers.clearTimeout(this.#timer);
    this.#channel?.cancel(this);
    if (this.#connection.isClosed) this.#connection.retire();
    this.#settle(error);
  }
}

module.exports = { Attempt, headersOf };
