// The Overview and Partitions pages.

import { describeCluster } from "./api.js";
import { showCharts } from "./charts.js";
import {
  alarm, badge, element, fill, find, formatCount, formatNumber, formatSize, formatTime, note, swatch, table,
} from "./dom.js";
import { keepFresh } from "./page.js";
import { arcsOf, isServing, loadOf, nodeColor, nodeName, showRing } from "./ring.js";

/** @typedef {import("./api.js").Cluster} Cluster @typedef {import("./api.js").Partition} Partition */

const REFRESH_MS = 2000;
const REFRESH_MS_PER_PARTITION = 2; // The answer grows with the map, so a large cluster is read less often.
const PARTITION_ROWS_MAX = 256;
const ROUND_TRIP_COLUMNS_MAX = 10;

/** The last answer. @type {Cluster | undefined} */
let lastRead;

/** Returns the pause after a read of the cluster's state. @param {Cluster} [cluster] */
export const pauseAfter = (cluster) =>
  Math.max(REFRESH_MS, REFRESH_MS_PER_PARTITION * (cluster?.partitions.length ?? 0));

/**
 * @template {import("./api.js").Usage} Row
 * @param {(row: Row) => boolean} isKnown @returns {[string, (row: Row) => string, "number"][]}
 */
const usageColumns = (isKnown) => [
  ["Reads/s", (row) => (isKnown(row) ? formatNumber(row.reads) : "–"), "number"],
  ["Writes/s", (row) => (isKnown(row) ? formatNumber(row.writes) : "–"), "number"],
  ["Flushed", (row) => formatSize(row.bytes), "number"],
];

/** @param {string} kind @param {{id: number, name: string}} server */
const serverLabel = (kind, { id, name }) => (name ? `${name} (id ${id})` : `${kind} ${id}`);

/**
 * Returns the kinds of servers that are all counted as up, but tolerate fewer failures than their number allows. The
 * tolerance falls as soon as a server stops replicating, while the server counts as up for another 10 s.
 * @param {Cluster} cluster
 */
function laggingKinds({ tolerance, coordinators, nodes, partitions }) {
  const voters = {
    coordinators: coordinators.filter((each) => each.votes).length,
    nodes: partitions.reduce((least, each) => Math.min(least, each.voters.length), partitions[0]?.voters.length ?? 0),
  };
  return /** @type {const} */ (["nodes", "coordinators"]).filter((kind) => tolerance &&
    { nodes, coordinators }[kind].every((each) => each.alive) && tolerance[kind] < Math.floor((voters[kind] - 1) / 2));
}

/** @param {Cluster} cluster */
const alarmsOf = (cluster) => cluster.alarms.map((text) => alarm(text));

/** @param {Cluster} cluster @returns {[text: string, tone: string]} */
function statusOf(cluster) {
  const { alarms, warnings, partitions, hasStatus } = cluster;
  if (alarms.length) return [formatCount(alarms.length, "alarm"), "bad"];
  if (!hasStatus) return ["Unknown", "warn"];
  if (partitions.length === 0 || partitions.some(({ state }) => state === "no quorum")) return ["Not serving", "bad"];
  if (laggingKinds(cluster).length > 0) return ["Degraded", "warn"];
  return warnings.length ? [formatCount(warnings.length, "warning"), "warn"] : ["Healthy", "good"];
}

/** @param {Cluster} cluster */
function showTiles(cluster) {
  const { nodes, partitions, hasStatus, tolerance } = cluster;
  const tile = (/** @type {string} */ title, /** @type {string} */ value, tone = "") =>
    element("div", "card", element("span", "muted", title), element("strong", tone, value));
  const known = (/** @type {string} */ value) => (hasStatus ? value : "–");
  /** @param {string} title @param {"nodes" | "coordinators"} kind */
  function serverTile(title, kind) {
    const up = `${cluster[kind].filter((each) => each.alive).length} of ${cluster[kind].length}`;
    const isInDoubt = hasStatus && laggingKinds(cluster).includes(kind);
    const view = isInDoubt ? tile(title, `At most ${up}`, "warn") : tile(title, known(up));
    if (hasStatus && tolerance) view.append(note(`${formatCount(tolerance[kind], "more failure")} tolerated`));
    if (isInDoubt) view.append(note("One has just failed, or is catching up."));
    return view;
  }
  const healthy = partitions.filter((partition) => partition.state === "healthy").length;
  const load = nodes.some((node) => node.alive)
    ? formatNumber(nodes.reduce((sum, node) => sum + loadOf(node), 0)) : "–";
  fill("tiles",
    tile("Status", ...statusOf(cluster)),
    serverTile("Nodes up", "nodes"),
    serverTile("Coordinators up", "coordinators"),
    tile("Healthy partitions", known(`${formatNumber(healthy)} of ${formatNumber(partitions.length)}`)),
    tile("Requests/s at nodes", known(load)),
    tile("Flushed data, all replicas", known(formatSize(nodes.reduce((sum, node) => sum + node.bytes, 0)))));
}

/** The servers with the worst links come first, so a large cluster shows their columns. @param {Cluster} cluster */
function showRoundTrips({ roundTrips }) {
  const links = new Map(roundTrips.map((link) => [`${link.from}\n${link.to}`, link]));
  const targets = [...new Set(roundTrips.map((link) => link.to))].slice(0, ROUND_TRIP_COLUMNS_MAX).sort();
  const cell = (/** @type {string} */ from, /** @type {string} */ to) => {
    const link = links.get(`${from}\n${to}`);
    return link?.fault ? badge(link.fault, "bad")
      : link?.ms ? `${link.ms.toFixed(1)} / ${link.slowMs.toFixed(1)}` : "–";
  };
  /** @type {[string, (from: string) => Node | string, "number"][]} */
  const columns = targets.map((to) => [to, (from) => cell(from, to), "number"]);
  const sources = [...new Set(roundTrips.map((link) => link.from))].sort();
  fill("round-trips", table(sources, [["From", (from) => from], ...columns], "No server has reported a link."),
    sources.length ? note("The times are the median and the 97th percentile of the recent probes, in ms.") : "");
}

/** @param {Cluster} cluster */
function showOverview(cluster) {
  const count = (/** @type {(partition: Partition) => boolean} */ matches) =>
    formatNumber(cluster.partitions.filter(matches).length);
  fill("alarms", ...alarmsOf(cluster), ...cluster.warnings.map((text) => alarm(text, "warn")));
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
    ...usageColumns((/** @type {import("./api.js").StorageNode} */ node) => node.alive),
    ["Free", (node) => formatSize(node.freeBytes), "number"],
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
    ["Connections", (each) => (each.alive ? formatNumber(each.connections) : "–"), "number"],
    ["Requests/s", (each) => (each.alive ? formatNumber(each.requests) : "–"), "number"],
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
function showPartitions(cluster) {
  const weight = WEIGHTS[find("partition-order", HTMLSelectElement).value];
  const all = arcsOf(cluster.partitions).map(({ partition, start, end }) => ({ ...partition, share: end - start }));
  const rows = all.sort((a, b) => weight(b) - weight(a)).slice(0, PARTITION_ROWS_MAX);
  const nameOf = (/** @type {number} */ id) => nodeName(cluster, id, `${id}`);
  fill("partition-alarms", ...cluster.hasStatus ? alarmsOf(cluster) : []);
  fill("partition-list", table(rows, [
    ["Partition", (row) => row.id],
    ["State", ({ state }) => badge(state, state === "healthy" ? "good" : state === "no quorum" ? "bad" : "warn")],
    ["First token", (row) => element("code", "", row.first)],
    ["Share", (row) => `${Number((100 * row.share).toPrecision(3))}%`, "number"],
    ["Leader", (row) => (row.leader ? swatch(nodeColor(cluster, row.leader), nodeName(cluster, row.leader))
      : cluster.hasStatus ? "–" : "unknown")],
    ["On nodes", (row) =>
      [...row.voters.map(nameOf), ...row.learners.map((id) => `${nameOf(id)} (learner)`)].join(", ")],
    ...usageColumns(isServing),
    ["Split for", (row) => row.splitFor || "–"],
    ["Move", (row) => row.moving || "–"],
  ], "The cluster has no partitions yet."),
  rows.length < all.length ? note(`Showing ${rows.length} of ${formatNumber(all.length)} partitions.`) : "");
  const reasons = new Map(cluster.partitions.map(({ id, splitFor }) => [id, splitFor]));
  fill("splits", table(cluster.splits, [
    ["Time", (split) => formatTime(split.time)],
    ["Parent", (split) => split.parent],
    ["Children", (split) => `${split.lower}, ${split.upper}`],
    ["At token", (split) => element("code", "", split.token)],
    // Of a split before cluster version 13, only the children have the reason.
    ["Split for", ({ splitFor, lower, upper }) => splitFor || reasons.get(lower) || reasons.get(upper) || "unknown"],
  ], "No partition has been split."));
  // This page consists of the map, which is old while the metadata leader does not answer.
  if (!cluster.hasStatus) throw new Error(cluster.alarms.join(" "));
}

/** Drops each leader whose node is not known to be up. The map names it until another reports. @param {Cluster} read */
function withLiveLeaders(read) {
  const alive = new Set(read.nodes.filter((node) => node.alive).map((node) => node.id));
  const partitions = read.partitions.map((each) => (alive.has(each.leader) ? each : { ...each, leader: 0 }));
  return { ...read, partitions };
}

/** @param {(cluster: Cluster) => void} show */
const reading = (show) => async () => {
  show(lastRead = withLiveLeaders(await describeCluster()));
  return pauseAfter(lastRead);
};

keepFresh("overview", reading(showOverview),
  { whenOld: () => lastRead && showTiles({ ...lastRead, hasStatus: false, alarms: [] }) });
find("partition-order", HTMLSelectElement).onchange = keepFresh("partitions", reading(showPartitions));
