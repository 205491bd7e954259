// Keeps a connection to one agent, and backs off while the agent fails. Each read advances the agent's start.
const fs = require("node:fs");
const { errno } = require("node:os").constants;
const { getSystemErrorName } = require("node:util");
const { addon } = require("./addon.js");
const { Connection } = require("./connection.js");
const { Launcher, digest } = require("./launcher.js");

const PAUSE_MIN_MS = 500;
const PAUSE_MAX_MS = 16000;

/** @param {number} code */
function errorOf(code) {
  const causes = {
    [errno.EACCES]: "the agent's socket belongs to another user",
    [errno.EPROTO]: "the agent's shared memory cannot be mapped, or is of another release or time namespace",
  };
  return new Error(causes[-code] ?? `cannot connect to the agent: ${getSystemErrorName(code)}`);
}

class Link {
  /** @type {number | null} */
  pid = null;
  #counters;
  #caller;
  #launcher;
  #pauseMs = PAUSE_MIN_MS;
  #pausedUntil = 0;
  #ungreeted = -1;
  /** @type {Connection | undefined} */
  #connection;

  /**
   * @param {import("./settings.js").Settings} settings
   * @param {string} label
   * @param {import("./launcher.js").Keys} keys
   * @param {import("./statistics.js").Counters} counters
   */
  constructor(settings, label, keys, counters) {
    this.#counters = counters;
    this.#caller = `\n${label}\n${digest(keys)}\n`;
    this.#launcher = new Launcher(settings, label, keys);
  }

  /**
   * Resolves to nothing if the agent cannot be used now.
   * @param {string} operation
   * @param {string | Uint8Array} body
   */
  async ask(operation, body) {
    this.prepare();
    const reply = await this.#connection?.ask(operation + this.#caller, body);
    if (reply) this.#pauseMs = PAUSE_MIN_MS;
    return reply;
  }

  /** Takes the next step towards a connection, without waiting. */
  prepare() {
    try {
      if (!this.#connection && performance.now() >= this.#pausedUntil) this.#connect();
    } catch (error) {
      this.#fail(/** @type {Error} */ (error).message);
    }
  }

  #connect() {
    if (this.#ungreeted < 0) {
      const address = `\0ringleader-agent-1/${process.geteuid?.()}/${this.#launcher.name}`;
      this.#ungreeted = addon().connect(Buffer.from(address));
      if (this.#ungreeted === -errno.ECONNREFUSED) return this.#launcher.ensureStarted();
      if (this.#ungreeted < 0) throw errorOf(this.#ungreeted);
    }
    const greeting = Buffer.alloc(12);
    const board = addon().receiveBoard(this.#ungreeted, greeting);
    if (board === -errno.EAGAIN) return;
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
    this.#disconnect();
    this.#pausedUntil = performance.now() + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MAX_MS);
    this.#counters.fail(cause);
  }

  #disconnect() {
    if (this.#ungreeted >= 0) fs.closeSync(this.#ungreeted);
    this.#ungreeted = -1;
    this.#connection?.close();
    this.#connection = undefined;
    this.pid = null;
  }

  close() {
    this.#pausedUntil = Infinity;
    this.#disconnect();
    this.#launcher.release();
  }
}

module.exports = { Link };
