// The Regions page, and the dialogs that add and remove a replica of a global table.

import { dynamodb, listRegions } from "./api.js";
import { badge, fill, link, note, prose, table } from "./dom.js";
import { ask, askToDelete, field, input, select } from "./forms.js";
import { ifAllowed, keepFresh } from "./page.js";

/**
 * ReplicaInfo and RegionResponse of regions.proto.
 * @typedef {{table: string, region: string, state: string, lagMs?: string, isScanning: boolean, error: string,
 *   alarm: string, condition: string}} Replica
 * @typedef {{region: string, peers: {name: string, addresses: string[]}[], replicas: Replica[]}} Regions
 */

const REFRESH_MS = 2000;
const NO_REGION = "This cluster is not a region. Start its coordinators with --region to use global tables.";

/** Uses the words of `ringctl replica list`. @param {Replica} replica */
function stateBadge({ state, isScanning, error, alarm, condition }) {
  const text = state === "STATE_JOINING" ? "creating"
    : state !== "STATE_ACTIVE" ? "deleting" : condition || (isScanning ? "comparing" : "active");
  if (alarm) return badge(`${text}, alarm`, "bad");
  return error && !condition ? badge(`${text}, failing`, "warn") : badge(text, text === "active" ? "good" : "warn");
}

keepFresh("regions", async () => {
  const { region, peers, replicas } = await listRegions();
  fill("replica-list", table(replicas, [
    ["Table", (replica) => link(replica.table, `tables/${replica.table}`)],
    ["To", (replica) => replica.region],
    ["State", stateBadge],
    ["Lag", ({ lagMs }) => (lagMs === undefined ? "–" : `${(Number(lagMs) / 1000).toFixed(1)} s`), "number"],
    ["Alarm and last error", ({ alarm, error }) => prose([alarm, error].filter(Boolean).join("; "))],
  ], "No table is being replicated. Add a replica on a table's page."));
  fill("region-list", table(region ? [{ name: region, addresses: ["This cluster"] }, ...peers] : [], [
    ["Region", (peer) => peer.name],
    ["Coordinators", (peer) => prose(peer.addresses.join(", "))],
  ], NO_REGION));
  return REFRESH_MS;
});

/** @param {import("./tables.js").Table} described @param {() => Promise<void>} after */
export async function addReplica({ TableName, Replicas = [] }, after) {
  // A user who may not list the regions types the name.
  const regions = await ifAllowed("ListRegions", listRegions);
  const free = regions?.peers.filter((peer) => !Replicas.some((replica) => replica.RegionName === peer.name));
  if (regions?.region === "") throw new Error(NO_REGION);
  if (free?.length === 0) throw new Error("There is no further region. Add one with `ringctl region add`.");
  /** @type {HTMLElement & {value: string}} */
  let region = input({ required: true });
  if (free) region = select(Object.fromEntries(free.map(({ name }) => [name, name])));
  const action = () =>
    dynamodb("UpdateTable", { TableName, ReplicaUpdates: [{ Create: { RegionName: region.value } }] });
  ask({ title: `Add a replica of ${TableName}`, submit: "Add", action, after }, field("Region", region),
    note("The region gets a copy of every item. Both regions then take writes, and the last writer wins."));
}

/** @param {string} TableName @param {string} RegionName @param {() => Promise<void>} after */
export const removeReplica = (TableName, RegionName, after) => askToDelete({
  title: `Remove the replica of ${TableName} in ${RegionName}`, name: RegionName, after,
  consequence: `The replica delivers its last writes. The table in ${RegionName} is then permanently deleted, ` +
    "unless it has deletion protection there.",
  action: () => dynamodb("UpdateTable", { TableName, ReplicaUpdates: [{ Delete: { RegionName } }] }),
});
