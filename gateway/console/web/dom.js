// Builds elements and formats figures. Strings become text nodes here and are never parsed as markup.

import { ApiError } from "./api.js";

/** @typedef {Node | string} Content */

/**
 * Returns the element of index.html with this id.
 * @template {Element} T
 * @param {string} id
 * @param {new () => T} type
 */
export function find(id, type) {
  const found = document.getElementById(id);
  if (!(found instanceof type)) throw new Error(`index.html has no ${type.name} with the id ${id}`);
  return found;
}

/** @param {string} id @param {Content[]} children */
export function fill(id, ...children) {
  const parent = find(id, Element);
  // Unchanged content stays, so that a refresh does not drop the selection or the focus.
  const next = /** @type {Element} */ (parent.cloneNode());
  next.append(...children);
  if (parent.isEqualNode(next)) return;
  const scrolled = parent.querySelector(".scroll")?.scrollLeft ?? 0;
  const focused = parent.querySelector(":focus");
  parent.replaceChildren(...next.childNodes);
  for (const control of parent.querySelectorAll("a, button")) {
    if (control instanceof HTMLElement && control.isEqualNode(focused)) control.focus({ preventScroll: true });
  }
  if (scrolled > 0) parent.querySelector(".scroll")?.scrollTo(scrolled, 0);
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag @param {string} className @param {Content[]} children
 */
export function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

/** @param {string} text @param {string} fragment */
export const link = (text, fragment) => Object.assign(element("a", "", text), { href: `#${fragment}` });

/**
 * `subject` identifies the object of the action, so that `fill` tells buttons with the same text apart.
 * @param {string} text @param {() => unknown} action
 */
export function button(text, action, subject = "") {
  const made = Object.assign(element("button", "", text), { onclick: reporting(action) });
  made.dataset.subject = subject;
  return made;
}

/** @param {string} text @param {"good" | "warn" | "bad"} tone */
export const badge = (text, tone) => element("span", `badge ${tone}`, text);

/** Returns the badge for the status of a table, an index or a backup. @param {string} status */
export const statusBadge = (status) =>
  badge(status.toLowerCase(), status === "ACTIVE" || status === "AVAILABLE" ? "good" : "warn");

/** @param {string} text */
export const note = (text) => element("p", "muted", text);

/** Returns text that may wrap. @param {string} text */
export const prose = (text) => element("span", "prose", text);

/** @param {string} color @param {string} text */
export function swatch(color, text) {
  const dot = element("span", "dot");
  dot.style.background = color;
  return element("span", "", dot, text);
}

/**
 * Returns a table, or the sentence `empty` if there are no rows. A column is a title, a cell and a class.
 * @template Row
 * @param {Row[]} rows @param {[string, (row: Row) => Content, "number"?][]} columns @param {string} empty
 */
export function table(rows, columns, empty) {
  if (rows.length === 0) return note(empty);
  const head = element("tr", "", ...columns.map(([title, , kind]) => element("th", kind ?? "", title)));
  const body = rows.map((row) => element("tr", "", ...columns.map(([title, cell, kind]) => {
    const view = element("td", kind ?? "", cell(row));
    view.dataset.title = title; // A narrow window shows it above the cell.
    return view;
  })));
  return element("div", "scroll", element("table", "", element("thead", "", head), element("tbody", "", ...body)));
}

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** Shows an error above the page. Without an argument, it removes the error. @param {unknown} [error] */
export function showError(error) {
  const banner = find("error", HTMLElement);
  banner.hidden = error === undefined;
  banner.textContent = error === undefined ? "" : messageOf(error);
}

/** Returns an event handler that runs `action` and shows its failure. @param {() => unknown} action */
export function reporting(action) {
  return async (/** @type {Event} */ event) => {
    event.preventDefault();
    showError();
    try {
      await action();
    } catch (error) {
      showError(error);
    }
  };
}

/**
 * Returns a function that runs `refresh` now, and again while the page with this id is shown. `refresh` returns the
 * pause in milliseconds, or nothing to stop. After a failure the page is dimmed, because its content is old.
 * @param {string} id @param {() => Promise<number | undefined>} refresh
 */
export function keepFresh(id, refresh) {
  const RETRY_MS = 5000;
  const section = find(id, HTMLElement);
  let timer = 0;
  async function run() {
    clearTimeout(timer);
    if (section.hidden) return;
    /** @type {number | undefined} */
    let pauseMs = RETRY_MS;
    try {
      if (!document.hidden) {
        pauseMs = await refresh();
        if (section.classList.contains("stale") && !section.hidden) showError();
        section.classList.remove("stale");
      }
    } catch (error) {
      if (section.hidden) return;
      showError(error);
      section.classList.add("stale");
      if (error instanceof ApiError && error.isRefusal) return;
    }
    if (pauseMs === undefined) return;
    clearTimeout(timer);
    timer = setTimeout(run, pauseMs);
  }
  return run;
}

/** Returns UTF-8 as text, and other bytes with the escapes of redis-cli. @param {string} base64 */
export function textOf(base64) {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    const isPrintable = (/** @type {number} */ byte) => byte >= 32 && byte < 127;
    return Array.from(bytes, (byte) =>
      (isPrintable(byte) ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, "0")}`)).join("");
  }
}

const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const ROUNDED = new Intl.NumberFormat("en", { maximumSignificantDigits: 2 });

/** @param {number} value */
export const formatNumber = (value) =>
  (value < 10 ? ROUNDED.format(Math.round(value * 100) / 100) : WHOLE.format(value));

/** @param {number} count @param {string} noun */
export const formatCount = (count, noun) => `${formatNumber(count)} ${noun}${count === 1 ? "" : "s"}`;

/** @param {number} bytes */
export function formatBytes(bytes) {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 4);
  return `${formatNumber(bytes / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {number} seconds since 1970 */
export const formatTime = (seconds) =>
  new Date(seconds * 1000).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "medium" });
