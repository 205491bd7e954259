// The Locks page, which shows holders and waiters. client/key_value/locks/lock_records.h has their format.

import { describeTable, dynamodb, hasType, serverTimeMs } from "./api.js";
import { badge, element, fill, find, formatTime, note, table } from "./dom.js";
import { reporting } from "./forms.js";
import { ifAllowed, keepFresh } from "./page.js";
import { decodeBytes, storedText } from "./text.js";

/** @typedef {import("./items.js").Item} Item */
/** @typedef {{name: string, record: Item, waiters: Item[], places: Item[]}} Lock */

const DEFAULT_TABLE = "ringleader-locks";
const PLACE_PREFIX = /^ringleader:place:\d+:/;
const REFRESH_MS = 3000;
const REFRESH_MS_PER_ITEM = 2; // A scan also passes the free locks, so a large table is read less often.
const ROWS_MAX = 500;
const WAITERS_MAX = 10;
const SAMPLED_ITEMS = 5;
const MISSED_RENEWALS_MAX = 3; // as in `ringctl locks prune`

const tableName = find("lock-table", HTMLInputElement);
let opened = DEFAULT_TABLE;
let isChecked = false;

/** Fails unless the table has the key of a table of locks, and no items or those of one. @param {string} TableName */
async function checkTable(TableName) {
  const described = await ifAllowed("DescribeTable", () => describeTable(TableName));
  const keys = described?.KeySchema.map((part) => part.AttributeName).join() ?? "name";
  /** @type {{Items: Item[]}} */
  const { Items } = await dynamodb("Scan", { TableName, Limit: SAMPLED_ITEMS });
  const isOfLock = (/** @type {Item} */ { name, fence }) => name?.S && (fence || name.S.startsWith("ringleader:"));
  if (keys !== "name" || Items.length > 0 && !Items.some(isOfLock)) {
    throw new Error(`The table ${TableName} is not a table of locks. The Items page shows its items.`);
  }
  isChecked = true;
}

/** A dead waiter stays in the queue until another waiter removes it. @param {Item} waiter */
const isAlive = ({ renewed_ms: renewed, period_ms: period }) =>
  Number(renewed?.N) + MISSED_RENEWALS_MAX * Number(period?.N) > serverTimeMs();

/** Returns the live waiters in their order. @param {Item[]} places */
const waitersOf = (places) => places.sort((a, b) => Number(a.ticket.N) - Number(b.ticket.N))
  .map((place) => place.waiter?.M ?? {}).filter(isAlive);

/** Returns the locks that have a holder or a waiter. @param {string} TableName */
async function readLocks(TableName) {
  if (!isChecked) await checkTable(TableName);
  /** @type {Map<string, Lock>} */
  const locks = new Map();
  let ExclusiveStartKey;
  let scanned = 0;
  do {
    /** @type {{Items: Item[], ScannedCount: number, LastEvaluatedKey?: Item}} */
    const page = await dynamodb("Scan", {
      TableName, ExclusiveStartKey, ConsistentRead: true,
      FilterExpression: "attribute_exists(holder) OR attribute_exists(ticket)",
    });
    for (const item of page.Items) {
      const key = item.name?.S ?? "";
      const name = key.replace(PLACE_PREFIX, "");
      const lock = locks.get(name) ?? { name, record: {}, waiters: [], places: [] };
      locks.set(name, lock);
      if (PLACE_PREFIX.test(key)) lock.places.push(item);
      else lock.record = item;
    }
    scanned += page.ScannedCount;
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey);
  for (const lock of locks.values()) lock.waiters = waitersOf(lock.places);
  const used = [...locks.values()].filter((lock) => lock.record.holder || lock.waiters.length > 0);
  return { locks: used.sort((a, b) => (a.name < b.name ? -1 : 1)), scanned };
}

/** Uses the words of `ringctl locks list`. @param {Lock} lock */
function stateOf({ record: { holder, renewed_ms: renewed, term_ms: term } }) {
  if (!holder) return badge("free", "good");
  if (holder.N === "0") return badge("broken", "warn");
  return Number(renewed?.N) + Number(term?.N) < serverTimeMs() ? badge("expired", "bad") : badge("held", "good");
}

/** A client before release 0.11 records neither its name nor this time. @param {Item} record */
const clientOf = ({ client, since_ms: since }) => element("div", "prose", storedText(client?.S ?? "unknown"),
  element("div", "muted", since ? `since ${formatTime(Number(since.N) / 1000)}` : ""));

keepFresh("locks", async () => {
  const { locks, scanned } = await readLocks(opened).catch((error) => {
    if (opened !== DEFAULT_TABLE || !hasType(error, "ResourceNotFoundException")) throw error;
    return { locks: [], scanned: 0 };
  });
  const isHeld = (/** @type {Item} */ record) => (record.holder?.N ?? "0") !== "0";
  fill("lock-list", table(locks.slice(0, ROWS_MAX), [
    ["Lock", (lock) => storedText(lock.name)],
    ["State", stateOf],
    ["Holder", ({ record }) => (isHeld(record) ? clientOf(record) : "–")],
    ["Token", ({ record }) => record.fence?.N ?? "–", "number"],
    ["Value", ({ record }) => (isHeld(record) && record.value?.B ? storedText(decodeBytes(record.value.B), 200) : "")],
    ["Waiters", ({ waiters }) => element("div", "", ...waiters.slice(0, WAITERS_MAX).map(clientOf),
      waiters.length > WAITERS_MAX ? note(`and ${waiters.length - WAITERS_MAX} more`) : "")],
  ], "No lock is held."),
  locks.length > ROWS_MAX
    ? note(`These are ${ROWS_MAX} of ${locks.length} locks. \`ringctl locks list\` has all.`) : "");
  return Math.max(REFRESH_MS, REFRESH_MS_PER_ITEM * scanned);
});

export function openLocks(name = DEFAULT_TABLE) {
  tableName.value = opened = name;
  isChecked = false;
  fill("lock-list");
}

find("lock-form", HTMLFormElement).onsubmit = reporting(() => { location.hash = `locks/${tableName.value.trim()}`; });
