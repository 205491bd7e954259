// A bucket. index.d.ts describes its calls.
const { Held, KeyClaim } = require("./claims.js");
const { BYTES, readEntry } = require("./codec.js");
const { readEntries } = require("./entries.js");
const { ConditionFailedError } = require("./errors.js");
const { changeBatches } = require("./feed.js");
const { BucketTransaction } = require("./transaction.js");
const { runUpdate } = require("./update.js");
const values = require("./values.js");
const { Watch, keyStates, prefixStates } = require("./watch.js");

const { addendOf, entryOf, expiryOf, keyOf, keysOf, lifetimeOf, limitOf, milliseconds, optionsOf } = values;
const { pairsOf, refuseOthers, signalOf, versionOf } = values;

/** @typedef {import("./index").Bucket<any>} Calls */
/** @typedef {import("./index").CallOptions} CallOptions */

/** @param {Buffer} bytes Buffer.from would first test for many other types, which a hit would notice. */
function copyOf(bytes) {
  const copy = Buffer.allocUnsafe(bytes.length);
  copy.set(bytes);
  return copy;
}

/** @param {any} message Returns a function that copies the entry, because the program may change its bytes. */
function entryCopier(message) {
  const entry = entryOf(message);
  if (!entry) return () => undefined;
  const [{ value, version }, endsMs] = [entry, entry.expiresAt?.getTime()];
  if (endsMs === undefined) return () => ({ value: copyOf(value), version });
  return () => ({ value: copyOf(value), version, expiresAt: new Date(endsMs) });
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
  return () => new Map(pairs.map(([key, value]) => [key, copyOf(value)]));
}

/** @implements {Calls} */
class Bucket {
  #connection;
  #cache;
  #getPrefix;
  #format;
  #reads;

  /**
   * @param {import("./connection.js").Connection} connection
   * @param {import("./cache.js").BucketCache | undefined} cache
   * @param {string} name
   * @param {boolean} isOrdered
   * @param {import("./codec.js").Format} format
   */
  constructor(connection, cache, name, isOrdered, format) {
    this.#connection = connection;
    this.#cache = cache;
    this.#getPrefix = `Get ${name} `;
    this.#format = format;
    this.#reads = cache?.readsOf(name) ?? { hit: 0, miss: 0 };
    this.name = name;
    this.isOrdered = isOrdered;
  }

  /**
   * Refuses the bucket of another client, which may belong to another cluster.
   * @param {any} bucket
   * @param {import("./connection.js").Connection} connection
   * @returns {import("./transaction.js").Place}
   */
  static placeOf(bucket, connection) {
    if (Object(bucket) === bucket && #connection in bucket && bucket.#connection === connection) {
      return { name: bucket.name, format: bucket.#format };
    }
    throw new TypeError("A step of a client's transaction begins with a bucket that this client has opened.");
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

  /**
   * Makes a write whose error names the key if its condition fails.
   * @param {string} method
   * @param {{key: string} & Record<string, unknown>} fields
   * @param {CallOptions} options
   */
  async #write(method, fields, options) {
    await this.#call(method, fields, options).catch((error) => {
      if (error instanceof ConditionFailedError) [error.bucket, error.key] = [this.name, fields.key];
      throw error;
    });
  }

  /** @type {(key: string, options: CallOptions) => Promise<import("./index").Entry | undefined>} */
  async #getBytes(key, options) {
    const copy = await this.#cached("Get", key, { key }, entryCopier, options);
    return copy ? copy() : entryOf(await this.#call("Get", { key }, options));
  }

  /** @type {Calls["get"]} */
  async get(key, options) {
    keyOf(key);
    const kept = options ? undefined : this.#cache?.findAtOnce(this.#getPrefix + key);
    if (kept) this.#reads.hit++;
    const entry = kept ? kept.copy() : await this.#getBytes(key, options ?? {});
    return this.#format === BYTES ? entry : readEntry(this.#format, key, entry);
  }

  /** @type {Calls["batchGet"]} */
  async batchGet(given, options = {}) {
    const keys = keysOf(given);
    const copy = await this.#cached("BatchGet", JSON.stringify(keys), { keys }, batchCopier, options);
    /** @type {unknown[]} */
    const found = copy ? copy() : ((await this.#call("BatchGet", { keys }, options)).values ?? []).map(entryOf);
    return found.map((entry, index) => readEntry(this.#format, keys[index], entry));
  }

  /** @type {Calls["entries"]} */
  async entries(prefix = "", options = {}) {
    const copy = await this.#cached("List", keyOf(prefix), { prefix }, pageCopier, options);
    const found = copy ? copy() : await readEntries(this.#connection, { bucket: this.name, prefix }, signalOf(options));
    if (this.#format !== BYTES) for (const [key, bytes] of found) found.set(key, this.#format.read(key, bytes));
    return found;
  }

  /** @type {Calls["page"]} */
  async page(prefix = "", options = {}) {
    const { after, limit, reverse, ...others } = optionsOf(options);
    const fields = { prefix: keyOf(prefix), after: keyOf(after ?? ""), limit: limitOf(limit, 10_000), reverse };
    const { entries = [], next } = await this.#call("Page", fields, others);
    const read = (/** @type {any} */ { key, ...stored }) =>
      readEntry(this.#format, key, { key, ...entryOf({ found: true, ...stored }) });
    return { entries: entries.map(read), next };
  }

  /** @type {Calls["list"]} */
  async *list(prefix = "", options = {}) {
    let pageToken;
    do {
      const page = await this.#call("List", { prefix, keysOnly: true, pageToken }, options);
      for (const { key } of page.entries ?? []) yield key;
      pageToken = page.nextPageToken;
    } while (pageToken);
  }

  /** @type {Calls["put"]} */
  async put(key, value, options = {}) {
    const { ttlMs, ifAbsent, ifVersion, ...others } = optionsOf(options);
    const condition = { ifAbsent, ifVersion: ifVersion === undefined ? undefined : versionOf(ifVersion) };
    const fields = { key: keyOf(key), value: this.#format.write(value), ttlMs: lifetimeOf(ttlMs), ...condition };
    await this.#write("Put", fields, others);
  }

  /** @type {Calls["delete"]} */
  async delete(key, options = {}) {
    const { ifVersion, ...others } = optionsOf(options);
    const fields = { key: keyOf(key), ifVersion: ifVersion === undefined ? undefined : versionOf(ifVersion) };
    await this.#write("Delete", fields, others);
  }

  /** @type {(key: string, change: (old: any) => unknown, options?: import("./index").WriteOptions) => Promise<any>} */
  async update(key, change, options = {}) {
    const { ttlMs, ...others } = optionsOf(options);
    if (typeof change !== "function") throw new TypeError("update() takes a function that returns the new value.");
    const subject = { bucket: this.name, key: keyOf(key), ttlMs: lifetimeOf(ttlMs) };
    return runUpdate(this.#connection, subject, this.#format, await this.#getBytes(key, others), change, others.signal);
  }

  /** @type {(key: string, by?: number | bigint, options?: import("./index").WriteOptions) => Promise<any>} */
  async increment(key, by, options) {
    return (await this.incrementCounter(key, by, options)).value;
  }

  /** @type {(key: string, by?: number | bigint, options?: import("./index").WriteOptions) => Promise<any>} */
  async incrementCounter(key, by = 1, options = {}) {
    const { ttlMs, ...others } = optionsOf(options);
    const fields = { key: keyOf(key), by: addendOf(by), ttlMs: lifetimeOf(ttlMs) };
    const { value = 0n, expiresAtMs } = await this.#call("Increment", fields, others);
    if (typeof by !== "bigint" && !Number.isSafeInteger(Number(value))) {
      throw new RangeError(`The increment was applied, but a number cannot hold its sum ${value}. Pass a bigint.`);
    }
    return { value: typeof by === "bigint" ? value : Number(value), expiresAt: expiryOf(expiresAtMs) };
  }

  /** @type {Calls["touch"]} */
  async touch(key, ttlMs, options = {}) {
    if (ttlMs === undefined)
      throw new TypeError("touch() needs a lifetime in milliseconds, or null for an unlimited one.");
    await this.#write("Touch", { key: keyOf(key), ttlMs: lifetimeOf(ttlMs) }, options);
  }

  /** @type {Calls["batchWrite"]} */
  async batchWrite(batch, options = {}) {
    const [{ puts = {}, deletes = [], ...unknown }, { ttlMs, ...others }] = [optionsOf(batch), optionsOf(options)];
    refuseOthers(unknown);
    const pairs = Symbol.iterator in puts ? [.../** @type {Iterable<any>} */ (puts)] : Object.entries(puts);
    const lifetime = lifetimeOf(ttlMs);
    const writes = [
      ...pairs.map(([key, value]) => ({ key: keyOf(key), value: this.#format.write(value), ttlMs: lifetime })),
      ...keysOf(deletes).map((key) => ({ key, remove: true })),
    ];
    await this.#call("BatchWrite", { writes }, others);
  }

  /** @type {Calls["deletePrefix"]} */
  async deletePrefix(prefix, options = {}) {
    const { timeoutMs = 600_000, ...others } = optionsOf(options);
    const limitMs = milliseconds("timeoutMs", timeoutMs, 1, 86_400_000);
    // The request is not repeated once it may have run, so this call finds a live server for it.
    await this.#call("OpenBucket", { mustExist: true }, others);
    const request = { bucket: this.name, prefix: keyOf(prefix) };
    return Number((await this.#connection.call("DeletePrefix", request, others.signal, limitMs, limitMs)).deleted ?? 0);
  }

  transaction() {
    return new BucketTransaction(this.#connection, { name: this.name, format: this.#format });
  }

  /** @type {(key: string, options?: import("./index").WatchOptions) => any} */
  watch(key, options) {
    const request = { bucket: this.name, key: keyOf(key) };
    return new Watch(this.#connection, "Watch", request, keyStates(key, this.#format), options);
  }

  /** @type {(prefix: string, options?: import("./index").WatchOptions) => any} */
  watchPrefix(prefix, options) {
    const request = { bucket: this.name, prefix: keyOf(prefix) };
    return new Watch(this.#connection, "WatchPrefix", request, prefixStates(this.#format), options);
  }

  /** @type {(prefix?: string, options?: import("./index").FeedOptions) => any} */
  changes(prefix = "", options = {}) {
    const { after, limit, ...others } = optionsOf(options);
    const range = { prefix: keyOf(prefix), after: keyOf(after ?? ""), limit: limitOf(limit, 1000) };
    const request = { bucket: this.name, ...range };
    return new Watch(this.#connection, "Changes", request, changeBatches(request, this.#format), others);
  }

  /** @type {(...given: Parameters<Calls["keep"]>) => Promise<any>} */
  async keep(key, value, options = {}) {
    const { termMs = 10_000, ...others } = optionsOf(options);
    const entry = { bucket: this.name, key: keyOf(key), value: this.#format.write(value) };
    const claim = new KeyClaim(this.#connection, entry, termMs);
    await claim.keep(signalOf(others));
    return new Held(claim);
  }
}

module.exports = { Bucket };
