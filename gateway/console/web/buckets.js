// The Buckets page, which shows keys and values as text. client/key_value/bucket_items.h has their format.

import { dynamodb, listTables } from "./api.js";
import { button, element, fill, find, formatTime, note, prose, reporting, table, textOf } from "./dom.js";

/** @typedef {import("./items.js").Item} Item @typedef {import("./tables.js").Table} Table */

const PAGE_KEYS = 50;
const READS_PER_PAGE_MAX = 200; // A prefix drops the keys of a hashed bucket, so one page can need many reads.
const DESCRIBED_TABLES_MAX = 100; // Each costs one call. The further tables are offered unchecked.
const CELL_CHARACTERS_MAX = 200;
const EXPIRED_FOR_SECONDS_MAX = 5 * 365 * 86400; // An older time is no expiry time, as in DynamoDB.

const choice = find("bucket-name", HTMLSelectElement);
const prefix = find("bucket-prefix", HTMLInputElement);
const valueCard = find("bucket-value", HTMLElement);
const nextPage = find("bucket-next", HTMLButtonElement);
let newestRun = 0;

/** Returns whether the table has the key of a hashed or an ordered bucket. @param {Table} described */
export const isBucket = ({ KeySchema, AttributeDefinitions }) =>
  ["key", "bucket,key"].includes(KeySchema.map((part) => part.AttributeName).join()) &&
  AttributeDefinitions.some((each) => each.AttributeName === "key" && each.AttributeType === "S");

/** @param {string} TableName @returns {Promise<Table>} */
const describe = async (TableName) => (await dynamodb("DescribeTable", { TableName })).Table;

/** @param {Item} item */
const valueOf = ({ value }) => (value?.B === undefined ? value?.S ?? value?.N ?? "" : textOf(value.B));

/** @param {Item} item */
function hasExpired({ expires }) {
  const passed = Date.now() / 1000 - Number(expires?.N);
  return passed >= 0 && passed <= EXPIRED_FOR_SECONDS_MAX;
}

/** @param {Item} item */
function showValue(item) {
  fill("bucket-value", element("h2", "", item.key.S ?? ""), element("pre", "", valueOf(item)));
  valueCard.hidden = false;
  valueCard.focus();
}

/** @param {Table} described @param {string} wanted prefix @param {unknown} ExclusiveStartKey */
function readPage({ TableName, KeySchema }, wanted, ExclusiveStartKey) {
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

/** @param {Table} described @param {string} wanted prefix @param {unknown} [start] */
async function showKeys(described, wanted, start) {
  const thisRun = ++newestRun;
  valueCard.hidden = nextPage.hidden = true;
  fill("bucket-keys");
  /** @type {Item[]} */
  const items = [];
  let next = start;
  for (let reads = 0; reads === 0 || (next && items.length < PAGE_KEYS && reads < READS_PER_PAGE_MAX); ++reads) {
    const page = await readPage(described, wanted, next);
    if (thisRun !== newestRun) return;
    items.push(...page.Items.filter((/** @type {Item} */ item) => !hasExpired(item)));
    next = page.LastEvaluatedKey;
  }
  const shorten = (/** @type {string} */ text) =>
    (text.length > CELL_CHARACTERS_MAX ? `${text.slice(0, CELL_CHARACTERS_MAX)}…` : text);
  fill("bucket-keys", table(items, [
    ["Key", ({ key }) => prose(key.S ?? "")],
    ["Value", (item) => prose(shorten(valueOf(item)))],
    ["Expires", ({ expires }) => (expires?.N ? formatTime(Number(expires.N)) : "never")],
    ["", (item) => button("View", () => showValue(item), item.key.S), "number"],
  ], next ? "No key has matched so far. The next page continues the search."
    : start ? "There are no more keys." : "No key was found."));
  nextPage.hidden = !next;
  nextPage.onclick = reporting(() => showKeys(described, wanted, next));
}

/** A user who may not list tables can still open a bucket by its link. @param {string} [name] */
export async function openBuckets(name) {
  const thisRun = ++newestRun;
  const form = find("bucket-form", HTMLFormElement);
  valueCard.hidden = nextPage.hidden = true;
  form.onsubmit = reporting(() => {});
  fill("bucket-keys");
  const names = await listTables().catch(() => []);
  const checks = await Promise.all(
    names.slice(0, DESCRIBED_TABLES_MAX).map((each) => describe(each).then(isBucket, () => false)));
  const buckets = names.filter((_, i) => checks[i] ?? true);
  const opened = name ?? names[checks.indexOf(true)];
  if (thisRun !== newestRun) return;
  choice.replaceChildren(new Option("Choose a bucket…", ""), ...buckets.map((each) => new Option(each)));
  if (!opened) return fill("bucket-keys", note("`ringctl kv put BUCKET KEY VALUE` creates a bucket."));
  choice.value = opened;
  const described = await describe(opened);
  if (thisRun !== newestRun) return;
  if (!isBucket(described)) throw new Error(`The table ${opened} is not a bucket. The Items page shows its items.`);
  form.onsubmit = reporting(() => showKeys(described, prefix.value));
  await showKeys(described, prefix.value);
}

choice.onchange = () => { location.hash = `buckets/${choice.value}`; };
