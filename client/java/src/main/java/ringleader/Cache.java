package ringleader;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/** The cache of one client. Clients with equal options share their results. It is thread-safe. */
public final class Cache implements AutoCloseable {
  final CacheOptions options;
  final Store store;
  final Counters counters;
  private final AtomicReference<Reply> countedFailure = new AtomicReference<>();
  private final AtomicBoolean isForeign = new AtomicBoolean();
  private final AtomicBoolean isClosed = new AtomicBoolean();

  Cache(CacheOptions options) {
    this.options = options;
    store = Store.acquire(options);
    counters = new Counters(store.warnings);
  }

  /** Returns the current counts. */
  public Statistics statistics() {
    Binding bound = store.latest();
    return bound == null || isClosed() ? counters.snapshot(0, 0, 0)
        : counters.snapshot(store.results.entries(), store.results.size(), bound.link.pid());
  }

  /** Returns the agent's metrics, or nothing while no agent answers. It may block for a second. */
  public String agentPrometheusText() {
    Binding bound = store.latest();
    if (bound == null || isClosed()) {
      return "";
    }
    Reply reply = Link.await(bound.ask(bound.firstKeys, "Metrics", new byte[0]), Connection.REPLY_TIMEOUT_NS);
    countFailure(reply);
    return reply.kind() == Reply.ANSWER ? new String(reply.body(), UTF_8) : "";
  }

  /** Makes the client a plain one, and releases the agent. */
  @Override
  public void close() {
    if (!isClosed.getAndSet(true)) {
      store.release();
    }
  }

  boolean isClosed() {
    return isClosed.get();
  }

  /** Ignores failures after the close, which may have caused them. */
  void countFailure(Reply reply) {
    if (reply.kind() == Reply.FAILED && !isClosed() && countedFailure.getAndSet(reply) != reply) {
      counters.fail(new String(reply.body(), UTF_8));
    }
  }

  void countForeignEndpoint(String url) {
    if (!isForeign.getAndSet(true)) {
      counters.fail(url + " is not a Ringleader gateway, or is of a release without the SDK cache");
    }
  }
}
