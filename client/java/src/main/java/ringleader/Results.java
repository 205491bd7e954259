package ringleader;

import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The kept results. It evicts in the order of insertion, and gives a used result a second chance. */
final class Results {
  private static final int ENTRY_BYTES = 300;

  private record Key(long scope, String request) {}

  /** Either the value of a hit, or the reason why there is none. */
  record Lookup(Object value, String reason) {}

  /** A kept response: either an object of the SDK or a body. */
  static final class Result {
    private final Object value;
    private final Key key;
    private final long size;
    private final Board board;
    private final byte[] ticket;
    private volatile boolean isUsed;

    Result(String key, Object value, long valueBytes, Reply reply) {
      this.key = new Key(reply.scope(), key);
      this.value = value;
      board = reply.board();
      ticket = reply.ticket();
      size = ENTRY_BYTES + key.length() + ticket.length + valueBytes;
    }

    /** Returns why the result may not be served. Otherwise it has counted a hit on the board, and returns null. */
    private String obstacle(Routes.Grant grant) {
      long nowNs = board.check(ticket);
      if (nowNs == Board.INVALID) {
        return "invalidated";
      }
      if (!isUsed) {
        isUsed = true;
      }
      return grant.obstacle(nowNs);
    }
  }

  private final Map<Key, Result> byKey = new ConcurrentHashMap<>();
  private final Set<Result> order = new LinkedHashSet<>();
  private final long bytesMax;
  private long size;
  private long boardId;
  private boolean isClosed;

  Results(long bytesMax) {
    this.bytesMax = bytesMax;
  }

  Lookup find(String key, Routes routes, Routes.Caller caller) {
    Routes.Grant grant = routes.grantOf(caller);
    Result kept = grant == null ? null : byKey.get(new Key(grant.scope, key));
    String reason = kept != null ? kept.obstacle(grant)
        : grant == null && routes.hasGrants() ? "credentials_changed" : "first_read";
    return new Lookup(reason == null ? kept.value : null, reason);
  }

  /** Returns whether a result is kept under the key, even one whose ticket has ended. */
  boolean has(Routes.Grant grant, String key) {
    return byKey.containsKey(new Key(grant.scope, key));
  }

  /** Returns false if the result is too large. */
  synchronized boolean keep(Result fresh) {
    if (fresh.size > bytesMax / 4 || isClosed) {
      return isClosed;
    }
    // The results of a former agent are invalid, and would keep its shared memory mapped.
    if (fresh.board.id != boardId) {
      boardId = fresh.board.id;
      clear();
    }
    Result replaced = byKey.put(fresh.key, fresh);
    if (order.remove(replaced)) {
      size -= replaced.size;
    }
    for (int chances = order.size(); size + fresh.size > bytesMax; chances--) {
      Iterator<Result> oldestFirst = order.iterator();
      Result oldest = oldestFirst.next();
      oldestFirst.remove();
      if (oldest.isUsed && chances > 0) {
        oldest.isUsed = false;
        order.add(oldest);
      } else {
        byKey.remove(oldest.key);
        size -= oldest.size;
      }
    }
    order.add(fresh);
    size += fresh.size;
    return true;
  }

  synchronized void close() {
    isClosed = true;
    clear();
  }

  synchronized long entries() {
    return order.size();
  }

  synchronized long size() {
    return size;
  }

  private void clear() {
    byKey.clear();
    order.clear();
    size = 0;
  }
}
