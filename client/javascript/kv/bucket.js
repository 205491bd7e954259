// A bucket and its transactions. index.d.ts describes their calls.
const { Held, KeyClaim, Lock } = require("./claims.js");
const { unknownOutcome } = require("./connection.js");
const { RingleaderError, UnavailableError } = require("./errors.js");
const values = require("./values.js");
const { keepingAlive } = require("./waiting.js");
const { Watch, keyStates, prefixStates } = require("./watch.js");

const { dataOf, entryOf, keyOf, keysOf, lifetimeOf, milliseconds, optionsOf, pairsOf, refuseOthers, versionOf } =
  values;

/** @typedef {import("./index").Bucket} Calls */
/** @typedef {import("./index").CallOptions} CallOptions */

/** @param {CallOptions} options */
function signalOf(options) {
  const { signal, ...others } = optionsOf(options);
  refuseOthers(others);
  return signal;
}

/** @param {any} message Returns a function that copies the entry, because the program may change its bytes. */
function entryCopier(message) {
  const entry = entryOf(message);
  return () => entry && { value: Buffer.from(entry.value), version: entry.version };
}

/** @param {any} message */
function batchCopier({ values: found = [] }) {
  /** @type {(() => unknown)[]} */
  const copiers = found.map(entryCopier);
  return () => copiers.map((copy) => copy());
}

/** @param {any} message */
function pageCopier(message) {
  const pairs = pairsOf(message);
  return () => new Map(pairs.map(([key, value]) => [key, Buffer.from(value)]));
}

class Transaction {
  /** @type {Record<string, object[]>} */
  #fields = { conditions: [], writes: [], locks: [] };
  #commit;

  /** @param {(fields: object, options: CallOptions) => Promise<unknown>} commit */
  constructor(commit) {
    this.#commit = commit;
  }

  /**
   * @param {string} field
   * @param {object} message
   */
  #add(field, message) {
    this.#fields[field].push(message);
    return this;
  }

  ifVersion(/** @type {string} */ key, /** @type {bigint} */ version) {
    return this.#add("conditions", { key: keyOf(key), version: versionOf(version) });
  }

  ifAbsent(/** @type {string} */ key) {
    return this.#add("conditions", { key: keyOf(key), exists: false });
  }

  ifPresent(/** @type {string} */ key) {
    return this.#add("conditions", { key: keyOf(key), exists: true });
  }

  ifHeld(/** @type {unknown} */ lock) {
    return this.#add("locks", Lock.holdingOf(lock));
  }

  put(/** @type {string} */ key, /** @type {unknown} */ value, /** @type {{ttlMs?: number}} */ options = {}) {
    const { ttlMs, ...others } = optionsOf(options);
    refuseOthers(others);
    return this.#add("writes", { key: keyOf(key), value: dataOf(value), ttlMs: lifetimeOf(ttlMs) });
  }

  delete(/** @type {string} */ key) {
    return this.#add("writes", { key: keyOf(key), remove: true });
  }

  async commit(options = {}) {
    await this.#commit(
      Object.fromEntries(Object.entries(this.#fields).map(([name, all]) => [name, [...all]])),
      options,
    );
  }
}

/** @implements {Calls} */
class Bucket {
  #connection;
  #cache;
  #getPrefix;

  /**
   * @param {import("./connection.js").Connection} connection
   * @param {import("./cache.js").BucketCache | undefined} cache
   * @param {string} name
   * @param {boolean} isOrdered
   */
  constructor(connection, cache, name, isOrdered) {
    this.#connection = connection;
    this.#cache = cache;
    this.#getPrefix = `Get ${name} `;
    this.name = name;
    this.isOrdered = isOrdered;
  }

  /**
   * @param {string} method
   * @param {object} fields
   * @param {CallOptions} options
   */
  #call(method, fields, options) {
    return this.#connection.call(method, { bucket: this.name, ...fields }, signalOf(options));
  }

  /**
   * Resolves to a function that copies the cached result, or to nothing if a server must answer.
   * @param {string} method
   * @param {string} subject
   * @param {object} fields
   * @param {(response: any) => () => any} copierOf
   * @param {CallOptions} options
   */
  #cached(method, subject, fields, copierOf, options) {
    const key = `${method} ${this.name} ${subject}`;
    return this.#cache?.read(key, method, { bucket: this.name, ...fields }, copierOf, signalOf(options));
  }

  /** @type {Calls["get"]} */
  async get(key, options) {
    keyOf(key);
    const kept = options ? undefined : this.#cache?.findAtOnce(this.#getPrefix + key);
    if (kept) return kept.copy();
    const copy = await this.#cached("Get", key, { key }, entryCopier, options ?? {});
    return copy ? copy() : entryOf(await this.#call("Get", { key }, options ?? {}));
  }

  /** @type {Calls["batchGet"]} */
  async batchGet(given, options = {}) {
    const keys = keysOf(given);
    const copy = await this.#cached("BatchGet", JSON.stringify(keys), { keys }, batchCopier, options);
    return copy ? copy() : ((await this.#call("BatchGet", { keys }, options)).values ?? []).map(entryOf);
  }

  /** @type {Calls["entries"]} */
  async entries(prefix = "", options = {}) {
    const copy = await this.#cached("List", keyOf(prefix), { prefix }, pageCopier, options);
    if (copy) return copy();
    const found = new Map();
    for await (const [key, value] of this.#scan({ prefix }, options)) found.set(key, value);
    return found;
  }

  /** @type {Calls["list"]} */
  async *list(prefix = "", options = {}) {
    for await (const [key] of this.#scan({ prefix, keysOnly: true }, options)) yield key;
  }

  /**
   * @param {object} fields
   * @param {CallOptions} options
   */
  async *#scan(fields, options) {
    let pageToken;
    do {
      const page = await this.#call("List", { ...fields, pageToken }, options);
      yield* pairsOf(page);
      pageToken = page.nextPageToken;
    } while (pageToken);
  }

  /** @type {Calls["put"]} */
  async put(key, value, options = {}) {
    const { ttlMs, ifAbsent, ifVersion, ...others } = optionsOf(options);
    const condition = { ifAbsent, ifVersion: ifVersion === undefined ? undefined : versionOf(ifVersion) };
    await this.#call("Put", { key: keyOf(key), value: dataOf(value), ttlMs: lifetimeOf(ttlMs), ...condition }, others);
  }

  /** @type {Calls["delete"]} */
  async delete(key, options = {}) {
    const { ifVersion, ...others } = optionsOf(options);
    const fields = { key: keyOf(key), ifVersion: ifVersion === undefined ? undefined : versionOf(ifVersion) };
    await this.#call("Delete", fields, others);
  }

  /**
   * @param {string} key
   * @param {number | bigint} by
   * @param {import("./index").WriteOptions} options
   * @returns {Promise<any>}
   */
  async increment(key, by = 1, options = {}) {
    const { ttlMs, ...others } = optionsOf(options);
    if (typeof by === "bigint" ? by !== BigInt.asIntN(64, by) : !Number.isSafeInteger(by)) {
      throw new TypeError("increment() adds an integer of up to 64 bits.");
    }
    const { value = 0n } = await this.#call("Increment", { key: keyOf(key), by, ttlMs: lifetimeOf(ttlMs) }, others);
    if (typeof by === "bigint") return value;
    if (Number.isSafeInteger(Number(value))) return Number(value);
    throw new RangeError(`The increment was applied, but a number cannot hold its sum ${value}. Pass a bigint.`);
  }

  /** @type {Calls["touch"]} */
  async touch(key, ttlMs, options = {}) {
    if (ttlMs === undefined)
      throw new TypeError("touch() needs a lifetime in milliseconds, or null for an unlimited one.");
    await this.#call("Touch", { key: keyOf(key), ttlMs: lifetimeOf(ttlMs) }, options);
  }

  /** @type {Calls["batchWrite"]} */
  async batchWrite(batch, options = {}) {
    const [{ puts = {}, deletes = [], ...unknown }, { ttlMs, ...others }] = [optionsOf(batch), optionsOf(options)];
    refuseOthers(unknown);
    const pairs = Symbol.iterator in puts ? [.../** @type {Iterable<any>} */ (puts)] : Object.entries(puts);
    const writes = [
      ...pairs.map(([key, value]) => ({ key: keyOf(key), value: dataOf(value), ttlMs: lifetimeOf(ttlMs) })),
      ...keysOf(deletes).map((key) => ({ key, remove: true })),
    ];
    await this.#call("BatchWrite", { writes }, others);
  }

  /** @type {Calls["deletePrefix"]} */
  async deletePrefix(prefix, options = {}) {
    const { timeoutMs = 600_000, ...others } = optionsOf(options);
    const limitMs = milliseconds("timeoutMs", timeoutMs, 1, 86_400_000);
    // A second attempt would delete keys that were written after the first. This call finds a live server for the one.
    await this.#call("OpenBucket", { mustExist: true }, others);
    const limits = { silenceMs: limitMs, limitMs, signal: others.signal };
    try {
      const sent = this.#connection.send("DeletePrefix", { bucket: this.name, prefix: keyOf(prefix) }, limits);
      return Number((await keepingAlive(sent)).deleted ?? 0);
    } catch (error) {
      const isUnknown = error instanceof UnavailableError || error?.constructor === RingleaderError;
      throw isUnknown ? unknownOutcome("DeletePrefix", error) : error;
    }
  }

  /** @returns {import("./index").Transaction} */
  transaction() {
    return new Transaction((fields, options) => this.#call("Commit", fields, options));
  }

  /** @type {(key: string, options?: import("./index").WatchOptions) => any} */
  watch(key, options) {
    return new Watch(this.#connection, "Watch", { bucket: this.name, key: keyOf(key) }, keyStates(), options);
  }

  /** @type {(prefix: string, options?: import("./index").WatchOptions) => any} */
  watchPrefix(prefix, options) {
    const request = { bucket: this.name, prefix: keyOf(prefix) };
    return new Watch(this.#connection, "WatchPrefix", request, prefixStates(), options);
  }

  /** @type {(...given: Parameters<Calls["keep"]>) => Promise<any>} */
  async keep(key, value, options = {}) {
    const { termMs = 10_000, ...others } = optionsOf(options);
    const claim = new KeyClaim(this.#connection, { bucket: this.name, key: keyOf(key), value: dataOf(value) }, termMs);
    await claim.keep(signalOf(others));
    return new Held(claim);
  }
}

module.exports = { Bucket, signalOf };
