// One stream of the method Exchange, and the calls that have been sent on it (client/streams.md).
const { timers } = require("../builtins.js");
const { TOO_LARGE, nameOfCode } = require("./stream.js");
const { costOf } = require("./window.js");
const { decodeInPlace, encode } = require("./wire.js");

const MESSAGE_CALLS_MAX = 256;
const STREAM_BYTES_MAX = 512 << 10; // nginx ends a stream that has uploaded 1 MB,
const IDLE_MS = 20_000; // or nothing for a minute.
const FRAME_BYTES = 5;
const EMPTY = Buffer.alloc(0);

/** @typedef {import("./attempt.js").Attempt} Attempt */
/** @typedef {import("./exchange.js").Exchange} Exchange */

class CallStream {
  #exchange;
  #metadata;
  /** @type {import("./stream.js").Stream | undefined} It is unset once the stream is over. */
  #stream;
  /** @type {NodeJS.Timeout | undefined} */
  #idle;
  #roomBytes = STREAM_BYTES_MAX;
  /** @type {Map<number, Attempt>} The calls without a result, by their numbers. */
  #open = new Map();
  #sentCount = 0;
  #startedCount = 0;
  #lastAnswered = -1;
  #hasResponded = false;
  /** @type {number[]} Those of the calls that have not started, in their order. */
  #costs = [];
  /** @type {{sentCount: number, cost: number, sentAt: number}[]} The messages that wait for their reports. */
  #reports = [];
  /** @type {number[]} The numbers of canceled calls, until they are sent. */
  #canceled = [];

  /**
   * @param {Exchange} exchange
   * @param {Record<string, string>} metadata
   */
  constructor(exchange, metadata) {
    this.#exchange = exchange;
    this.#metadata = metadata;
  }

  /**
   * Returns nothing if the connection takes no more streams.
   * @param {Exchange} exchange
   * @param {Record<string, string>} metadata
   */
  static open(exchange, metadata) {
    const opened = new CallStream(exchange, metadata);
    opened.#stream = exchange.channel.open(opened, "Exchange", metadata);
    if (!opened.#stream) return undefined;
    opened.#idle = timers.setTimeout(() => (opened.#open.size ? opened.#write({}) : opened.#close()), IDLE_MS).unref();
    return opened;
  }

  /**
   * Returns whether a call may follow in a message that has `bytes` so far.
   * @param {Attempt} attempt
   * @param {number} bytes
   */
  takes(attempt, bytes) {
    return attempt.metadata === this.#metadata && bytes + attempt.request.length < this.#roomBytes;
  }

  /**
   * @param {Attempt[]} attempts
   * @param {number} now
   */
  send(attempts, now) {
    const { window } = this.#exchange;
    let cost = 0;
    for (const attempt of attempts) {
      this.#open.set(this.#sentCount, attempt);
      attempt.onSent(this, this.#sentCount++, now);
      this.#costs.push(costOf(attempt.request));
      cost += costOf(attempt.request);
    }
    window.pending += cost;
    const { wantsReport } = window;
    if (wantsReport) this.#reports.push({ sentCount: this.#sentCount, cost, sentAt: now });
    // An attempt has the fields of a SharedCall.
    this.#write({ calls: attempts, wantsReport });
  }

  /** @param {object} request */
  #write(request) {
    if (!this.#stream) return;
    const message = encode("CallsRequest", request);
    this.#roomBytes -= FRAME_BYTES + message.length;
    this.#stream.write(message);
    this.#idle?.refresh();
  }

  /** @param {number} index */
  cancel(index) {
    if (!this.#open.delete(index) || !this.#stream) return;
    if (this.#canceled.push(index) === 1) timers.setImmediate(() => this.#sendCancels());
  }

  #sendCancels() {
    while (this.#canceled.length > 0) this.#write({ cancel: this.#canceled.splice(0, MESSAGE_CALLS_MAX) });
    this.closeIfUnused();
  }

  /**
   * Returns when bytes last arrived that the result of a call, or the next message of a watch, may be behind.
   * @param {number | undefined} index It is missing for a watch.
   */
  busyAt(index) {
    const mayBeBehind = this.#stream?.isWithinMessage || (index !== undefined && this.#lastAnswered < index);
    return (mayBeBehind && this.#stream?.heardAt) || 0;
  }

  /** @param {Buffer} message */
  onMessage(message) {
    this.#hasResponded = true;
    let response;
    try {
      response = decodeInPlace("CallsResponse", message);
    } catch (error) {
      return this.#stream?.finish("UNAVAILABLE", `the server's message cannot be read: ${error}`);
    }
    if (response.windowBytes) this.#exchange.window.limit(response.windowBytes);
    this.#noteStarts(Math.min(response.started ?? 0, this.#sentCount));
    for (const result of response.results ?? []) this.#deliver(result);
    this.closeIfUnused();
  }

  /** @param {{index?: number, code?: number, message?: string, response?: Buffer, more?: boolean}} result */
  #deliver({ index = 0, code, message = "", response = EMPTY, more }) {
    const attempt = this.#open.get(index);
    if (!attempt) return;
    if (more) return attempt.onMessage(response);
    this.#open.delete(index);
    this.#lastAnswered = Math.max(this.#lastAnswered, index);
    if (code) attempt.onStatus(nameOfCode(code), message);
    else attempt.onResult(response);
  }

  /** @param {number} startedCount */
  #noteStarts(startedCount) {
    if (startedCount <= this.#startedCount) return;
    const { window } = this.#exchange;
    for (const cost of this.#costs.splice(0, startedCount - this.#startedCount)) window.pending -= cost;
    this.#startedCount = startedCount;
    window.startedAt = this.#exchange.channel.heardAt;
    while (this.#reports.length > 0 && this.#reports[0].sentCount <= startedCount) {
      const [{ cost, sentAt }] = this.#reports.splice(0, 1);
      window.adapt(cost, window.startedAt - sentAt);
    }
    this.#exchange.resume();
  }

  /**
   * @param {string} code
   * @param {string} details
   */
  onStatus(code, details) {
    this.#finish();
    // Once a call may have run, the stream's status is no answer to it.
    if (code !== "UNAVAILABLE" && (this.#hasResponded || (code === TOO_LARGE && this.#sentCount > 1))) {
      [code, details] = ["UNAVAILABLE", `the stream of calls has ended with ${code}: ${details}`];
    }
    if (code === "UNIMPLEMENTED") this.#exchange.channel.servesExchange = false;
    for (const attempt of this.#open.values()) {
      if (code === "UNIMPLEMENTED") attempt.dispatch();
      else attempt.onStatus(code, details);
    }
  }

  closeIfUnused() {
    const isOld = this.#exchange.newest !== this || this.#exchange.channel.isRetired;
    if (isOld && this.#open.size === 0 && this.#canceled.length === 0) this.#close();
  }

  #close() {
    this.#stream?.close();
    this.#finish();
  }

  #finish() {
    this.#stream = undefined;
    timers.clearTimeout(this.#idle);
    for (const cost of this.#costs.splice(0)) this.#exchange.window.pending -= cost;
    if (this.#exchange.newest === this) this.#exchange.newest = undefined;
    this.#exchange.resume();
  }
}

module.exports = { CallStream, MESSAGE_CALLS_MAX };
