package ringleader;

import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.awscore.client.config.AwsClientOption;
import software.amazon.awssdk.core.SdkClient;
import software.amazon.awssdk.core.client.config.SdkAdvancedAsyncClientOption;
import software.amazon.awssdk.core.client.config.SdkAdvancedClientOption;
import software.amazon.awssdk.core.client.config.SdkClientConfiguration;
import software.amazon.awssdk.core.client.config.SdkClientOption;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.identity.spi.IdentityProvider;

/**
 * A second client of the SDK with the configuration of the plain one, whose HTTP client asks the cache first. The
 * provider is null if hits must pass through the SDK. The origin stands for the route before the SDK has built a
 * request: equal origins have equal routes. Clients with equal key prefixes share their results. The codecs are empty
 * if misses must pass through the SDK.
 */
record Twin(SdkClient client, IdentityProvider<?> provider, Executor completions, String origin, String keyPrefix,
    Map<String, Codec> codecs, Timeouts timeouts) {
  private static final AtomicLong LAST_ID = new AtomicLong();

  /** Falls back to the plain client. The SDK has no public way to copy a client, so this reads one private field. */
  static Twin of(SdkClient plain, Cache cache, boolean isAsync) {
    try {
      Field field = plain.getClass().getDeclaredField("clientConfiguration");
      Constructor<? extends SdkClient> constructor = plain.getClass().getDeclaredConstructor(field.getType());
      field.setAccessible(true);
      constructor.setAccessible(true);
      SdkClientConfiguration given = (SdkClientConfiguration) field.get(plain);
      long network = cache.options.trustRoute ? Networks.DIRECT : Networks.of(given, isAsync);
      Timeouts timeouts = Timeouts.of(given);
      Transport transport = new Transport(cache, network, timeouts);
      List<ExecutionInterceptor> interceptors = new ArrayList<>(given.option(SdkClientOption.EXECUTION_INTERCEPTORS));
      interceptors.add(transport);
      SdkClientConfiguration.Builder own =
          given.toBuilder().option(SdkClientOption.EXECUTION_INTERCEPTORS, interceptors);
      if (isAsync) {
        own.option(SdkClientOption.ASYNC_HTTP_CLIENT,
            new AsyncHttp(given.option(SdkClientOption.ASYNC_HTTP_CLIENT), transport));
      } else {
        own.option(SdkClientOption.SYNC_HTTP_CLIENT,
            new SyncHttp(given.option(SdkClientOption.SYNC_HTTP_CLIENT), transport));
      }
      boolean hasHooks = hasHooks(given);
      boolean maySkip = network != Networks.UNKNOWN && (cache.options.skipInterceptors || !hasHooks);
      String keyPrefix = hasHooks ? Long.toString(LAST_ID.incrementAndGet()) : "";
      String origin = keyPrefix + " " + network + " " + given.option(SdkClientOption.ADDITIONAL_HTTP_HEADERS) + " "
          + given.option(SdkClientOption.CLIENT_ENDPOINT_PROVIDER).clientEndpoint();
      // Without a fixed endpoint, the SDK may derive one from the name of the table.
      boolean isDirect =
          !hasHooks && !isAsync && given.option(SdkClientOption.CLIENT_ENDPOINT_PROVIDER).isEndpointOverridden();
      return new Twin(constructor.newInstance(own.build()),
          maySkip ? given.option(AwsClientOption.CREDENTIALS_IDENTITY_PROVIDER) : null,
          given.option(SdkAdvancedAsyncClientOption.FUTURE_COMPLETION_EXECUTOR), origin, keyPrefix,
          isDirect ? Codec.allOf(plain) : Map.of(), timeouts);
    } catch (ReflectiveOperationException | RuntimeException | LinkageError error) {
      cache.counters.fail(plain.getClass().getName() + " is not a client of a known SDK; pass the result of "
          + "the SDK's own builder (" + error + ")");
      return new Twin(plain, null, Runnable::run, "", "", Map.of(), null);
    }
  }

  /** Returns whether the application's code observes calls, or may make two calls with equal requests differ. */
  @SuppressWarnings("deprecation") // Applications still set the older signer.
  private static boolean hasHooks(SdkClientConfiguration given) {
    List<Object> parts = new ArrayList<>(given.option(SdkClientOption.EXECUTION_INTERCEPTORS));
    parts.add(given.option(SdkClientOption.ENDPOINT_PROVIDER));
    parts.add(given.option(SdkClientOption.AUTH_SCHEME_PROVIDER));
    parts.addAll(given.option(SdkClientOption.AUTH_SCHEMES).values());
    parts.add(given.option(SdkAdvancedClientOption.SIGNER));
    return !given.option(SdkClientOption.METRIC_PUBLISHERS).isEmpty()
        || parts.stream().anyMatch(part -> part != null && !Networks.isOfSdk(part));
  }

  boolean maySkip() {
    return provider != null;
  }

  /** Returns null if the provider fails or must wait. The SDK then asks it again. */
  Keys currentKeys(AwsRequestOverrideConfiguration overrides) {
    IdentityProvider<?> own = overrides == null ? null : overrides.credentialsIdentityProvider().orElse(null);
    try {
      CompletableFuture<?> identity = (own == null ? provider : own).resolveIdentity();
      return Keys.of(identity.getNow(null));
    } catch (RuntimeException error) {
      return null;
    }
  }
}
