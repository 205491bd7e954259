package ringleader;

import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import software.amazon.awssdk.utils.ThreadFactoryBuilder;

/** The plug-in's own threads. */
final class Threads {
  private Threads() {}

  /** Returns a pool of platform threads that end when they are idle, so it needs no shutdown. */
  static Executor newPool(String name, int size) {
    ThreadPoolExecutor pool = new ThreadPoolExecutor(size, size, 10, TimeUnit.SECONDS, new LinkedBlockingQueue<>(),
        new ThreadFactoryBuilder().threadNamePrefix(name).daemonThreads(true).build());
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  /** Returns whether the caller is a virtual thread. Java 17 lacks Thread.isVirtual. */
  static boolean isVirtual() {
    return Thread.currentThread().getClass().getName().equals("java.lang.VirtualThread");
  }
}
