// Shows the text and the bytes that users have stored, so that different values never look alike.

import { element } from "./dom.js";

/** @typedef {import("./dom.js").Content} Content */

/** The characters without a picture of their own. Those that scripts and emoji need count only after a Latin letter. */
export const INVISIBLE =
  /(?![ \t\n\u200c\u200d\u3000\u{e0020}-\u{e007f}])[\p{Cc}\p{Cf}\p{Cs}\p{Z}]|(?<=[A-Za-z])\p{DI}/gu;
const MARKED = new RegExp(`(${INVISIBLE.source}|\\n|\\t| {2,}|^ | $)`, "mu");
// The group has all but the last byte of a valid character (RFC 3629, section 4).
const UTF8_OR_BYTE = new RegExp(
  "([\\xc2-\\xdf]|\\xe0[\\xa0-\\xbf]|\\xed[\\x80-\\x9f]|[\\xe1-\\xec\\xee\\xef][\\x80-\\xbf]|" +
  "(?:\\xf0[\\x90-\\xbf]|\\xf4[\\x80-\\x8f]|[\\xf1-\\xf3][\\x80-\\xbf])[\\x80-\\xbf])[\\x80-\\xbf]|[\\x80-\\xff]", "g");
export const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;
// The group has the inside of a quoted string, whose end may have been cut off.
const QUOTED = /"([^"\\]*(?:\\.?[^"\\]*)*)"?/gs;
const PASSAGE_PARTS_MAX = 1000;
const BYTE_SURROGATES = 0xdc00;

/** Decodes UTF-8. Each other byte becomes a lone surrogate, which no text has. @param {string} base64 */
export const decodeBytes = (base64) => atob(base64).replace(UTF8_OR_BYTE, (bytes, isCharacter) =>
  (isCharacter ? decodeURIComponent(bytes.replace(/./gs, (byte) => `%${byte.charCodeAt(0).toString(16)}`))
    : String.fromCharCode(BYTE_SURROGATES + bytes.charCodeAt(0))));

/** @param {string} part a match of MARKED */
function mark(part) {
  if (part === "\n") return element("span", "line-end", part);
  if (/^[ \t]/.test(part)) return element("span", part === "\t" ? "blank tab" : "blank", part);
  const code = part.codePointAt(0) ?? 0;
  const isByte = code < 0x80 || code >> 8 === BYTE_SURROGATES >> 8;
  const escape = isByte ? `\\x${(code & 0xff).toString(16).padStart(2, "0")}` : `\\u{${code.toString(16)}}`;
  return element("span", "escape", part === "\r" ? "\\r" : escape);
}

/** @param {string} text */
const marked = (text) => text.split(MARKED).map((part, i) => (i % 2 ? mark(part) : part)).filter(Boolean);

/**
 * Groups many parts into blocks, which end with a line if they can. A browser's time for one block grows with the
 * square of its parts, and a call with an argument for each part would overflow the stack.
 * @param {Content[]} parts @returns {Content[]}
 */
export function inPassages(parts) {
  if (parts.length <= PASSAGE_PARTS_MAX) return parts;
  const passages = [];
  for (let start = 0; start < parts.length;) {
    const next = parts.slice(start, start + PASSAGE_PARTS_MAX);
    const lineEnd = next.findLastIndex((part) => (typeof part === "string" ? part : part.textContent) === "\n");
    if (start + next.length < parts.length && lineEnd >= next.length / 2) next.length = lineEnd + 1;
    passages.push(element("span", "passage", ...next));
    start += next.length;
  }
  return passages;
}

/**
 * Marks a notation from the offset `start`. Each string with right-to-left letters is isolated as a whole, and has the
 * direction of its first letter, even if that letter is not shown.
 * @param {string} text @param {number} start
 */
function markedNotation(text, start) {
  /** @type {Content[][]} */
  const pieces = [];
  let done = start;
  for (const { 1: inside, index } of text.matchAll(QUOTED)) {
    const [from, to] = [Math.max(index + 1, start), index + 1 + inside.length];
    if (to <= from || !RIGHT_TO_LEFT.test(inside)) continue;
    const [letter = ""] = /\p{L}/u.exec(inside.replace(/\\(u.{4}|.)/g, "")) ?? [];
    const isolated = element("bdi", "", ...inPassages(marked(text.slice(from, to))));
    isolated.dir = RIGHT_TO_LEFT.test(letter) ? "rtl" : "ltr";
    pieces.push(marked(text.slice(done, from)), [isolated]);
    done = to;
  }
  return [...pieces.flat(), ...marked(text.slice(done))];
}

/**
 * @param {string} text @param {number} length @param {number} start
 * @param {(untilEnd: string, offset: number) => Content[]} render Marks the text from an offset.
 */
function excerpt(text, length, start, render) {
  const characters = Array.from(text.slice(0, 2 * (start + length) + 1));
  const until = (/** @type {number} */ end) => characters.slice(0, end).join("");
  const cut = (/** @type {boolean} */ isCut) => (isCut ? [element("span", "escape", "…")] : []);
  return element("bdi", "text", ...cut(start > 0), ...inPassages(render(until(start + length), until(start).length)),
    ...cut(characters.length > start + length));
}

/**
 * Returns the text with its spaces and lines, and with a marked escape for each invisible character and each byte
 * that is not UTF-8. A cut keeps `length` characters, and is marked too.
 * @param {string} text
 */
export const storedText = (text, length = Infinity) => excerpt(text, length, 0, marked);

/**
 * Does the same for a text in a notation with quoted strings, from the character `start`. It runs from left to right,
 * and a string in another direction does not reorder its neighbours.
 * @param {string} text
 */
export const storedNotation = (text, length = Infinity, start = 0) =>
  Object.assign(excerpt(text, length, start, markedNotation), { dir: "ltr" });
