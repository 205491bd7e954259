// The charts of the Overview page. Each poll brings the history that the metadata leader keeps.

import { element, fill, find, formatNumber, swatch } from "./dom.js";

/**
 * TrafficResponse of gateways.proto.
 * @typedef {{requestsWithin: number[], cacheHits: number, cacheMisses: number,
 *   nodeRequestsWithin?: number[], applicationHits?: number, applicationMisses?: number}} Counts
 * @typedef {{ageMs: number, counts: Counts, nodeLoad?: {reads: number, writes: number}}} Interval
 * @typedef {{intervals: Interval[], intervalMs: number, boundsMs: number[]}} Traffic
 */

const WINDOW_MIN_MS = 60_000;
const WINDOW_MAX_MS = 300_000;
const CURRENT_MS = 15_000; // The legend shows no value that is older than this.
const TIME_LABELS = 5;
const ALL_LABELS_WIDTH_MIN = 480;
const COLORS = ["#3b76e0", "#1fa58f", "#9268e0", "#d9669f"];

const requestsOf = (/** @type {{requestsWithin: number[]}} */ counts) => counts.requestsWithin.at(-1) ?? 0;

/**
 * Returns a quantile of the latency, interpolated within its bucket. It is NaN without requests.
 * @param {{requestsWithin: number[]}} counts @param {number[]} boundsMs @param {number} quantile
 */
export function latencyMs(counts, boundsMs, quantile) {
  const rank = quantile * requestsOf(counts);
  if (rank <= 0) return NaN;
  let [lower, below] = [0, 0];
  for (const [i, bound] of boundsMs.entries()) {
    const count = counts.requestsWithin[i];
    if (count >= rank) return lower + ((bound - lower) * (rank - below)) / (count - below);
    [lower, below] = [bound, count];
  }
  return lower;
}

class LiveChart {
  /** @param {string} id @param {string} title @param {string} unit @param {string[]} names */
  constructor(id, title, unit, names) {
    this.id = id;
    this.unit = unit;
    this.names = names;
    /** @type {{x: number, y: number}[][]} */
    this.series = names.map(() => []);
    const canvas = element("canvas", "");
    const heading = element("h2", "", title);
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
        elements: {
          // A value between two gaps has no line, so it needs a dot.
          point: {
            radius: ({ datasetIndex, dataIndex }) =>
              ([-1, 1].some((side) => Number.isFinite(this.series[datasetIndex][dataIndex + side]?.y)) ? 0 : 2),
          },
          line: { borderWidth: 1.75, cubicInterpolationMode: "monotone" },
        },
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
              ...ticks, count: TIME_LABELS, maxRotation: 0, align: "inner",
              // A narrow chart has room for every second label.
              callback: (ms, i) => (i % 2 > 0 && canvas.clientWidth < ALL_LABELS_WIDTH_MIN ? ""
                : new Date(ms).toLocaleTimeString(undefined, { hourCycle: "h23" })),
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

  /**
   * Replaces the lines. NaN and a missing interval each leave a gap.
   * @param {Interval[]} intervals @param {number} intervalMs @param {(interval: Interval) => number[]} valuesOf
   */
  show(intervals, intervalMs, valuesOf) {
    const nowMs = Date.now();
    this.series.forEach((points, line) => {
      points.length = 0;
      for (const interval of intervals) {
        const x = nowMs - interval.ageMs;
        if (x - (points.at(-1)?.x ?? x) > 1.5 * intervalMs) points.push({ x: x - intervalMs, y: NaN });
        points.push({ x, y: valuesOf(interval)[line] });
      }
    });
    const windowMs = Math.min(Math.max(intervals[0]?.ageMs ?? 0, WINDOW_MIN_MS), WINDOW_MAX_MS);
    Object.assign(this.chart.options.scales?.x ?? {}, { min: nowMs - windowMs, max: nowMs });
    this.chart.update();
    const newest = intervals.at(-1);
    const values = newest && newest.ageMs < CURRENT_MS ? valuesOf(newest) : [];
    fill(this.id, ...this.names.map((name, i) => swatch(COLORS[i], `${name} ${this.format(values[i])}`)));
  }
}

const rate = new LiveChart("rate", "Requests", "/s", ["All gateways", "Node reads", "Node writes"]);
const latency = new LiveChart("latency", "Latency", " ms", ["Median", "99th percentile", "Node median", "Node 99th"]);
const cache = new LiveChart("cache", "Cache hits", "%", ["Applications", "Gateways"]);

/** @param {import("./api.js").Cluster} cluster */
export function showCharts({ traffic, timeMs }) {
  const { intervalMs = 0, boundsMs = [] } = traffic ?? {};
  const intervals = (traffic?.intervals ?? []).map((each) => ({ ...each, ageMs: each.ageMs + Date.now() - timeMs }));
  rate.show(intervals, intervalMs, ({ counts, nodeLoad }) =>
    [(1000 * requestsOf(counts)) / intervalMs, nodeLoad?.reads ?? 0, nodeLoad?.writes ?? 0]);
  latency.show(intervals, intervalMs, ({ counts }) => [counts.requestsWithin, counts.nodeRequestsWithin ?? []].flatMap(
    (requestsWithin) => [0.5, 0.99].map((quantile) => latencyMs({ requestsWithin }, boundsMs, quantile))));
  const percent = (hits = 0, misses = 0) => (100 * hits) / (hits + misses);
  cache.show(intervals, intervalMs, ({ counts }) =>
    [percent(counts.applicationHits, counts.applicationMisses), percent(counts.cacheHits, counts.cacheMisses)]);
}
