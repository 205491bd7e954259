package ringleader;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import software.amazon.awssdk.utils.CompletableFutureUtils;

/** Keeps a loop of hits, which never wait for a socket, from filling the stack or holding a shared thread. */
final class Pacing {
  // On average, one in this many hits gives way.
  private static final int HITS_PER_DEFERRAL = 64;
  private static final int FAST_HITS_PER_PARK = 1024;
  private static final int SLOW_HITS_PER_PARK = 16;
  /** The client's completion executor may be an event loop or Runnable::run, so only these threads may wait. */
  private static final Executor THREADS = Threads.newPool("ringleader-completion", 8);

  private Pacing() {}

  /** Lets other virtual threads use the carrier now and then. Java does not preempt them. */
  static void afterBlockingHit(boolean isFast) {
    if (ThreadLocalRandom.current().nextInt(isFast ? FAST_HITS_PER_PARK : SLOW_HITS_PER_PARK) == 0
        && Threads.isVirtual()) {
      LockSupport.parkNanos(20_000);
    }
  }

  /** Returns the future that the application gets for a read. Canceling it cancels the read. */
  static <T> CompletableFuture<T> paced(CompletableFuture<T> read, boolean isPage, Executor completions) {
    boolean isDeferred = read.isDone() && ThreadLocalRandom.current().nextInt(HITS_PER_DEFERRAL) == 0;
    if (!isPage && !isDeferred) {
      return read;
    }
    CompletableFuture<T> shown = isPage ? new Page<>(read, completions) : new CompletableFuture<>();
    if (!isDeferred) {
      CompletableFutureUtils.forwardResultTo(read, shown);
      return shown;
    }
    THREADS.execute(() -> {
      // If the future completed before the caller has chained its next step, that step would use the caller's stack.
      for (int waits = 0; waits < 20 && shown.getNumberOfDependents() == 0; waits++) {
        LockSupport.parkNanos(20_000);
      }
      run(completions, () -> CompletableFutureUtils.forwardResultTo(read, shown));
    });
    return shown;
  }

  private static void run(Executor completions, Runnable task) {
    try {
      completions.execute(task);
    } catch (RejectedExecutionException busy) {
      task.run();
    }
  }

  /** The future of a page. The SDK's paginators recurse for each item, so each page must begin on an empty stack. */
  private static final class Page<T> extends CompletableFuture<T> {
    private final Executor completions;

    Page(CompletableFuture<T> read, Executor completions) {
      this.completions = completions;
      if (!read.isDone()) {
        exceptionally(error -> {
          read.completeExceptionally(error);
          return null;
        });
      }
    }

    @Override
    public CompletableFuture<T> whenComplete(BiConsumer<? super T, ? super Throwable> action) {
      Thread caller = Thread.currentThread();
      return whenCompleteAsync(action, task -> {
        if (Thread.currentThread() == caller) {
          THREADS.execute(() -> run(completions, task));
        } else {
          task.run();
        }
      });
    }
  }
}
