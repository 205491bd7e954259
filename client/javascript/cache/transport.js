// Learns the endpoint's cluster from its responses, and asks that cluster's agent with the client's credentials.
const { performance } = require("../builtins.js");
const { Kind } = require("./connection.js");
const { DIRECT, nameOf, networkOf } = require("./network.js");
const { routingHeaders } = require("./routes.js");
const { Store } = require("./store.js");

const LABEL_HEADER = "x-ringleader-cluster";
const METRICS_PATIENCE_MS = 1000;
const CONFIRMATION_PATIENCE_MS = 5000;
/** The property of a cached client's handler that holds the plain one. */
const PLAIN = Symbol("plain");
/** The option of send() that carries a Call through the SDK. */
const CALL = Symbol("call");
/** It ends a shortcut that the agent has not answered. */
const UNANSWERED = new Error("The cache has left this read to the endpoint.");

/** @typedef {import("./connection.js").Reply} Reply */
/** @typedef {import("./routes.js").Keys} Keys */
/** @typedef {import("./routes.js").Binding} Binding */
/**
 * One read on its way through the SDK. On a shortcut, its request is unsigned and only the agent may get it.
 * @typedef {object} Call
 * @property {Transport} transport
 * @property {string} reason Why it is not a hit, unless a later step knows better.
 * @property {{origin: string, isWatched: boolean}} [shortcut] The read, while it is on the shortcut.
 * @property {string} [operation] It is empty if the command has turned out to be no read.
 * @property {{label: string, keys: Keys, request: any, reply: Reply}} [asked] What the agent has answered.
 * @property {boolean} [isAccepted] The endpoint has answered that same request with status 200.
 */

/** A client that is collected without destroy() releases its store too. */
const collected = new FinalizationRegistry((/** @type {Store} */ store) => store.release());

/** @param {any} request */
function urlOf({ protocol, hostname, port, path }) {
  return `${protocol}//${hostname}${port ? `:${port}` : ""}${path}`;
}

/** @param {string | undefined} text Returns an endpoint in the form of the SDK's providers. */
function endpointOf(text) {
  const url = text && URL.canParse?.(text) ? new URL(text) : undefined;
  return url && { protocol: url.protocol, hostname: url.hostname, port: url.port, path: url.pathname };
}

/** @param {any} request */
function targetOf({ headers }) {
  return String(headers["x-amz-target"] ?? headers["X-Amz-Target"]);
}

/**
 * @param {Keys | undefined} one
 * @param {Keys} other
 */
function isSameKeys(one, { accessKeyId, secretAccessKey, sessionToken }) {
  if (one?.accessKeyId !== accessKeyId) return false;
  return one.secretAccessKey === secretAccessKey && one.sessionToken === sessionToken;
}

/** @param {any} request Returns the access key id of its signature. */
function signerOf({ headers }) {
  return /Credential=([^/]*)\//.exec(headers.authorization)?.[1];
}

/** @param {any} request */
function hasBytes({ body }) {
  return typeof body === "string" || ArrayBuffer.isView(body);
}

/**
 * Returns whether two requests differ at most in headers that do not select the operation.
 * @param {any} one
 * @param {any} other
 */
function isSameRequest(one, other) {
  if (urlOf(one) !== urlOf(other) || targetOf(one) !== targetOf(other) || !hasBytes(other)) return false;
  return one.body === other.body || Buffer.from(one.body).equals(Buffer.from(other.body));
}

/** @param {Uint8Array} body */
function responseOf(body) {
  const headers = { "content-type": "application/x-amz-json-1.0", "x-amzn-requestid": "ringleader-cache" };
  return { statusCode: 200, headers, body };
}

/**
 * Returns a function that asks for the label of the request's route, and holds neither its body nor its client.
 * @param {any} handler
 * @param {any} request
 */
function labelQuestionOf(handler, { protocol, hostname, port, path, query, headers }) {
  return async () => {
    const kept = Object.entries(headers).filter(([name]) => !/^(content-|x-amz-target)/i.test(name));
    const question = { method: "GET", protocol, hostname, port, path, query, headers: Object.fromEntries(kept) };
    const { response } = await handler.handle(question, { abortSignal: AbortSignal.timeout(CONFIRMATION_PATIENCE_MS) });
    response.body?.on?.("error", () => {}).resume();
    return response.headers[LABEL_HEADER];
  };
}

/**
 * @param {any} handler
 * @param {Record<string | symbol, Function>} overrides
 */
function wrapped(handler, overrides) {
  return new Proxy(handler, {
    get(plain, name) {
      if (name === PLAIN) return plain;
      if (Object.hasOwn(overrides, name)) return overrides[name];
      return typeof plain[name] === "function" ? plain[name].bind(plain) : plain[name];
    },
  });
}

/** @param {any} handler Returns one that adds the header by which a gateway makes every read linearizable. */
function labelling(handler) {
  const handle = (/** @type {any} */ request, /** @type {any} */ options) => {
    if (targetOf(request).startsWith("DynamoDB_")) request.headers[LABEL_HEADER] = "?";
    return handler.handle(request, options);
  };
  return wrapped(handler, { handle });
}

/** It replaces the request handler in a client's configuration. Other clients may share the handler itself. */
class Transport {
  /** It has acquired its store. */
  isActive = false;
  /** From networkOf(). */
  network = "";
  handler;
  #isOpen = true;
  #isSigned = true;
  #isForeign = false;
  /** @type {unknown[]} The parts of the client that `network` describes. */
  #judged = [];
  /** @type {any} The endpoint of the environment or the profile. */
  #configured;
  /** @type {{endpoint?: any, text: string}} */
  #origin = { text: "" };
  /** @type {Reply | undefined} The latest that was counted. */
  #failure;
  #config;
  #settings;
  #counters;
  #plain;
  /** @type {any} The client's present handler. */
  #installed;

  /**
   * @param {any} config
   * @param {import("./settings.js").Settings} settings
   * @param {import("./statistics.js").Counters} counters
   */
  constructor(config, settings, counters) {
    this.store = Store.of(settings);
    this.#config = config;
    this.#settings = settings;
    this.#counters = counters;
    this.#plain = config.requestHandler[PLAIN] ?? config.requestHandler;
    const handle = this.#handle.bind(this);
    // The SDK's client works again after destroy(), and so does its cache.
    const destroy = () => {
      this.#release();
      return this.#plain.destroy?.();
    };
    this.#installed = this.handler = wrapped(this.#plain, { handle, destroy });
    // A handler that the program installs later gets no hits, but its reads must stay linearizable.
    const set = (/** @type {any} */ given) =>
      (this.#installed = given?.handle && !given[PLAIN] ? labelling(given) : given);
    Object.defineProperty(config, "requestHandler", {
      get: () => this.#installed,
      set,
      enumerable: true,
      configurable: true,
    });
  }

  close() {
    const value = this.#installed?.[PLAIN] ?? this.#installed;
    if (this.#isOpen) Object.defineProperty(this.#config, "requestHandler", { value, writable: true });
    this.#isOpen = false;
    this.#release();
  }

  #release() {
    if (!this.isActive) return;
    this.isActive = false;
    collected.unregister(this);
    this.store.release();
  }

  /** Makes the store and the network ready for a read. Returns a promise if the client has to be judged first. */
  activate() {
    if (!this.isActive && this.#isOpen) {
      this.isActive = true;
      this.store.acquire();
      collected.register(this, this.store, this);
    }
    const [plain, judged, provider] = [this.#plain, this.#judged, this.#config.endpointProvider];
    if (judged[0] === plain.handle && judged[1] === plain.configProvider && judged[2] === provider) return undefined;
    return this.#judge([plain.handle, plain.configProvider, provider]);
  }

  /** @param {unknown[]} parts */
  async #judge(parts) {
    const config = this.#config;
    if (!config.endpoint && !config.ignoreConfiguredEndpointUrls) {
      this.#configured = endpointOf(await config.serviceConfiguredEndpoint?.());
    }
    this.network = this.#settings.trustRoute ? DIRECT : await networkOf(this.#plain, config.endpointProvider);
    [this.#judged, this.#origin] = [parts, { text: "" }];
  }

  /**
   * Returns a text that stands for the route before the SDK has built a request. Equal origins have equal routes.
   * @param {any} endpoint The value of the client's provider, if it has one.
   */
  originOf(endpoint = this.#configured) {
    const known = this.#origin.endpoint;
    const isSame = known?.hostname === endpoint?.hostname && known?.port === endpoint?.port;
    if (!this.#origin.text || !isSame || known?.path !== endpoint?.path || known?.protocol !== endpoint?.protocol) {
      const place = `${endpoint ? urlOf(endpoint) : nameOf(this)} ${nameOf(this.#config.endpointProvider)}`;
      this.#origin = { endpoint: { ...endpoint }, text: `${this.network} ${place} ` };
    }
    const hasMore = endpoint?.query || endpoint?.headers;
    return hasMore ? this.#origin.text + JSON.stringify([endpoint.query, endpoint.headers]) : this.#origin.text;
  }

  /**
   * @param {any} request
   * @param {boolean} isFinal Otherwise the route stands for that of the latest request to the URL.
   */
  #routeOf(request, isFinal) {
    return `${this.network} ${urlOf(request)} ${isFinal && !this.#settings.trustRoute ? routingHeaders(request) : ""}`;
  }

  /**
   * Returns whether a request with its final headers is known to reach the cluster of the label.
   * @param {any} request
   * @param {{label: string, keys: Keys}} source
   */
  reaches(request, { label, keys }) {
    return this.store.routes.find(this.#routeOf(request, true), keys.accessKeyId)?.label === label;
  }

  async agentMetrics() {
    const binding = this.isActive && this.store.latest;
    if (!binding) return "";
    const reply = await this.#ask(binding, await this.#config.credentials(), "Metrics", "", METRICS_PATIENCE_MS);
    return reply.kind === Kind.ANSWER ? reply.body.toString() : "";
  }

  /**
   * @param {Binding} binding It must have a link.
   * @param {Keys} keys
   * @param {string} operation
   * @param {string | Uint8Array} body
   * @param {number} patienceMs
   * @param {AbortSignal} [signal]
   */
  async #ask({ label, link }, { accessKeyId, secretAccessKey, sessionToken }, operation, body, patienceMs, signal) {
    // An open cluster has no use for the secret.
    const caller = label.includes("/secured/") ? [accessKeyId, secretAccessKey, sessionToken] : ["", "", ""];
    const lines = [operation, label, ...caller, ""].join("\n");
    const reply = await /** @type {import("./link.js").Link} */ (link).ask(lines, body, patienceMs, signal);
    this.#countFailure(reply);
    return reply;
  }

  /** Returns why no agent can be asked now, or an empty string. It spares a read the work of the shortcut. */
  obstacle() {
    if (!this.#isSigned) return "other_credentials";
    if (!this.store.latest) return this.#isForeign ? "not_ringleader" : "starting";
    const reply = this.store.onlyLink?.prepare();
    this.#countFailure(reply);
    return reply?.reason ?? "";
  }

  /** @param {Reply} [reply] */
  #countFailure(reply) {
    if (reply?.kind !== Kind.FAILED || reply === this.#failure) return;
    this.#failure = reply;
    this.#counters.fail(reply.body.toString());
  }

  /**
   * It must not wait for credentials before it sends: the STS client of their provider inherits this handler.
   * @param {any} request
   * @param {any} options
   */
  async #handle(request, options) {
    const target = targetOf(request);
    const operation = /^DynamoDB_20120810\.(GetItem|BatchGetItem|Query)$/.exec(target)?.[1] ?? "";
    /** @type {Call | undefined} */
    const call = options?.[CALL];
    const isOwn = call?.transport === this;
    if (isOwn && call.shortcut) {
      return this.#takeShortcut(call, call.shortcut, operation, request, options.abortSignal);
    }
    if (isOwn) call.operation = operation;
    else if (operation && !call && this.#isOpen) this.#counters.count("other_client", "", false);
    if (!target.startsWith("DynamoDB_")) return this.#plain.handle(request, options);
    request.headers[LABEL_HEADER] = "?";
    await this.activate();
    const [route, latest] = [this.#routeOf(request, true), this.#routeOf(request, false)];
    const [signer, began] = [signerOf(request), performance.now()];
    const result = await this.#plain.handle(request, options);
    if (result.response.statusCode !== 200 || !this.isActive || !this.network) return result;
    if (isOwn) this.#isSigned = Boolean(signer);
    if (!signer) return result;
    const label = result.response.headers[LABEL_HEADER] ?? "";
    const binding = this.store.learn(route, signer, label, performance.now() - began);
    binding.askEndpoint = labelQuestionOf(this.#plain, request);
    binding.confirm(began);
    this.store.routes.add(latest, signer, binding);
    if (!isOwn || !operation) return result;
    this.#countFailure(binding.link?.prepare()); // This starts the agent.
    if (!label && !this.#isForeign) {
      this.#isForeign = true;
      this.#counters.fail(`${urlOf(request)} is not a Ringleader gateway, or is of a release without the SDK cache`);
    }
    const { asked } = call;
    if (asked && asked.label === label && isSameRequest(asked.request, request)) {
      const token = request.headers["x-amz-security-token"] || "";
      call.isAccepted = signer === asked.keys.accessKeyId && token === (asked.keys.sessionToken || "");
    }
    return result;
  }

  /**
   * @param {Call} call
   * @param {{origin: string, isWatched: boolean}} read
   * @param {string} operation
   * @param {any} request
   * @param {AbortSignal} [signal]
   */
  async #takeShortcut(call, { origin, isWatched }, operation, request, signal) {
    const keys = { ...(await this.#config.credentials()) };
    if (!this.isActive || !operation || !hasBytes(request) || signal?.aborted) throw UNANSWERED;
    // Middleware may still add headers, so its rehearsal has to confirm the binding.
    const [{ routes }, route] = [this.store, this.#routeOf(request, !isWatched)];
    const binding = routes.find(route, keys.accessKeyId);
    if (!binding?.link) {
      call.reason = binding ? "not_ringleader" : routes.unboundReason(route);
      throw UNANSWERED;
    }
    const [{ label, patienceMs }, began] = [binding, performance.now()];
    if (!binding.holds(began)) {
      call.reason = "starting";
      throw UNANSWERED;
    }
    const reply = await this.#ask(binding, keys, operation, request.body, patienceMs, signal);
    const { scope, scopeMs } = reply;
    if (scopeMs) routes.grants.set(origin, keys.accessKeyId, { keys, label, scope, until: began + scopeMs, binding });
    call.operation = operation;
    call.asked = { label, keys, request, reply };
    call.reason = reply.reason || call.reason;
    if (reply.kind > Kind.NEEDS_VERDICT) throw UNANSWERED;
    return { response: responseOf(new Uint8Array(reply.body)) };
  }
}

module.exports = { CALL, Transport, UNANSWERED, isSameKeys, isSameRequest, responseOf };
