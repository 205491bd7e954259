// The client of the service in kv.proto (docs/key-value.md). index.d.ts describes its calls.
const { Counters, bucketReadsText, prometheusText } = require("../cache/statistics.js");
const { Bucket } = require("./bucket.js");
const { BucketCache } = require("./cache.js");
const { Lock, LockClaim } = require("./claims.js");
const { formatOf } = require("./codec.js");
const { Connection } = require("./connection.js");
const { RingleaderError } = require("./errors.js");
const { Transaction } = require("./transaction.js");
const { dataOf, keyOf, optionsOf, refuseOthers, signalOf } = require("./values.js");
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
    this.#cache = cache ? new BucketCache(this.#connection, cacheBytes, agent, name) : undefined;
  }

  /**
   * @param {string} name
   * @param {import("./index").BucketOptions & {codec?: import("./index").Codec<any>}} options
   */
  async bucket(name, options = {}) {
    const { ordered, mustExist, history, codec, ...others } = optionsOf(options);
    const [request, format] = [{ bucket: keyOf(name), ordered, mustExist, history }, formatOf(name, codec)];
    const opened = await this.#connection.call("OpenBucket", request, signalOf(others));
    if (history && !opened.history) {
      throw new RingleaderError(`bucket ${name}: the server is of release 0.13, which has no history; upgrade it`);
    }
    return new Bucket(this.#connection, this.#cache, name, Boolean(opened.ordered), format);
  }

  transaction() {
    return new Transaction(this.#connection, (bucket) => Bucket.placeOf(bucket, this.#connection));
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
    const reads = this.#cache?.reads ?? new Map();
    return prometheusText(this.cacheStatistics()) + bucketReadsText(this.#connection.name, reads);
  }

  async close() {
    const connection = this.#connection;
    connection.isClosed = true;
    connection.retireIfClosed();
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
