// The state that all caches with equal options share, so that a new client has hits at once.
const { timers } = require("../builtins.js");
const { Launcher } = require("./launcher.js");
const { Link } = require("./link.js");
const { Results } = require("./results.js");
const { Binding, Routes } = require("./routes.js");

// A store outlives its last client for this long. A program that needs it again makes short-lived clients.
const FIRST_LINGER_MS = 1000;
const LATER_LINGER_MS = 60000;

/** @type {Map<string, Store>} All clients of this thread share them. */
const stores = new Map();

class Store {
  routes = new Routes();
  /** @type {Binding | undefined} The newest that has an agent. */
  latest;
  /** @type {Map<string, Link | undefined>} Each cluster has its own, because a named agent serves only one. */
  #links = new Map();
  #settings;
  #users = 0;
  #lingerMs = FIRST_LINGER_MS;
  /** @type {NodeJS.Timeout | undefined} */
  #closing;

  /** @param {import("./settings.js").Settings} settings */
  constructor(settings) {
    this.#settings = settings;
    this.results = new Results(settings.bytesMax / 2);
  }

  /** @param {import("./settings.js").Settings} settings */
  static of(settings, purpose = "sdk") {
    const key = purpose + JSON.stringify(settings);
    const store = stores.get(key) ?? new Store(settings);
    stores.set(key, store);
    return store;
  }

  /** The link, if all routes lead to one cluster. */
  get onlyLink() {
    return this.#links.size === 1 ? this.latest?.link : undefined;
  }

  /** @param {string} label Returns the link of a client of buckets, which has no routes. */
  linkOf(label) {
    const link = this.#links.get(label) ?? new Link(new Launcher(this.#settings, label));
    this.#links.set(label, link);
    return link;
  }

  acquire() {
    this.#users++;
    timers.clearTimeout(this.#closing);
  }

  release() {
    if (--this.#users === 0) this.#closing = timers.setTimeout(() => this.#empty(), this.#lingerMs).unref();
  }

  #empty() {
    for (const link of this.#links.values()) link?.close();
    this.#links.clear();
    this.results.clear();
    [this.routes, this.latest, this.#lingerMs] = [new Routes(), undefined, LATER_LINGER_MS];
  }

  /**
   * Notes that a request on the route has got status 200 and the label.
   * @param {string} route
   * @param {string} keyId
   * @param {string} label
   * @param {number} tookMs
   */
  learn(route, keyId, label, tookMs) {
    const known = this.routes.find(route, keyId);
    if (known?.label === label) {
      known.noteResponse(tookMs);
      return known;
    }
    const [cluster] = label.split("/");
    const isNew = !this.#links.has(cluster);
    if (isNew) this.#links.set(cluster, label ? new Link(new Launcher(this.#settings, label)) : undefined);
    const former = known?.label.split("/")[0];
    // The agent of a replaced cluster ends.
    if (former && cluster && former !== cluster) {
      known?.link?.close();
      this.#links.delete(former);
    }
    // The other routes may have moved too.
    if (isNew || known) this.routes = new Routes();
    const binding = new Binding(label, this.#links.get(cluster));
    this.routes.add(route, keyId, binding);
    if (binding.link) this.latest = binding;
    return binding;
  }
}

module.exports = { Store };
