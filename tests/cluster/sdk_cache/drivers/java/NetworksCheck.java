package ringleader;

import java.net.URI;
import java.util.function.UnaryOperator;
import org.apache.hc.client5.http.HttpRoute;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.apache5.Apache5HttpClient;
import software.amazon.awssdk.http.apache5.ProxyConfiguration;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.DynamoDbClientBuilder;

/** Prints the origins of clients with different HTTP clients, or "unknown". It makes no request. */
final class NetworksCheck {
  private NetworksCheck() {}

  private static void print(UnaryOperator<DynamoDbClientBuilder> setUp) {
    DynamoDbClient plain = setUp.apply(DynamoDbClient.builder()).endpointOverride(URI.create("http://127.0.0.1"))
        .build();
    Twin twin = Twin.of(plain, new Cache(CacheOptions.builder().agent("unused").build()), false);
    System.out.println(twin.maySkip() ? twin.origin() : "unknown");
  }

  public static void main(String[] arguments) {
    SdkHttpClient shared = Apache5HttpClient.create();
    ProxyConfiguration proxy = ProxyConfiguration.builder().endpoint(URI.create("http://127.0.0.1:1")).build();
    print(client -> client);
    print(client -> client.httpClientBuilder(Apache5HttpClient.builder().maxConnections(5)));
    print(client -> client.httpClient(shared));
    print(client -> client.httpClient(shared));
    print(client -> client.httpClientBuilder(Apache5HttpClient.builder().proxyConfiguration(proxy)));
    print(client -> client.httpClientBuilder(
        Apache5HttpClient.builder().httpRoutePlanner((host, context) -> new HttpRoute(host))));
  }
}
