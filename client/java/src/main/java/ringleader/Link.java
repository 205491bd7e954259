package ringleader;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;

/** A pool of connections to one agent, which all caches of the process share. It backs off while the agent fails. */
final class Link {
  // Each of these threads and callers uses one connection at a time.
  private static final int THREADS_MAX = 32;
  private static final int WAITING_CALLERS_MAX = 8;
  private static final int REQUEST_BYTES_MAX = 1 << 20;
  private static final long PAUSE_MIN_NS = 500_000_000;
  private static final long PAUSE_MAX_NS = 32 * PAUSE_MIN_NS;
  /** It is the shortest lease term. */
  private static final long LEAVE_TIMEOUT_NS = 300_000_000;
  private static final Map<String, Link> LINKS = new HashMap<>();

  private final Launcher launcher;
  private final String key;
  /** These threads wait for callers that must not block in a native call, such as virtual threads. */
  private final Executor threads = Threads.newPool("ringleader", THREADS_MAX);
  private final Semaphore waitingCallers = new Semaphore(WAITING_CALLERS_MAX);
  /** The open requests whose reads have stopped waiting. */
  private final AtomicInteger overdue = new AtomicInteger();
  private final Deque<Connection> idle = new ArrayDeque<>();
  private final Thread exitHook = new Thread(this::leave, "ringleader-leave");
  private volatile boolean wasConnected;
  /** LINKS guards it. */
  private int users;
  private volatile boolean isReleased;
  /** It names an agent that has greeted and not failed since. */
  private volatile int pid;
  private boolean isConnecting;
  /** No read has got the failure yet. */
  private volatile boolean isUnreported;
  private Reply failure;
  private long pauseNs = PAUSE_MIN_NS;
  private long pausedUntilNs = System.nanoTime();

  private Link(Launcher launcher, String key) {
    this.key = key;
    this.launcher = launcher;
    try {
      Runtime.getRuntime().addShutdownHook(exitHook);
    } catch (IllegalStateException ignored) {
      // The JVM is shutting down, and only release can still leave.
    }
  }

  /** Gives each cluster its own link, because a named agent fails for all clusters but one. */
  static Link acquire(Launcher launcher, String cluster) {
    synchronized (LINKS) {
      Link shared = LINKS.computeIfAbsent(cluster + "/" + launcher.name, key -> new Link(launcher, key));
      shared.users++;
      return shared;
    }
  }

  void release() {
    synchronized (LINKS) {
      if (--users > 0) {
        return;
      }
      LINKS.remove(key);
    }
    isReleased = true;
    disconnect();
    launcher.release();
    leave();
    try {
      Runtime.getRuntime().removeShutdownHook(exitHook);
    } catch (IllegalStateException ignored) {
      // The hook is running already.
    }
  }

  /** Lets the agent release its leases, because the end of this process may kill it. */
  private void leave() {
    if (!wasConnected) {
      return;
    }
    long begunNs = System.nanoTime();
    try {
      Connection last = Connection.open(launcher.name, LEAVE_TIMEOUT_NS, () -> false);
      try {
        last.ask("Leave\n\n\n\n\n".getBytes(StandardCharsets.UTF_8),
            () -> System.nanoTime() - begunNs > LEAVE_TIMEOUT_NS);
      } finally {
        last.close();
      }
    } catch (IOException ignored) {
      // The agent has ended, or writers wait until its leases expire.
    }
  }

  int pid() {
    return pid;
  }

  /**
   * Returns the agent's reply, which is the same failed one throughout a backoff. A read that stops waiting completes
   * the future itself. Its request then stays open, and other reads avoid the agent until it has answered or failed.
   */
  CompletableFuture<Reply> ask(byte[] request) {
    if (request.length > REQUEST_BYTES_MAX) {
      return CompletableFuture.completedFuture(Reply.declined("too_large"));
    }
    if (overdue.get() > 0) {
      return CompletableFuture.completedFuture(Reply.SLOW);
    }
    CompletableFuture<Reply> awaited = new CompletableFuture<>();
    CompletableFuture<Reply> exchanged =
        CompletableFuture.supplyAsync(() -> awaited.isDone() ? Reply.CANCELED : exchange(request), threads);
    awaited.thenAccept(reply -> {
      if (reply.kind() == Reply.FAILED) {
        isUnreported = false;
      } else if (!exchanged.isDone()) {
        markOverdue(exchanged);
      }
    });
    exchanged.thenAccept(awaited::complete);
    return awaited;
  }

  /** Does the same as ask and await. If possible, the caller uses the socket itself, which saves two wake-ups. */
  Reply askAndWait(byte[] request, long patienceNs) {
    Connection used = Threads.isVirtual() || request.length > REQUEST_BYTES_MAX ? null : borrow();
    if (used == null) {
      return await(ask(request), patienceNs);
    }
    Thread caller = Thread.currentThread();
    long begunNs = System.nanoTime();
    Reply reply;
    try {
      used.begin(request);
      reply = finish(used, () -> caller.isInterrupted() ? 0 : patienceNs - (System.nanoTime() - begunNs));
    } finally {
      waitingCallers.release();
    }
    if (reply == null) {
      CompletableFuture<Reply> late = CompletableFuture.supplyAsync(() -> finish(used, Connection.UNLIMITED), threads);
      markOverdue(late);
      return caller.isInterrupted() ? Reply.CANCELED : Reply.SLOW;
    }
    if (reply.kind() == Reply.FAILED) {
      isUnreported = false;
    }
    return reply;
  }

  /** Returns an idle connection with a permit of waitingCallers, or null. */
  private synchronized Connection borrow() {
    boolean isUsable = !idle.isEmpty() && overdue.get() == 0 && !isUnreported && !isPaused();
    return isUsable && waitingCallers.tryAcquire() ? idle.pollLast() : null;
  }

  private void markOverdue(CompletableFuture<Reply> exchanged) {
    overdue.incrementAndGet();
    exchanged.whenComplete((late, error) -> overdue.decrementAndGet());
  }

  /** Blocks until a future of ask has its reply, the patience ends, or the thread is interrupted. */
  static Reply await(CompletableFuture<Reply> asked, long patienceNs) {
    try {
      return asked.get(patienceNs, TimeUnit.NANOSECONDS);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      asked.complete(Reply.CANCELED);
    } catch (TimeoutException | ExecutionException late) {
      asked.complete(Reply.SLOW);
    }
    return asked.join();
  }

  private Reply exchange(byte[] request) {
    Connection used;
    synchronized (this) {
      if (isUnreported || isPaused()) {
        return failure;
      }
      used = idle.pollLast();
      if (used == null && pid == 0) {
        prepare();
        return Reply.declined("starting");
      }
    }
    try {
      used = used != null ? used : Connection.open(launcher.name, Connection.REPLY_TIMEOUT_NS, () -> isReleased);
    } catch (IOException error) {
      disconnect();
      return backOff(error.getMessage());
    }
    used.begin(request);
    return finish(used, Connection.UNLIMITED);
  }

  /** Ends the open request of the connection. Returns null, and leaves it open, if the patience ends first. */
  private Reply finish(Connection used, LongSupplier patienceNs) {
    try {
      Reply reply = used.proceed(patienceNs, () -> isReleased);
      if (reply == null) {
        return null;
      }
      synchronized (this) {
        add(used);
        if (reply.kind() == Reply.FAILED) {
          return backOff(new String(reply.body(), StandardCharsets.UTF_8));
        }
        pauseNs = PAUSE_MIN_NS;
      }
      return reply;
    } catch (IOException error) {
      // The connection is closed, so no other request receives its reply.
      used.close();
      disconnect();
      return backOff(error.getMessage());
    }
  }

  /** Makes the first connection in the background, so that no read waits for the agent's start. */
  synchronized void prepare() {
    if (pid == 0 && !isConnecting && !isPaused() && !isReleased) {
      Thread thread = new Thread(this::connect, "ringleader-start");
      thread.setDaemon(true);
      thread.start();
      isConnecting = true;
    }
  }

  private void connect() {
    String cause = null;
    try {
      add(launcher.connect(() -> isReleased));
    } catch (IOException | InterruptedException error) {
      cause = String.valueOf(error.getMessage());
    } catch (LinkageError | RuntimeException error) {
      cause = "JNA cannot call the C library: " + error;
    }
    synchronized (this) {
      isConnecting = false;
      if (cause != null) {
        backOff(cause);
      }
    }
    if (isReleased) {
      launcher.release();
    }
  }

  private synchronized void add(Connection usable) {
    idle.addLast(usable);
    pid = usable.pid();
    wasConnected = true;
    if (isReleased) {
      disconnect();
    }
  }

  private synchronized void disconnect() {
    idle.forEach(Connection::close);
    idle.clear();
    pid = 0;
  }

  private boolean isPaused() {
    return System.nanoTime() - pausedUntilNs < 0;
  }

  private synchronized Reply backOff(String cause) {
    if (!isPaused()) {
      isUnreported = true;
      failure = Reply.failed(cause.getBytes(StandardCharsets.UTF_8));
      pausedUntilNs = System.nanoTime() + pauseNs;
      pauseNs = Math.min(2 * pauseNs, PAUSE_MAX_NS);
    }
    return failure;
  }
}
