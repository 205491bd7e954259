package ringleader;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import software.amazon.awssdk.awscore.AwsRequest;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.core.SdkClient;
import software.amazon.awssdk.core.interceptor.ExecutionAttribute;
import software.amazon.awssdk.utils.CompletableFutureUtils;

/**
 * The client that the application calls. Without interceptors, it serves hits before the SDK does any work,
 * and a synchronous one also takes its misses straight to the agent.
 */
final class Front implements InvocationHandler {
  static final ExecutionAttribute<Call> CALL = new ExecutionAttribute<>("RingleaderCall" + Front.class.hashCode());

  /** A request that the front has sent to the agent itself. */
  record Asked(Binding bound, Keys signer, byte[] body, Reply reply) {
    /** The SDK may have got other credentials than the front, and those must not get this reply's grant. */
    boolean isFor(Binding otherBound, Keys otherSigner, byte[] otherBody) {
      return bound == otherBound && signer.equals(otherSigner) && Arrays.equals(body, otherBody);
    }
  }

  /** A read on its way through the SDK. The front keeps its result, so the HTTP client does not. */
  static final class Call {
    final String origin;
    final String reason;
    /** It is null unless the front has asked the agent. */
    final Asked asked;
    private volatile Reply reply;
    private int attempts;

    Call(String origin, String reason, Asked asked) {
      this.origin = origin;
      this.asked = asked;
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
    if (!routes.hasGrants()) {
      return sendMiss(method, request, key, new Call(twin.origin(), "first_read", null), 0);
    }
    Keys keys = twin.currentKeys(overrides);
    if (keys == null) {
      return send(method, request);
    }
    Routes.Caller caller = new Routes.Caller(twin.origin(), keys);
    Results.Lookup kept = cache.store.results.find(key, routes, caller);
    if (kept.reason() == null) {
      return hit(((Values.Kept) kept.value()).response());
    }
    long begunNs = System.nanoTime();
    Codec codec = twin.codecs().get(method.getName());
    Asked asked = codec == null ? null : askAgent(codec, request, routes, caller);
    Object response = asked != null && asked.reply.kind() == Reply.ANSWER ? codec.parse(asked.reply.body()) : null;
    if (response == null) {
      return sendMiss(method, request, key, new Call(twin.origin(), kept.reason(), asked), System.nanoTime() - begunNs);
    }
    routes.grant(caller, asked.reply, asked.bound);
    return keep(key, kept.reason(), asked.reply, response);
  }

  /** Asks the agent that has given the caller its grant. Returns null if the read must pass through the SDK first. */
  private Asked askAgent(Codec codec, AwsRequest request, Routes routes, Routes.Caller caller) {
    Routes.Grant grant = routes.grantOf(caller);
    boolean holds = grant != null && grant.obstacle(Libc.clockNs(Libc.CLOCK_BOOTTIME)) == null;
    byte[] body = holds ? codec.serialize(request) : null;
    // The HTTP client keeps the results that have needed the endpoint's verdict.
    if (body == null || cache.store.results.has(grant, Exchange.keyOf(codec.operation(), body))) {
      return null;
    }
    Binding bound = grant.bound;
    Reply reply = bound.link.askAndWait(bound.requestOf(caller.keys(), codec.operation(), body),
        bound.patienceNs(twin.timeouts().shortestNs(request)));
    cache.countFailure(reply);
    return new Asked(bound, caller.keys(), body, reply);
  }

  private Object sendMiss(Method method, AwsRequest request, String key, Call call, long spentNs) throws Throwable {
    AwsRequestOverrideConfiguration.Builder overrides = request.overrideConfiguration()
        .map(AwsRequestOverrideConfiguration::toBuilder).orElseGet(AwsRequestOverrideConfiguration::builder);
    if (call.asked != null) {
      overrides.apiCallTimeout(twin.timeouts().leftOf(request, spentNs));
    }
    Object sent = send(method,
        request.toBuilder().overrideConfiguration(overrides.putExecutionAttribute(CALL, call).build()).build());
    if (sent instanceof CompletableFuture<?> future) {
      // Canceling the returned future cancels the SDK's.
      return CompletableFutureUtils.forwardExceptionTo(
          future.thenApply(response -> keep(key, call.reason, call.reply(), response)), future);
    }
    return keep(key, call.reason, call.reply(), sent);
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

  /** Counts the miss, and keeps its response if that has a ticket. Without a reply, the HTTP client has counted it. */
  private Object keep(String key, String reason, Reply reply, Object response) {
    if (reply != null && reply.ticket().length == 0) {
      cache.counters.count(reply.reason().isEmpty() ? reason : reply.reason(), reply.advice(), true);
    } else if (reply != null) {
      Values.Kept value = new Values.Kept(response);
      boolean fits = cache.store.results.keep(new Results.Result(key, value, value.size(), reply));
      cache.counters.count(fits ? reason : "too_large", "", true);
    }
    return response;
  }
}
