// Checks and converts the values that a client takes and returns.
const { util } = require("../builtins.js");
const { ValidationError } = require("./errors.js");

const VALUE_BYTES_MAX = 400_000;

/**
 * Throws for a misspelled option, which could otherwise drop a condition or a lifetime.
 * @param {object} others
 */
function refuseOthers(others) {
  for (const name in others) throw new TypeError(`This call has no option ${name}.`);
}

/**
 * @template {object} Options
 * @param {Options} options
 */
function optionsOf(options) {
  if (typeof options === "object" && options !== null && !Array.isArray(options)) return options;
  throw new TypeError(`The options must be an object, not ${util.inspect(options)}.`);
}

/** @param {import("./index").CallOptions} options */
function signalOf(options) {
  const { signal, ...others } = optionsOf(options);
  refuseOthers(others);
  return signal;
}

/** @type {(name: string, value: unknown, least?: number, most?: number) => number} */
function milliseconds(name, value, least = 0, most = 1e15) {
  if (typeof value === "number" && value >= least && value <= most) return Math.ceil(value);
  throw new ValidationError(`${name} must be from ${least} to ${most} milliseconds, not ${util.inspect(value)}`);
}

/**
 * Refuses 0, which the service takes as unlimited. A computed lifetime that has run out must not mean that.
 * @param {number | null | undefined} ttlMs
 */
function lifetimeOf(ttlMs) {
  return ttlMs === undefined || ttlMs === null ? undefined : milliseconds("ttlMs", ttlMs, 0.001);
}

/** @type {(limit: unknown, most: number) => number | undefined} */
function limitOf(limit, most) {
  if (limit === undefined || (typeof limit === "number" && Number.isInteger(limit) && limit >= 1 && limit <= most))
    return limit;
  throw new ValidationError(`limit must be an integer from 1 to ${most}, not ${util.inspect(limit)}`);
}

/** @param {number | bigint} by */
function addendOf(by) {
  if (typeof by === "bigint" ? by === BigInt.asIntN(64, by) : Number.isSafeInteger(by)) return by;
  throw new TypeError("increment() adds an integer of up to 64 bits.");
}

/** @param {unknown} version */
function versionOf(version) {
  if (typeof version === "bigint" && version === BigInt.asUintN(64, version)) return version;
  throw new TypeError(`A version is the bigint that a get has returned, not ${util.inspect(version)}.`);
}

/** @param {unknown} value Returns a copy, so that all attempts send the same bytes. */
function dataOf(value) {
  if (typeof value !== "string" && !util.types.isUint8Array(value)) {
    throw new TypeError(`A value must be a string or a Uint8Array, not ${typeof value}.`);
  }
  const data = Buffer.from(value);
  if (data.length <= VALUE_BYTES_MAX) return data;
  throw new ValidationError(`a value has up to ${VALUE_BYTES_MAX} bytes, and this one has ${data.length}`);
}

/** @param {unknown} key */
function keyOf(key) {
  if (typeof key === "string") return key;
  throw new TypeError(`A key or a name must be a string, not ${typeof key}.`);
}

/** @param {Iterable<string>} keys */
function keysOf(keys) {
  if (typeof keys === "string") throw new TypeError("Expected several keys, such as an array, and not one string.");
  return [...keys].map(keyOf);
}

/** @param {bigint | undefined} expiresAtMs */
function expiryOf(expiresAtMs) {
  return expiresAtMs ? new Date(Number(expiresAtMs)) : undefined;
}

/** @type {(message: any) => import("./index").Entry | undefined} */
function entryOf({ found, value = Buffer.alloc(0), version = 0n, expiresAtMs }) {
  if (!found) return undefined;
  return expiresAtMs ? { value, version, expiresAt: expiryOf(expiresAtMs) } : { value, version };
}

/** @type {(message: any) => [string, Buffer][]} */
function pairsOf({ entries = [] }) {
  return entries.map((/** @type {any} */ { key, value = Buffer.alloc(0) }) => [key, value]);
}

module.exports = {
  addendOf,
  dataOf,
  entryOf,
  expiryOf,
  keyOf,
  keysOf,
  lifetimeOf,
  limitOf,
  milliseconds,
  optionsOf,
  pairsOf,
  refuseOthers,
  signalOf,
  versionOf,
};
