package ringleader;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.concurrent.CompletableFuture;

/** The cluster that a route leads to, with the agent of that cluster. */
final class Binding {
  private static final long PATIENCE_MIN_NS = 50_000_000;
  /** The first responses are slow for other reasons than distance. */
  private static final int TIMED_RESPONSES_MIN = 8;

  final String label;
  final Keys firstKeys;
  /** It is null if the endpoint names no cluster. */
  final Link link;
  final Confirmation confirmation;
  private long responses;
  private long fastestNs = Long.MAX_VALUE;

  Binding(String label, Keys firstKeys, Link link) {
    this.label = label;
    this.firstKeys = firstKeys;
    this.link = link;
    confirmation = new Confirmation(label);
  }

  synchronized void noteResponse(long tookNs) {
    responses++;
    fastestNs = Math.min(fastestNs, tookNs);
  }

  /** Returns how long a read waits for the agent. It grows with the distance, but leaves most of a timeout. */
  synchronized long patienceNs(long timeoutNs) {
    long usualNs = responses < TIMED_RESPONSES_MIN ? PATIENCE_MIN_NS : Math.max(PATIENCE_MIN_NS, 3 * fastestNs);
    return Math.min(usualNs, timeoutNs / 3);
  }

  CompletableFuture<Reply> ask(Keys signer, String operation, byte[] body) {
    return link.ask(requestOf(signer, operation, body));
  }

  byte[] requestOf(Keys signer, String operation, byte[] body) {
    // An open cluster has no use for the secret.
    Keys sent = label.contains("/secured/") ? signer : new Keys("", "", "");
    byte[] lines = String.join("\n", operation, label, sent.id(), sent.secret(), sent.token(), "").getBytes(UTF_8);
    byte[] request = Arrays.copyOf(lines, lines.length + body.length);
    System.arraycopy(body, 0, request, lines.length, body.length);
    return request;
  }
}
