package ringleader;

import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import software.amazon.awssdk.http.SdkHttpFullResponse;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.SdkHttpResponse;

/** One HTTP request. All interceptors have run, so its URL, credentials and body are final. */
final class Exchange {
  private static final Set<String> READS = Set.of("GetItem", "BatchGetItem", "Query");

  private final Cache cache;
  private final SdkHttpRequest request;
  private final Keys signer;
  private final Front.Call call;
  private final int attempt;
  private final Binding bound;
  private final Routes routes;
  private final Route route;
  private final long timeoutNs;
  private final String operation;
  private String key;
  private String reason;
  private Reply reply;
  private long sentNs;

  Exchange(Cache cache, SdkHttpRequest request, long network, Keys signer, Front.Call call, long timeoutNs) {
    this.cache = cache;
    this.request = request;
    this.signer = signer;
    this.call = call;
    this.timeoutNs = timeoutNs;
    routes = cache.store.routes();
    route = Route.of(network, request, cache.options.trustRoute);
    bound = signer == null ? null : routes.find(route, signer.id());
    operation = request.firstMatchingHeader("X-Amz-Target").orElse("").replace("DynamoDB_20120810.", "");
    attempt = call == null ? 0 : call.beginAttempt();
  }

  /** Returns whether this is a read that the agent may answer. It counts any other read as bypassed. */
  boolean isForAgent() {
    if (!READS.contains(operation) || cache.isClosed()) {
      return false;
    }
    String obstacle = route.network() == Networks.UNKNOWN ? "unknown_route"
        : signer == null ? "other_credentials"
        : bound == null ? routes.unboundReason(route)
        : bound.link == null ? "not_ringleader"
        : bound.confirmation.holds() ? null : "starting";
    if (obstacle != null) {
      cache.counters.count(obstacle, "", false);
    }
    return obstacle == null;
  }

  /** Returns the key under which the body of a response is kept. */
  static String keyOf(String operation, byte[] requestBody) {
    return operation + new String(requestBody, StandardCharsets.ISO_8859_1);
  }

  /** Returns the kept body of the response, or null. */
  byte[] find(byte[] body) {
    key = keyOf(operation, body);
    Results.Lookup kept = cache.store.results.find(key, routes, new Routes.Caller(route, signer));
    if (kept.reason() != null) {
      reason = call == null || kept.reason().equals("invalidated") ? kept.reason() : call.reason;
      return null;
    }
    cache.counters.slowHits.increment();
    return ((byte[]) kept.value()).clone();
  }

  /** Returns the future of Link.ask. The first attempt takes the reply that the front has already got. */
  CompletableFuture<Reply> ask(byte[] body) {
    Front.Asked earlier = attempt == 1 ? call.asked : null;
    return earlier != null && earlier.isFor(bound, signer, body) ? CompletableFuture.completedFuture(earlier.reply())
        : bound.ask(signer, operation, body);
  }

  /** Returns how long to wait for the agent. */
  long patienceNs() {
    return bound.patienceNs(timeoutNs);
  }

  /** Returns the agent's body of the response, or null if the endpoint must answer. */
  byte[] take(Reply given) {
    reply = given;
    cache.countFailure(reply);
    routes.grant(new Routes.Caller(route, signer), reply, bound);
    if (call != null) {
      routes.grant(new Routes.Caller(call.origin, signer), reply, bound);
    }
    if (reply.kind() != Reply.NEEDS_VERDICT) {
      finish(reply.kind() == Reply.ANSWER);
    }
    return reply.kind() == Reply.ANSWER ? reply.body().clone() : null;
  }

  SdkHttpRequest forEndpoint() {
    sentNs = System.nanoTime();
    return request.toBuilder().putHeader(Confirmation.LABEL_HEADER, "?").build();
  }

  /** Learns the endpoint's cluster and its verdict from its response, which came through `sender`. */
  void observe(SdkHttpResponse response, Confirmation.Sender sender) {
    String label = response.firstMatchingHeader(Confirmation.LABEL_HEADER).orElse("");
    if (response.statusCode() == 200 && signer != null && route.network() != Networks.UNKNOWN) {
      cache.store.learn(route, signer, label, System.nanoTime() - sentNs);
      Binding current = cache.store.routes().find(route, signer.id());
      if (current != null && current.label.equals(label)) {
        current.confirmation.confirm(request, sender, sentNs);
      }
      if (label.isEmpty()) {
        cache.countForeignEndpoint(route.url());
      }
    }
    if (reply != null && reply.kind() == Reply.NEEDS_VERDICT) {
      finish(response.statusCode() == 200 && label.equals(bound.label));
    }
  }

  private void finish(boolean isUsable) {
    if (isUsable && reply.ticket().length > 0) {
      // After a verdict, the front gets the endpoint's response, which the ticket does not cover.
      if (call != null && reply.kind() == Reply.ANSWER) {
        call.answeredBy(attempt, reply);
        return;
      }
      if (!cache.store.results.keep(new Results.Result(key, reply.body(), reply.body().length, reply))) {
        reason = "too_large";
      }
    }
    cache.counters.count(reply.reason().isEmpty() ? reason : reply.reason(), reply.advice(),
        reply.kind() == Reply.ANSWER);
  }

  static SdkHttpFullResponse headersFor(byte[] body) {
    return SdkHttpFullResponse.builder().statusCode(200).statusText("OK")
        .putHeader("Content-Type", "application/x-amz-json-1.0").putHeader("x-amzn-RequestId", "ringleader-cache")
        .putHeader("Content-Length", Integer.toString(body.length)).build();
  }
}
