// Builds elements and formats figures. Strings become text nodes here and are never parsed as markup.

/** @typedef {Node | string} Content */

const UNWRAPPED_CHARACTERS_MAX = 32; // A longer cell may wrap, so that it does not push the others out of view.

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

/**
 * Focuses the control that has replaced `old`: an equal one, or else the one with the same subject.
 * @param {Element} parent @param {Element | null} old
 */
export function focusSuccessor(parent, old) {
  const subject = old?.getAttribute("data-subject");
  const controls = /** @type {HTMLElement[]} */ ([...parent.querySelectorAll("a, button")]);
  const related = controls.filter((each) => (subject ? each.dataset.subject === subject : each.isEqualNode(old)));
  (related.find((each) => each.textContent === old?.textContent) ?? related[0])?.focus({ preventScroll: true });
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
  if (focused) focusSuccessor(parent, focused);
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

/** @param {string} text @param {"good" | "warn" | "bad"} tone */
export const badge = (text, tone) => element("span", `badge ${tone}`, text);

/** Returns the badge for the status of a table, an index or a backup. @param {string} status */
export const statusBadge = (status) =>
  badge(status.toLowerCase(), status === "ACTIVE" || status === "AVAILABLE" ? "good" : "warn");

/** Shows the commands that a message names in backticks as code. @param {string} text */
export const sentence = (text) => element("span", "", ...text.split(/`((?:ring|--|df |docker |ulimit )[^`]*)`/)
  .map((part, i) => (i % 2 ? element("code", "", part) : part)));

/** @param {string} text */
export const note = (text) => element("p", "muted", sentence(text));

/** @param {string} text */
export const alarm = (text, tone = "") => element("p", `alarm ${tone}`, sentence(text));

/** Returns a message that may wrap. @param {string} text */
export const prose = (text, width = "") => (text ? element("span", `prose ${width}`, sentence(text)) : "");

/** @param {string} color @param {string} text */
export function swatch(color, text) {
  const dot = element("span", "dot");
  dot.style.background = color;
  return element("span", "", dot, text);
}

/**
 * Returns a table, or the sentence `empty` if there are no rows. A column is a title, a cell and a class.
 * @template Row
 * @param {Row[]} rows @param {[Content, (row: Row) => Content, "number"?][]} columns @param {string} empty
 */
export function table(rows, columns, empty) {
  if (rows.length === 0) return note(empty);
  const head = element("tr", "", ...columns.map(([title, , kind]) => element("th", kind ?? "", title)));
  const body = rows.map((row) => element("tr", "", ...columns.map(([title, cell, kind]) => {
    const view = element("td", kind ?? "", cell(row));
    view.classList.toggle("long", title !== "" && (view.textContent ?? "").length > UNWRAPPED_CHARACTERS_MAX);
    // A narrow window shows the title above the cell.
    view.dataset.title = typeof title === "string" ? title : title.textContent ?? "";
    return view;
  })));
  return element("div", "scroll", element("table", "", element("thead", "", head), element("tbody", "", ...body)));
}

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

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

/** The servers report 0 for a size that they do not know, or whose data is not flushed yet. @param {number} bytes */
export const formatSize = (bytes) => (bytes > 0 ? formatBytes(bytes) : "–");

/** @param {number} seconds since 1970 */
export function formatTime(seconds) {
  const time = new Date(seconds * 1000);
  if (Number.isNaN(time.getTime())) return `${seconds} s since 1970`; // A Date ends in the year 275760.
  return time.toLocaleString(undefined, { dateStyle: "medium", timeStyle: "medium" });
}
