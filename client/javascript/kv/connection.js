// The servers of one client, and the retries. client/README.md has the rules that all languages share.
const { crypto, performance, util } = require("../builtins.js");
const { defaultName } = require("../cache/settings.js");
const { Attempt } = require("./attempt.js");
const { Channel } = require("./channel.js");
const errors = require("./errors.js");
const { Security, keyHeadersOf } = require("./security.js");
const { milliseconds } = require("./values.js");
const { holdProcess, releaseProcess, sleep } = require("./waiting.js");
const { Watchdog } = require("./watchdog.js");

const { ConditionFailedError, RingleaderError, UnavailableError, UnknownOutcomeError, ValidationError } = errors;
const ATTEMPT_MS = 3000;
const SILENCE_MAX_MS = 5000;
// The cluster remembers a write's id for 5 minutes, so all attempts must arrive before that.
const TIMEOUT_MAX_MS = 240_000;
// A younger channel may still be in its handshake, which a slow server would never finish if each failure ended it.
const REPLACE_AFTER_MS = 2000;
const WRITES = new Set(["Put", "Delete", "Increment", "Touch", "Update", "Commit", "BatchWrite", "Keep", "Unlock"]);

/** @type {(method: string, cause: any) => Error} */
function unknownOutcome(method, cause) {
  const message = `${method} may or may not have been applied; read the keys to find out. ${cause?.message ?? cause}`;
  return new UnknownOutcomeError(message, { cause });
}

/**
 * Returns whether an error leaves the outcome of a write unknown. A refusal says nothing about the earlier attempts,
 * and an unexpected status nothing about the last one.
 * @param {Error} error
 * @param {Attempt} last
 * @param {boolean} earlierMayHaveRun
 */
function leavesDoubt(error, last, earlierMayHaveRun) {
  if (!last.mayHaveRun) return earlierMayHaveRun;
  if (error instanceof ConditionFailedError || error instanceof ValidationError) return false;
  return earlierMayHaveRun || error instanceof UnavailableError || error.constructor === RingleaderError;
}

/** All calls go to one server until an attempt fails there. */
class Connection {
  isClosed = false;
  /** @type {import("./cache.js").ClusterMark | undefined} Only a client with a cache has one. */
  cluster;
  /** @type {Set<{stop(): Promise<unknown> | void}>} Its watches, locks and kept keys. */
  tasks = new Set();
  watchdog = new Watchdog();
  /** The credentials of the latest attempt. */
  keys = ["", "", ""];
  #mark = "";
  /** @type {Record<string, string>} */
  #metadata = {};
  /** @type {Channel[][]} By address. A server may limit the streams of one. */
  #channels;
  #turns;
  #current;

  /** @param {import("./index").ConnectOptions} options */
  constructor({ addresses, timeoutMs = 10_000, certificates, credentials, name }) {
    const given = addresses ?? (process.env.RING_COORDINATORS || "127.0.0.1:7000");
    this.addresses = typeof given === "string" ? given.split(",").map((part) => part.trim()) : [...given];
    const isAddress = (/** @type {string} */ text) => Number(/^[^\s,/]+:(\d{1,5})$/.exec(text)?.[1]) < 65536;
    if (this.addresses.length === 0 || !this.addresses.every(isAddress)) {
      throw new ValidationError(`addresses must be gRPC addresses of the form host:port, not ${util.inspect(given)}`);
    }
    this.timeoutMs = milliseconds("timeoutMs", timeoutMs, 1, TIMEOUT_MAX_MS);
    this.name = name || defaultName();
    const folder = certificates || process.env.RING_CERTIFICATES;
    if (credentials && !folder) {
      throw new ValidationError("credentials are sent only over TLS; pass certificates too, or set RING_CERTIFICATES");
    }
    this.security = folder ? new Security(folder, credentials) : undefined;
    this.#channels = this.addresses.map(() => []);
    this.#turns = this.addresses.map(() => 0);
    this.#current = crypto.randomInt(this.addresses.length);
  }

  /** The addresses, beginning with the one in use. */
  get preferred() {
    return this.addresses.map((_, index) => this.addresses[(index + this.#current) % this.addresses.length]);
  }

  /**
   * Returns the headers of a call, as the same object for as long as they do not change.
   * @param {string[]} keys
   * @param {string} mark
   */
  metadataOf(keys, mark) {
    if (keys !== this.keys || mark !== this.#mark) {
      [this.keys, this.#mark] = [keys, mark];
      this.#metadata = { ...keyHeadersOf(keys), ...(mark && { "ringleader-cluster": mark }) };
    }
    return this.#metadata;
  }

  /** @param {"calls" | "watches" | undefined} kind Such a call needs no further stream where its exchange has one. */
  choose(kind) {
    const current = this.#current;
    const channels = this.#channels[current];
    let chosen = channels.find((each) => each.hasRoom || (kind && !each.isRetired && each.exchanges[kind].newest));
    if (!chosen) {
      chosen = new Channel(this.addresses[current], this.#turns[current], this.security?.certificates());
      this.#channels[current] = [...channels.filter((channel) => !channel.isRetired), chosen];
    }
    return chosen;
  }

  /**
   * Directs the next attempt elsewhere. Attempts that fail together count once.
   * @param {Channel} channel
   * @param {string} code
   */
  avoid(channel, code) {
    if (!this.#channels[this.#current].includes(channel)) return;
    // Behind a load balancer or a name with several addresses, only a new connection reaches another server.
    const isBusy = code === "RESOURCE_EXHAUSTED" || code === "ABORTED";
    if (channel.isRetired || (!isBusy && performance.now() - channel.openedAt > REPLACE_AFTER_MS)) {
      this.#turns[this.#current]++;
      for (const each of this.#channels[this.#current].splice(0)) each.retire();
    }
    this.#current = (this.#current + 1) % this.addresses.length;
  }

  /** Closes the channels of a closed client once its last attempt has ended. */
  retireIfClosed() {
    if (!this.isClosed || !this.watchdog.isEmpty) return;
    for (const channel of this.#channels.flatMap((channels) => channels.splice(0))) channel.retire();
  }

  /** @param {number} failures Returns the backoff after that many in a row. The first round has none. */
  pauseMs(failures) {
    const rounds = Math.floor(failures / this.addresses.length);
    return rounds && (0.5 + Math.random() / 2) * Math.min(10 * 2 ** Math.min(rounds, 6), 500);
  }

  checkOpen() {
    if (this.isClosed) throw new RingleaderError("the client is closed");
  }

  /**
   * Makes one attempt.
   * @param {string} method
   * @param {object} request
   * @param {import("./attempt.js").Limits} limits
   */
  async send(method, request, limits) {
    return new Attempt(this, method, request, limits).run();
  }

  /**
   * Makes one attempt of a stream, which ends with UnavailableError after silence or the abort.
   * @param {string} method
   * @param {object} request
   * @param {AbortSignal} signal
   * @param {(message: any) => unknown} onMessage
   */
  stream(method, request, signal, onMessage) {
    return this.send(method, request, { silenceMs: SILENCE_MAX_MS, limitMs: Infinity, signal, onMessage });
  }

  /**
   * Makes a call of the program, which keeps the process alive.
   * @param {string} method
   * @param {Record<string, any>} request
   * @param {AbortSignal} [signal]
   */
  async call(method, request, signal, timeoutMs = this.timeoutMs, silenceMs = ATTEMPT_MS) {
    this.checkOpen();
    signal?.throwIfAborted();
    holdProcess();
    try {
      return await this.retry(method, request, timeoutMs, silenceMs, signal);
    } finally {
      releaseProcess();
    }
  }

  /**
   * Repeats a request until it has a definite answer.
   * @param {string} method
   * @param {Record<string, any>} request A write gets its field `call` here, so two calls must not share the object.
   * @param {number} timeoutMs
   * @param {AbortSignal} [signal]
   */
  async retry(method, request, timeoutMs, silenceMs = ATTEMPT_MS, signal = undefined) {
    const id = WRITES.has(method) ? crypto.randomUUID() : undefined;
    // A second run would delete the keys that were written after the first.
    const runsOnce = method === "DeletePrefix";
    const continuesState = Boolean(request.pageToken) && !request.keysOnly;
    for (let number = 1, limitMs = timeoutMs, mayHaveRun = false; ; number++) {
      if (id) request.call = { id, attempt: number };
      // Once a server may have seen the id, every wait counts, or a later attempt could outlast the cluster's memory.
      /** @type {import("./attempt.js").Limits} */
      const limits = { silenceMs, limitMs, isPatient: !mayHaveRun, signal, continuesState };
      const attempt = new Attempt(this, method, request, limits);
      try {
        return await attempt.run();
      } catch (caught) {
        let error = /** @type {Error} */ (caught);
        const isInDoubt = leavesDoubt(error, attempt, mayHaveRun);
        mayHaveRun ||= attempt.mayHaveRun;
        if (error instanceof UnavailableError && !(runsOnce && mayHaveRun)) {
          const mayContinue = await sleep(Math.min(this.pauseMs(number), attempt.deadline - performance.now()), signal);
          if (mayContinue && (limitMs = attempt.deadline - performance.now()) > 0) continue;
          const late = `No server has answered within ${timeoutMs} ms. The last attempt went to ${error.message}`;
          error = mayContinue ? new UnavailableError(late) : signal?.reason;
        }
        throw (id || runsOnce) && isInDoubt ? unknownOutcome(method, error) : error;
      }
    }
  }
}

module.exports = { ATTEMPT_MS, Connection, unknownOutcome };
