// One socket to the agent, which carries many requests at once (docs/internals/sdk-cache-protocol.md).
const { net, timers } = require("../builtins.js");
const { addon } = require("./addon.js");

const Kind = { ANSWER: 0, NEEDS_VERDICT: 1, DECLINED: 2, FAILED: 3 };
const REQUEST_BYTES_MAX = 1 << 20;
const WAITING_MAX = 4096;
const HEAD_BYTES = 32;
// The timeout counts ticks and not time, so that a blocked event loop is not blamed on the agent.
const TICK_MS = 250;
const TICKS_MAX = 4;
const NOTHING = Buffer.alloc(0);

/**
 * @typedef {object} Reply
 * @property {number} kind
 * @property {string} reason Why there is no ticket.
 * @property {string} advice
 * @property {Buffer} ticket
 * @property {Buffer} body
 * @property {object} [board]
 * @property {string} scope
 * @property {number} scopeMs
 */

/**
 * Returns a reply that does not come from the agent.
 * @param {number} kind
 * @param {string} reason
 * @returns {Reply}
 */
function ownReply(kind, reason, body = NOTHING) {
  return { kind, reason, advice: "", ticket: NOTHING, body, scope: "", scopeMs: 0 };
}

class Connection {
  #socket;
  #board;
  #onFailure;
  #lastId = 0;
  /** @type {Buffer[]} They are joined only when they hold a whole head or reply. */
  #parts = [];
  #received = 0;
  #needed = HEAD_BYTES;
  /** @type {Map<number, (reply: Reply) => void>} */
  #waiting = new Map();
  /** @type {NodeJS.Timeout | undefined} It runs while requests wait, and keeps the process alive. */
  #timer;
  #ticks = 0;
  #watchedId = 0;

  /**
   * @param {number} descriptor A socket whose greeting has been read.
   * @param {object} board
   * @param {(cause: string) => void} onFailure It must call close().
   */
  constructor(descriptor, board, onFailure) {
    this.#board = board;
    this.#onFailure = onFailure;
    const ended = () => this.#onFailure("the agent has ended");
    this.#socket = new net.Socket({ fd: descriptor, readable: true, writable: true }).unref();
    this.#socket
      .on("data", (bytes) => this.#receive(bytes))
      .on("error", ended)
      .on("close", ended);
  }

  /**
   * @param {string} lines
   * @param {string | Uint8Array} body
   * @returns {Promise<Reply>}
   */
  async ask(lines, body) {
    const frame = Buffer.concat([Buffer.from(`12345678${lines}`), typeof body === "string" ? Buffer.from(body) : body]);
    if (frame.length > REQUEST_BYTES_MAX) return ownReply(Kind.DECLINED, "too_large");
    if (this.#waiting.size >= WAITING_MAX) return ownReply(Kind.DECLINED, "limit");
    const id = (this.#lastId = (this.#lastId + 1) >>> 0);
    frame.writeUInt32LE(id, 0);
    frame.writeUInt32LE(frame.length - 8, 4);
    this.#socket.write(frame);
    (this.#timer ??= timers.setInterval(() => this.#tick(), TICK_MS)).ref();
    return new Promise((resolve) => this.#waiting.set(id, resolve));
  }

  #tick() {
    const [oldest] = this.#waiting.keys();
    if (oldest === undefined) return this.#stopTimer();
    this.#ticks = oldest === this.#watchedId ? this.#ticks + 1 : 1;
    this.#watchedId = oldest;
    if (this.#ticks === TICKS_MAX) this.#onFailure(`the agent did not answer within ${(TICKS_MAX * TICK_MS) / 1000} s`);
  }

  #stopTimer() {
    timers.clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** @param {Buffer} bytes */
  #receive(bytes) {
    this.#parts.push(bytes);
    this.#received += bytes.length;
    if (this.#received < this.#needed) return;
    let input = this.#parts.length === 1 ? bytes : Buffer.concat(this.#parts);
    for (this.#needed = HEAD_BYTES; input.length >= HEAD_BYTES; this.#needed = HEAD_BYTES) {
      const noteStart = HEAD_BYTES + input.readUInt32LE(8);
      const bodyStart = noteStart + input.readUInt32LE(16);
      this.#needed = bodyStart + input.readUInt32LE(12);
      if (input.length < this.#needed) break;
      const id = input.readUInt32LE(0);
      const resolve = this.#waiting.get(id);
      if (!resolve) return this.#onFailure("the agent's reply belongs to no request");
      this.#waiting.delete(id);
      const [reason, advice = ""] = input.toString("utf8", noteStart, bodyStart).split("\n");
      const [ticket, body] = [input.subarray(HEAD_BYTES, noteStart), input.subarray(bodyStart, this.#needed)];
      const [kind, scopeMs, scope] = [input.readUInt32LE(4), input.readUInt32LE(20), input.toString("latin1", 24, 32)];
      resolve({ kind, reason, advice, ticket, body, board: this.#board, scope, scopeMs });
      input = input.subarray(this.#needed);
    }
    this.#parts = input.length ? [input] : [];
    this.#received = input.length;
    if (this.#waiting.size === 0) this.#timer?.unref();
  }

  /** @param {Reply} reply The requests that wait get it. All tickets of the board end. */
  close(reply) {
    this.#onFailure = () => {};
    this.#socket.destroy();
    this.#stopTimer();
    addon().unmap(this.#board);
    for (const resolve of this.#waiting.values()) resolve(reply);
    this.#waiting.clear();
  }
}

module.exports = { Connection, Kind, ownReply };
