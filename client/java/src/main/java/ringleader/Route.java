package ringleader;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import software.amazon.awssdk.http.SdkHttpRequest;

/** Everything but the credentials that may select the cluster of a request. The network comes from Networks. */
record Route(long network, String url, Map<String, List<String>> headers) {
  // These name the headers of the SDK and of tracers, which differ between requests and select no cluster.
  private static final List<String> NEUTRAL_PREFIXES = List.of("x-amz", "amz-", "content-", "accept", "authorization",
      "user-agent", "x-ringleader-", "b3", "x-b3-", "baggage", "x-datadog-", "x-instana-", "newrelic", "sw8");
  private static final List<String> NEUTRAL_PARTS = List.of("trace", "span", "request-id", "requestid", "correlation");

  static Route of(long network, SdkHttpRequest request, boolean isTrusted) {
    Map<String, List<String>> headers = new TreeMap<>();
    request.forEachHeader((name, values) -> {
      if (!isTrusted && !isNeutral(name.toLowerCase(Locale.ROOT))) {
        headers.put(name, values);
      }
    });
    return new Route(network, request.protocol() + "://" + request.host() + ":" + request.port()
        + request.encodedPath() + request.encodedQueryParameters().map("?"::concat).orElse(""), headers);
  }

  private static boolean isNeutral(String name) {
    return NEUTRAL_PREFIXES.stream().anyMatch(name::startsWith) || NEUTRAL_PARTS.stream().anyMatch(name::contains);
  }
}
