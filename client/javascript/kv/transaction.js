// The transactions of a client and of one bucket. index.d.ts describes their steps.
const { Lock } = require("./claims.js");
const { ConditionFailedError, FenceLostError } = require("./errors.js");
const { addendOf, keyOf, lifetimeOf, optionsOf, refuseOthers, signalOf, versionOf } = require("./values.js");

/** @typedef {{name: string, format: import("./codec.js").Format}} Place */

/** @param {{ttlMs?: number}} options */
function lifetimeIn(options = {}) {
  const { ttlMs, ...others } = optionsOf(options);
  refuseOthers(others);
  return lifetimeOf(ttlMs);
}

/** @param {any} failure */
function errorOf({ message, bucket, key, lostLock }) {
  if (!lostLock) return new ConditionFailedError(message, { bucket, key });
  const advice = "nothing was written. Stop its work, or take the lock again";
  return new FenceLostError(`the lock ${JSON.stringify(lostLock.name)} is no longer held; ${advice}`, lostLock.name);
}

class Transaction {
  /** @type {Record<"conditions" | "writes" | "locks", any[]>} */
  #parts = { conditions: [], writes: [], locks: [] };
  #connection;
  #placeOf;
  #only;

  /**
   * @param {import("./connection.js").Connection} connection
   * @param {(bucket: any) => Place} placeOf It checks the first argument of a step.
   * @param {string} [only] The bucket of all steps.
   */
  constructor(connection, placeOf, only) {
    this.#connection = connection;
    this.#placeOf = placeOf;
    this.#only = only;
  }

  /**
   * @param {"conditions" | "writes"} field
   * @param {unknown} bucket
   * @param {string} key
   * @param {object} message
   */
  #add(field, bucket, key, message) {
    this.#parts[field].push({ bucket: this.#placeOf(bucket).name, key: keyOf(key), ...message });
    return this;
  }

  /** @type {(bucket: unknown, key: string, version: bigint) => this} */
  ifVersion(bucket, key, version) {
    return this.#add("conditions", bucket, key, { version: versionOf(version) });
  }

  /** @type {(bucket: unknown, key: string) => this} */
  ifAbsent(bucket, key) {
    return this.#add("conditions", bucket, key, { exists: false });
  }

  /** @type {(bucket: unknown, key: string) => this} */
  ifPresent(bucket, key) {
    return this.#add("conditions", bucket, key, { exists: true });
  }

  ifHeld(/** @type {unknown} */ lock) {
    this.#parts.locks.push(Lock.holdingOf(lock));
    return this;
  }

  /** @type {(bucket: unknown, key: string, value: unknown, options?: {ttlMs?: number}) => this} */
  put(bucket, key, value, options) {
    const { format } = this.#placeOf(bucket);
    return this.#add("writes", bucket, key, { value: format.write(value), ttlMs: lifetimeIn(options) });
  }

  /** @type {(bucket: unknown, key: string) => this} */
  delete(bucket, key) {
    return this.#add("writes", bucket, key, { remove: true });
  }

  /** @type {(bucket: unknown, key: string, by?: number | bigint, options?: {ttlMs?: number}) => this} */
  increment(bucket, key, by = 1, options) {
    return this.#add("writes", bucket, key, { increment: addendOf(by), ttlMs: lifetimeIn(options) });
  }

  async commit(options = {}) {
    const { conditions, writes, locks } = this.#parts;
    // A server of 0.13 would take an increment for a put. It refuses a request without a bucket.
    const bucket = writes.some((write) => "increment" in write) ? undefined : this.#only;
    const copy = (/** @type {object} */ part) => (bucket ? { ...part, bucket: undefined } : part);
    const request = { bucket, conditions: conditions.map(copy), writes: writes.map(copy), locks: [...locks] };
    const { failure } = await this.#connection.call("Commit", { ...request, reportsFailure: true }, signalOf(options));
    if (failure) throw errorOf(failure);
  }
}

/** @typedef {import("./index").Transaction<any>} Steps */

/** @implements {Steps} */
class BucketTransaction {
  #whole;
  #place;

  /**
   * @param {import("./connection.js").Connection} connection
   * @param {Place} place
   */
  constructor(connection, place) {
    this.#whole = new Transaction(connection, (same) => same, place.name);
    this.#place = place;
  }

  /** @type {(key: string, version: bigint) => this} */
  ifVersion(key, version) {
    this.#whole.ifVersion(this.#place, key, version);
    return this;
  }

  ifAbsent(/** @type {string} */ key) {
    this.#whole.ifAbsent(this.#place, key);
    return this;
  }

  ifPresent(/** @type {string} */ key) {
    this.#whole.ifPresent(this.#place, key);
    return this;
  }

  ifHeld(/** @type {unknown} */ lock) {
    this.#whole.ifHeld(lock);
    return this;
  }

  /** @type {(key: string, value: unknown, options?: {ttlMs?: number}) => this} */
  put(key, value, options) {
    this.#whole.put(this.#place, key, value, options);
    return this;
  }

  delete(/** @type {string} */ key) {
    this.#whole.delete(this.#place, key);
    return this;
  }

  /** @type {(key: string, by?: number | bigint, options?: {ttlMs?: number}) => this} */
  increment(key, by, options) {
    this.#whole.increment(this.#place, key, by, options);
    return this;
  }

  commit(options = {}) {
    return this.#whole.commit(options);
  }
}

module.exports = { BucketTransaction, Transaction };
