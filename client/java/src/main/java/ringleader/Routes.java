package ringleader;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The bindings and grants of all clients of a store. The store replaces this object when an endpoint may have moved,
 * so a late reply cannot restore a grant. It is thread-safe.
 */
final class Routes {
  private static final int ENTRIES_MAX = 4096;

  /** A client may use the results of this scope until a time of the boot clock, while its label holds. */
  static final class Grant {
    private static final long CHECK_PERIOD_NS = 100_000_000;

    final long scope;
    final Binding bound;
    private final long untilNs;
    private volatile long checkAtNs; // A hit takes no lock and reads no second clock before this time.

    Grant(Reply reply, Binding bound) {
      scope = reply.scope();
      untilNs = reply.scopeEndNs();
      this.bound = bound;
    }

    /** Returns why it does not hold at this time of the boot clock, or null. */
    String obstacle(long nowNs) {
      if (nowNs < checkAtNs) {
        return null;
      }
      if (nowNs >= untilNs) {
        return "credentials_changed";
      }
      if (!bound.confirmation.holds()) {
        return "starting";
      }
      checkAtNs = Math.min(nowNs + CHECK_PERIOD_NS, untilNs);
      return null;
    }
  }

  /** The origin is a route, or the origin of a Twin. */
  record Caller(Object origin, Keys keys) {}

  /** The access key id is empty for the route's latest binding. */
  private record Signed(Route route, String keyId) {}

  private final Map<Signed, Binding> bindings = new ConcurrentHashMap<>();
  private final Map<Caller, Grant> grants = new ConcurrentHashMap<>();

  /** Returns the binding that holds for the route and the access key id, or null. */
  Binding find(Route route, String keyId) {
    Binding own = bindings.get(new Signed(route, keyId));
    Binding latest = own != null ? null : bindings.get(new Signed(route, ""));
    // The agent of a secured cluster refuses the keys of another one.
    return latest != null && latest.label.endsWith("/secured/") ? latest : own;
  }

  String unboundReason(Route route) {
    return bindings.isEmpty() ? "starting"
        : bindings.containsKey(new Signed(route, "")) ? "credentials_changed" : "other_endpoint";
  }

  void add(Route route, Binding bound) {
    put(bindings, new Signed(route, bound.firstKeys.id()), bound);
    put(bindings, new Signed(route, ""), bound);
  }

  boolean hasGrants() {
    return !grants.isEmpty();
  }

  Grant grantOf(Caller caller) {
    return grants.get(caller);
  }

  void grant(Caller caller, Reply reply, Binding bound) {
    if (reply.scopeEndNs() != 0) {
      put(grants, caller, new Grant(reply, bound));
    }
  }

  private static <K, V> void put(Map<K, V> map, K key, V value) {
    if (map.size() >= ENTRIES_MAX) {
      map.clear();
    }
    map.put(key, value);
  }
}
