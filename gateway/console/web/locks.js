// The Locks page, which shows holders and waiters. client/key_value/lock_records.h has their format.

import { ApiError, dynamodb } from "./api.js";
import { badge, element, fill, find, formatTime, keepFresh, note, prose, reporting, table, textOf } from "./dom.js";

/** @typedef {import("./items.js").Item} Item @typedef {{name: string, record: Item, waiters: Item[]}} Lock */

const DEFAULT_TABLE = "ringleader-locks";
const QUEUE_PREFIX = "ringleader:queue:";
const REFRESH_MS = 3000;
const REFRESH_MS_PER_ITEM = 2; // A scan also passes the free locks, so a large table is read less often.
const ROWS_MAX = 500;
const WAITERS_MAX = 10;

const tableName = find("lock-table", HTMLInputElement);
let opened = DEFAULT_TABLE;

/** Returns the waiters of a queue's item in their order. @param {Item} queue */
function waitersOf(queue) {
  const ticket = (/** @type {string} */ name) => Number(queue[name.replace("waiter:", "ticket:")]?.N);
  return Object.keys(queue).filter((name) => name.startsWith("waiter:"))
    .sort((a, b) => ticket(a) - ticket(b)).map((name) => queue[name].M ?? {});
}

/** Returns the locks that have a holder or a waiter. @param {string} TableName */
async function readLocks(TableName) {
  /** @type {Map<string, Lock>} */
  const locks = new Map();
  let ExclusiveStartKey;
  let scanned = 0;
  do {
    /** @type {{Items: Item[], ScannedCount: number, LastEvaluatedKey?: Item}} */
    const page = await dynamodb("Scan", {
      TableName, ExclusiveStartKey, ConsistentRead: true,
      FilterExpression: "attribute_exists(holder) OR attribute_exists(tickets)",
    });
    for (const item of page.Items) {
      const key = item.name?.S ?? "";
      const name = key.startsWith(QUEUE_PREFIX) ? key.slice(QUEUE_PREFIX.length) : key;
      const lock = locks.get(name) ?? { name, record: {}, waiters: [] };
      Object.assign(lock, name === key ? { record: item } : { waiters: waitersOf(item) });
      if (lock.record.holder || lock.waiters.length > 0) locks.set(name, lock);
    }
    scanned += page.ScannedCount;
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey);
  return { locks: [...locks.values()].sort((a, b) => (a.name < b.name ? -1 : 1)), scanned };
}

/** Uses the words of `ringctl locks list`. @param {Lock} lock */
function stateOf({ record: { holder, renewed_ms: renewed, term_ms: term } }) {
  if (!holder) return badge("free", "good");
  if (holder.N === "0") return badge("broken", "warn");
  return Number(renewed?.N) + Number(term?.N) < Date.now() ? badge("expired", "bad") : badge("held", "good");
}

/** A client before release 0.11 records neither its name nor this time. @param {Item} record */
const clientOf = ({ client, since_ms: since }) => element("div", "prose", client?.S ?? "unknown",
  element("div", "muted", since ? `since ${formatTime(Number(since.N) / 1000)}` : ""));

const refresh = keepFresh("locks", async () => {
  const name = opened;
  const { locks, scanned } = await readLocks(name).catch((error) => {
    const isUnused = name === DEFAULT_TABLE && error instanceof ApiError && error.type === "ResourceNotFoundException";
    if (isUnused) return { locks: [], scanned: 0 };
    throw error;
  });
  if (name !== opened) return REFRESH_MS;
  const isHeld = (/** @type {Item} */ record) => (record.holder?.N ?? "0") !== "0";
  fill("lock-list", table(locks.slice(0, ROWS_MAX), [
    ["Lock", (lock) => prose(lock.name)],
    ["State", stateOf],
    ["Holder", ({ record }) => (isHeld(record) ? clientOf(record) : "–")],
    ["Token", ({ record }) => record.fence?.N ?? "–", "number"],
    ["Value", ({ record }) => prose(isHeld(record) ? textOf(record.value?.B ?? "").slice(0, 200) : "")],
    ["Waiters", ({ waiters }) => element("div", "", ...waiters.slice(0, WAITERS_MAX).map(clientOf),
      waiters.length > WAITERS_MAX ? note(`and ${waiters.length - WAITERS_MAX} more`) : "")],
  ], "No lock is held."),
  locks.length > ROWS_MAX ? note(`These are ${ROWS_MAX} of ${locks.length} locks. \`ringctl locks list\` has all.`) : "");
  return Math.max(REFRESH_MS, REFRESH_MS_PER_ITEM * scanned);
});

export function openLocks(name = DEFAULT_TABLE) {
  tableName.value = opened = name;
  fill("lock-list");
  return refresh();
}

find("lock-form", HTMLFormElement).onsubmit = reporting(() => { location.hash = `locks/${tableName.value.trim()}`; });
