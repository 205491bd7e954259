package ringleader;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import software.amazon.awssdk.awscore.AwsRequest;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.core.SdkClient;
import software.amazon.awssdk.core.interceptor.ExecutionAttribute;
import software.amazon.awssdk.utils.CompletableFutureUtils;

/** The client that the application calls. Without interceptors, it serves hits before the SDK does any work. */
final class Front implements InvocationHandler {
  static final ExecutionAttribute<Call> CALL = new ExecutionAttribute<>("RingleaderCall" + Front.class.hashCode());

  /** A read on its way through the SDK. The front keeps its result, so the HTTP client does not. */
  static final class Call {
    final String origin;
    final String reason;
    private volatile Reply reply;
    private int attempts;

    Call(String origin, String reason) {
      this.origin = origin;
      this.reason = reason;
    }

    Reply reply() {
      return reply;
    }

    /** Forgets the reply of the previous attempt, and returns the number of the new one. */
    synchronized int beginAttempt() {
      reply = null;
      return ++attempts;
    }

    /** Ignores an attempt that has timed out, because its ticket does not cover the response of its retry. */
    synchronized void answeredBy(int attempt, Reply given) {
      if (attempt == attempts) {
        reply = given;
      }
    }
  }

  private final SdkClient plain;
  private final Cache cache;
  private final Twin twin;
  private final boolean isAsync;

  private Front(SdkClient plain, CacheOptions options, boolean isAsync) {
    this.plain = plain;
    this.isAsync = isAsync;
    cache = new Cache(options);
    twin = Twin.of(plain, cache, isAsync);
  }

  static <T> T create(Class<T> type, SdkClient plain, CacheOptions options) {
    Front front = new Front(plain, options, type == Ringleader.AsyncClient.class);
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, front));
  }

  @Override
  public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
    switch (method.getName()) {
      case "getItem", "batchGetItem", "query":
        // The other overloads build a request and call this one.
        return arguments[0] instanceof AwsRequest request ? paced(method, read(method, request))
            : InvocationHandler.invokeDefault(proxy, method, arguments);
      case "batchGetItemPaginator", "queryPaginator":
        return InvocationHandler.invokeDefault(proxy, method, arguments);
      case "cache":
        return cache;
      case "equals":
        return proxy == arguments[0];
      case "hashCode":
        return System.identityHashCode(proxy);
      case "toString":
        return plain.toString();
      case "close":
        cache.close();
        plain.close();
        return null;
      default:
        return send(method, arguments);
    }
  }

  private Object send(Method method, Object... arguments) throws Throwable {
    try {
      return method.invoke(cache.isClosed() ? plain : twin.client(), arguments);
    } catch (InvocationTargetException thrown) {
      throw thrown.getCause();
    }
  }

  private Object read(Method method, AwsRequest request) throws Throwable {
    AwsRequestOverrideConfiguration overrides = request.overrideConfiguration().orElse(null);
    boolean maySkip = twin.maySkip() && !cache.isClosed() && allowFastHits(overrides)
        && !Thread.currentThread().isInterrupted();
    String key = maySkip ? Values.keyOf(request, twin.keyPrefix(), method.getName().charAt(0)) : null;
    if (key == null) {
      return send(method, request);
    }
    Routes routes = cache.store.routes();
    String reason = "first_read";
    if (routes.hasGrants()) {
      Keys keys = twin.currentKeys(overrides);
      if (keys == null) {
        return send(method, request);
      }
      Results.Lookup kept = cache.store.results.find(key, routes, new Routes.Caller(twin.origin(), keys));
      reason = kept.reason();
      if (reason == null) {
        return hit(((Values.Kept) kept.value()).response());
      }
    }
    Call call = new Call(twin.origin(), reason);
    Object sent = send(method, request.toBuilder().overrideConfiguration(
        (overrides == null ? AwsRequestOverrideConfiguration.builder() : overrides.toBuilder())
            .putExecutionAttribute(CALL, call).build()).build());
    if (sent instanceof CompletableFuture<?> future) {
      // Canceling the returned future cancels the SDK's.
      return CompletableFutureUtils.forwardExceptionTo(future.thenApply(response -> keep(key, call, response)), future);
    }
    return keep(key, call, sent);
  }

  /** Returns whether the overrides are only timeouts, credentials, and the names that paginators and mappers add. */
  private static boolean allowFastHits(AwsRequestOverrideConfiguration overrides) {
    if (overrides == null) {
      return true;
    }
    AwsRequestOverrideConfiguration.Builder allowed = AwsRequestOverrideConfiguration.builder();
    overrides.apiNames().forEach(allowed::addApiName);
    overrides.apiCallTimeout().ifPresent(allowed::apiCallTimeout);
    overrides.apiCallAttemptTimeout().ifPresent(allowed::apiCallAttemptTimeout);
    overrides.credentialsIdentityProvider().ifPresent(allowed::credentialsProvider);
    return allowed.build().equals(overrides);
  }

  private Object hit(Object response) {
    cache.counters.fastHits.increment();
    if (isAsync) {
      return CompletableFuture.completedFuture(response);
    }
    Pacing.afterBlockingHit(true);
    return response;
  }

  private Object paced(Method method, Object result) {
    return result instanceof CompletableFuture<?> future
        ? Pacing.paced(future, !method.getName().equals("getItem"), twin.completions()) : result;
  }

  private Object keep(String key, Call call, Object response) {
    Reply reply = call.reply();
    if (reply != null) {
      Values.Kept value = new Values.Kept(response);
      boolean fits = cache.store.results.keep(new Results.Result(key, value, value.size(), reply));
      cache.counters.count(fits ? call.reason : "too_large", "", true);
    }
    return response;
  }
}
