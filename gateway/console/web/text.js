// Shows the text and the bytes that users have stored, so that different values never look alike.

import { element } from "./dom.js";

/** The characters without a picture of their own. Those that scripts and emoji need count only after a Latin letter. */
export const INVISIBLE =
  /(?![ \t\n\u200c\u200d\u3000\u{e0020}-\u{e007f}])[\p{Cc}\p{Cf}\p{Cs}\p{Z}]|(?<=[A-Za-z])\p{DI}/gu;
const MARKED = new RegExp(`(${INVISIBLE.source}|\\n|\\t| {2,}|^ | $)`, "mu");
// The group has all but the last byte of a valid character (RFC 3629, section 4).
const UTF8_OR_BYTE = new RegExp(
  "([\\xc2-\\xdf]|\\xe0[\\xa0-\\xbf]|\\xed[\\x80-\\x9f]|[\\xe1-\\xec\\xee\\xef][\\x80-\\xbf]|" +
  "(?:\\xf0[\\x90-\\xbf]|\\xf4[\\x80-\\x8f]|[\\xf1-\\xf3][\\x80-\\xbf])[\\x80-\\xbf])[\\x80-\\xbf]|[\\x80-\\xff]", "g");
// In a notation, from the first letter of a right-to-left script to the end of its string.
export const RIGHT_TO_LEFT =
  /([\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}](?:[^"\\]|\\.)*)/u;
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
const marked = (text) => text.split(MARKED).map((part, i) => (i % 2 ? mark(part) : part));

/**
 * @param {string} text @param {number} length @param {number} start
 * @param {(kept: string) => import("./dom.js").Content[]} render
 */
function excerpt(text, length, start, render) {
  const characters = Array.from(text.slice(0, 2 * (start + length) + 1));
  const cut = () => element("span", "escape", "…");
  const view = element("bdi", "text", start > 0 ? cut() : "");
  for (const part of render(characters.slice(start, start + length).join(""))) view.append(part);
  if (characters.length > start + length) view.append(cut());
  view.normalize();
  return view;
}

/**
 * Returns the text with its spaces and lines, and with a marked escape for each invisible character and each byte
 * that is not UTF-8. A cut keeps `length` characters from `start`, and is marked too.
 * @param {string} text
 */
export const storedText = (text, length = Infinity, start = 0) => excerpt(text, length, start, marked);

/**
 * Does the same for a text in a notation with quoted strings. It runs from left to right, and a string in another
 * direction does not reorder its neighbours.
 * @param {string} text
 */
export const storedNotation = (text, length = Infinity, start = 0) => Object.assign(
  excerpt(text, length, start, (kept) => kept.split(RIGHT_TO_LEFT)
    .flatMap((part, i) => (i % 2 ? element("bdi", "", ...marked(part)) : marked(part)))),
  { dir: "ltr" });
