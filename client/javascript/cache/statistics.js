// Counts reads and failures, and reports them.

class Counters {
  hits = 0;
  misses = 0;
  bypassed = 0;
  failures = 0;
  /** @type {string | null} */
  lastFailure = null;

  /** @param {string} cause */
  fail(cause) {
    if (this.failures++ === 0) process.emitWarning(`Ringleader's cache is bypassed: ${cause}`, "RingleaderWarning");
    this.lastFailure = cause;
  }
}

/**
 * @param {string} suffix
 * @param {string} meaning
 * @param {Record<string, number>} series
 */
function metric(suffix, meaning, series) {
  const name = `ringleader_sdk_cache_${suffix}`;
  const lines = Object.entries(series).map(([labels, value]) => `${name}${labels} ${value}\n`);
  return `# HELP ${name} ${meaning}\n# TYPE ${name} ${name.endsWith("_total") ? "counter" : "gauge"}\n${lines.join("")}`;
}

/** @param {import("../index").CacheStatistics} statistics */
function prometheusText({ hits, misses, bypassed, failures, entries, bytes }) {
  const reads = { '{result="hit"}': hits, '{result="miss"}': misses, '{result="bypassed"}': bypassed };
  return (
    metric("reads_total", "Reads, by who answered them.", reads) +
    metric("failures_total", "Times that the agent could not be used.", { "": failures }) +
    metric("entries", "Results in this process.", { "": entries }) +
    metric("bytes", "The memory that they use.", { "": bytes })
  );
}

module.exports = { Counters, prometheusText };
