// A gRPC connection to one server, over Node's own HTTP/2.
const builtins = require("../builtins.js");
const { checkServerIdentity } = require("./security.js");

const { net, performance, timers } = builtins;
const CODES = (
  "OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED " +
  "RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS " +
  "UNAUTHENTICATED"
).split(" ");
/** @type {Record<number, string>} */
const CODES_OF_HTTP = { 400: "INTERNAL", 401: "UNAUTHENTICATED", 403: "PERMISSION_DENIED", 404: "UNIMPLEMENTED" };
const HEAD_BYTES = 5;
// An idle connection ends, so that a client that is dropped without close() leaves no socket.
const IDLE_MS = 30_000;

/**
 * @typedef {object} Caller
 * @property {() => void} dispatch Runs when the channel for which it has waited is ready.
 * @property {() => void} onBytes
 * @property {(message: Buffer) => void} onMessage
 * @property {(code: string, details: string) => void} onStatus Runs once, unless the caller cancels first.
 */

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

/** @param {Caller} caller Returns a function that joins the parts of a stream to its messages. */
function readerFor(caller) {
  /** @type {Buffer[]} */
  let parts = [];
  let [received, needed] = [0, HEAD_BYTES];
  return (/** @type {Buffer} */ part) => {
    parts.push(part);
    if ((received += part.length) < needed) return;
    let input = parts.length === 1 ? part : Buffer.concat(parts);
    while (input.length >= (needed = HEAD_BYTES + (input.length < HEAD_BYTES ? 0 : input.readUInt32BE(1)))) {
      caller.onMessage(input.subarray(HEAD_BYTES, needed));
      input = input.subarray(needed);
    }
    [parts, received] = [input.length ? [input] : [], input.length];
  };
}

/** @param {Buffer} message */
function framed(message) {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

/** A retired channel gets no new calls, and is closed after its last one. */
class Channel {
  openedAt = performance.now();
  heardAt = 0;
  isReady = false;
  isRetired = false;
  /** @type {Map<Caller, import("node:http2").ClientHttp2Stream | undefined>} One without a stream waits. */
  #callers = new Map();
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
      .on("goaway", () => this.retire())
      .on("error", (error) => this.#fail(error.message || error.code))
      .on("close", () => this.#fail("the server has closed the connection"));
    this.#idle = timers.setTimeout(() => this.#callers.size || this.retire(), IDLE_MS).unref();
  }

  get hasRoom() {
    return !this.isRetired && (!this.isReady || this.#callers.size < this.#streamsMax);
  }

  /** @param {number} streamsMax */
  #takeSettings(streamsMax) {
    this.#streamsMax = Math.max(1, streamsMax);
    if (this.isReady || this.#session.destroyed) return;
    this.isReady = true;
    this.#session.setLocalWindowSize(16 << 20);
    const waiting = [...this.#callers.keys()];
    this.#callers.clear();
    for (const caller of waiting) caller.dispatch();
    this.#closeIfOver();
  }

  /** @param {Caller} caller */
  awaitReady(caller) {
    this.#callers.set(caller, undefined);
  }

  /**
   * @param {Caller} caller
   * @param {Record<string, string>} headers
   * @param {Buffer} request
   */
  start(caller, headers, request) {
    let stream;
    try {
      stream = this.#session.request({ ...headers, [builtins.http2.sensitiveHeaders]: Object.keys(headers).slice(4) });
    } catch (error) {
      this.retire();
      return caller.onStatus("UNAVAILABLE", String(error));
    }
    const [own, read] = [stream, readerFor(caller)];
    this.#callers.set(caller, own);
    let status = ["UNAVAILABLE", "the stream has ended without a status"];
    const hear = () => {
      this.heardAt = performance.now();
      caller.onBytes();
    };
    const end = () => {
      if (this.#callers.get(caller) !== own) return;
      this.cancel(caller);
      caller.onStatus(status[0], status[1]);
    };
    /** @param {Record<string, any>} fields */
    const takeHeaders = ({ "grpc-status": code, "grpc-message": text = "", ":status": http = 200 }) => {
      hear();
      if (code !== undefined) status = [CODES[Number(code)] ?? "UNKNOWN", builtins.querystring.unescape(text)];
      else if (http !== 200) status = [CODES_OF_HTTP[http] ?? "UNAVAILABLE", `HTTP status ${http}`];
      if (http !== 200) end();
    };
    own.on("response", takeHeaders).on("trailers", takeHeaders).on("end", end).on("close", end);
    own.on("error", () => {});
    own.on("data", (/** @type {Buffer} */ part) => {
      hear();
      if (this.#callers.get(caller) === own) read(part);
    });
    own.end(framed(request));
  }

  /** @param {Caller} caller */
  cancel(caller) {
    const stream = this.#callers.get(caller);
    if (!this.#callers.delete(caller)) return;
    const isComplete = stream?.readableEnded && stream.writableFinished;
    if (stream && !stream.closed && !isComplete) stream.close(builtins.http2.constants.NGHTTP2_CANCEL);
    this.#idle.refresh();
    this.#closeIfOver();
  }

  retire() {
    this.isRetired = true;
    this.#closeIfOver();
  }

  #closeIfOver() {
    if (!this.isRetired || this.#callers.size > 0) return;
    timers.clearTimeout(this.#idle);
    // Node's HTTP/2 may be in the middle of one of its callbacks.
    timers.setImmediate(() => {
      this.#session.destroy();
      this.#socket.destroy();
    });
  }

  /** @param {string} cause */
  #fail(cause) {
    const callers = [...this.#callers.keys()];
    this.#callers.clear();
    this.retire();
    for (const caller of callers) caller.onStatus("UNAVAILABLE", cause);
  }
}

module.exports = { Channel, framed };
