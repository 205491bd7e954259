// The Redis page, which lists keys and shows values. It changes nothing.

import { hasType, readRedis } from "./api.js";
import { element, fill, find, formatCount, formatTime, note, table } from "./dom.js";
import { button, Pager, reporting } from "./forms.js";
import { fillIfAllowed, keepFresh, rememberSettings } from "./page.js";
import { decodeBytes, storedText } from "./text.js";

// The responses of redis_keys.cc have keys and values in base64.
/** @typedef {{key: string, type: string, expiresMs: number}} Key */

const REFRESH_MS_PER_CALL = 5000;
const DATABASES = 16;
const PAGE_KEYS_MIN = 50;
const SPARSE_MATCHES_PER_CALL = 5;
const CALLS_PER_PAGE_MAX = 100; // Keys have no order, so a search for a prefix examines them all, 1,000 in a call.

const database = find("redis-database", HTMLSelectElement);
const prefix = find("redis-prefix", HTMLInputElement);
const valueCard = find("redis-value", HTMLElement);
/** @type {Pager<string>} */
const pager = new Pager("redis-previous", "redis-next");
/** The keys that the page is to list. */
let position = { number: 0, wanted: "", starts: [""] };
/** The key whose value is shown. @type {{database: number, key: string} | undefined} */
let openedKey;

const base64Of = (/** @type {string} */ text) => btoa(String.fromCharCode(...new TextEncoder().encode(text)));
const textOf = (/** @type {string} */ base64) => storedText(decodeBytes(base64));

/** Shows each field of a stream's entry beside its value. @param {string[]} words */
const entryOf = (words) => element("div", "pairs", ...words.map(textOf));

/** @param {{database: number, key: string}} wanted */
async function showValue(wanted) {
  /** @type {{type: string, count: number, elements: {label: string, words: string[], isCut: boolean}[]}} */
  const { type, count, elements } = await readRedis(wanted);
  if (wanted !== openedKey) return;
  const label = { hash: "Field", zset: "Score", stream: "ID" }[type];
  /** @type {[string, (row: (typeof elements)[number]) => Node][]} */
  const columns = [[type === "stream" ? "Fields and values" : "Value", ({ words, isCut }) =>
    element("div", "", type === "stream" ? entryOf(words) : textOf(words[0]), isCut ? note("… (cut)") : "")]];
  if (label) columns.unshift([label, (row) => textOf(row.label)]);
  const kind = type === "string" ? type : `${type} of ${formatCount(count, "element")}`;
  fill("redis-value", element("h2", "", textOf(wanted.key), " ", element("span", "muted", kind)),
    table(elements, columns, ""),
    count > elements.length ? note(`These are the first ${elements.length} elements.`) : "");
  valueCard.hidden = false;
}

/** @param {number} number of the database @param {string} key */
async function openKey(number, key) {
  valueCard.hidden = true;
  try {
    await showValue(openedKey = { database: number, key });
  } catch (error) {
    openedKey = undefined;
    throw error;
  }
  valueCard.focus();
}

/** Returns the number of its calls. */
async function showKeys() {
  const { number, wanted, starts } = position;
  const start = starts[starts.length - 1];
  /** @type {Key[]} */
  const keys = [];
  let next = start;
  let calls = 0;
  do {
    // Short responses keep a page near its size while many keys match.
    const isLong = Boolean(wanted) && keys.length < calls * SPARSE_MATCHES_PER_CALL;
    /** @type {{keys: Key[], next: string}} */
    const page = await readRedis({ database: number, start: next, isLong });
    keys.push(...page.keys.filter(({ key }) => decodeBytes(key).startsWith(wanted)));
    next = page.next;
  } while (++calls < CALLS_PER_PAGE_MAX && next && keys.length < PAGE_KEYS_MIN);
  fill("redis-keys", table(keys, [
    ["Key", ({ key }) => textOf(key)],
    ["Type", ({ type }) => type],
    ["Expires", ({ expiresMs }) => (expiresMs ? formatTime(expiresMs / 1000) : "never")],
    ["", ({ key }) => button("View", () => openKey(number, key), `${number} ${key}`), "number"],
  ], next ? "No key has matched so far. The next page continues the search."
    : start ? "There are no more keys." : "No key was found."));
  pager.show(starts, next, (turned) => {
    position = { number, wanted, starts: turned };
    return refresh();
  });
  return calls;
}

/** @type {() => Promise<void>} */
const refresh = keepFresh("redis", async () => {
  const shownKey = openedKey;
  if (shownKey && !valueCard.hidden) {
    await showValue(shownKey).catch((error) => {
      if (!hasType(error, "ResourceNotFoundException")) throw error;
      if (shownKey !== openedKey) return;
      fill("redis-value", element("h2", "", textOf(shownKey.key)), note("The key no longer exists."));
    });
  }
  let calls = 1;
  // A user whose policy allows only some keys cannot list them, but can open one by its name.
  await fillIfAllowed("redis-keys", async () => { calls = await showKeys(); }, `redis ${position.number}`);
  return REFRESH_MS_PER_CALL * calls;
});

function beginList() {
  position = { number: Number(database.value), wanted: prefix.value, starts: [""] };
  openedKey = undefined;
  valueCard.hidden = true;
  pager.clear();
  fill("redis-keys");
}

/** @param {unknown} _table @param {unknown} _index @param {URLSearchParams} settings */
export function openRedis(_table, _index, settings) {
  database.value = settings.get("database") ?? "";
  database.selectedIndex = Math.max(database.selectedIndex, 0);
  prefix.value = settings.get("prefix") ?? "";
  beginList();
}

database.append(...Array.from({ length: DATABASES }, (_, i) => new Option(`Database ${i}`, String(i))));
database.onchange = find("redis-form", HTMLFormElement).onsubmit = reporting(() => {
  rememberSettings("redis", { database: database.value, prefix: prefix.value });
  beginList();
  refresh();
});
find("redis-open", HTMLButtonElement).onclick =
  reporting(() => openKey(Number(database.value), base64Of(prefix.value)));
