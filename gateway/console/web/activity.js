// The Activity page: the busiest tables and keys, and the slowest requests.

import { inspect } from "./api.js";
import { element, fill, find, formatNumber, formatTime, note, table } from "./dom.js";
import { keepFresh } from "./page.js";
import { decodeBytes, storedText } from "./text.js";

/**
 * The messages of inspection.proto.
 * @typedef {{table: string, index: string, key: string, keyIsPartial: boolean, keyIsHidden: boolean}} Subject
 * @typedef {{subject: Subject, reads: number, cached: number, writes: number, throttled: number,
 *   busy: number}} Contributor
 * @typedef {{queueUs: number, leaseUs: number, lockUs: number, replicationUs: number, diskUs: number,
 *   retriesUs: number, attempts: number, node: string, leaseHolder: string, subject?: Subject,
 *   overloadedBy: string}} Timing
 * @typedef {{timeUs: string, durationUs: number, protocol: string, operation: string, requestId: string,
 *   error: string, process: string, timing: Timing, overloadedBy: string}} SlowRequest
 * @typedef {{activity: {tables: Contributor[], keys: Contributor[], slow: SlowRequest[]},
 *   processes: {name: string, error: string}[]}} Inspection
 */

const REFRESH_MS = 3000;
const order = find("activity-order", HTMLSelectElement);

/** @param {Subject} [subject] */
const tableOf = (subject) => (subject?.index ? `${subject.table}/index/${subject.index}` : subject?.table || "–");

/** Reverses the escapes of C, with which the servers report a key. @param {string} escaped */
const unescapeKey = (escaped) => decodeBytes(btoa(String.fromCharCode(...new TextEncoder().encode(escaped))
  .replace(/\\(?:x([\da-f]{2})|(.))/g, (_, hex, /** @type {string} */ other) =>
    (hex ? String.fromCharCode(parseInt(hex, 16)) : { n: "\n", r: "\r", t: "\t" }[other] ?? other))));

/** @param {Subject} [subject] */
function keyOf(subject) {
  if (!subject?.key) return element("span", "muted", subject?.keyIsHidden ? "hidden" : "–");
  const key = unescapeKey(subject.key);
  return storedText(key + (subject.keyIsPartial ? "…" : ""), Array.from(key).length);
}

/** Uses the words of `ringctl slow`. @param {SlowRequest} request */
function stagesOf({ durationUs, timing, process, overloadedBy }) {
  const stages = Object.entries({
    queue: timing.queueUs, lease: timing.leaseUs, lock: timing.lockUs, replication: timing.replicationUs,
    disk: timing.diskUs, retries: timing.retriesUs,
  });
  stages.push(["other", stages.reduce((left, [, us]) => left - us, durationUs)]);
  const times = stages.filter(([, us]) => us >= 1000).sort((a, b) => b[1] - a[1])
    .map(([name, us]) => `${name} ${Math.floor(us / 1000)} ms`);
  const server = Number(timing.overloadedBy) ? "the node" : process;
  const parts = [times.join(", "), timing.attempts > 1 && `${timing.attempts} attempts`,
    timing.node && `node at ${timing.node}`, timing.leaseHolder && `lease held by ${timing.leaseHolder}`,
    overloadedBy && `${server} was overloaded by the table ${overloadedBy}`];
  return element("span", "prose", parts.filter(Boolean).join("; "));
}

/** @type {[string, (row: Contributor) => string, "number"][]} */
const RATES = [
  ["Reads/s", (row) => formatNumber(row.reads), "number"],
  ["Cached/s", (row) => formatNumber(row.cached), "number"],
  ["Writes/s", (row) => formatNumber(row.writes), "number"],
  ["Throttled/s", (row) => formatNumber(row.throttled), "number"],
];

order.onchange = keepFresh("activity", async () => {
  const byThrottled = order.value === "throttled";
  const { activity, processes } = await inspect({ top: true, slow: true, byThrottled });
  const empty = `No ${byThrottled ? "throttled " : ""}requests in the last 30 seconds.`;
  const missing = processes.filter((each) => each.error).map((each) => each.name);
  fill("activity-missing", missing.length ? note(`These servers are not included: ${missing.join(", ")}.`) : "");
  fill("top-tables", table(activity.tables, [["Table", (row) => tableOf(row.subject)], ...RATES,
    ["Node ms/s", (row) => formatNumber(1000 * row.busy), "number"]], empty));
  fill("top-keys", table(activity.keys,
    [["Table", (row) => tableOf(row.subject)], ["Key", (row) => keyOf(row.subject)], ...RATES], empty));
  fill("slow-list", table(activity.slow, [
    ["Duration", (row) => `${formatNumber(row.durationUs / 1000)} ms`, "number"],
    ["Request", (row) => element("div", "", `${row.protocol} ${row.operation} ${row.error}`,
      element("div", "muted", row.requestId),
      element("div", "muted", `${formatTime(Number(row.timeUs) / 1e6)} at ${row.process}`))],
    ["Table and key", ({ timing }) => element("div", "", element("div", "", tableOf(timing.subject)),
      keyOf(timing.subject))],
    ["Where the time went", stagesOf],
  ], "No slow requests in the last 15 minutes."));
  return REFRESH_MS;
});
