// One gRPC stream: its messages and its status.
const builtins = require("../builtins.js");

const { performance } = builtins;
const CODES = (
  "OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED " +
  "RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS " +
  "UNAUTHENTICATED"
).split(" ");
// These two statuses are our own. Both mean that no server has run the request.
const REFUSED = "REFUSED";
const TOO_LARGE = "TOO_LARGE";
/** @type {Record<number, string>} */
const CODES_OF_HTTP = {
  400: "INTERNAL",
  401: "UNAUTHENTICATED",
  403: "PERMISSION_DENIED",
  404: "UNIMPLEMENTED",
  413: TOO_LARGE,
};
const HEAD_BYTES = 5;

/**
 * @typedef {object} Receiver
 * @property {(message: Buffer) => void} onMessage
 * @property {(code: string, details: string) => void} onStatus Runs once, unless the receiver ends the stream first.
 */

/** @param {number} code */
function nameOfCode(code) {
  return CODES[code] ?? "UNKNOWN";
}

/** @param {Buffer} message */
function framed(message) {
  const frame = Buffer.allocUnsafe(HEAD_BYTES + message.length);
  frame[0] = 0; // not compressed
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, HEAD_BYTES);
  return frame;
}

/**
 * @param {string} method
 * @param {Record<string, string>} metadata
 * @returns {Record<string, string>}
 */
function headersOf(method, metadata) {
  const path = `/ringleader.kv.v1.KeyValue/${method}`;
  return { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers", ...metadata };
}

class Stream {
  /** The time at which the last bytes arrived, or 0. */
  heardAt = 0;
  #http;
  #channel;
  /** @type {Receiver | undefined} It is unset once the stream is over. */
  #receiver;
  /** @type {[code: string, details: string] | undefined} */
  #status;
  /** @type {Buffer[]} They are joined only when they hold a whole head or message. */
  #parts = [];
  #receivedBytes = 0;
  #neededBytes = HEAD_BYTES;

  /**
   * @param {import("node:http2").ClientHttp2Stream} http
   * @param {import("./channel.js").Channel} channel
   * @param {Receiver} receiver
   */
  constructor(http, channel, receiver) {
    this.#http = http;
    this.#channel = channel;
    this.#receiver = receiver;
    const takeHeaders = (/** @type {Record<string, any>} */ fields) => this.#takeHeaders(fields);
    const end = () => this.#takeEnd();
    http.on("response", takeHeaders).on("trailers", takeHeaders).on("end", end).on("close", end);
    http.on("data", (/** @type {Buffer} */ part) => this.#takeData(part)).on("error", () => {});
  }

  get id() {
    return this.#http.id ?? Infinity;
  }

  get isWithinMessage() {
    return this.#receivedBytes > 0;
  }

  /** @param {Buffer} message */
  write(message) {
    this.#http.write(framed(message));
  }

  /** @param {Buffer} message */
  writeLast(message) {
    this.#http.end(framed(message));
  }

  /** Closes this side, and ignores whatever the server still sends. */
  close() {
    if (this.#detach()) this.#http.end();
  }

  cancel() {
    const http = this.#http;
    const isComplete = http.readableEnded && http.writableFinished;
    if (this.#detach() && !http.closed && !isComplete) http.close(builtins.http2.constants.NGHTTP2_CANCEL);
  }

  /**
   * Ends the stream, and reports the status to its receiver.
   * @param {string} code
   * @param {string} details
   */
  finish(code, details) {
    const receiver = this.#receiver;
    this.cancel();
    receiver?.onStatus(code, details);
  }

  /** Returns whether the stream was still open. */
  #detach() {
    if (!this.#receiver) return false;
    this.#receiver = undefined;
    this.#channel.forget(this);
    return true;
  }

  /** @param {Record<string, any>} fields */
  #takeHeaders({ "grpc-status": code, "grpc-message": text = "", ":status": http = 200 }) {
    this.heardAt = this.#channel.heardAt = performance.now();
    if (code !== undefined) this.#status = [nameOfCode(Number(code)), builtins.querystring.unescape(text)];
    else if (http !== 200) this.#status = [CODES_OF_HTTP[http] ?? "UNAVAILABLE", `HTTP status ${http}`];
    if (http !== 200) this.#takeEnd();
  }

  /** @param {Buffer} part */
  #takeData(part) {
    this.heardAt = this.#channel.heardAt = performance.now();
    if (!this.#receiver) return;
    this.#parts.push(part);
    if ((this.#receivedBytes += part.length) < this.#neededBytes) return;
    const input = this.#parts.length === 1 ? part : Buffer.concat(this.#parts);
    let place = 0;
    for (;;) {
      this.#neededBytes = HEAD_BYTES + (input.length - place < HEAD_BYTES ? 0 : input.readUInt32BE(place + 1));
      if (input.length - place < this.#neededBytes) break;
      this.#receiver?.onMessage(input.subarray(place + HEAD_BYTES, (place += this.#neededBytes)));
    }
    this.#receivedBytes = input.length - place;
    this.#parts = this.#receivedBytes ? [input.subarray(place)] : [];
  }

  #takeEnd() {
    if (this.#status) return this.finish(...this.#status);
    const isRefused = !this.heardAt && this.#http.rstCode === builtins.http2.constants.NGHTTP2_REFUSED_STREAM;
    if (isRefused) this.finish(REFUSED, "the server has refused the stream");
    else this.finish("UNAVAILABLE", "the stream has ended without a status");
  }
}

module.exports = { REFUSED, Stream, TOO_LARGE, framed, headersOf, nameOfCode };
