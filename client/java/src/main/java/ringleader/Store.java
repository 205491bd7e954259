package ringleader;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The state that all caches with equal options share, so that a new client has hits at once. It is thread-safe. */
final class Store {
  private static final long LINGER_S = 60;
  /** A null value stands for a store that has been closed. */
  private static final Map<List<Object>, Store> STORES = new HashMap<>();

  final Results results;
  final Warnings warnings = new Warnings();
  private final CacheOptions options;
  /** The key is a cluster's id. The value is null for endpoints that name no cluster. */
  private final Map<String, Link> links = new HashMap<>();
  private volatile Routes routes = new Routes();
  private volatile Binding latest;
  private boolean isClosed;
  // STORES guards these two.
  private int users;
  private boolean wasAcquired;

  private Store(CacheOptions options) {
    this.options = options;
    results = new Results(options.bytesMax / 2);
  }

  /** Returns a store that the caller must release once. */
  static Store acquire(CacheOptions options) {
    synchronized (STORES) {
      Store store = STORES.get(options.values());
      if (store == null) {
        store = new Store(options);
        // A program that opens a closed store again makes short-lived clients.
        if (STORES.containsKey(options.values())) {
          store.users++;
          store.linger();
        }
        STORES.put(options.values(), store);
      }
      store.users++;
      store.wasAcquired = true;
      return store;
    }
  }

  /** Releases the store after a whole period without a new client. */
  private void linger() {
    wasAcquired = false;
    CompletableFuture.delayedExecutor(LINGER_S, TimeUnit.SECONDS).execute(() -> {
      synchronized (STORES) {
        if (wasAcquired) {
          linger();
        } else {
          release();
        }
      }
    });
  }

  void release() {
    synchronized (STORES) {
      if (--users > 0) {
        return;
      }
      STORES.put(options.values(), null);
    }
    synchronized (this) {
      isClosed = true;
      results.close();
      links.values().stream().filter(Objects::nonNull).forEach(Link::release);
    }
  }

  Routes routes() {
    return routes;
  }

  /** Returns the newest binding that has an agent, or null. */
  Binding latest() {
    return latest;
  }

  /** Notes that a request on the route has got status 200 and the label. */
  void learn(Route route, Keys signer, String label, long tookNs) {
    Binding bound = routes.find(route, signer.id());
    if (bound != null && bound.label.equals(label)) {
      bound.noteResponse(tookNs);
    } else {
      bind(route, signer, label, bound != null);
    }
  }

  private synchronized void bind(Route route, Keys signer, String label, boolean hasMoved) {
    if (isClosed) {
      return;
    }
    String cluster = label.split("/", 2)[0];
    boolean isNew = !links.containsKey(cluster);
    if (isNew) {
      links.put(cluster, label.isEmpty() ? null : Link.acquire(new Launcher(options, label), cluster));
    }
    // The other routes may have moved too.
    if (isNew || hasMoved) {
      routes = new Routes();
    }
    Binding bound = new Binding(label, signer, links.get(cluster));
    routes.add(route, bound);
    if (bound.link != null) {
      latest = bound;
      bound.link.prepare();
    }
  }
}
