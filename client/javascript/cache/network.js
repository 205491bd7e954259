// Judges whether the application's code can choose the server of a request below the cache. A bundler may change the
// names of the SDK's classes and functions, so they are known by the properties that their sources use.
const { http, https } = require("../builtins.js");

const DIRECT = "direct";
/** @type {WeakMap<object, string>} */
const names = new WeakMap();
let lastName = 0;

/** @param {object} object Returns a text that no other object has. */
function nameOf(object) {
  if (!names.has(object)) names.set(object, `#${++lastName}`);
  return /** @type {string} */ (names.get(object));
}

/** @param {any} agent An agent of node:http, if the handler uses one. */
function networkOfAgent(agent) {
  if (!agent) return DIRECT;
  /** @type {any[]} */
  const [plain, secure] = [http.Agent.prototype, https.Agent.prototype];
  const { lookup, socketPath, host, port, proxyEnv } = agent.options ?? {};
  const choosesSockets = agent.addRequest !== plain.addRequest;
  const dials = lookup || ![plain.createConnection, secure.createConnection].includes(agent.createConnection);
  // An agent with one proxy has no choice. Neither has a dialer while requests share connections.
  if (!agent.proxy && (choosesSockets || (dials && !agent.keepAlive))) return "";
  return choosesSockets || dials || socketPath || host || port || proxyEnv ? nameOf(agent) : DIRECT;
}

/**
 * Resolves to a text that two clients share only if they reach the same server for each URL. It is empty if the
 * application's code may choose a server for each request.
 * @param {any} handler
 * @param {Function} endpointProvider
 */
async function networkOf(handler, endpointProvider) {
  if (!String(handler.handle).includes("this.configProvider")) return "";
  if (!/endpointParams\b[^{}]*\blogger\b/.test(String(endpointProvider))) return "";
  try {
    const { httpAgent, httpAgentProvider, httpsAgent, requestInit, customFetch } = await handler.configProvider;
    const networks = [httpAgent ?? (await httpAgentProvider?.()), httpsAgent].map(networkOfAgent);
    return requestInit || customFetch || networks.includes("") ? "" : networks.join();
  } catch {
    return ""; // The SDK's own request reports the error.
  }
}

module.exports = { DIRECT, nameOf, networkOf };
