// One socket to the agent, which carries many requests at once (docs/internals/sdk-cache-protocol.md).
const net = require("node:net");

const Kind = { ANSWER: 0, NEEDS_VERDICT: 1, DECLINED: 2, FAILED: 3 };
const REQUEST_BYTES_MAX = 1 << 20;
const WAITING_MAX = 256;
const HEAD_BYTES = 16;
// The timeout counts ticks and not time, so that a blocked event loop is not blamed on the agent.
const TICK_MS = 250;
const TICKS_MAX = 4;

/** @typedef {{kind: number, ticket: Buffer, body: Buffer, board: object}} Reply */

class Connection {
  #socket;
  #board;
  #onFailure;
  #lastId = 0;
  #input = Buffer.alloc(0);
  /** @type {Map<number, {resolve: (reply?: Reply) => void, timer: NodeJS.Timeout}>} */
  #waiting = new Map();

  /**
   * @param {number} descriptor A socket whose greeting has been read.
   * @param {object} board
   * @param {(cause: string) => void} onFailure It must call close().
   */
  constructor(descriptor, board, onFailure) {
    this.#board = board;
    this.#onFailure = onFailure;
    const ended = () => this.#onFailure("the agent has ended");
    // Only the timers of open requests keep the process alive.
    this.#socket = new net.Socket({ fd: descriptor, readable: true, writable: true }).unref();
    this.#socket
      .on("data", (bytes) => this.#receive(bytes))
      .on("error", ended)
      .on("close", ended);
  }

  /**
   * Resolves to nothing if the request is not sent, or if the connection fails.
   * @param {string} lines
   * @param {string | Uint8Array} body
   * @returns {Promise<Reply | undefined>}
   */
  async ask(lines, body) {
    const frame = Buffer.concat([
      Buffer.alloc(8),
      Buffer.from(lines),
      typeof body === "string" ? Buffer.from(body) : body,
    ]);
    if (frame.length > REQUEST_BYTES_MAX || this.#waiting.size >= WAITING_MAX) return undefined;
    const id = (this.#lastId = (this.#lastId + 1) >>> 0);
    frame.writeUInt32LE(id, 0);
    frame.writeUInt32LE(frame.length - 8, 4);
    this.#socket.write(frame);
    let ticks = 0;
    const timer = setInterval(() => {
      if (++ticks === TICKS_MAX) this.#onFailure(`the agent did not answer within ${(ticks * TICK_MS) / 1000} s`);
    }, TICK_MS);
    return new Promise((resolve) => this.#waiting.set(id, { resolve, timer }));
  }

  /** @param {Buffer} bytes */
  #receive(bytes) {
    let input = Buffer.concat([this.#input, bytes]);
    while (input.length >= HEAD_BYTES) {
      const bodyStart = HEAD_BYTES + input.readUInt32LE(8);
      const end = bodyStart + input.readUInt32LE(12);
      if (input.length < end) break;
      const kind = input.readUInt32LE(4);
      const body = input.subarray(bodyStart, end);
      if (kind === Kind.FAILED) return this.#onFailure(body.toString());
      const ticket = input.subarray(HEAD_BYTES, bodyStart);
      this.#finish(input.readUInt32LE(0), { kind, ticket, body, board: this.#board });
      input = input.subarray(end);
    }
    this.#input = input;
  }

  /**
   * @param {number} id
   * @param {Reply} [reply]
   */
  #finish(id, reply) {
    const request = this.#waiting.get(id);
    this.#waiting.delete(id);
    clearInterval(request?.timer);
    request?.resolve(reply);
  }

  close() {
    this.#onFailure = () => {};
    this.#socket.destroy();
    for (const id of this.#waiting.keys()) this.#finish(id);
  }
}

module.exports = { Connection, Kind };
