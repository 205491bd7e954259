package ringleader;

import java.util.Map;
import java.util.TreeMap;

/**
 * The counts of a cache. Each attempt of the SDK counts as a read.
 *
 * @param hits reads that this process's memory answered
 * @param misses reads that the agent answered
 * @param bypassed reads that the endpoint answered
 * @param reasons the misses and the bypassed reads, by their reasons
 * @param failures times that the agent could not be used
 * @param lastFailure the latest cause, or null
 * @param entries the results in this process
 * @param bytes an estimate of their size
 * @param agentPid the connected agent, or 0
 * @param slowHits the hits that passed through the SDK
 */
public record Statistics(long hits, long misses, long bypassed, Map<String, Long> reasons, long failures,
    String lastFailure, long entries, long bytes, int agentPid, long slowHits) {

  /** Makes counts without slow hits. */
  public Statistics(long hits, long misses, long bypassed, Map<String, Long> reasons, long failures,
      String lastFailure, long entries, long bytes, int agentPid) {
    this(hits, misses, bypassed, reasons, failures, lastFailure, entries, bytes, agentPid, 0);
  }

  /** Returns the counts in Prometheus's text format. */
  public String prometheusText() {
    Map<String, Long> byReason = new TreeMap<>();
    reasons.forEach((reason, count) -> byReason.put("{reason=\"" + reason + "\"}", count));
    return metric("reads_total", "Reads, by who answered them.",
            Map.of("{result=\"hit\"}", hits, "{result=\"miss\"}", misses, "{result=\"bypassed\"}", bypassed))
        + metric("reasons_total", "Reads that were not hits, by reason.", byReason)
        + metric("slow_hits_total", "Hits that passed through the SDK or its hooks.", Map.of("", slowHits))
        + metric("failures_total", "Times that the agent could not be used.", Map.of("", failures))
        + metric("entries", "Results in this process.", Map.of("", entries))
        + metric("bytes", "The memory that they use.", Map.of("", bytes));
  }

  private static String metric(String suffix, String help, Map<String, Long> series) {
    String name = "ringleader_sdk_cache_" + suffix;
    StringBuilder text = new StringBuilder("# HELP " + name + " " + help + "\n");
    text.append("# TYPE " + name + (suffix.endsWith("_total") ? " counter\n" : " gauge\n"));
    new TreeMap<>(series).forEach((labels, value) -> text.append(name + labels + " " + value + "\n"));
    return text.toString();
  }
}
