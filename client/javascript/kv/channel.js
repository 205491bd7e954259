// A gRPC connection to one server, over Node's own HTTP/2.
const builtins = require("../builtins.js");
const { Exchange } = require("./exchange.js");
const { checkServerIdentity } = require("./security.js");
const { REFUSED, Stream, headersOf } = require("./stream.js");

const { net, performance, timers } = builtins;
// An idle connection ends, so that a client that is dropped without close() leaves no socket.
const IDLE_MS = 30_000;

/** @typedef {import("./attempt.js").Attempt} Attempt */

/**
 * Tries the addresses of a name from number `turn` on, so that the next socket leaves an unresponsive one.
 * @param {string} address
 * @param {number} turn
 * @param {object} [certificates]
 */
function openSocket(address, turn, certificates) {
  const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  /** @type {(name: string, options: {all?: boolean}, done: Function) => void} */
  const lookup = (name, { all }, done) =>
    builtins.dns.lookup(name, { all: true }, (error, found) => {
      if (error) return done(error);
      const places = found.map((_, index) => found[(index + turn) % found.length]);
      return all ? done(null, places) : done(null, places[0].address, places[0].family);
    });
  const options = { host, port: Number(port), lookup, autoSelectFamily: true };
  return certificates
    ? builtins.tls.connect({ ...options, ...certificates, checkServerIdentity })
    : net.connect(options);
}

/** A retired channel gets no new calls, and is closed after its last one. */
class Channel {
  openedAt = performance.now();
  heardAt = 0;
  isReady = false;
  isRetired = false;
  /** It becomes false when the server turns out to lack the method Exchange. */
  servesExchange = true;
  exchanges = { calls: new Exchange(this), watches: new Exchange(this) };
  /** @type {Set<Attempt>} They wait until the channel is ready. */
  #waiting = new Set();
  /** @type {Set<Stream>} */
  #streams = new Set();
  #streamsMax = Infinity;
  #socket;
  #session;
  #idle;

  /**
   * @param {string} address
   * @param {number} turn
   * @param {object} [certificates]
   */
  constructor(address, turn, certificates) {
    this.address = address;
    this.#socket = openSocket(address, turn, certificates).unref();
    this.#session = builtins.http2.connect(`${certificates ? "https" : "http"}://${address}`, {
      createConnection: () => this.#socket,
      settings: { enablePush: false, initialWindowSize: 4 << 20 },
      maxSessionMemory: 4096,
    });
    this.#session
      .on("remoteSettings", ({ maxConcurrentStreams = Infinity }) => this.#takeSettings(maxConcurrentStreams))
      .on("goaway", (_, lastId) => this.#takeGoaway(lastId))
      .on("error", (error) => this.#fail(error.message || error.code))
      .on("close", () => this.#fail("the server has closed the connection"));
    this.#idle = timers.setTimeout(() => this.#isInUse || this.retire(), IDLE_MS).unref();
  }

  get #isInUse() {
    return this.#waiting.size + this.#streams.size > 0;
  }

  /** Whether it can open another stream. */
  get hasRoom() {
    return !this.isRetired && this.#streams.size < this.#streamsMax;
  }

  /** @param {number} streamsMax */
  #takeSettings(streamsMax) {
    this.#streamsMax = Math.max(1, streamsMax);
    if (this.isReady || this.#session.destroyed) return;
    this.isReady = true;
    this.#session.setLocalWindowSize(16 << 20);
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const attempt of waiting) attempt.dispatch();
    this.#closeIfOver();
  }

  /** @param {number} lastId The server has not run any later stream (RFC 9113, section 8.7). */
  #takeGoaway(lastId) {
    this.retire();
    for (const stream of this.#streams) {
      if (stream.id > lastId && !stream.heardAt) stream.finish(REFUSED, "the server is closing the connection");
    }
  }

  /** @param {Attempt} attempt */
  awaitReady(attempt) {
    this.#waiting.add(attempt);
  }

  /** @param {Attempt} attempt */
  stopWaiting(attempt) {
    if (this.#waiting.delete(attempt)) this.#closeIfOver();
  }

  /**
   * Returns a new stream. Retires the channel and returns nothing if the connection takes no more.
   * @param {import("./stream.js").Receiver} receiver
   * @param {string} method
   * @param {Record<string, string>} metadata
   */
  open(receiver, method, metadata) {
    const headers = { ...headersOf(method, metadata), [builtins.http2.sensitiveHeaders]: Object.keys(metadata) };
    try {
      const stream = new Stream(this.#session.request(headers), this, receiver);
      this.#streams.add(stream);
      return stream;
    } catch {
      this.retire();
      return undefined;
    }
  }

  /** @param {Stream} stream */
  forget(stream) {
    this.#streams.delete(stream);
    this.#idle.refresh();
    this.#closeIfOver();
  }

  retire() {
    this.isRetired = true;
    this.exchanges.calls.retire();
    this.exchanges.watches.retire();
    this.#closeIfOver();
  }

  #closeIfOver() {
    if (!this.isRetired || this.#isInUse) return;
    timers.clearTimeout(this.#idle);
    // Node's HTTP/2 may be in the middle of one of its callbacks.
    timers.setImmediate(() => {
      this.#session.destroy();
      this.#socket.destroy();
    });
  }

  /** @param {string} cause */
  #fail(cause) {
    this.retire();
    for (const stream of this.#streams) stream.finish("UNAVAILABLE", cause);
    for (const attempt of this.#waiting) attempt.onStatus("UNAVAILABLE", cause);
  }
}

module.exports = { Channel };
