// The one notation in which the console shows and reads a value. It is JSON, with <<"a", "b">> for a set and
// base64:AQI= for a binary value. Numbers stay text, which keeps all 38 digits.

import { inPassages, INVISIBLE, RIGHT_TO_LEFT, storedNotation } from "./text.js";

/** @typedef {import("./items.js").Value} Value */

const TOKEN = /"(?:[^"\\]|\\.)*"|<<|>>|base64:[\w+/=]*|[\w.+-]+|[^\s\u200e]/g;
const NUMBER = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
// The server has these limits too, but its errors do not name the attribute.
const DIGITS_MAX = 38;
const POWER_MIN = -130;
const POWER_MAX = 125;

/** @param {string} character */
const escaped = (character) =>
  character.split("").map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`).join("");

/** @param {Value} value @returns {string} */
export function formatValue(value) {
  const members = value.SS?.map((S) => ({ S })) ?? value.NS?.map((N) => ({ N })) ?? value.BS?.map((B) => ({ B }));
  if (members) return `<<${members.map(formatValue).join(", ")}>>`;
  if (value.L) return `[${value.L.map(formatValue).join(", ")}]`;
  const entries = value.M && Object.entries(value.M).map(([S, each]) => `${formatValue({ S })}: ${formatValue(each)}`);
  if (entries) return `{${entries.join(", ")}}`;
  if (value.S !== undefined) return JSON.stringify(value.S).replace(INVISIBLE, escaped);
  if (value.B !== undefined) return `base64:${value.B}`;
  return value.N ?? String(value.BOOL ?? null);
}

/**
 * Formats a value for a text box. A left-to-right mark, which parseValue skips, follows each string in the other
 * direction, so that the string does not reorder its neighbours.
 * @param {Value} value
 */
export const editableValue = (value) =>
  formatValue(value).replace(TOKEN, (token) => (RIGHT_TO_LEFT.test(token) ? `${token}\u200e` : token));

/** Returns the lines of indented JSON, with its invisible characters escaped. @param {unknown} json */
export const jsonLines = (json) => inPassages(JSON.stringify(json, null, 2).replace(INVISIBLE, escaped).split("\n")
  .flatMap((line) => [line.slice(0, line.search(/\S/)), storedNotation(line.trimStart()), "\n"]));

/** @param {Value[]} members @returns {Value} */
function setOf(members) {
  const types = [...new Set(members.flatMap(Object.keys))].join();
  if (!/^[SNB]$/.test(types)) throw new Error("a set needs strings, numbers or binary values, and only one kind");
  const texts = new Set();
  const twice = members.map(formatValue).find((text) => texts.size === texts.add(text).size);
  if (twice) throw new Error(`a set has ${twice.slice(0, 30)} twice`);
  return { [`${types}S`]: members.flatMap(Object.values) };
}

/** @param {string} N a match of NUMBER @returns {Value} */
function numberOf(N) {
  const [mantissa, exponent = "0"] = N.replace(/^[+-]/, "").split(/e/i);
  const digits = mantissa.replace(".", "");
  const significant = digits.replace(/^0+|0+$/g, "").length;
  const power = Number(exponent) + mantissa.split(".")[0].length - digits.search(/[1-9]/) - 1;
  if (significant > DIGITS_MAX) throw new Error(`a number has at most ${DIGITS_MAX} significant digits`);
  if (significant > 0 && (power < POWER_MIN || power > POWER_MAX)) {
    throw new Error(`the size of a number is at least 1e${POWER_MIN} and below 1e${POWER_MAX + 1}`);
  }
  return { N };
}

/** @param {string} B @returns {Value} */
export function binaryOf(B) {
  if (B.length % 4 > 0 || !/^[A-Za-z\d+/]*={0,2}$/.test(B)) throw new Error(`${B.slice(0, 30)} is not base64`);
  return { B };
}

/** @param {[string, Value][]} entries @returns {Value} */
function mapOf(entries) {
  const names = new Set();
  const twice = entries.find(([name]) => names.size === names.add(name).size);
  if (twice) throw new Error(`a map has two members named ${formatValue({ S: twice[0] })}`);
  return { M: Object.fromEntries(entries) };
}

/** Reverses formatValue. @param {string} text @returns {Value} */
export function parseValue(text) {
  const tokens = (text.match(TOKEN) ?? []).reverse();
  const takes = (/** @type {string} */ token) => tokens.at(-1) === token && Boolean(tokens.pop());
  const missing = (/** @type {string} */ what) =>
    new Error(`${what} is missing ${tokens.length ? `before ${tokens.at(-1)?.slice(0, 30)}` : "at the end"}`);
  /** @template T @param {string} end @param {() => T} read */
  function list(end, read) {
    const members = [];
    while (!takes(end)) {
      if (members.length > 0 && !takes(",")) throw missing(`a comma or ${end}`);
      members.push(read());
    }
    return members;
  }
  /** @returns {string} */
  function string() {
    if (!/^".+/s.test(tokens.at(-1) ?? "")) throw missing("a value or a name, such as \"text\" in double quotes,");
    try {
      return JSON.parse(tokens.pop() ?? "");
    } catch {
      throw new Error("a string in quotes needs \\n for a line end, and \\\\ for a backslash");
    }
  }
  /** @returns {[string, Value]} */
  function entry() {
    const name = string();
    if (!takes(":")) throw missing("a colon");
    return [name, value()];
  }
  /** @returns {Value} */
  function value() {
    const next = tokens.at(-1) ?? "";
    if (takes("[")) return { L: list("]", value) };
    if (takes("{")) return mapOf(list("}", entry));
    if (takes("<<")) return setOf(list(">>", value));
    if (takes("null")) return { NULL: true };
    if (takes("true") || takes("false")) return { BOOL: next === "true" };
    if (NUMBER.test(next) && takes(next)) return numberOf(next);
    if (next.startsWith("base64:") && takes(next)) return binaryOf(next.slice("base64:".length));
    return { S: string() };
  }
  const parsed = value();
  if (tokens.length > 0) throw new Error(`the value ends before ${tokens.at(-1)?.slice(0, 30)}`);
  return parsed;
}

/** Returns the same text for values that differ only in the order of their maps and sets. @param {unknown} value */
const fingerprint = (value) => JSON.stringify(value, (name, part) => {
  if (Array.isArray(part)) return /^[SNB]S$/.test(name) ? [...part].sort() : part;
  if (typeof part !== "object") return part;
  return Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)));
});

/** Compares values or items. @param {unknown} a @param {unknown} b */
export const isSame = (a, b) => fingerprint(a) === fingerprint(b);
