package ringleader;

import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.SdkHttpResponse;

/** Keeps a label valid while the endpoint of its route repeats it. It is thread-safe. */
final class Confirmation {
  static final String LABEL_HEADER = "x-ringleader-cluster";
  private static final long CONFIRM_AFTER_NS = TimeUnit.SECONDS.toNanos(3);
  private static final long LABEL_LIFE_NS = TimeUnit.SECONDS.toNanos(8);
  private static final Executor THREADS = Threads.newPool("ringleader-label", 4);

  /** An HTTP client that sends a request without a body. It may block. */
  interface Sender extends Function<SdkHttpRequest, CompletableFuture<SdkHttpResponse>> {}

  private final String label;
  // By System.nanoTime, the label is due for a confirmation at the first time, and ends at the second.
  private long dueNs;
  private long endsNs = System.nanoTime() - LABEL_LIFE_NS;
  private SdkHttpRequest latest;
  private Sender sender;

  Confirmation(String label) {
    this.label = label;
  }

  /** Notes that the request has got the label. */
  synchronized void confirm(SdkHttpRequest request, Sender through, long sentNs) {
    latest = request;
    sender = through;
    if (sentNs + LABEL_LIFE_NS - endsNs > 0) {
      dueNs = sentNs + CONFIRM_AFTER_NS;
      endsNs = sentNs + LABEL_LIFE_NS;
    }
  }

  /** Returns whether the label still counts, and confirms it in the background when that is due. */
  synchronized boolean holds() {
    long nowNs = System.nanoTime();
    if (nowNs - endsNs >= 0) {
      return false;
    }
    if (nowNs - dueNs >= 0) {
      dueNs = nowNs + CONFIRM_AFTER_NS;
      SdkHttpRequest request = latest;
      Sender through = sender;
      // After an error, the label ends with its life.
      THREADS.execute(() -> CompletableFuture.completedFuture(questionLike(request)).thenCompose(through)
          .thenAccept(response -> take(response.firstMatchingHeader(LABEL_HEADER).orElse(""), nowNs)));
    }
    return true;
  }

  private synchronized void take(String current, long sentNs) {
    if (current.equals(label)) {
      confirm(latest, sender, sentNs);
    } else if (!current.isEmpty()) {
      endsNs = sentNs;
    }
  }

  private static SdkHttpRequest questionLike(SdkHttpRequest request) {
    SdkHttpRequest.Builder question = request.toBuilder().method(SdkHttpMethod.GET).putHeader(LABEL_HEADER, "?");
    request.forEachHeader((name, values) -> {
      if (name.toLowerCase(Locale.ROOT).matches("content-.*|x-amz-target")) {
        question.removeHeader(name);
      }
    });
    return question.build();
  }
}
