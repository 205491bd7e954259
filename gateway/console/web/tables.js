// The Tables page: the list, and the details of one table.

import { ApiError, describeCluster, describeTable, dynamodb, hasType, listTables } from "./api.js";
import { isBucket } from "./buckets.js";
import { pauseAfter } from "./cluster.js";
import { element, fill, find, formatBytes, formatNumber, formatTime, link, note, statusBadge, table } from "./dom.js";
import { button, reporting } from "./forms.js";
import { restoreProgress } from "./jobs.js";
import { fillIfAllowed, ifAllowed, keepFresh } from "./page.js";
import { addReplica, removeReplica } from "./regions.js";
import * as forms from "./table_forms.js";
import { offerTableField } from "./table_names.js";
import { storedText } from "./text.js";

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
 * @property {string} [LatestStreamArn]
 * @property {{BillingMode: string}} [BillingModeSummary]
 * @property {{ReadCapacityUnits: number, WriteCapacityUnits: number}} ProvisionedThroughput
 * @property {{RegionName: string, ReplicaStatus: string}[]} [Replicas] Those in other regions.
 * @property {boolean} [DeletionProtectionEnabled]
 * @property {{RestoreInProgress: boolean}} [RestoreSummary]
 * @property {number} [countedMs] This page adds the time of the counts, if it knows one.
 */

const TABLE_ROWS_MAX = 100; // Each row costs one call.
const REFRESH_MS = 4000;
const CHANGING_REFRESH_MS = 1000;
const DESCRIPTIONS_PER_REFRESH = 10; // A long list is described again in turns.

const details = find("table-details", HTMLElement);
const filter = find("table-filter", HTMLInputElement);
/** @type {string[]} */
let names = [];
/** The answers, oldest first; undefined for a refused call. @type {Map<string, Table | undefined>} */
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
  return parts.length === 0 ? "–" : element("span", "", ...parts.flatMap(({ AttributeName }, i) =>
    [i > 0 ? ", " : "", storedText(AttributeName), ` (${typeOf(AttributeName)})`]));
}

/**
 * DescribeTable also returns 0 for a table that has not been counted, and nothing without a leader.
 * @param {Table} described @param {number | undefined} figure
 */
function counted({ countedMs = 0, CreationDateTime, TableStatus }, figure, format = formatNumber) {
  const isCounted = countedMs / 1000 > CreationDateTime && TableStatus === "ACTIVE";
  return figure !== undefined && (figure > 0 || isCounted) ? format(figure) : "–";
}

/**
 * Returns the columns with the sizes of a table's indexes. An index that is younger than the table's count has 0 too,
 * so that figure is shown only for an index that is known to be empty.
 * @param {Table} described @returns {Promise<[string, (index: Index | VectorIndex) => string, "number"][]>}
 */
async function sizeColumns(described) {
  const { TableName, TableStatus, ItemCount } = described;
  const isActive = (/** @type {Index | VectorIndex} */ index) => (index.IndexStatus ?? TableStatus) === "ACTIVE";
  const empty = new Set(ItemCount === 0 ? allIndexesOf(described).filter(isActive) : []);
  for (const index of ItemCount > 0 ? indexesOf(described) : []) {
    if (index.ItemCount > 0 || !isActive(index)) continue;
    const request = { TableName, IndexName: index.IndexName, Select: "COUNT", Limit: 1 };
    if ((await optional("Scan", request))?.Count === 0) empty.add(index);
  }
  /** @param {Index | VectorIndex} index @param {number} figure */
  const shown = (index, figure, format = formatNumber) =>
    (figure > 0 || empty.has(index) ? counted(described, figure, format) : "–");
  return [
    ["Items", (index) => shown(index, index.ItemCount), "number"],
    ["Size", (index) => shown(index, index.IndexSizeBytes, formatBytes), "number"],
  ];
}

/**
 * Makes a call that may fail: a table that is being created or deleted has no settings, and a cluster may have no
 * backups.
 * @param {string} operation @param {object} request
 */
const optional = (operation, request) => ifAllowed(operation, () => dynamodb(operation, request)).catch((error) => {
  if (!(error instanceof ApiError)) throw error;
});

/**
 * The time is taken before the call, so that it is never newer than the counts.
 * @param {string} name @returns {Promise<Table | undefined>} nothing if the table does not exist
 */
async function describe(name) {
  const countedMs = usages.find((usage) => usage.name === name)?.countedMs;
  try {
    return { ...await describeTable(name), countedMs };
  } catch (error) {
    if (!hasType(error, "ResourceNotFoundException")) throw error;
    return undefined;
  }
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
    ["Items", described((each) => counted(each, each.ItemCount)), "number"],
    ["Size", described((each) => counted(each, each.TableSizeBytes, formatBytes)), "number"],
    ["Reads/s", rate("reads"), "number"],
    ["Writes/s", rate("writes"), "number"],
    ["Throttled/s", rate("throttled"), "number"],
    ["Counted", described(({ countedMs }) => (countedMs ? formatTime(countedMs / 1000) : "–"))],
    ["", (name) => link("Browse items", `items/${name}`), "number"],
  ], names.length ? "No table matches the filter." : "There are no tables."),
  matching.length > TABLE_ROWS_MAX ? note(`${matching.length} tables match. Use the filter to see the others.`) : "",
  matching.length ? note("Item counts and sizes come from a background pass, so they lag behind writes.") : "");
}

async function describeListedTables() {
  const listed = new Set(matchingNames().slice(0, TABLE_ROWS_MAX));
  for (const name of descriptions.keys()) if (!listed.has(name)) descriptions.delete(name);
  const oldest = [...descriptions.keys()].slice(0, DESCRIPTIONS_PER_REFRESH);
  const isDue = (/** @type {string} */ name, described = descriptions.get(name)) =>
    !described || name === openedTable || isChanging(described) || oldest.includes(name);
  await Promise.all([...listed].filter((name) => isDue(name)).map(async (name) => {
    const described = await ifAllowed(`DescribeTable ${name}`, () => describe(name));
    descriptions.delete(name);
    descriptions.set(name, described);
  }));
}

/** @param {Table} described */
const isChanging = (described) => described.TableStatus !== "ACTIVE" ||
  allIndexesOf(described).some((index) => (index.IndexStatus ?? "ACTIVE") !== "ACTIVE") ||
  (described.Replicas ?? []).some((replica) => replica.ReplicaStatus !== "ACTIVE");

/** @typedef {Awaited<ReturnType<typeof sizeColumns>>} SizeColumns */

/** @param {Table} described @param {SizeColumns} sizes */
const indexTable = (described, sizes) => table(indexesOf(described), [
  ["Index", (index) => link(index.IndexName, `items/${described.TableName}/${index.IndexName}`)],
  ["State", (index) => statusBadge(index.Backfilling ? "BACKFILLING" : index.IndexStatus ?? described.TableStatus)],
  ["Kind", (index) => (index.IndexStatus ? "global" : "local")],
  ["Partition key", (index) => keyText(described, index.KeySchema, "HASH")],
  ["Sort key", (index) => keyText(described, index.KeySchema, "RANGE")],
  ["Projection", ({ Projection }) => storedText(Projection.NonKeyAttributes?.join(", ") ?? Projection.ProjectionType)],
  ...sizes,
  ["", ({ IndexName, IndexStatus }) => (IndexStatus
    ? button("Delete index", () => forms.deleteIndex(described.TableName, IndexName, refresh), IndexName)
    : ""), "number"],
], described.VectorIndexes ? "The table has no secondary indexes." : "The table has no indexes.");

/** @param {Table} described @param {SizeColumns} sizes */
const vectorIndexTable = (described, sizes) => (described.VectorIndexes ? table(described.VectorIndexes, [
  ["Vector index", (index) => index.IndexName],
  ["State", (index) => statusBadge(index.Backfilling ? "BACKFILLING" : index.IndexStatus ?? "")],
  ["Attribute", (index) => storedText(index.VectorAttribute.AttributeName)],
  ["Dimensions", (index) => formatNumber(index.Dimensions), "number"],
  ["Distance", (index) => index.DistanceFunction],
  ["Search schema", (index) => (index.SearchSchema ?? [])
    .map((part) => part.AttributeName + (part.SearchSchemaElementType === "HASH" ? " (HASH)" : "")).join(", ")],
  ...sizes,
  ["", ({ IndexName }) => button("Delete index",
    () => forms.deleteIndex(described.TableName, IndexName, refresh, "VectorIndexUpdates"), IndexName), "number"],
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
  element("dd", "", storedText(value ?? "unknown"), " ", value && change ? button("Change", change, name) : ""));

/** @param {Table} described */
async function showDetails(described) {
  const { TableName } = described;
  const [expiry, backups, hasKeys, sizes, progress] = await Promise.all([
    optional("DescribeTimeToLive", { TableName }), optional("DescribeContinuousBackups", { TableName }),
    isBucket(described), sizeColumns(described),
    described.RestoreSummary?.RestoreInProgress ? restoreProgress(TableName) : "",
  ]);
  const attribute = expiry?.TimeToLiveDescription.AttributeName;
  const recovery = backups?.ContinuousBackupsDescription.PointInTimeRecoveryDescription.PointInTimeRecoveryStatus;
  fill("table-details",
    element("div", "bar", element("h2", "", TableName, " ", statusBadge(described.TableStatus)),
      hasKeys ? link("Browse keys", `buckets/${TableName}`) : "",
      link("Browse items", `items/${TableName}`),
      described.StreamSpecification ? link("Watch changes", `stream/${TableName}`) : "",
      link("Back up or restore", `backups/${TableName}`),
      button("Add index", () => forms.addIndex(described, refresh)),
      button("Add replica", () => addReplica(described, refresh)),
      button("Delete table", () => forms.deleteTable(TableName))),
    progress,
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
    indexTable(described, sizes), vectorIndexTable(described, sizes), replicaTable(described));
  if (details.hidden) {
    details.hidden = false;
    details.focus({ preventScroll: true }); // The keyboard would otherwise continue in the list below.
  }
}

/** @type {() => Promise<void>} */
const refresh = keepFresh("tables", async () => {
  const cluster = await ifAllowed("DescribeCluster", describeCluster);
  usages = cluster?.tables ?? [];
  const opened = openedTable ? await describe(openedTable) : undefined;
  if (opened) {
    await showDetails(opened);
  } else if (openedTable) {
    fill("table-details", note(`There is no table ${openedTable}. If it was being restored, see the Jobs page.`));
    details.hidden = false;
  }
  // A user may be allowed only the opened table.
  let isListed = false;
  await fillIfAllowed("table-list", async () => {
    names = await listTables();
    isListed = true;
    await describeListedTables();
    showList();
  });
  offerTableField(isListed ? undefined : "tables");
  const changes = [opened, ...descriptions.values()].some((each) => each && isChanging(each));
  return changes ? CHANGING_REFRESH_MS : Math.max(REFRESH_MS, pauseAfter(cluster));
});

/** @param {string} [name] of the table whose details are shown */
export function openTables(name = "") {
  openedTable = name;
  details.hidden = true;
  descriptions.clear();
  scrollTo(0, 0);
}

find("create-table", HTMLButtonElement).onclick = reporting(forms.createTable);
filter.oninput = refresh;
