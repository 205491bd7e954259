// The client of the service in kv.proto (docs/key-value.md). index.d.ts describes its calls.
const { Counters, prometheusText } = require("../cache/statistics.js");
const { Bucket, signalOf } = require("./bucket.js");
const { BucketCache } = require("./cache.js");
const { Lock, LockClaim } = require("./claims.js");
const { Connection } = require("./connection.js");
const { dataOf, keyOf, optionsOf, refuseOthers } = require("./values.js");
const { keepingAlive, within } = require("./waiting.js");
const { Watch, holderStates } = require("./watch.js");

/** @typedef {import("./index").Client} Calls */

class Client {
  #connection;
  #cache;

  /** @param {import("./index").ConnectOptions} options */
  constructor(options) {
    const { addresses, timeoutMs, certificates, credentials, name, cache, cacheBytes, agent, ...others } = options;
    refuseOthers(others);
    this.#connection = new Connection({ addresses, timeoutMs, certificates, credentials, name });
    this.#cache = cache ? new BucketCache(this.#connection, cacheBytes, agent) : undefined;
  }

  /** @type {Calls["bucket"]} */
  async bucket(name, options = {}) {
    const { ordered, mustExist, ...others } = optionsOf(options);
    const request = { bucket: keyOf(name), ordered, mustExist };
    const opened = await this.#connection.call("OpenBucket", request, signalOf(others));
    return new Bucket(this.#connection, this.#cache, name, Boolean(opened.ordered));
  }

  /** @type {(...given: Parameters<Calls["lock"]>) => Promise<any>} */
  async lock(name, options = {}) {
    const { value = "", termMs = 30_000, waitMs, table = "", removeOnRelease = false, ...others } = optionsOf(options);
    const settings = { value: dataOf(value), termMs, waitMs, remove: removeOnRelease };
    const [claim, signal] = [new LockClaim(this.#connection, { name: keyOf(name), table }, settings), signalOf(others)];
    if (!(await claim.start(Infinity, signal))) throw signal?.reason;
    return new Lock(claim);
  }

  /** @type {(...given: Parameters<Calls["watchLock"]>) => any} */
  watchLock(name, options = {}) {
    const { table, ...others } = optionsOf(options);
    return new Watch(this.#connection, "WatchLock", { lock: { name: keyOf(name), table } }, holderStates(), others);
  }

  cacheStatistics() {
    return this.#cache?.statistics() ?? { ...new Counters(), entries: 0, bytes: 0, agentPid: null };
  }

  prometheusText() {
    return prometheusText(this.cacheStatistics());
  }

  async close() {
    const connection = this.#connection;
    connection.isClosed = true;
    connection.retire();
    this.#cache?.close();
    await keepingAlive(within(Promise.all([...connection.tasks].map((task) => task.stop())), connection.timeoutMs));
  }

  [Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose")]() {
    return this.close();
  }
}

/** @type {(options?: import("./index").ConnectOptions) => any} */
function connect(options = {}) {
  return new Client(optionsOf(options));
}

module.exports = { connect };
