// Answers the reads of buckets from memory, with the agent and the tickets of the SDK cache.
const { performance, timers } = require("../builtins.js");
const { addon } = require("../cache/addon.js");
const { Kind } = require("../cache/connection.js");
const { Binding } = require("../cache/routes.js");
const { checkedSettings } = require("../cache/settings.js");
const { Counters } = require("../cache/statistics.js");
const { Store } = require("../cache/store.js");
const { responses } = require("./schema.js");
const { within } = require("./waiting.js");
const { decode, encodeRequest } = require("./wire.js");

const REFUSAL = /^this server belongs to another cluster, (\d+)/;
// A loop of hits never leaves the microtasks, so it lets timers and sockets run this often.
const TURN_MS = 1;
const VALUE_BYTES = 200; // of the objects around one value
const CONFIRMATION_MS = 5000;

/** @typedef {{hit: number, miss: number}} Reads A miss is any read that this process's memory has not answered. */

/** A client that is collected without close() releases its store too. */
const collected = new FinalizationRegistry((/** @type {Store} */ store) => store.release());

/** Each call names a cluster. A server of another one refuses it without effect, and names its own. */
class ClusterMark {
  mark = "?";
  /** @type {Binding | undefined} */
  binding;
  #kind;
  #ask;

  /**
   * @param {boolean} isSecured
   * @param {() => Promise<unknown>} ask It makes any call.
   */
  constructor(isSecured, ask) {
    this.#kind = isSecured ? "secured" : "open";
    this.#ask = ask;
  }

  /** @param {string} details Returns whether the error is such a refusal. */
  adopt(details) {
    const [, id] = REFUSAL.exec(details) ?? [];
    if (id && id !== this.mark) {
      this.mark = id;
      this.binding = new Binding(`${BigInt(id).toString(16).padStart(16, "0")}/${this.#kind}/`);
      this.binding.askEndpoint = () => this.#ask().then(() => undefined);
    }
    return Boolean(id);
  }

  /**
   * Notes that a call with this mark has succeeded.
   * @param {string} mark
   * @param {number} sentAt
   */
  confirm(mark, sentAt) {
    if (mark !== this.mark) return;
    this.binding?.confirm(sentAt);
    this.binding?.noteResponse(performance.now() - sentAt);
  }
}

class BucketCache {
  counters = new Counters();
  /** @type {Map<string, Reads>} By bucket. */
  reads = new Map();
  #connection;
  #cluster;
  #store;
  #bucket = ""; // of the latest miss
  #nextTurn = 0;
  /** @type {{binding?: Binding, keys: string, scope: string, until: number}} */
  #grant = { keys: "", scope: "", until: 0 };
  /** @type {object | undefined} The latest that was counted. */
  #failure;

  /**
   * @param {import("./connection.js").Connection} connection
   * @param {number | undefined} bytesMax
   * @param {string | undefined} agent
   * @param {string | undefined} name
   */
  constructor(connection, bytesMax, agent, name) {
    const { addresses: coordinators, security } = connection;
    const settings = checkedSettings({ coordinators, bytesMax, agent, certificates: security?.folder }, name);
    const ask = () => connection.retry("OpenBucket", { bucket: this.#bucket, mustExist: true }, CONFIRMATION_MS, 2000);
    this.#connection = connection;
    this.#cluster = connection.cluster = new ClusterMark(Boolean(security), ask);
    this.#store = Store.of(settings, "buckets");
    this.#store.acquire();
    collected.register(this, this.#store, this);
  }

  close() {
    this.#grant.until = 0;
    if (collected.unregister(this)) this.#store.release();
  }

  /** @param {string} bucket A handle keeps the result, so that a hit looks nothing up. */
  readsOf(bucket) {
    const reads = this.reads.get(bucket) ?? { hit: 0, miss: 0 };
    this.reads.set(bucket, reads);
    return reads;
  }

  /**
   * Returns a result that is current, whose hit the caller counts for its bucket. Returns nothing if the read must
   * wait for something.
   * @param {string} key It names the method, the bucket, and the keys or the prefix.
   */
  findAtOnce(key) {
    const now = performance.now();
    return now < this.#nextTurn && !this.#connection.security ? this.#find(key, now) : undefined;
  }

  /**
   * @param {string} key
   * @param {number} now
   */
  #find(key, now) {
    const { binding, scope, until } = this.#grant;
    if (now >= until || binding !== this.#cluster.binding || !binding?.holds(now)) return undefined;
    const kept = this.#store.results.find(scope, key);
    if (!kept || !addon().check(kept.board, kept.ticket)) return undefined;
    kept.isUsed = true;
    this.counters.hits++;
    return kept;
  }

  /**
   * Resolves to a function that copies the result, or to nothing if a server must answer.
   * @param {string} key
   * @param {string} method
   * @param {{bucket: string}} request
   * @param {(response: any) => () => any} copierOf
   * @param {AbortSignal} [signal]
   */
  async read(key, method, request, copierOf, signal) {
    const { security, timeoutMs } = this.#connection;
    signal?.throwIfAborted();
    if (performance.now() >= this.#nextTurn) {
      await new Promise((resolve) => timers.setImmediate(resolve));
      this.#nextTurn = performance.now() + TURN_MS;
    }
    const provide = async () => security?.keys();
    const parts = security ? await within(provide(), timeoutMs / 3, signal).catch(() => undefined) : ["", "", ""];
    this.#connection.checkOpen();
    const [keys, began, { binding }] = [parts?.join("\n"), performance.now(), this.#cluster];
    const kept = keys === this.#grant.keys && this.#find(key, began);
    this.readsOf(request.bucket)[kept ? "hit" : "miss"]++;
    if (kept) return kept.copy;
    if (keys === undefined) return this.#bypass("credentials_refused");
    this.#bucket = request.bucket;
    if (!binding?.holds(began)) return this.#bypass("starting");
    const [link, body] = [this.#store.linkOf(binding.label), encodeRequest(method, request)];
    const patienceMs = Math.min(binding.patienceMs, timeoutMs / 3);
    const reply = await link.ask(`kv.${method}\n${binding.label}\n${keys}\n`, body, patienceMs, signal);
    if (reply.kind === Kind.FAILED && reply !== this.#failure)
      this.counters.fail((this.#failure = reply).body.toString());
    if (reply.kind !== Kind.ANSWER) return this.#bypass(reply.reason, reply.advice);
    const response = decode(responses[method], reply.body);
    const [copy, { results }] = [copierOf(response), this.#store];
    let reason = results.find(reply.scope, key) ? "invalidated" : "first_read";
    if (!this.#connection.isClosed) this.#grant = { binding, keys, scope: reply.scope, until: began + reply.scopeMs };
    const bytes = reply.body.length + VALUE_BYTES * ((response.values ?? response.entries)?.length ?? 1);
    if (reply.ticket.length > 0) reason = results.keepCopier(key, copy, bytes, reply) ?? reason;
    this.counters.count(reply.reason || reason, reply.advice, true);
    return copy;
  }

  /** @param {string} reason */
  #bypass(reason, advice = "") {
    this.counters.count(reason, advice, false);
    return undefined;
  }

  /** @returns {import("../index").CacheStatistics} */
  statistics() {
    const { entries, bytes } = this.#store.results;
    const label = this.#connection.isClosed ? undefined : this.#cluster.binding?.label;
    const agentPid = label ? this.#store.linkOf(label).pid : null;
    return { ...this.counters, reasons: { ...this.counters.reasons }, entries, bytes, agentPid };
  }
}

module.exports = { BucketCache, ClusterMark };
