// The options of cache(), with their checks.
const { os, path, util } = require("../builtins.js");

const { inspect } = util;

/** @typedef {ReturnType<typeof checkedSettings>} Settings */

/** Returns the name under which the cluster knows a client that has no option `name`. */
function defaultName() {
  return process.env.RINGLEADER_CLIENT_NAME || `${path.basename(process.argv[1] ?? "node")}@${os.hostname()}`;
}

/**
 * @param {import("../index").CacheOptions} options
 * @param {string} [name] The option of a client of buckets.
 */
function checkedSettings(options, name) {
  if (typeof options !== "object" || options === null || Array.isArray(options)) {
    throw new TypeError('The options of cache() are an object, such as { coordinators: ["127.0.0.1:7000"] }.');
  }
  const { coordinators, bytesMax = 64 << 20, certificates, agent, skipMiddleware, trustRoute, ...others } = options;
  for (const other of Object.keys(others)) {
    const known = "coordinators, bytesMax, certificates, agent, skipMiddleware and trustRoute";
    throw new TypeError(`cache() has no option ${other}. There are ${known}.`);
  }
  if (agent !== undefined && (typeof agent !== "string" || agent === "" || Buffer.byteLength(agent) > 64)) {
    throw new TypeError(`agent must be a name of 1 to 64 bytes, not ${inspect(agent)}.`);
  }
  const given = coordinators || process.env.RING_COORDINATORS || [];
  const addresses = typeof given === "string" ? given.split(",") : given;
  if (!Array.isArray(addresses) || !addresses.every((address) => /^[^\s,/]+:\d{1,5}$/.test(address))) {
    throw new TypeError(`coordinators must be gRPC addresses of the form host:port, not ${inspect(given)}.`);
  }
  if (addresses.length === 0 && !agent) {
    throw new TypeError('cache() needs coordinators, such as ["127.0.0.1:7000"], or RING_COORDINATORS.');
  }
  if (!Number.isInteger(bytesMax) || bytesMax < 2 ** 20 || bytesMax > 2 ** 40) {
    throw new TypeError(`bytesMax must be an integer from 1 MiB to 1 TiB, not ${inspect(bytesMax)}.`);
  }
  const folder = certificates || process.env.RING_CERTIFICATES;
  const resolved = folder ? path.resolve(folder) : "";
  const flags = { skipMiddleware: Boolean(skipMiddleware), trustRoute: Boolean(trustRoute) };
  return { coordinators: addresses.join(","), bytesMax, certificates: resolved, agent, name, ...flags };
}

module.exports = { checkedSettings, defaultName };
