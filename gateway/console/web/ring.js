// Draws the partitions as arcs whose angles are their token ranges. The outer band shows the leader, the size or the
// load, and the inner bands show the other replicas. Arcs of one colour share a path, so 4,096 partitions stay cheap.

import { element, fill, find, formatBytes, formatCount, formatNumber, formatSize, swatch } from "./dom.js";

/** @typedef {import("./api.js").Cluster} Cluster @typedef {import("./api.js").Partition} Partition */
/** @typedef {{partition: Partition, start: number, end: number}} Arc Positions are fractions of the ring. */

// Red and amber are left out, because they mark trouble.
const NODE_COLORS = ["#3b76e0", "#1fa58f", "#9268e0", "#d9669f", "#7fae3a", "#43b4dc", "#a9805b", "#5560a8"];
const NO_NODE_COLOR = "#8b94a3";
const HEAT_STEPS = 8;
const LEADER_BAND = { inner: 76, outer: 93 };
const FOLLOWER_BANDS_WIDTH = 12;

const drawing = find("ring-drawing", SVGSVGElement);
const mode = find("ring-mode", HTMLSelectElement);
/** @type {Cluster | undefined} */
let shown;
/** @type {Arc[]} */
let arcs = [];
/** The pointer's position on the ring. @type {number | undefined} */
let pointer;

/** @param {Cluster} cluster @param {number} id */
export function nodeColor(cluster, id) {
  const place = cluster.nodes.findIndex((node) => node.id === id);
  return place < 0 ? NO_NODE_COLOR : NODE_COLORS[place] ?? `hsl(${80 + ((place * 97) % 250)} 45% 56%)`;
}

/** Returns the node's name, or else `otherwise`. @param {Cluster | undefined} cluster @param {number} id */
export function nodeName(cluster, id, otherwise = `Node ${id}`) {
  return cluster?.nodes.find((node) => node.id === id)?.name || otherwise;
}

/** Returns the arcs in token order. Each ends where the next one starts. @param {Partition[]} partitions */
export function arcsOf(partitions) {
  const sorted = [...partitions].sort((a, b) => (a.first < b.first ? -1 : 1));
  const starts = sorted.map((partition) => parseInt(partition.first, 16) / 2 ** 64);
  return sorted.map((partition, i) => ({ partition, start: starts[i], end: starts[i + 1] ?? 1 }));
}

/** @param {import("./api.js").Usage} usage */
export const loadOf = (usage) => usage.reads + usage.writes;

/** Returns whether the partition's rates are known. @param {Partition} partition */
export const isServing = ({ state }) => state === "healthy" || state === "under-replicated";

/** @param {number} start @param {number} end @param {number} inner @param {number} outer */
function sector(start, end, inner, outer) {
  const point = (/** @type {number} */ at, /** @type {number} */ radius) =>
    `${(radius * Math.sin(2 * Math.PI * at)).toFixed(3)} ${(-radius * Math.cos(2 * Math.PI * at)).toFixed(3)}`;
  const large = end - start > 0.5 ? 1 : 0;
  return `M${point(start, outer)}A${outer} ${outer} 0 ${large} 1 ${point(end, outer)}` +
    `L${point(end, inner)}A${inner} ${inner} 0 ${large} 0 ${point(start, inner)}Z`;
}

/** @param {string} color @param {string} outline */
function path(color, outline) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", "path");
  made.setAttribute("d", outline);
  made.style.fill = color;
  return made;
}

/** @param {string} color @param {number} percent */
const faded = (color, percent) => `color-mix(in srgb, ${color} ${percent}%, var(--card))`;
const heatColor = (/** @type {number} */ part) =>
  faded("var(--accent)", 12 + (88 * Math.round(part * HEAT_STEPS)) / HEAT_STEPS);

/** @param {Partition} partition @returns {[color: string, meaning: string] | undefined} */
function markOf(partition) {
  if (partition.state === "no quorum") return ["var(--bad)", "No quorum"];
  if (partition.moving) return ["var(--text)", "Moving"];
  return partition.state === "under-replicated" ? ["var(--warn)", "Under-replicated"] : undefined;
}

function draw() {
  const cluster = shown;
  if (!cluster) return;
  const measure = mode.value === "bytes" ? (/** @type {Partition} */ partition) => partition.bytes : loadOf;
  const highest = Math.max(0, ...cluster.partitions.map(measure));
  /** @type {Map<string, string>} */
  const outlines = new Map();
  /** @type {Map<string, string>} */
  const marks = new Map();
  for (const { partition, start, end } of arcs) {
    const gap = arcs.length > 512 ? 0 : Math.min(0.0009, (end - start) / 8);
    const add = (/** @type {string} */ color, /** @type {number} */ inner, /** @type {number} */ outer) =>
      outlines.set(color, (outlines.get(color) ?? "") + sector(start + gap, end - gap, inner, outer));
    const color = mode.value === "leader"
      ? nodeColor(cluster, partition.leader) : heatColor(measure(partition) / (highest || 1));
    add(color, LEADER_BAND.inner, LEADER_BAND.outer);
    const others = [...partition.voters, ...partition.learners].filter((node) => node !== partition.leader);
    const width = FOLLOWER_BANDS_WIDTH / Math.max(others.length, 2);
    others.forEach((node, i) => {
      const outer = LEADER_BAND.inner - 1.5 - i * width;
      add(faded(nodeColor(cluster, node), partition.learners.includes(node) ? 20 : 50), outer - width + 1, outer);
    });
    const mark = markOf(partition);
    if (!mark) continue;
    marks.set(...mark);
    // A narrow partition gets a wider mark, which would otherwise be invisible.
    const extra = Math.max(0, 0.002 - (end - start)) / 2 - gap;
    outlines.set(mark[0], (outlines.get(mark[0]) ?? "") + sector(start - extra, end + extra, 95, 99));
  }
  drawing.replaceChildren(...Array.from(outlines, ([color, outline]) => path(color, outline)), path("none", ""));
  const format = mode.value === "bytes" ? formatBytes : (/** @type {number} */ rate) => `${formatNumber(rate)}/s`;
  const scale = mode.value === "leader" || highest === 0 ? []
    : [swatch(heatColor(0), format(0)), swatch(heatColor(1), format(highest))];
  fill("ring-legend", ...scale,
    ...cluster.nodes.map(({ id }) => swatch(nodeColor(cluster, id), nodeName(cluster, id))),
    ...Array.from(marks, ([color, meaning]) => swatch(color, meaning)));
  describePointedArc();
}

function describePointedArc() {
  const arc = arcs.find(({ end }) => pointer !== undefined && pointer < end);
  drawing.lastChild?.replaceWith(
    path("#8884", arc ? sector(arc.start, arc.end - 1e-5, LEADER_BAND.inner - FOLLOWER_BANDS_WIDTH - 3, 100) : ""));
  const partition = arc?.partition;
  const moves = arcs.filter((each) => each.partition.moving).length;
  const [title, ...lines] = partition ? [
    `Partition ${partition.id}`,
    partition.leader ? `Led by ${nodeName(shown, partition.leader, `node ${partition.leader}`)}`
      : shown?.hasStatus ? "No leader" : "Leader unknown",
    `On nodes ${[...partition.voters, ...partition.learners].map((id) => nodeName(shown, id, `${id}`)).join(", ")}`,
    `Flushed: ${formatSize(partition.bytes)}`,
    `Requests/s: ${isServing(partition) ? formatNumber(loadOf(partition)) : "–"}`,
    partition.moving ? `Moving: ${partition.moving}` : partition.state,
  ] : [formatCount(arcs.length, "partition"), moves ? `${formatNumber(moves)} moving` : "Followers are on the inside"];
  fill("ring-center", element("strong", "", title), ...lines.map((line) => element("div", "", line)));
}

/** @param {Cluster} cluster */
export function showRing(cluster) {
  shown = cluster;
  arcs = arcsOf(cluster.partitions);
  draw();
}

mode.onchange = draw;
drawing.onpointerdown = drawing.onpointermove = (/** @type {PointerEvent} */ event) => {
  const box = drawing.getBoundingClientRect();
  const x = (2 * (event.clientX - box.left)) / box.width - 1;
  const y = (2 * (event.clientY - box.top)) / box.height - 1;
  const radius = Math.hypot(x, y);
  pointer = radius > 0.6 && radius < 1 ? (Math.atan2(x, -y) / (2 * Math.PI) + 1) % 1 : undefined;
  describePointedArc();
};
drawing.addEventListener("keydown", (event) => {
  const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
  if (!step) return;
  event.preventDefault();
  const place = arcs.findIndex(({ end }) => pointer !== undefined && pointer < end);
  pointer = arcs.at(place < 0 ? Math.min(step, 0) : (place + step) % arcs.length)?.start;
  describePointedArc();
});
drawing.onblur = drawing.onpointerleave = (/** @type {Event} */ event) => {
  if (event instanceof PointerEvent && event.pointerType === "touch") return; // Each tap ends with this event.
  pointer = undefined;
  describePointedArc();
};
