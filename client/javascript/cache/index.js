// The cache for the AWS SDK (docs/sdk-cache.md). Front answers hits before the SDK, and Transport misses behind it.
const { Front } = require("./front.js");
const { Results } = require("./results.js");
const { checkedSettings } = require("./settings.js");
const { Counters, prometheusText } = require("./statistics.js");
const { Transport } = require("./transport.js");

/** @type {WeakMap<object, Cache>} The key is the configuration, which a client shares with its document clients. */
const caches = new WeakMap();

class Cache {
  #config;
  #settings;
  #results;
  #transport;
  #counters = new Counters();
  /** @type {Map<object, Front>} */
  #fronts = new Map();

  /**
   * @param {any} config
   * @param {import("./settings.js").Settings} settings
   */
  constructor(config, settings) {
    this.#config = config;
    this.#settings = settings;
    this.#results = new Results(settings.bytesMax / 2);
    this.#transport = new Transport(config, settings, this.#counters);
  }

  /** @type {typeof import("../index").cache} */
  static of = (client, options = {}) => {
    if (/** @type {any} */ (client?.config)?.serviceId !== "DynamoDB" || !client.middlewareStack) {
      throw new TypeError("cache() takes a DynamoDB client or document client of the AWS SDK, version 3.");
    }
    const settings = checkedSettings(options);
    const cache = caches.get(client.config) ?? new Cache(client.config, settings);
    caches.set(client.config, cache);
    if (!cache.#fronts.has(client)) {
      const { skipMiddleware } = cache.#settings;
      cache.#fronts.set(client, new Front(client, cache.#transport, cache.#results, cache.#counters, skipMiddleware));
    }
    return cache;
  };

  statistics() {
    const { entries, bytes } = this.#results;
    return { ...this.#counters, entries, bytes, agentPid: this.#transport.binding?.link.pid ?? null };
  }

  prometheusText() {
    return prometheusText(this.statistics());
  }

  async agentPrometheusText() {
    return (await this.#transport.binding?.link.ask("Metrics", ""))?.body.toString() ?? "";
  }

  close() {
    for (const front of this.#fronts.values()) front.close();
    this.#fronts.clear();
    this.#transport.close();
    this.#results.clear();
    if (caches.get(this.#config) === this) caches.delete(this.#config);
  }
}

module.exports = { cache: Cache.of };
