// Keeps a connection to one agent, and backs off while the agent fails. Each read advances the agent's start.
const { os, performance, timers, util } = require("../builtins.js");
const { addon, closeSocket } = require("./addon.js");
const { Connection, Kind, ownReply } = require("./connection.js");
const { leaveAtExit } = require("./leaving.js");

const { errno } = os.constants;
const PAUSE_MIN_MS = 500;
const PAUSE_MAX_MS = 16000;
const START_MS_MAX = 30000;
const STARTING = ownReply(Kind.DECLINED, "starting");
const SLOW = ownReply(Kind.DECLINED, "agent_slow");
const CANCELED = ownReply(Kind.DECLINED, "canceled");

/** @param {number} code */
function errorOf(code) {
  const causes = {
    [errno.EACCES]: "the agent's socket belongs to another user",
    [errno.EPROTO]: "the agent's shared memory cannot be mapped, or its time namespace has other offsets",
  };
  return new Error(causes[-code] ?? `cannot connect to the agent: ${util.getSystemErrorName(code)}`);
}

class Link {
  /** @type {number | null} */
  pid = null;
  #launcher;
  /** The open requests whose reads have stopped waiting. */
  #overdue = 0;
  /** No read has got the failure yet. */
  #isUnreported = false;
  #pauseMs = PAUSE_MIN_MS;
  #pausedUntil = 0;
  #failure = STARTING;
  #ungreeted = -1;
  #ungreetedSince = 0;
  /** @type {Connection | undefined} */
  #connection;

  /** @param {import("./launcher.js").Launcher} launcher */
  constructor(launcher) {
    this.#launcher = launcher;
  }

  close() {
    [this.#pausedUntil, this.#failure] = [Infinity, CANCELED];
    this.#disconnect();
    this.#launcher.release();
  }

  /**
   * Resolves to the agent's reply, which is the same failed one throughout a backoff. If the patience ends or the read
   * is canceled, its request stays open, and other reads avoid the agent until it has answered or failed.
   * @param {string} lines
   * @param {string | Uint8Array} body
   * @param {number} patienceMs
   * @param {AbortSignal} [signal]
   * @returns {Promise<import("./connection.js").Reply>}
   */
  async ask(lines, body, patienceMs, signal) {
    const obstacle = this.prepare();
    if (obstacle) return obstacle;
    const exchanged = this.#exchange(lines, body);
    let timer;
    let abort = () => {};
    const reply = await new Promise((resolve, reject) => {
      exchanged.then(resolve, reject);
      // The immediate comes after the socket is read, so that a blocked event loop is not blamed on the agent.
      timer = timers.setTimeout(() => timers.setImmediate(resolve, SLOW), patienceMs);
      signal?.addEventListener?.("abort", (abort = () => resolve(CANCELED)));
    });
    timers.clearTimeout(timer);
    signal?.removeEventListener?.("abort", abort);
    if (reply === SLOW || reply === CANCELED) {
      this.#overdue++;
      exchanged.then((late) => {
        this.#overdue--;
        this.#isUnreported ||= late.kind === Kind.FAILED;
      });
    }
    return reply;
  }

  /**
   * @param {string} lines
   * @param {string | Uint8Array} body
   */
  async #exchange(lines, body) {
    const reply = await /** @type {Connection} */ (this.#connection).ask(lines, body);
    // The connection stays open, or an agent that cannot serve would end and start again.
    if (reply.kind === Kind.FAILED) return reply === this.#failure ? reply : this.#pause(reply.body.toString());
    if (reply.board) this.#pauseMs = PAUSE_MIN_MS;
    return reply;
  }

  /** Takes the next step towards a connection, without waiting. Returns a reply if no request can be sent. */
  prepare() {
    if (this.#isUnreported || performance.now() < this.#pausedUntil) {
      this.#isUnreported = false;
      return this.#failure;
    }
    if (this.#overdue > 0) return SLOW;
    try {
      if (!this.#connection) this.#connect();
    } catch (error) {
      return this.#fail(/** @type {Error} */ (error).message);
    }
    return this.#connection ? undefined : STARTING;
  }

  #connect() {
    if (this.#ungreeted < 0) {
      const address = `\0ringleader-agent-2/${process.geteuid?.()}/${this.#launcher.name}`;
      this.#ungreeted = addon().connect(Buffer.from(address));
      this.#ungreetedSince = performance.now();
      if (this.#ungreeted === -errno.ECONNREFUSED) return this.#launcher.ensureStarted();
      if (this.#ungreeted < 0) throw errorOf(this.#ungreeted);
      leaveAtExit(address);
    }
    const greeting = Buffer.alloc(12);
    const board = addon().receiveBoard(this.#ungreeted, greeting);
    if (board === -errno.EAGAIN) {
      if (performance.now() - this.#ungreetedSince < START_MS_MAX) return;
      throw new Error("the agent accepts no connection; check whether it is stopped");
    }
    // An agent that was just ending as unused resets the connection.
    if (board === -errno.ECONNRESET) return this.#disconnect();
    if (typeof board === "number") throw errorOf(board);
    this.#connection = new Connection(this.#ungreeted, board, (cause) => this.#fail(cause));
    this.#ungreeted = -1;
    this.#launcher.starts = 0;
    this.pid = greeting.readUInt32LE(8);
  }

  /** @param {string} cause */
  #fail(cause) {
    this.#pause(cause);
    this.#disconnect();
    return this.#failure;
  }

  /** @param {string} cause */
  #pause(cause) {
    if (performance.now() >= this.#pausedUntil) {
      this.#failure = ownReply(Kind.FAILED, "agent_failed", Buffer.from(cause));
      this.#pausedUntil = performance.now() + this.#pauseMs;
      this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MAX_MS);
    }
    return this.#failure;
  }

  #disconnect() {
    if (this.#ungreeted >= 0) closeSocket(this.#ungreeted);
    this.#ungreeted = -1;
    this.#connection?.close(this.#failure);
    this.#connection = undefined;
    this.pid = null;
  }
}

module.exports = { Link };
