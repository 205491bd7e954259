// The Overview and Partitions pages.

import { showCharts } from "./charts.js";
import {
  badge, element, fill, find, formatBytes, formatCount, formatNumber, formatTime, note, swatch, table,
} from "./dom.js";
import { arcsOf, loadOf, nodeColor, nodeName, showRing } from "./ring.js";

/** @typedef {import("./api.js").Cluster} Cluster @typedef {import("./api.js").Partition} Partition */

const PARTITION_ROWS_MAX = 256;
const ROUND_TRIP_COLUMNS_MAX = 10;

/** @param {Cluster} cluster @returns {[string, (usage: import("./api.js").Usage) => string, "number"][]} */
const usageColumns = ({ hasStatus }) => [
  ["Reads/s", (usage) => (hasStatus ? formatNumber(usage.reads) : "–"), "number"],
  ["Writes/s", (usage) => (hasStatus ? formatNumber(usage.writes) : "–"), "number"],
  ["Size", (usage) => (hasStatus ? formatBytes(usage.bytes) : "–"), "number"],
];

/** @param {string} kind @param {{id: number, name: string}} server */
const serverLabel = (kind, { id, name }) => (name ? `${name} (id ${id})` : `${kind} ${id}`);

/** @param {Cluster} cluster */
function showTiles({ alarms, warnings, nodes, coordinators, partitions, hasStatus }) {
  const tile = (/** @type {string} */ title, /** @type {string} */ value, tone = "") =>
    element("div", "card", element("span", "muted", title), element("strong", tone, value));
  const known = (/** @type {string} */ value) => (hasStatus ? value : "–");
  const alive = (/** @type {{alive: boolean}[]} */ all) =>
    `${all.filter((each) => each.alive).length} of ${all.length}`;
  const healthy = partitions.filter((partition) => partition.state === "healthy").length;
  fill("tiles",
    alarms.length ? tile("Status", formatCount(alarms.length, "alarm"), "bad")
      : warnings.length ? tile("Status", formatCount(warnings.length, "warning"), "warn")
        : tile("Status", "Healthy", "good"),
    tile("Nodes up", known(alive(nodes))),
    tile("Coordinators up", known(alive(coordinators))),
    tile("Healthy partitions", known(`${formatNumber(healthy)} of ${formatNumber(partitions.length)}`)),
    tile("Requests/s at nodes", known(formatNumber(nodes.reduce((sum, node) => sum + loadOf(node), 0)))),
    tile("Flushed data, all replicas", known(formatBytes(nodes.reduce((sum, node) => sum + node.bytes, 0)))));
}

/** The servers with the worst links come first, so a large cluster shows their columns. @param {Cluster} cluster */
function showRoundTrips({ roundTrips }) {
  const links = new Map(roundTrips.map((link) => [`${link.from}\n${link.to}`, link]));
  const targets = [...new Set(roundTrips.map((link) => link.to))].slice(0, ROUND_TRIP_COLUMNS_MAX).sort();
  const cell = (/** @type {string} */ from, /** @type {string} */ to) => {
    const link = links.get(`${from}\n${to}`);
    return link?.fault ? badge(link.fault, "bad") : link?.ms ? `${link.ms.toFixed(1)} / ${link.slowMs.toFixed(1)}` : "–";
  };
  /** @type {[string, (from: string) => Node | string, "number"][]} */
  const columns = targets.map((to) => [to, (from) => cell(from, to), "number"]);
  const sources = [...new Set(roundTrips.map((link) => link.from))].sort();
  fill("round-trips", table(sources, [["From", (from) => from], ...columns], "No server has reported a link."),
    sources.length ? note("The times are the median and the 97th percentile of the recent probes, in ms.") : "");
}

/** @param {Cluster} cluster */
export function showOverview(cluster) {
  const count = (/** @type {(partition: Partition) => boolean} */ matches) =>
    formatNumber(cluster.partitions.filter(matches).length);
  fill("alarms", ...cluster.alarms.map((alarm) => element("p", "alarm", alarm)),
    ...cluster.warnings.map((warning) => element("p", "alarm warn", warning)));
  showTiles(cluster);
  showRing(cluster);
  showCharts(cluster);
  fill("nodes", table(cluster.nodes, [
    ["Node", (node) => swatch(nodeColor(cluster, node.id), serverLabel("Node", node))],
    ["State", (node) => (!cluster.hasStatus ? badge("unknown", "warn")
      : !node.alive ? badge("unresponsive", "bad") : node.draining ? badge("draining", "warn")
      : node.symptom ? badge(node.symptom, "warn")
      : node.replicasBehind ? badge(`${formatNumber(node.entriesBehind)} entries behind`, "warn")
      : badge("up", "good"))],
    ["Address", (node) => node.address],
    ["Zone", (node) => node.zone || "–"],
    ["Replicas", ({ id }) => count((each) => each.voters.includes(id) || each.learners.includes(id)), "number"],
    ["Leaders", ({ id }) => count((each) => each.leader === id), "number"],
    ...usageColumns(cluster),
    ["Free", (node) => (node.freeBytes ? formatBytes(node.freeBytes) : "–"), "number"],
    ["Build", (node) => node.version],
  ], "No node has registered."));
  fill("coordinators", table(cluster.coordinators, [
    ["Coordinator", (each) => serverLabel("Coordinator", each)],
    ["State", (each) => (each.alive ? badge(each.leader ? "leader" : "up", "good") : badge("unresponsive", "bad"))],
    ["Address", (each) => each.address],
    ["Build", (each) => each.version],
  ], "The coordinators' state is unknown."), note(`The cluster version is ${cluster.version}.`));
  fill("gateways", table(cluster.gateways, [
    ["Gateway", (each) => each.name],
    ["State", ({ alive, trouble }) =>
      !alive ? badge("unresponsive", "bad") : trouble ? badge("not ready", "warn") : badge("ready", "good")],
    ["Connections", (each) => formatNumber(each.connections), "number"],
    ["Requests/s", (each) => formatNumber(each.requests), "number"],
    ["Build", (each) => each.version],
    ["Cause", (each) => each.trouble || "–"],
  ], cluster.hasStatus ? "No ring-gateway is running." : "The gateways' state is unknown."));
  showRoundTrips(cluster);
}

/** @type {Record<string, (partition: Partition) => number>} */
const WEIGHTS = {
  trouble: ({ state, moving }) => (state === "no quorum" ? 3 : moving ? 2 : state === "healthy" ? 0 : 1),
  bytes: (partition) => partition.bytes,
  load: loadOf,
};

/** @param {Cluster} cluster */
export function showPartitions(cluster) {
  const weight = WEIGHTS[find("partition-order", HTMLSelectElement).value];
  const all = arcsOf(cluster.partitions).map(({ partition, start, end }) => ({ ...partition, share: end - start }));
  const rows = all.sort((a, b) => weight(b) - weight(a)).slice(0, PARTITION_ROWS_MAX);
  const nameOf = (/** @type {number} */ id) => nodeName(cluster, id, `${id}`);
  fill("partition-list", table(rows, [
    ["Partition", (row) => row.id],
    ["State", ({ state }) => badge(state, state === "healthy" ? "good" : state === "no quorum" ? "bad" : "warn")],
    ["First token", (row) => element("code", "", row.first)],
    ["Share", (row) => `${Number((100 * row.share).toPrecision(3))}%`, "number"],
    ["Leader", (row) => (row.leader ? swatch(nodeColor(cluster, row.leader), nodeName(cluster, row.leader)) : "–")],
    ["On nodes", (row) => [...row.voters.map(nameOf), ...row.learners.map((id) => `${nameOf(id)} (learner)`)].join(", ")],
    ...usageColumns(cluster),
    ["Move", (row) => row.moving || "–"],
  ], "The cluster has no partitions yet."),
  rows.length < all.length ? note(`Showing ${rows.length} of ${formatNumber(all.length)} partitions.`) : "");
  fill("splits", table(cluster.splits, [
    ["Time", (split) => formatTime(split.time)],
    ["Parent", (split) => split.parent],
    ["Children", (split) => `${split.lower}, ${split.upper}`],
    ["At token", (split) => element("code", "", split.token)],
  ], "No partition has been split."));
}
