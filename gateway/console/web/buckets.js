// The Buckets page, which shows keys and values as text. client/key_value/bucket_items.h has their format.

import { ApiError, describeTable, dynamodb, itemCall, serverTimeMs } from "./api.js";
import { element, fill, find, formatTime, note, table } from "./dom.js";
import { button, offer, Pager, reporting } from "./forms.js";
import { formatValue, isSame } from "./notation.js";
import { ifAllowed, keepFresh, rememberSettings } from "./page.js";
import { tableNamesFor } from "./table_names.js";
import { decodeBytes, storedNotation, storedText } from "./text.js";

/** @typedef {import("./items.js").Item} Item @typedef {import("./tables.js").Table} Table */

const REFRESH_MS_PER_READ = 5000;
const PAGE_KEYS = 50;
const SAMPLED_ITEMS = 5;
const READS_PER_PAGE_MAX = 200; // A scan drops the keys outside the prefix, so one page can need many reads.
const DESCRIBED_TABLES_MAX = 100; // Each costs one call. The further tables are offered unchecked.
const CELL_CHARACTERS_MAX = 200;
const EXPIRED_FOR_SECONDS_MAX = 5 * 365 * 86400; // An older time is no expiry time, as in DynamoDB.

const choice = find("bucket-name", HTMLSelectElement);
const prefix = find("bucket-prefix", HTMLInputElement);
const valueCard = find("bucket-value", HTMLElement);
/** @type {Pager<Item | undefined>} */
const pager = new Pager("bucket-previous", "bucket-next");
/** Whether each table is a bucket, since the page was opened. @type {Map<string, boolean>} */
const verdicts = new Map();
let isAnyTableHidden = false;
/**
 * What the page is to show.
 * @type {{name?: string, wanted: string, starts: (Item | undefined)[], key?: string}}
 */
let position = { wanted: "", starts: [undefined] };
/** @type {Item[]} */
let shownItems = [];
/** The item in the card of a value. @type {Item | undefined} */
let drawnItem;

/** Returns whether the table has the keys of a bucket, and no items or those of one. @param {Table} described */
export async function isBucket({ TableName, TableStatus, KeySchema, AttributeDefinitions }) {
  const keys = KeySchema.map(({ AttributeName }) =>
    `${AttributeName}:${AttributeDefinitions.find((each) => each.AttributeName === AttributeName)?.AttributeType}`);
  if (!["key:S", "bucket:S,key:S"].includes(keys.join()) || TableStatus !== "ACTIVE") return false;
  /** @type {{Items: Item[]} | undefined} */
  const sample = await ifAllowed(`Scan ${TableName}`, () => dynamodb("Scan", { TableName, Limit: SAMPLED_ITEMS }));
  const isEntry = (/** @type {Item} */ item) => item.value && (keys.length === 1 || item.bucket.S === "keys");
  return !sample?.Items.length || sample.Items.some(isEntry);
}

/** @param {Item} item @param {number} [length] */
function valueOf({ value = { S: "" } }, length) {
  const text = value.B === undefined ? value.S : decodeBytes(value.B);
  return text === undefined ? storedNotation(formatValue(value), length) : storedText(text, length);
}

/** @param {Item} item */
function hasExpired({ expires }) {
  const passed = serverTimeMs() / 1000 - Number(expires?.N);
  return passed >= 0 && passed <= EXPIRED_FOR_SECONDS_MAX;
}

/** @param {string} [key] */
function showValue(key) {
  const item = shownItems.find((each) => each.key.S === key);
  position.key = item?.key.S;
  valueCard.hidden = !item;
  // A large value takes too long to be drawn at every refresh.
  if (!item || isSame(item, drawnItem)) return;
  drawnItem = item;
  fill("bucket-value", element("h2", "", storedText(item.key.S ?? "")), element("pre", "", valueOf(item)));
}

/**
 * Returns the next keys in their order. Before cluster version 14, only a bucket with a sort key has an order.
 * @param {Table} described @param {string} wanted prefix @param {Item | undefined} ExclusiveStartKey
 */
async function readPage({ TableName, KeySchema }, wanted, ExclusiveStartKey) {
  const sorted = await itemCall("ListBucket", { TableName, Prefix: wanted, After: ExclusiveStartKey?.key.S });
  if (!sorted.NeedsScan) return sorted;
  const request = { TableName, ExclusiveStartKey, ConsistentRead: true, Limit: PAGE_KEYS };
  const names = wanted ? { "#key": "key" } : undefined;
  const values = wanted ? { ":prefix": { S: wanted } } : undefined;
  const begins = wanted ? "begins_with(#key, :prefix)" : undefined;
  if (KeySchema.length === 1) {
    return dynamodb("Scan",
      { ...request, FilterExpression: begins, ExpressionAttributeNames: names, ExpressionAttributeValues: values });
  }
  return dynamodb("Query", {
    ...request,
    KeyConditionExpression: `#bucket = :bucket${begins ? ` AND ${begins}` : ""}`,
    ExpressionAttributeNames: { "#bucket": "bucket", ...names },
    ExpressionAttributeValues: { ":bucket": { S: "keys" }, ...values },
  });
}

/** Returns the number of its reads. @param {Table} described */
async function showKeys(described) {
  const { name, wanted, starts } = position;
  const start = starts.at(-1);
  /** @type {Item[]} */
  const items = [];
  let next = start;
  let reads = 0;
  do {
    const page = await readPage(described, wanted, next);
    items.push(...page.Items.filter((/** @type {Item} */ item) => !hasExpired(item)));
    next = page.LastEvaluatedKey;
  } while (++reads < READS_PER_PAGE_MAX && next && items.length < PAGE_KEYS);
  shownItems = items;
  fill("bucket-keys", table(items, [
    ["Key", ({ key }) => storedText(key.S ?? "")],
    ["Value", (item) => valueOf(item, CELL_CHARACTERS_MAX)],
    ["Expires", ({ expires }) => (expires?.N ? formatTime(Number(expires.N)) : "never")],
    ["", ({ key }) => button("View", () => { showValue(key.S); valueCard.focus(); }, key.S), "number"],
  ], next ? "No key has matched so far. The next page continues the search."
    : start ? "There are no more keys." : "No key was found."));
  showValue(position.key);
  pager.show(starts, next, (turned) => moveTo({ name, wanted, starts: turned }));
  return reads;
}

/** Returns nothing if the user may not list the tables. */
async function listBuckets() {
  const names = await tableNamesFor("buckets");
  await Promise.all((names ?? []).slice(0, DESCRIBED_TABLES_MAX).filter((name) => !verdicts.has(name)).map((name) =>
    describeTable(name).then(async (described) => {
      if (described.TableStatus === "ACTIVE") verdicts.set(name, await isBucket(described));
    }).catch((error) => {
      if (!(error instanceof ApiError) || !error.isDenial && error.type !== "ResourceNotFoundException") throw error;
      isAnyTableHidden ||= error.isDenial;
      verdicts.set(name, false);
    })));
  return names?.filter((name, i) => verdicts.get(name) ?? i >= DESCRIBED_TABLES_MAX);
}

const refresh = keepFresh("buckets", async () => {
  const buckets = await listBuckets();
  position.name ??= buckets?.find((name) => verdicts.get(name));
  const { name } = position;
  offer(choice, "Choose a bucket…", buckets ?? (name ? [name] : []), name);
  if (!name) {
    fill("bucket-keys", note(
      !buckets ? "No bucket is open. Enter the name of its table above."
        : isAnyTableHidden ? "You may not describe some tables, which may be buckets. Ask for dynamodb:DescribeTable."
          : "No bucket was found. `ringctl kv put BUCKET KEY VALUE` creates one."));
    return REFRESH_MS_PER_READ;
  }
  const described = await describeTable(name);
  if (!verdicts.get(name) && !await isBucket(described)) {
    throw new Error(`The table ${name} is not a bucket. The Items page shows its items.`);
  }
  return REFRESH_MS_PER_READ * await showKeys(described);
});

/** @param {typeof position} next */
function moveTo(next) {
  position = next;
  return refresh();
}

/** @param {string | undefined} name @param {unknown} _index @param {URLSearchParams} settings */
export function openBuckets(name, _index, settings) {
  position = { name, wanted: prefix.value = settings.get("prefix") ?? "", starts: [undefined] };
  verdicts.clear();
  isAnyTableHidden = false;
  valueCard.hidden = true;
  pager.clear();
  fill("bucket-keys");
}

find("bucket-form", HTMLFormElement).onsubmit = reporting(() => {
  rememberSettings(`buckets/${position.name ?? ""}`, { prefix: prefix.value });
  pager.clear();
  moveTo({ name: position.name, wanted: prefix.value, starts: [undefined] });
});
choice.onchange = () => { location.hash = `buckets/${choice.value}`; };
