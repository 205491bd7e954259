// Remembers the cluster that each route leads to, and the results that each caller may use. A route is a text with
// everything but the credentials that may select the cluster of a request.

const ENTRIES_MAX = 4096;
const PATIENCE_MIN_MS = 50;
const CONFIRM_AFTER_MS = 3000;
const LABEL_LIFE_MS = 8000;
// The first responses are slow for other reasons than distance.
const TIMED_RESPONSES_MIN = 8;
// It matches the headers of the SDK and of tracers, which differ between requests and select no cluster.
const NEUTRAL = new RegExp(
  "^(x-amz|amz-|content-|accept|authorization|user-agent|x-ringleader-|b3|x-b3-|baggage|x-datadog-|x-instana-|" +
    "newrelic|sw8)|trace|span|request-?id|correlation",
  "i",
);

/** @typedef {{accessKeyId: string, secretAccessKey: string, sessionToken?: string}} Keys */
/** @typedef {{keys: Keys, label: string, scope: string, until: number, binding: Binding}} Grant */

/** @param {any} request Returns the query and the headers by which a proxy might choose a cluster. */
function routingHeaders({ headers, hostname, port, query }) {
  const ownHost = `host:${hostname}${port ? `:${port}` : ""}`;
  const names = Object.keys(headers).filter((name) => !NEUTRAL.test(name));
  const lines = names.map((name) => `${name.toLowerCase()}:${headers[name]}`).filter((line) => line !== ownHost);
  return JSON.stringify([query ?? {}, lines.sort()]);
}

/** The cluster that a route leads to, with the agent of that cluster. */
class Binding {
  #responses = 0;
  #fastestMs = Infinity;
  // The label is due for a confirmation at the first time, and ends at the second.
  #dueAt = 0;
  #endsAt = 0;
  /** @type {() => Promise<string | undefined>} It resolves to the label that the route has now. */
  askEndpoint = async () => undefined;

  /**
   * @param {string} label
   * @param {import("./link.js").Link} [link] It is absent if the endpoint names no cluster.
   */
  constructor(label, link) {
    this.label = label;
    this.link = link;
  }

  /** @param {number} tookMs */
  noteResponse(tookMs) {
    this.#responses++;
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
  }

  /** @param {number} sentAt A request of that time has got the label. */
  confirm(sentAt) {
    if (sentAt + LABEL_LIFE_MS <= this.#endsAt) return;
    [this.#dueAt, this.#endsAt] = [sentAt + CONFIRM_AFTER_MS, sentAt + LABEL_LIFE_MS];
  }

  /** @param {number} now Returns whether the label still counts, and confirms it in the background when that is due. */
  holds(now) {
    if (now < this.#dueAt) return true;
    if (now >= this.#endsAt) return false;
    this.#dueAt = Math.min(now + CONFIRM_AFTER_MS, this.#endsAt);
    const take = (/** @type {string | undefined} */ label) => {
      if (label === this.label) this.confirm(now);
      else if (label) this.#dueAt = this.#endsAt = 0;
    };
    this.askEndpoint().then(take, () => {}); // After an error, the label ends with its life.
    return true;
  }

  /** How long a read waits for the agent. It grows with the distance to the cluster. */
  get patienceMs() {
    return Math.max(PATIENCE_MIN_MS, this.#responses < TIMED_RESPONSES_MIN ? 0 : 3 * this.#fastestMs);
  }
}

/**
 * A map with a text and an access key id as its key. It starts again when it is full.
 * @template Value
 */
class ByKeyId {
  size = 0;
  /** @type {Map<string, Map<string, Value>>} */
  #entries = new Map();

  /** @type {(text: string, keyId: string) => Value | undefined} */
  get = (text, keyId) => this.#entries.get(text)?.get(keyId);

  /** @type {(text: string, keyId: string, value: Value) => void} */
  set = (text, keyId, value) => {
    if (!this.get(text, keyId) && ++this.size > ENTRIES_MAX) [this.#entries, this.size] = [new Map(), 1];
    this.#entries.set(text, (this.#entries.get(text) ?? new Map()).set(keyId, value));
  };
}

/** The store replaces this object when an endpoint may have moved, so a late reply cannot restore a grant. */
class Routes {
  /** @type {ByKeyId<Binding>} The key id is empty for a route's latest binding. */
  #bindings = new ByKeyId();
  /** @type {ByKeyId<Grant>} The text is the origin of a client. */
  grants = new ByKeyId();

  /**
   * @param {string} route
   * @param {string} keyId
   */
  find(route, keyId) {
    const latest = this.#bindings.get(route, "");
    // The agent of a secured cluster refuses the keys of another one.
    return this.#bindings.get(route, keyId) ?? (latest?.label.endsWith("/secured/") ? latest : undefined);
  }

  /** @param {string} route */
  unboundReason(route) {
    if (this.#bindings.size === 0) return "starting";
    return this.#bindings.get(route, "") ? "credentials_changed" : "other_endpoint";
  }

  /**
   * @param {string} route
   * @param {string} keyId
   * @param {Binding} binding
   */
  add(route, keyId, binding) {
    this.#bindings.set(route, keyId, binding);
    this.#bindings.set(route, "", binding);
  }
}

module.exports = { Binding, Routes, routingHeaders };
