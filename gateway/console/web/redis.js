// The Redis page, which lists keys and shows values. It changes nothing.

import { readRedis } from "./api.js";
import { button, element, fill, find, formatCount, formatTime, note, prose, reporting, table, textOf } from "./dom.js";

// The responses of redis_keys.cc have keys and values in base64.
/** @typedef {{key: string, type: string, expiresMs: number}} Key */

const DATABASES = 16;
const PAGE_KEYS_MIN = 50;
const CALLS_PER_PAGE_MAX = 20; // The prefix can empty a response. One click follows so many of them.

const database = find("redis-database", HTMLSelectElement);
const prefix = find("redis-prefix", HTMLInputElement);
const valueCard = find("redis-value", HTMLElement);
const nextPage = find("redis-next", HTMLButtonElement);
let newestRun = 0;

const base64Of = (/** @type {string} */ text) => btoa(String.fromCharCode(...new TextEncoder().encode(text)));

/** @param {number} number of the database @param {string} key */
async function showValue(number, key) {
  valueCard.hidden = true;
  /** @type {{type: string, count: number, elements: {label: string, value: string, isCut: boolean}[]}} */
  const { type, count, elements } = await readRedis({ database: number, key });
  const label = { hash: "Field", zset: "Score", stream: "ID" }[type];
  /** @type {[string, (row: (typeof elements)[number]) => Node][]} */
  const columns = [["Value", (row) => prose(textOf(row.value) + (row.isCut ? "… (cut)" : ""))]];
  if (label) columns.unshift([label, (row) => prose(textOf(row.label))]);
  const kind = type === "string" ? type : `${type} of ${formatCount(count, "element")}`;
  fill("redis-value", element("h2", "", `${textOf(key)} `, element("span", "muted", kind)),
    table(elements, columns, ""), count > elements.length ? note(`These are the first ${elements.length} elements.`) : "");
  valueCard.hidden = false;
  valueCard.focus();
}

/** @param {number} number of the database @param {string} wanted prefix */
async function showKeys(number, wanted, start = "") {
  const thisRun = ++newestRun;
  valueCard.hidden = nextPage.hidden = true;
  fill("redis-keys");
  /** @type {Key[]} */
  const keys = [];
  let next = start;
  for (let calls = 0; calls === 0 || (next && keys.length < PAGE_KEYS_MIN && calls < CALLS_PER_PAGE_MAX); ++calls) {
    /** @type {{keys: Key[], next: string}} */
    const page = await readRedis({ database: number, start: next });
    keys.push(...page.keys.filter(({ key }) => textOf(key).startsWith(wanted)));
    next = page.next;
  }
  if (thisRun !== newestRun) return;
  fill("redis-keys", table(keys, [
    ["Key", ({ key }) => prose(textOf(key))],
    ["Type", ({ type }) => type],
    ["Expires", ({ expiresMs }) => (expiresMs ? formatTime(expiresMs / 1000) : "never")],
    ["", ({ key }) => button("View", () => showValue(number, key), `${number} ${key}`), "number"],
  ], next ? "No key has matched so far. The next page continues the search." : "There are no more keys."));
  nextPage.hidden = !next;
  nextPage.onclick = reporting(() => showKeys(number, wanted, next));
}

export const openRedis = () => showKeys(Number(database.value), prefix.value);

database.append(...Array.from({ length: DATABASES }, (_, i) => new Option(`Database ${i}`, String(i))));
database.onchange = find("redis-form", HTMLFormElement).onsubmit = reporting(openRedis);
// A user whose policy allows only some keys cannot list them, but can open one by its name.
find("redis-open", HTMLButtonElement).onclick =
  reporting(() => showValue(Number(database.value), base64Of(prefix.value)));
