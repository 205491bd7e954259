package ringleader;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;

/** Counts one client's reads, their reasons and failures. */
final class Counters {
  final LongAdder fastHits = new LongAdder();
  final LongAdder slowHits = new LongAdder();
  private final Map<String, Long> reasons = new HashMap<>();
  private final Warnings warnings;
  private long misses;
  private long bypassed;
  private long failures;
  private String lastFailure;

  Counters(Warnings warnings) {
    this.warnings = warnings;
  }

  /** Counts a read that was not a hit. */
  void count(String reason, String agentAdvice, boolean isMiss) {
    warnings.noteRead(reason, agentAdvice);
    synchronized (this) {
      misses += isMiss ? 1 : 0;
      bypassed += isMiss ? 0 : 1;
      reasons.merge(reason, 1L, Long::sum);
    }
  }

  void fail(String cause) {
    warnings.noteFailure(cause);
    synchronized (this) {
      lastFailure = cause;
      failures++;
    }
  }

  synchronized Statistics snapshot(long entries, long bytes, int agentPid) {
    long slow = slowHits.sum();
    return new Statistics(fastHits.sum() + slow, misses, bypassed, Map.copyOf(reasons), failures, lastFailure, entries,
        bytes, agentPid, slow);
  }
}
