// The cache for the AWS SDK (docs/cache.md). Front answers reads, and Transport learns where requests go.
const { Front } = require("./front.js");
const { fronts, intercept } = require("./interception.js");
const { checkedSettings } = require("./settings.js");
const { Counters, prometheusText } = require("./statistics.js");
const { Transport } = require("./transport.js");

/** @type {WeakMap<object, Cache>} The key is the configuration, which a client shares with its document clients. */
const caches = new WeakMap();

class Cache {
  #config;
  #transport;
  #counters = new Counters();

  /**
   * @param {any} config
   * @param {import("./settings.js").Settings} settings
   */
  constructor(config, settings) {
    this.#config = config;
    this.#transport = new Transport(config, settings, this.#counters);
    fronts.set(config, new Front(config, this.#transport, this.#counters, settings.skipMiddleware));
  }

  /** @type {typeof import("../index").cache} */
  static of = (client, options = {}) => {
    if (/** @type {any} */ (client?.config)?.serviceId !== "DynamoDB" || !client.middlewareStack) {
      throw new TypeError("cache() takes a DynamoDB client or document client of the AWS SDK, version 3.");
    }
    const settings = checkedSettings(options);
    const cache = caches.get(client.config) ?? new Cache(client.config, settings);
    caches.set(client.config, cache);
    intercept(client);
    return cache;
  };

  statistics() {
    const store = this.#transport.isActive ? this.#transport.store : undefined;
    const { entries = 0, bytes = 0 } = store?.results ?? {};
    const reasons = { ...this.#counters.reasons };
    return { ...this.#counters, reasons, entries, bytes, agentPid: store?.latest?.link?.pid ?? null };
  }

  prometheusText() {
    return prometheusText(this.statistics());
  }

  async agentPrometheusText() {
    return this.#transport.agentMetrics();
  }

  close() {
    this.#transport.close();
    if (caches.get(this.#config) !== this) return;
    caches.delete(this.#config);
    fronts.delete(this.#config);
  }
}

module.exports = { cache: Cache.of };
