package ringleader;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import software.amazon.awssdk.core.SelectedAuthScheme;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttribute;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.core.interceptor.SdkInternalExecutionAttribute;
import software.amazon.awssdk.http.SdkHttpRequest;

/** The last interceptor. It passes each request's credentials to the HTTP client, under the SDK's id of the call. */
final class Transport implements ExecutionInterceptor {
  private static final String ID_HEADER = "amz-sdk-invocation-id";
  private static final ExecutionAttribute<String> ID =
      new ExecutionAttribute<>("RingleaderId" + Front.class.hashCode());

  private record Origin(Keys keys, Front.Call call, long timeoutNs) {}

  private final Map<String, Origin> origins = new ConcurrentHashMap<>();
  private final Cache cache;
  private final long network;
  private final Timeouts timeouts;

  Transport(Cache cache, long network, Timeouts timeouts) {
    this.cache = cache;
    this.network = network;
    this.timeouts = timeouts;
  }

  @Override
  public void beforeTransmission(Context.BeforeTransmission context, ExecutionAttributes attributes) {
    SelectedAuthScheme<?> scheme = attributes.getAttribute(SdkInternalExecutionAttribute.SELECTED_AUTH_SCHEME);
    context.httpRequest().firstMatchingHeader(ID_HEADER).ifPresent(id -> {
      attributes.putAttribute(ID, id);
      Keys keys = scheme == null ? null : Keys.of(scheme.identity().getNow(null));
      long timeoutNs = timeouts.shortestNs(context.request());
      origins.put(id, new Origin(keys, attributes.getAttribute(Front.CALL), timeoutNs));
    });
  }

  @Override
  public void onExecutionFailure(Context.FailedExecution context, ExecutionAttributes attributes) {
    attributes.getOptionalAttribute(ID).ifPresent(origins::remove);
  }

  Exchange begin(SdkHttpRequest request) {
    Origin origin = request.firstMatchingHeader(ID_HEADER).map(origins::remove).orElse(new Origin(null, null, 0));
    Keys keys = origin.keys();
    // A signer of the application may have used other credentials.
    boolean isSigned = keys != null
        && request.firstMatchingHeader("Authorization").orElse("").contains("Credential=" + keys.id() + "/")
        && request.firstMatchingHeader("X-Amz-Security-Token").orElse("").equals(keys.token());
    return new Exchange(cache, request, network, isSigned ? keys : null, origin.call(), origin.timeoutNs());
  }
}
