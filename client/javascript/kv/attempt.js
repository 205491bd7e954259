// One call at one server. UnavailableError means "try again".
const { performance } = require("../builtins.js");
const { RingleaderError, UnavailableError, ValidationError } = require("./errors.js");
const { UPLOAD_BYTES_PER_MS } = require("./exchange.js");
const { responses } = require("./schema.js");
const { errorOf } = require("./statuses.js");
const { REFUSED, TOO_LARGE } = require("./stream.js");
const { within } = require("./waiting.js");
const { decode, encodeRequest } = require("./wire.js");

const REQUEST_BYTES_MAX = 5 << 20;
/** @type {Map<string, "calls" | "watches">} client/streams.md explains why the other methods go alone. */
const EXCHANGES = new Map();
for (const method of ["Get", "Put", "Delete", "Increment", "Touch", "Update", "Commit", "BatchWrite", "Page"]) {
  EXCHANGES.set(method, "calls");
}
for (const method of ["Watch", "WatchPrefix", "WatchLock"]) EXCHANGES.set(method, "watches");

/**
 * @typedef {object} Limits
 * @property {number} silenceMs The attempt ends when its server is silent for this long.
 * @property {number} limitMs It ends after this time in any case.
 * @property {boolean} [isPatient] That time does not run while it waits for a window and other calls start.
 * @property {AbortSignal} [signal]
 * @property {boolean} [continuesState] ABORTED then means that the state is gone, so a retry cannot help.
 * @property {(message: any) => unknown} [onMessage] It makes it a stream, and ends that by returning true.
 */

/** It waits for its channel to connect, waits in `#queue`, has been sent on `#shared`, or is alone on `#own`. */
class Attempt {
  /** Whether a server may have run the request. */
  mayHaveRun = false;
  /** @type {Record<string, string>} Calls share a stream only if they have the same object. */
  metadata = /** @type {any} */ (undefined);
  #connection;
  #limits;
  #cluster;
  /** @type {string[]} */
  #keys;
  #mark = "";
  #dispatchedAt = 0;
  /** The time of its dispatch, its sending or its last message, or of the last move of its queue. */
  #activeAt;
  #hasChangedCluster = false;
  #hasEnded = false;
  /** @type {any} */
  #response;
  /** @type {import("./channel.js").Channel} */
  #channel = /** @type {any} */ (undefined);
  /** @type {import("./exchange.js").Exchange | undefined} */
  #queue;
  /** @type {import("./call-stream.js").CallStream | undefined} */
  #shared;
  #index = 0;
  /** @type {import("./stream.js").Stream | undefined} */
  #own;
  /** @type {(response: any) => void} */
  #resolve = /** @type {any} */ (undefined);
  /** @type {(error: Error) => void} */
  #reject = /** @type {any} */ (undefined);

  /**
   * @param {import("./connection.js").Connection} connection
   * @param {string} method
   * @param {object} request
   * @param {Limits} limits
   */
  constructor(connection, method, request, limits) {
    this.method = method;
    this.request = encodeRequest(method, request);
    this.isPatient = Boolean(limits.isPatient);
    this.#connection = connection;
    this.#limits = limits;
    this.#keys = connection.keys;
    this.#cluster = limits.onMessage ? undefined : connection.cluster;
    this.#activeAt = performance.now();
    /** The end of `limitMs`. The wait of a patient attempt moves it. */
    this.deadline = this.#activeAt + limits.limitMs;
  }

  /** @returns {Promise<any>} Errors that come before any wait are thrown at once. */
  run() {
    if (this.request.length > REQUEST_BYTES_MAX) {
      throw new ValidationError(`a request has up to 5 MiB, and this one has ${this.request.length} bytes`);
    }
    const keys = this.#connection.security?.keys() ?? this.#keys;
    if (Array.isArray(keys)) return this.#start(keys);
    return within(keys, this.#limits.silenceMs, this.#limits.signal).then((provided) => {
      if (provided) return this.#start(provided);
      throw new UnavailableError("the provider of the credentials has not answered in time");
    });
  }

  /** @param {string[]} keys */
  #start(keys) {
    this.#keys = keys;
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
      if (this.#limits.signal?.aborted) return this.handleEvent();
      this.#limits.signal?.addEventListener("abort", this);
      this.dispatch();
    });
  }

  /** Takes the abort of the signal. */
  handleEvent() {
    this.#end(new UnavailableError("this process has interrupted the attempt"));
  }

  /** @returns {void} Finds a way for a request that no server has run. */
  dispatch() {
    if (this.#channel) this.#leave();
    const kind = EXCHANGES.get(this.method);
    const channel = (this.#channel = this.#connection.choose(kind));
    this.mayHaveRun = false;
    this.#activeAt = this.#dispatchedAt = performance.now();
    this.#watch();
    if (!channel.isReady) return channel.awaitReady(this);
    this.#mark = this.#cluster?.mark ?? "";
    this.metadata = this.#connection.metadataOf(this.#keys, this.#mark);
    if (kind && channel.servesExchange) return (this.#queue = channel.exchanges[kind]).add(this);
    if (this.#activeAt >= this.deadline) return;
    this.#own = channel.open(this, this.method, this.metadata);
    if (!this.#own) return this.onStatus(REFUSED, "the connection takes no more streams");
    this.mayHaveRun = true;
    this.#own.writeLast(this.request);
  }

  #watch() {
    this.#connection.watchdog.watch(this, Math.min(this.#activeAt + this.#limits.silenceMs, this.deadline));
  }

  /**
   * Leaves the queue, and returns whether the request may still be sent. After a pause of the process, the cluster may
   * have forgotten the id of a write. The watchdog ends such an attempt.
   * @param {number} now
   */
  takeTurn(now) {
    this.#leaveQueue();
    return now < this.deadline;
  }

  /**
   * @param {import("./call-stream.js").CallStream} stream
   * @param {number} index
   * @param {number} now
   */
  onSent(stream, index, now) {
    this.#shared = stream;
    this.#index = index;
    this.#activeAt = now;
    this.mayHaveRun = true;
  }

  /** Moves the deadline by the time in which the queue has moved. */
  #discountWait() {
    const waitedMs = (this.#queue?.movedAt ?? 0) - this.#activeAt;
    if (waitedMs <= 0) return;
    this.#activeAt += waitedMs;
    if (this.isPatient) this.deadline += waitedMs;
  }

  /** Returns the time from which the server's silence counts. */
  #progressAt() {
    const { limitMs, silenceMs, onMessage } = this.#limits;
    // Nothing shows the progress of an upload, so a large request gets more time, but leaves half for a retry.
    const latest = this.#activeAt + Math.max(0, limitMs / 2 - silenceMs);
    if (this.#queue) return Math.max(this.#activeAt, Math.min(this.#queue.uploadEndsAt, latest));
    const uploadedAt = Math.min(this.#activeAt + this.request.length / UPLOAD_BYTES_PER_MS, latest);
    if (this.#shared) return Math.max(uploadedAt, this.#shared.busyAt(onMessage ? undefined : this.#index));
    if (!this.#own) return this.#activeAt;
    if (!this.#own.heardAt) return uploadedAt;
    // A response may wait behind those of other calls.
    return onMessage ? this.#own.heardAt : this.#channel.heardAt;
  }

  dueAt() {
    this.#discountWait();
    return Math.min(this.#progressAt() + this.#limits.silenceMs, this.deadline);
  }

  expire() {
    this.onStatus("DEADLINE_EXCEEDED", "the server has not answered in time");
  }

  /** @param {Buffer} message */
  onMessage(message) {
    this.#activeAt = this.#channel.heardAt;
    try {
      this.#response = decode(responses[this.method], message);
      if (this.#limits.onMessage?.(this.#response)) this.#end();
    } catch (error) {
      this.#end(new RingleaderError(`the server's answer to ${this.method} cannot be used: ${error}`));
    }
  }

  /** @param {Buffer} message Takes the successful end of a call on a shared stream. */
  onResult(message) {
    if (!this.#limits.onMessage) this.onMessage(message);
    this.onStatus("OK", "");
  }

  /**
   * @param {string} code
   * @param {string} details
   * @returns {void}
   */
  onStatus(code, details) {
    if (this.#hasEnded) return;
    if (code === "OK" && this.#response && !this.#limits.onMessage) {
      this.#cluster?.confirm(this.#mark, this.#dispatchedAt);
      return this.#end();
    }
    if (code === "FAILED_PRECONDITION" && this.#cluster?.adopt(details)) {
      code = REFUSED;
      if (!this.#hasChangedCluster) {
        this.#hasChangedCluster = true;
        return this.dispatch();
      }
    }
    if (code === "OK") [code, details] = ["UNAVAILABLE", "the server has ended the stream"];
    if (code === "ABORTED" && this.#limits.continuesState) code = "FAILED_PRECONDITION";
    if (code === REFUSED || code === TOO_LARGE) this.mayHaveRun = false;
    const error = errorOf(code, details, this.#channel.address, this.request.length);
    if (error instanceof UnavailableError) this.#connection.avoid(this.#channel, code);
    this.#end(error);
  }

  #leaveQueue() {
    this.#discountWait();
    this.#queue?.remove(this);
    this.#queue = undefined;
  }

  /** Leaves the place in which it waits or runs. */
  #leave() {
    if (this.#shared) this.#shared.cancel(this.#index);
    else if (this.#own) this.#own.cancel();
    else if (this.#queue) this.#leaveQueue();
    else this.#channel?.stopWaiting(this);
    this.#shared = this.#own = undefined;
  }

  /** @param {Error} [error] */
  #end(error) {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#leave();
    this.#limits.signal?.removeEventListener("abort", this);
    this.#connection.watchdog.forget(this);
    this.#connection.retireIfClosed();
    if (error) this.#reject(error);
    else this.#resolve(this.#response);
  }
}

module.exports = { Attempt };
