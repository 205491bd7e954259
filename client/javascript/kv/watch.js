// Watches. Each stream is folded into the newest state at once, so a slow program never has a backlog. A change feed
// is a watch whose folder is a queue (feed.js).
const { util } = require("../builtins.js");
const { BYTES, readEntry } = require("./codec.js");
const { UnavailableError } = require("./errors.js");
const { entryOf, optionsOf, pairsOf, refuseOthers, signalOf } = require("./values.js");
const { keepingAlive, notify, sleep, within } = require("./waiting.js");

/**
 * @typedef {object} Folder
 * @property {(message: any) => boolean} apply Returns whether the state is complete after the message.
 * @property {() => {value: any} | undefined} take Returns the newest state, unless it equals the last one.
 * @property {() => boolean} [isFull] No stream is open while it returns true.
 */

/**
 * Follows a stream whose messages each have a whole state, apart from heartbeats.
 * @param {(state: any) => unknown} convert
 * @returns {Folder}
 */
function wholeStates(convert) {
  /** @type {any[]} */
  let [newest, delivered] = [];
  return {
    apply({ state }) {
      newest = state ?? newest;
      return Boolean(state);
    },
    take() {
      if (util.isDeepStrictEqual(newest, delivered)) return undefined;
      delivered = newest;
      return { value: convert({ ...newest, value: Buffer.from(newest.value ?? "") }) };
    },
  };
}

/**
 * Orders keys by their UTF-8, as the servers do. The operator < would put a surrogate pair before U+E000 to U+FFFF.
 * @type {(left: [string, unknown], right: [string, unknown]) => number}
 */
function compareKeys([left], [right]) {
  let place = 0;
  while (place < left.length && left[place] === right[place]) place++;
  return (left.codePointAt(place) ?? -1) - (right.codePointAt(place) ?? -1);
}

/**
 * @param {import("./codec.js").Format} format
 * @returns {Folder}
 */
function prefixStates(format) {
  /** @type {Map<string, unknown>} The delivered state, as a codec has read it. */
  const parsed = new Map();
  /** @type {Map<string, Buffer>} */
  let newest = new Map();
  /** @type {Map<string, Buffer> | undefined} */
  let delivered;
  /** @type {Map<string, Buffer | undefined>} The changes of a state that is not complete yet. */
  let partial = new Map();
  /** @type {Set<string>} The keys in which the newest and the delivered state differ. */
  let changed = new Set();
  let hasState = false;
  return {
    apply(message) {
      if (message.reset) partial = new Map([...newest.keys()].map((key) => [key, undefined]));
      for (const [key, value] of pairsOf(message)) partial.set(key, value);
      for (const key of message.deleted ?? []) partial.set(key, undefined);
      if (message.more) return false;
      for (const [key, value] of partial) {
        if (value) newest.set(key, value);
        else newest.delete(key);
        changed[util.isDeepStrictEqual(value, delivered?.get(key)) ? "delete" : "add"](key);
      }
      [partial, hasState] = [new Map(), true];
      return true;
    },
    take() {
      if (!hasState || (delivered && changed.size === 0)) return undefined;
      if ([...changed].some((key) => !delivered?.has(key))) newest = new Map([...newest].sort(compareKeys));
      delivered = new Map(newest);
      for (const key of format === BYTES ? [] : changed) {
        const bytes = newest.get(key);
        if (bytes) parsed.set(key, format.read(key, bytes));
        else parsed.delete(key);
      }
      const values = format === BYTES ? delivered : new Map([...newest.keys()].map((key) => [key, parsed.get(key)]));
      const value = { values, changed };
      changed = new Set();
      return { value };
    },
  };
}

/** Keeps a stream open at some server. */
class Follower {
  isCurrent = false;
  /** @type {unknown} A permanent one. */
  error;
  /** @type {(() => void)[]} */
  wakers = [];
  #stopped = new AbortController();
  signal = this.#stopped.signal;
  #isCutOff = false;
  #onStatus;

  /** @param {import("./index").WatchOptions["onStatus"]} onStatus */
  constructor(onStatus) {
    this.#onStatus = onStatus;
  }

  stop() {
    this.#stopped.abort();
    this.isCurrent = false;
    this.wake();
  }

  /** Resolves after the next message, take or end. */
  changed() {
    return new Promise((resolve) => this.wakers.push(() => resolve(undefined)));
  }

  wake() {
    for (const wake of this.wakers.splice(0)) wake();
  }

  /**
   * @param {import("./connection.js").Connection} connection
   * @param {string} method
   * @param {object} request
   * @param {Folder} folder
   */
  async follow(connection, method, request, folder) {
    let failures = 0;
    const take = (/** @type {any} */ message) => {
      if (!folder.apply(message)) return false;
      failures = 0;
      this.#report(undefined);
      this.wake();
      return folder.isFull?.();
    };
    connection.tasks.add(this);
    while (!this.error && (await sleep(connection.pauseMs(failures), this.signal))) {
      await connection.stream(method, { ...request, heartbeats: true }, this.signal, take).catch((error) => {
        failures++;
        if (!(error instanceof UnavailableError)) this.error = error;
        // The search for a first server is not an outage until all have failed.
        else if (!this.signal.aborted && (this.isCurrent || connection.pauseMs(failures))) this.#report(error);
      });
      while (folder.isFull?.() && !this.signal.aborted) await this.changed();
    }
    connection.tasks.delete(this);
    this.isCurrent = false;
    this.wake();
  }

  /** @param {Error | undefined} error */
  #report(error) {
    this.isCurrent = !error;
    if (this.#isCutOff !== this.isCurrent) return;
    this.#isCutOff = !this.isCurrent;
    notify(this.#onStatus, error);
  }
}

/** A watch that nothing refers to ends. */
const collected = new FinalizationRegistry((/** @type {Follower} */ follower) => follower.stop());

class Watch {
  #follower;
  #folder;
  #signal;
  /** @type {unknown} The error of a codec. No later state may follow the one that it has cost. */
  #unreadable;

  /**
   * @param {import("./connection.js").Connection} connection
   * @param {string} method
   * @param {object} request
   * @param {Folder} folder
   * @param {import("./index").WatchOptions} options
   */
  constructor(connection, method, request, folder, options = {}) {
    const { signal, onStatus, ...others } = optionsOf(options);
    refuseOthers(others);
    connection.checkOpen();
    const follower = new Follower(onStatus);
    this.#follower = follower;
    this.#folder = folder;
    this.#signal = signal;
    signal?.addEventListener("abort", follower.stop.bind(follower), { signal: follower.signal });
    if (signal?.aborted) follower.stop();
    collected.register(this, follower);
    void follower.follow(connection, method, request, folder);
  }

  isCurrent() {
    return this.#follower.isCurrent;
  }

  close() {
    this.#follower.stop();
  }

  #take() {
    try {
      const state = this.#folder.take();
      if (state) this.#follower.wake();
      return state;
    } catch (error) {
      this.#unreadable = error;
      this.close();
      throw error;
    }
  }

  /** @type {(options?: import("./index").CallOptions) => Promise<IteratorResult<any, undefined>>} */
  async next(options) {
    const [follower, signal] = [this.#follower, signalOf(options ?? {})];
    while (!follower.signal.aborted) {
      signal?.throwIfAborted();
      const state = this.#take();
      if (state) return { done: false, ...state };
      if (follower.error) throw follower.error;
      await keepingAlive(within(follower.changed(), Infinity, signal));
    }
    if (this.#unreadable) throw this.#unreadable;
    this.#signal?.throwIfAborted();
    return { done: true, value: undefined };
  }

  async return() {
    this.close();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  async [Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose")]() {
    this.close();
  }
}

/** @type {(key: string, format: import("./codec.js").Format) => Folder} */
const keyStates = (key, format) => wholeStates((state) => readEntry(format, key, entryOf(state)));
const holderStates = () => wholeStates(({ token, value }) => (token ? { token, value } : undefined));

module.exports = { Watch, holderStates, keyStates, prefixStates };
