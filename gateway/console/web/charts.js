// Live charts. The coordinator keeps no history, so each point comes from the difference between two polls.

import { element, fill, find, formatNumber, swatch } from "./dom.js";

/**
 * The counters of this coordinator at one moment. `buckets` maps a bound in seconds to the number of requests that
 * took at most that long.
 * @typedef {{timeMs: number, requests: number, buckets: Map<number, number>, hits: number, misses: number}} Counters
 */

const WINDOW_MIN_MS = 60_000;
const WINDOW_MAX_MS = 300_000;
const GAP_MS = 20_000; // Polls that are further apart are not joined by a line.
const LATENCY = /^ringleader_(?:request|dynamodb_request|redis_command)_duration_seconds_(bucket|count)\b/;
// Management calls are left out: the console makes them itself, and they would dominate the 99th percentile.
const MANAGEMENT =
  /operation="(?:Create|Describe|List|Restore|Export|Import|Tag|Untag|unknown|(?:Update|Delete)(?!Item))/;
const COLORS = ["#3b76e0", "#1fa58f", "#9268e0", "#d9822b"];

/** @param {string} metrics in Prometheus' text format @param {number} timeMs @returns {Counters} */
export function parseCounters(metrics, timeMs) {
  const counters = { timeMs, requests: 0, buckets: new Map(), hits: 0, misses: 0 };
  for (const line of metrics.split("\n")) {
    const value = Number(line.slice(line.lastIndexOf(" ")));
    if (line.startsWith("cache_hits ")) counters.hits = value;
    if (line.startsWith("cache_misses ")) counters.misses = value;
    const kind = MANAGEMENT.test(line) ? undefined : LATENCY.exec(line)?.[1];
    if (kind === "count") counters.requests += value;
    const bound = kind === "bucket" ? Number(/\ble="([^"]*)"/.exec(line)?.[1]) : NaN;
    if (Number.isFinite(bound)) counters.buckets.set(bound, (counters.buckets.get(bound) ?? 0) + value);
  }
  return counters;
}

/**
 * Returns a quantile of the latency between two readings, interpolated within its bucket. It is NaN without requests.
 * @param {Counters} before @param {Counters} now @param {number} quantile
 */
export function latencyMs(before, now, quantile) {
  const rank = quantile * (now.requests - before.requests);
  if (rank <= 0) return NaN;
  let [lower, below] = [0, 0];
  for (const [bound, total] of now.buckets) {
    const count = total - (before.buckets.get(bound) ?? 0);
    if (count >= rank) return 1000 * (lower + ((bound - lower) * (rank - below)) / (count - below));
    [lower, below] = [bound, count];
  }
  return 1000 * lower;
}

class LiveChart {
  /** @param {string} id @param {string} title @param {string} scope @param {string} unit @param {string[]} names */
  constructor(id, title, scope, unit, names) {
    this.id = id;
    this.unit = unit;
    this.names = names;
    /** @type {{x: number, y: number}[][]} */
    this.series = names.map(() => []);
    const canvas = element("canvas", "");
    const heading = element("h2", "", `${title} `, element("span", "muted", scope));
    const legend = Object.assign(element("div", "legend"), { id });
    find("charts", HTMLElement).append(
      element("div", "chart", element("div", "bar", heading, legend), element("div", "plot", canvas)));
    // These greys suit both the light and the dark theme.
    const grid = { color: "#8b94a326", drawBorder: false, drawTicks: false };
    const ticks = { color: "#808a9b", padding: 6, font: { family: getComputedStyle(canvas).fontFamily, size: 11 } };
    this.chart = new Chart(canvas, {
      type: "line",
      data: {
        datasets: names.map((label, i) => ({
          label, data: this.series[i], borderColor: COLORS[i], backgroundColor: `${COLORS[i]}14`, fill: i === 0,
        })),
      },
      options: {
        animation: false,
        maintainAspectRatio: false,
        interaction: { mode: "index", intersect: false },
        elements: { point: { radius: 0 }, line: { borderWidth: 1.75, cubicInterpolationMode: "monotone" } },
        plugins: {
          legend: { display: false },
          tooltip: {
            callbacks: {
              title: ([item]) => new Date(item.parsed.x).toLocaleTimeString(),
              label: (item) => `${item.dataset.label}: ${this.format(item.parsed.y)}`,
            },
          },
        },
        scales: {
          x: {
            type: "linear",
            grid: { ...grid, display: false },
            ticks: {
              ...ticks, count: 5, maxRotation: 0, align: "inner",
              callback: (ms) => new Date(ms).toLocaleTimeString(undefined, { hourCycle: "h23" }),
            },
          },
          y: {
            min: 0, suggestedMax: unit === "%" ? 100 : 1, grid,
            ticks: { ...ticks, maxTicksLimit: 4, callback: (value) => this.format(Number(value)) },
            afterFit: (scale) => { scale.width = 68; },
          },
        },
      },
    });
  }

  /** @param {number} value */
  format(value) {
    return Number.isFinite(value) ? formatNumber(value) + this.unit : "–";
  }

  /** Adds one value to each series. NaN leaves a gap. @param {number} timeMs @param {number[]} values */
  add(timeMs, values) {
    this.series.forEach((points, i) => {
      points.push({ x: timeMs, y: values[i] });
      while (points[0].x < timeMs - WINDOW_MAX_MS) points.shift();
    });
    const min = Math.min(this.series[0][0].x, timeMs - WINDOW_MIN_MS);
    Object.assign(this.chart.options.scales?.x ?? {}, { min, max: timeMs });
    this.chart.update();
    fill(this.id, ...this.names.map((name, i) => swatch(COLORS[i], `${name} ${this.format(values[i])}`)));
  }
}

const rate = new LiveChart("rate", "Requests", "", "/s",
  ["This coordinator", "Node reads", "Node writes", "All gateways"]);
const latency = new LiveChart("latency", "Latency", "at this coordinator", " ms", ["Median", "99th percentile"]);
const cache = new LiveChart("cache", "Cache", "of this coordinator", "%", ["Hits"]);
/** @type {Counters | undefined} */
let previous;

/** @param {import("./api.js").Cluster} cluster */
export function addChartPoints(cluster) {
  const now = parseCounters(cluster.metrics, Date.now());
  // Counters go back when the coordinator restarts.
  const before =
    previous && now.timeMs - previous.timeMs < GAP_MS && now.requests >= previous.requests ? previous : now;
  previous = now;
  const sum = (/** @type {"reads" | "writes"} */ kind) =>
    cluster.hasStatus && before !== now ? cluster.nodes.reduce((total, node) => total + node[kind], 0) : NaN;
  const requests = (1000 * (now.requests - before.requests)) / (now.timeMs - before.timeMs);
  const gateways = cluster.gateways.filter((gateway) => gateway.alive);
  const atGateways = gateways.length ? gateways.reduce((total, gateway) => total + gateway.requests, 0) : NaN;
  rate.add(now.timeMs, [requests, sum("reads"), sum("writes"), atGateways]);
  latency.add(now.timeMs, [latencyMs(before, now, 0.5), latencyMs(before, now, 0.99)]);
  const hits = now.hits - before.hits;
  cache.add(now.timeMs, [(100 * hits) / (hits + now.misses - before.misses)]);
}
