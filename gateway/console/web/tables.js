// The Tables page: the list, and the details of one table.

import { dynamodb, listTables } from "./api.js";
import {
  element, fill, find, formatBytes, formatNumber, formatTime, link, note, reporting, statusBadge, table,
} from "./dom.js";

/**
 * The parts of DescribeTable's answer that the page shows.
 * @typedef {{AttributeName: string, KeyType: "HASH" | "RANGE"}[]} KeySchema
 * @typedef {{IndexName: string, KeySchema: KeySchema, IndexStatus?: string, Backfilling?: boolean, ItemCount: number,
 *   IndexSizeBytes: number, Projection: {ProjectionType: string, NonKeyAttributes?: string[]}}} Index
 * @typedef {object} Table
 * @property {string} TableName
 * @property {string} TableStatus
 * @property {KeySchema} KeySchema
 * @property {{AttributeName: string, AttributeType: string}[]} AttributeDefinitions
 * @property {number} CreationDateTime
 * @property {number} ItemCount
 * @property {number} TableSizeBytes
 * @property {Index[]} [GlobalSecondaryIndexes]
 * @property {Index[]} [LocalSecondaryIndexes]
 * @property {{StreamViewType: string}} [StreamSpecification]
 * @property {boolean} [DeletionProtectionEnabled]
 */

const TABLE_ROWS_MAX = 100; // Each row costs one call.

const filter = find("table-filter", HTMLInputElement);
/** @type {string[]} */
let names = [];
/** The answers since the page was opened; undefined for a refused call. @type {Map<string, Table | undefined>} */
const descriptions = new Map();
/** @type {import("./api.js").Cluster["tables"]} */
let usages = [];
let openedTable = "";

const matchingNames = () => names.filter((name) => name.toLowerCase().includes(filter.value.toLowerCase()));
const indexesOf = (/** @type {Table} */ described) =>
  [...described.GlobalSecondaryIndexes ?? [], ...described.LocalSecondaryIndexes ?? []];

/** @param {Table} described @param {KeySchema} schema @param {"HASH" | "RANGE"} role */
function keyText(described, schema, role) {
  const typeOf = (/** @type {string} */ name) =>
    described.AttributeDefinitions.find((each) => each.AttributeName === name)?.AttributeType;
  const parts = schema.filter((part) => part.KeyType === role);
  return parts.map(({ AttributeName }) => `${AttributeName} (${typeOf(AttributeName)})`).join(", ") || "–";
}

function showList() {
  /** @param {(described: Table) => import("./dom.js").Content} cell */
  const described = (cell) => (/** @type {string} */ name) => {
    const found = descriptions.get(name);
    return found ? cell(found) : "–";
  };
  /** @param {"reads" | "writes" | "throttled"} kind */
  const rate = (kind) => (/** @type {string} */ name) => {
    const found = usages.find((usage) => usage.name === name);
    return found ? formatNumber(found[kind]) : "–";
  };
  const matching = matchingNames();
  fill("table-list", table(matching.slice(0, TABLE_ROWS_MAX), [
    ["Name", (name) => link(name, `tables/${name}`)],
    ["State", described((each) => statusBadge(each.TableStatus))],
    ["Partition key", described((each) => keyText(each, each.KeySchema, "HASH"))],
    ["Sort key", described((each) => keyText(each, each.KeySchema, "RANGE"))],
    ["Indexes", described((each) => String(indexesOf(each).length)), "number"],
    ["Items", described((each) => formatNumber(each.ItemCount)), "number"],
    ["Size", described((each) => formatBytes(each.TableSizeBytes)), "number"],
    ["Reads/s", rate("reads"), "number"],
    ["Writes/s", rate("writes"), "number"],
    ["Throttled/s", rate("throttled"), "number"],
    ["", (name) => link("Browse items", `items/${name}`), "number"],
  ], names.length ? "No table matches the filter." : "There are no tables."),
  matching.length > TABLE_ROWS_MAX ? note(`${matching.length} tables match. Use the filter to see the others.`) : "");
}

async function describeListedTables() {
  const missing = matchingNames().slice(0, TABLE_ROWS_MAX).filter((name) => !descriptions.has(name));
  await Promise.allSettled(missing.map(async (TableName) => {
    descriptions.set(TableName, undefined);
    descriptions.set(TableName, (await dynamodb("DescribeTable", { TableName })).Table);
  }));
  showList();
}

/** @param {string} TableName */
async function showDetails(TableName) {
  const optional = (/** @type {string} */ operation) => dynamodb(operation, { TableName }).catch(() => undefined);
  const [answer, expiry, backups] = await Promise.all([
    dynamodb("DescribeTable", { TableName }), optional("DescribeTimeToLive"), optional("DescribeContinuousBackups")]);
  if (openedTable !== TableName) return;
  /** @type {Table} */
  const described = answer.Table;
  const recovery = backups?.ContinuousBackupsDescription.PointInTimeRecoveryDescription.PointInTimeRecoveryStatus;
  const facts = Object.entries({
    "Created": formatTime(described.CreationDateTime),
    "Expiry attribute": expiry ? expiry.TimeToLiveDescription.AttributeName ?? "none" : "unknown",
    "Stream": described.StreamSpecification?.StreamViewType ?? "disabled",
    "Point-in-time recovery": recovery?.toLowerCase() ?? "unknown",
    "Deletion protection": described.DeletionProtectionEnabled ? "enabled" : "disabled",
  }).map(([name, value]) => element("div", "", element("dt", "muted", name), element("dd", "", value)));
  fill("table-details",
    element("div", "bar", element("h2", "", TableName), link("Browse items", `items/${TableName}`)),
    element("dl", "facts", ...facts),
    table(indexesOf(described), [
      ["Index", (index) => link(index.IndexName, `items/${TableName}/${index.IndexName}`)],
      ["State", (index) => statusBadge(index.Backfilling ? "BACKFILLING" : index.IndexStatus ?? described.TableStatus)],
      ["Kind", (index) => (index.IndexStatus ? "global" : "local")],
      ["Partition key", (index) => keyText(described, index.KeySchema, "HASH")],
      ["Sort key", (index) => keyText(described, index.KeySchema, "RANGE")],
      ["Projection", ({ Projection }) => Projection.NonKeyAttributes?.join(", ") ?? Projection.ProjectionType],
      ["Items", (index) => formatNumber(index.ItemCount), "number"],
      ["Size", (index) => formatBytes(index.IndexSizeBytes), "number"],
    ], "The table has no indexes."));
  find("table-details", HTMLElement).hidden = false;
  scrollTo(0, 0);
}

/** @param {string} [name] of the table whose details are shown */
export async function openTables(name = "") {
  openedTable = name;
  find("table-details", HTMLElement).hidden = true;
  if (name) await showDetails(name);
  names = await listTables();
  descriptions.clear();
  await describeListedTables();
}

/** @param {import("./api.js").Cluster} cluster */
export function showTableLoads(cluster) {
  usages = cluster.tables;
  if (names.length) showList();
}

filter.oninput = reporting(describeListedTables);
