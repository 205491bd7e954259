// The Tables page: the list, and the details of one table.

import { ApiError, dynamodb, listTables } from "./api.js";
import { isBucket } from "./buckets.js";
import {
  button, element, fill, find, formatBytes, formatNumber, formatTime, keepFresh, link, note, reporting, statusBadge,
  table,
} from "./dom.js";
import { addReplica, removeReplica } from "./regions.js";
import * as forms from "./table_forms.js";

/**
 * The parts of DescribeTable's answer that the page shows.
 * @typedef {{AttributeName: string, KeyType: "HASH" | "RANGE"}[]} KeySchema
 * @typedef {{IndexName: string, KeySchema: KeySchema, IndexStatus?: string, Backfilling?: boolean, ItemCount: number,
 *   IndexSizeBytes: number, Projection: {ProjectionType: string, NonKeyAttributes?: string[]}}} Index
 * @typedef {Omit<Index, "KeySchema"> & {VectorAttribute: {AttributeName: string}, Dimensions: number,
 *   DistanceFunction: string, SearchSchema?: {AttributeName: string, SearchSchemaElementType: string}[]}} VectorIndex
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
 * @property {VectorIndex[]} [VectorIndexes]
 * @property {{StreamViewType: string}} [StreamSpecification]
 * @property {{BillingMode: string}} [BillingModeSummary]
 * @property {{ReadCapacityUnits: number, WriteCapacityUnits: number}} ProvisionedThroughput
 * @property {{RegionName: string, ReplicaStatus: string}[]} [Replicas] Those in other regions.
 * @property {boolean} [DeletionProtectionEnabled]
 */

const TABLE_ROWS_MAX = 100; // Each row costs one call.
const CHANGING_REFRESH_MS = 1000;

const details = find("table-details", HTMLElement);
const filter = find("table-filter", HTMLInputElement);
/** @type {string[]} */
let names = [];
/** The answers since the page was opened; undefined for a refused call. @type {Map<string, Table | undefined>} */
const descriptions = new Map();
/** @type {import("./api.js").Cluster["tables"]} */
let usages = [];
let openedTable = "";

const matchingNames = () => names.filter((name) => name.toLowerCase().includes(filter.value.toLowerCase()));
export const indexesOf = (/** @type {Table} */ described) =>
  [...described.GlobalSecondaryIndexes ?? [], ...described.LocalSecondaryIndexes ?? []];
const allIndexesOf = (/** @type {Table} */ described) => [...indexesOf(described), ...described.VectorIndexes ?? []];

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
    ["Indexes", described((each) => String(allIndexesOf(each).length)), "number"],
    ["Items", described((each) => formatNumber(each.ItemCount)), "number"],
    ["Size", described((each) => formatBytes(each.TableSizeBytes)), "number"],
    ["Reads/s", rate("reads"), "number"],
    ["Writes/s", rate("writes"), "number"],
    ["Throttled/s", rate("throttled"), "number"],
    ["Counted", (name) => {
      const time = usages.find((usage) => usage.name === name)?.countedMs;
      return time ? formatTime(time / 1000) : "–";
    }],
    ["", (name) => link("Browse items", `items/${name}`), "number"],
  ], names.length ? "No table matches the filter." : "There are no tables."),
  matching.length > TABLE_ROWS_MAX ? note(`${matching.length} tables match. Use the filter to see the others.`) : "",
  matching.length ? note("Item counts and sizes come from a background pass, so they lag behind writes.") : "");
}

async function describeListedTables() {
  const missing = matchingNames().slice(0, TABLE_ROWS_MAX).filter((name) => !descriptions.has(name));
  await Promise.allSettled(missing.map(async (TableName) => {
    descriptions.set(TableName, undefined);
    descriptions.set(TableName, (await dynamodb("DescribeTable", { TableName })).Table);
  }));
  showList();
}

/** @param {Table} described */
const isChanging = (described) => described.TableStatus !== "ACTIVE" ||
  allIndexesOf(described).some((index) => (index.IndexStatus ?? "ACTIVE") !== "ACTIVE") ||
  (described.Replicas ?? []).some((replica) => replica.ReplicaStatus !== "ACTIVE");

/** @param {Table} described */
const indexTable = (described) => table(indexesOf(described), [
  ["Index", (index) => link(index.IndexName, `items/${described.TableName}/${index.IndexName}`)],
  ["State", (index) => statusBadge(index.Backfilling ? "BACKFILLING" : index.IndexStatus ?? described.TableStatus)],
  ["Kind", (index) => (index.IndexStatus ? "global" : "local")],
  ["Partition key", (index) => keyText(described, index.KeySchema, "HASH")],
  ["Sort key", (index) => keyText(described, index.KeySchema, "RANGE")],
  ["Projection", ({ Projection }) => Projection.NonKeyAttributes?.join(", ") ?? Projection.ProjectionType],
  ["Items", (index) => formatNumber(index.ItemCount), "number"],
  ["Size", (index) => formatBytes(index.IndexSizeBytes), "number"],
  ["", ({ IndexName, IndexStatus }) => (IndexStatus
    ? button("Delete index", () => forms.deleteIndex(described.TableName, IndexName, refresh), IndexName)
    : ""), "number"],
], described.VectorIndexes ? "The table has no secondary indexes." : "The table has no indexes.");

/** @param {Table} described */
const vectorIndexTable = ({ TableName, VectorIndexes }) => (VectorIndexes ? table(VectorIndexes, [
  ["Vector index", (index) => index.IndexName],
  ["State", (index) => statusBadge(index.Backfilling ? "BACKFILLING" : index.IndexStatus ?? "")],
  ["Attribute", (index) => index.VectorAttribute.AttributeName],
  ["Dimensions", (index) => formatNumber(index.Dimensions), "number"],
  ["Distance", (index) => index.DistanceFunction],
  ["Search schema", (index) => (index.SearchSchema ?? [])
    .map((part) => part.AttributeName + (part.SearchSchemaElementType === "HASH" ? " (HASH)" : "")).join(", ")],
  ["Items", (index) => formatNumber(index.ItemCount), "number"],
  ["Size", (index) => formatBytes(index.IndexSizeBytes), "number"],
  ["", ({ IndexName }) => button("Delete index",
    () => forms.deleteIndex(TableName, IndexName, refresh, "VectorIndexUpdates"), IndexName), "number"],
], "") : "");

/** A replica's status does not tell whether writes reach it, so it is not green. @param {Table} described */
const replicaTable = ({ TableName, Replicas = [] }) => table(Replicas, [
  ["Replica in", (replica) => replica.RegionName],
  ["Status", (replica) => replica.ReplicaStatus.toLowerCase()],
  ["Replication", () => link("Lag and errors", "regions")],
  ["", ({ RegionName, ReplicaStatus }) => (ReplicaStatus === "DELETING" ? ""
    : button("Remove replica", () => removeReplica(TableName, RegionName, refresh), RegionName)), "number"],
], "The table has no replicas in other regions.");

/**
 * A setting that could not be read has no value and no button.
 * @param {string} name @param {string} [value] @param {() => void} [change]
 */
const fact = (name, value, change) => element("div", "", element("dt", "muted", name),
  element("dd", "", value ?? "unknown", " ", value && change ? button("Change", change, name) : ""));

/** @param {string} TableName @returns {Promise<Table>} */
async function showDetails(TableName) {
  const optional = (/** @type {string} */ operation) => dynamodb(operation, { TableName }).catch(() => undefined);
  const [answer, expiry, backups] = await Promise.all([
    dynamodb("DescribeTable", { TableName }), optional("DescribeTimeToLive"), optional("DescribeContinuousBackups")]);
  /** @type {Table} */
  const described = answer.Table;
  if (openedTable !== TableName) return described;
  const attribute = expiry?.TimeToLiveDescription.AttributeName;
  const recovery = backups?.ContinuousBackupsDescription.PointInTimeRecoveryDescription.PointInTimeRecoveryStatus;
  fill("table-details",
    element("div", "bar", element("h2", "", TableName, " ", statusBadge(described.TableStatus)),
      isBucket(described) ? link("Browse keys", `buckets/${TableName}`) : "",
      link("Browse items", `items/${TableName}`),
      described.StreamSpecification ? link("Watch changes", `stream/${TableName}`) : "",
      link("Back up or restore", "backups"),
      button("Add index", () => forms.addIndex(described, refresh)),
      button("Add replica", () => addReplica(described, refresh)),
      button("Delete table", () => forms.deleteTable(TableName))),
    element("dl", "facts",
      fact("Created", formatTime(described.CreationDateTime)),
      fact("Expiry attribute", expiry && (attribute ?? "none"),
        () => forms.changeExpiry(TableName, attribute, refresh)),
      fact("Stream", described.StreamSpecification?.StreamViewType ?? "disabled",
        () => forms.changeStream(described, refresh)),
      fact("Point-in-time recovery", recovery?.toLowerCase(),
        () => forms.changeRecovery(TableName, recovery === "ENABLED", refresh)),
      fact("Deletion protection", described.DeletionProtectionEnabled ? "enabled" : "disabled",
        () => forms.changeProtection(described, refresh))),
    indexTable(described), vectorIndexTable(described), replicaTable(described));
  if (details.hidden) {
    details.hidden = false;
    details.focus({ preventScroll: true }); // The keyboard would otherwise continue in the list below.
  }
  return described;
}

/** @type {() => Promise<void>} */
const refresh = keepFresh("tables", async () => {
  const opened = openedTable && await showDetails(openedTable).catch((error) => {
    if (!(error instanceof ApiError) || error.type !== "ResourceNotFoundException") throw error;
    fill("table-details", note(`There is no table ${openedTable}. If it was being restored, see the Jobs page.`));
    details.hidden = false;
  });
  try {
    names = await listTables();
  } catch (error) {
    if (!opened || !(error instanceof ApiError) || !error.isRefusal) throw error;
    fill("table-list", note(error.message)); // A user may be allowed only this table.
  }
  for (const [name, described] of descriptions) {
    if (!described || name === openedTable || isChanging(described) || !names.includes(name)) descriptions.delete(name);
  }
  if (names.length || !opened) await describeListedTables();
  return [opened, ...descriptions.values()].some((each) => each && isChanging(each)) ? CHANGING_REFRESH_MS : undefined;
});

/** @param {string} [name] of the table whose details are shown */
export async function openTables(name = "") {
  openedTable = name;
  details.hidden = true;
  descriptions.clear();
  scrollTo(0, 0);
  await refresh();
}

/** @param {import("./api.js").Cluster} cluster */
export function showTableLoads(cluster) {
  usages = cluster.tables;
  if (names.length) showList();
}

find("create-table", HTMLButtonElement).onclick = forms.createTable;
filter.oninput = reporting(describeListedTables);
