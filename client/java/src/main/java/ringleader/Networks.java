package ringleader;

import java.lang.reflect.Field;
import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import software.amazon.awssdk.core.client.config.SdkClientConfiguration;
import software.amazon.awssdk.core.client.config.SdkClientOption;

/** Numbers HTTP clients. Two share a number only if they reach the same server for each URL. */
final class Networks {
  /** The application's code may choose a server for each request. */
  static final long UNKNOWN = -1;
  static final long DIRECT = 0;
  private static final AtomicLong LAST = new AtomicLong();
  private static final Map<Object, Long> NUMBERS = Collections.synchronizedMap(new WeakHashMap<>());

  private Networks() {}

  static long of(SdkClientConfiguration given, boolean isAsync) {
    Object client = isAsync ? given.option(SdkClientOption.ASYNC_HTTP_CLIENT)
        : given.option(SdkClientOption.SYNC_HTTP_CLIENT);
    Object builder = isAsync ? given.option(SdkClientOption.CONFIGURED_ASYNC_HTTP_CLIENT_BUILDER)
        : given.option(SdkClientOption.CONFIGURED_SYNC_HTTP_CLIENT_BUILDER);
    if (choosesServers(client)) {
      return UNKNOWN;
    }
    // The SDK wraps an HTTP client that the application has made.
    Object own = fieldOf(client, "delegate");
    return own == null && (builder == null || isDirect(builder)) ? DIRECT
        : NUMBERS.computeIfAbsent(own == null ? client : own, unused -> LAST.incrementAndGet());
  }

  static boolean isOfSdk(Object part) {
    return part.getClass().getName().startsWith("software.amazon.awssdk.");
  }

  /** Follows the fields through which the SDK's HTTP clients choose a connection. */
  private static boolean choosesServers(Object part) {
    return part != null && (!isOfSdk(part) && !part.getClass().getName().matches("org\\.apache\\.(http|hc)\\..*")
        || Stream.of("delegate", "httpClient", "routePlanner", "connectionFactory")
            .anyMatch(name -> choosesServers(fieldOf(part, name))));
  }

  private static boolean isDirect(Object builder) {
    Object proxy = fieldOf(builder, "proxyConfiguration");
    return isOfSdk(builder) && (proxy == null || fieldOf(proxy, "host") == null)
        && Stream.of("dnsResolver", "socketFactory", "tlsStrategy", "httpRoutePlanner")
            .allMatch(name -> fieldOf(builder, name) == null);
  }

  /** Returns null if there is no such field, and an object of no known type if the field cannot be read. */
  private static Object fieldOf(Object owner, String name) {
    try {
      for (Class<?> type = owner.getClass(); type != null; type = type.getSuperclass()) {
        for (Field field : type.getDeclaredFields()) {
          if (field.getName().equals(name)) {
            field.setAccessible(true);
            return field.get(owner);
          }
        }
      }
      return null;
    } catch (IllegalAccessException | RuntimeException refused) {
      return refused;
    }
  }
}
