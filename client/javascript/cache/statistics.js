// Counts reads, their reasons and failures, and reports them.

// A reason with advice counts as lasting after this many reads.
const LASTING_READS = 20;
/** @type {Record<string, string>} */
const ADVICE = {
  changed_by_hook:
    "a middleware changes the input or the request; change the input before send(), or set skipMiddleware if it " +
    "always treats the same input alike",
  other_client: "they come from a client with another copy of the SDK or its configuration; pass that one to cache()",
  other_credentials: "the requests are not signed; give the client credentials",
  other_endpoint: "the requests have changing URLs or headers; set trustRoute if the URL alone selects the cluster",
  reused_command: "a document command is sent again or has got another input; make a new command for each read",
  too_large: "the results are too large to keep; read fewer items in a call, or raise bytesMax",
  unknown_route:
    "the request handler, its agent or the endpoint provider has code of yours, which may send a request to another " +
    "cluster; set trustRoute if it never does",
  unknown_type: "the inputs or results have types such as a Map or a class; use plain objects",
};
/** @type {Set<string>} A program with many clients gets each warning once. */
const warned = new Set();
/** @type {Record<string, number>} The reads of all clients, by their reasons. */
const allReasons = {};

/** @param {string} message */
function warn(message) {
  if (warned.has(message) || warned.size >= 100) return;
  warned.add(message);
  process.emitWarning(message, "RingleaderWarning");
}

class Counters {
  hits = 0;
  slowHits = 0;
  misses = 0;
  bypassed = 0;
  failures = 0;
  /** @type {string | null} */
  lastFailure = null;
  /** @type {Record<string, number>} */
  reasons = {};

  /**
   * Counts a read that was not a hit.
   * @param {string} reason
   * @param {string} advice
   * @param {boolean} isMiss
   */
  count(reason, advice, isMiss) {
    this[isMiss ? "misses" : "bypassed"]++;
    this.reasons[reason] = (this.reasons[reason] ?? 0) + 1;
    const count = (allReasons[reason] = (allReasons[reason] ?? 0) + 1);
    advice ||= ADVICE[reason];
    if (count === LASTING_READS && advice) warn(`Ringleader's cache cannot keep some reads (${reason}): ${advice}`);
  }

  /** @param {string} cause */
  fail(cause) {
    if (this.failures++ === 0) warn(`Ringleader's cache is bypassed: ${cause}`);
    this.lastFailure = cause;
  }
}

/**
 * @param {string} suffix
 * @param {string} meaning
 * @param {Record<string, number>} series
 */
function metric(suffix, meaning, series) {
  const name = `ringleader_${suffix}`;
  const lines = Object.entries(series).map(([labels, value]) => `${name}${labels} ${value}\n`);
  const type = name.endsWith("_total") ? "counter" : "gauge";
  return `# HELP ${name} ${meaning}\n# TYPE ${name} ${type}\n${lines.join("")}`;
}

/** @param {import("../index").CacheStatistics} statistics */
function prometheusText({ hits, slowHits, misses, bypassed, failures, entries, bytes, reasons }) {
  const labelled = Object.entries(reasons).map(([reason, count]) => [`{reason="${reason}"}`, count]);
  const reads = { '{result="hit"}': hits, '{result="miss"}': misses, '{result="bypassed"}': bypassed };
  return (
    metric("sdk_cache_reads_total", "Reads, by who answered them.", reads) +
    metric("sdk_cache_reasons_total", "Reads that were not hits, by reason.", Object.fromEntries(labelled)) +
    metric("sdk_cache_slow_hits_total", "Hits that passed through the SDK or its hooks.", { "": slowHits }) +
    metric("sdk_cache_failures_total", "Times that the agent could not be used.", { "": failures }) +
    metric("sdk_cache_entries", "Results in this process.", { "": entries }) +
    metric("sdk_cache_bytes", "The memory that they use.", { "": bytes })
  );
}

/**
 * @param {string} service
 * @param {ReadonlyMap<string, {hit: number, miss: number}>} reads By bucket.
 */
function bucketReadsText(service, reads) {
  const quoted = (/** @type {string} */ text) => `"${text.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
  const series = [...reads].flatMap(([bucket, counts]) =>
    Object.entries(counts).map(([result, count]) => [
      `{service=${quoted(service)},bucket=${quoted(bucket)},result="${result}"}`,
      count,
    ]),
  );
  const meaning = "Reads of each bucket, by whether this process's memory answered them.";
  return series.length > 0 ? metric("client_bucket_reads_total", meaning, Object.fromEntries(series)) : "";
}

module.exports = { Counters, bucketReadsText, prometheusText };
