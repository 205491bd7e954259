package ringleader;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import software.amazon.awssdk.core.RequestOverrideConfiguration;
import software.amazon.awssdk.core.SdkRequest;
import software.amazon.awssdk.core.client.config.SdkClientConfiguration;
import software.amazon.awssdk.core.client.config.SdkClientOption;

/** A client's timeouts for a whole call and for one attempt. Each is null if the client has none. */
record Timeouts(Duration call, Duration attempt) {
  /** The SDK counts whole milliseconds, and takes 0 for no timeout. */
  private static final Duration LEFT_MIN = Duration.ofMillis(1);

  static Timeouts of(SdkClientConfiguration given) {
    return new Timeouts(given.option(SdkClientOption.API_CALL_TIMEOUT),
        given.option(SdkClientOption.API_CALL_ATTEMPT_TIMEOUT));
  }

  /** Returns the shortest timeout of the client and the request, or Long.MAX_VALUE. */
  long shortestNs(SdkRequest request) {
    long ownNs = request.overrideConfiguration().map(own -> Math.min(
        nanosOf(own.apiCallTimeout().orElse(null)), nanosOf(own.apiCallAttemptTimeout().orElse(null))))
        .orElse(Long.MAX_VALUE);
    return Math.min(ownNs, Math.min(nanosOf(call), nanosOf(attempt)));
  }

  /** Returns the rest of the call's timeout after it has spent some time outside the SDK, or null if it has none. */
  Duration leftOf(SdkRequest request, long spentNs) {
    Duration whole =
        request.overrideConfiguration().flatMap(RequestOverrideConfiguration::apiCallTimeout).orElse(call);
    if (whole == null || whole.compareTo(LEFT_MIN) < 0) {
      return whole;
    }
    Duration left = whole.minusNanos(spentNs);
    return left.compareTo(LEFT_MIN) < 0 ? LEFT_MIN : left;
  }

  private static long nanosOf(Duration timeout) {
    return timeout == null ? Long.MAX_VALUE : TimeUnit.NANOSECONDS.convert(timeout);
  }
}
