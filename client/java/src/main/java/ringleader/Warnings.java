package ringleader;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;

/** Gives each warning once for all clients of a store. It is thread-safe. */
final class Warnings {
  /** A reason with advice counts as lasting after this many reads. */
  private static final int LASTING_READS = 20;
  private static final Map<String, String> ADVICE = Map.of(
      "other_credentials", "the requests are not signed with AWS credentials; give the client a provider",
      "other_endpoint", "the requests have changing URLs, headers or HTTP clients; set trustRoute if the URL alone "
          + "selects the cluster",
      "too_large", "the results are too large to keep; read fewer items in a call, or raise bytesMax",
      "unknown_route", "the HTTP client has code of yours, which may send a request to another cluster; set "
          + "trustRoute if it never does");

  private final Map<String, Long> reads = new ConcurrentHashMap<>();
  private final AtomicBoolean hasFailed = new AtomicBoolean();

  void noteRead(String reason, String agentAdvice) {
    String advice = agentAdvice.isEmpty() ? ADVICE.get(reason) : agentAdvice;
    if (advice != null && reads.merge(reason, 1L, Long::sum) == LASTING_READS) {
      warn("Ringleader's cache cannot keep some reads (" + reason + "): " + advice);
    }
  }

  void noteFailure(String cause) {
    if (!hasFailed.getAndSet(true)) {
      warn("Ringleader's cache is bypassed: " + cause);
    }
  }

  private static void warn(String message) {
    System.getLogger("ringleader").log(System.Logger.Level.WARNING, message);
  }
}
