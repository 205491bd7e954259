import java.net.URI;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import software.amazon.awssdk.http.ExecutableHttpRequest;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.apache5.Apache5HttpClient;
import software.amazon.awssdk.http.async.AsyncExecuteRequest;
import software.amazon.awssdk.http.async.SdkAsyncHttpClient;
import software.amazon.awssdk.http.nio.netty.NettyNioAsyncHttpClient;
import software.amazon.awssdk.utils.SdkAutoCloseable;

/** An application's HTTP client, which sends requests to another port while the supplier has an endpoint. */
record Rerouting(SdkAutoCloseable plain, Supplier<String> endpoint) implements SdkHttpClient, SdkAsyncHttpClient {
  Rerouting(boolean isAsync, Supplier<String> endpoint) {
    this(isAsync ? NettyNioAsyncHttpClient.create() : Apache5HttpClient.create(), endpoint);
  }

  private SdkHttpRequest routed(SdkHttpRequest request) {
    return endpoint.get() == null ? request : request.toBuilder().port(URI.create(endpoint.get()).getPort()).build();
  }

  @Override
  public ExecutableHttpRequest prepareRequest(HttpExecuteRequest given) {
    return ((SdkHttpClient) plain).prepareRequest(HttpExecuteRequest.builder().request(routed(given.httpRequest()))
        .contentStreamProvider(given.contentStreamProvider().orElse(null)).build());
  }

  @Override
  public CompletableFuture<Void> execute(AsyncExecuteRequest given) {
    return ((SdkAsyncHttpClient) plain).execute(AsyncExecuteRequest.builder().request(routed(given.request()))
        .requestContentPublisher(given.requestContentPublisher()).responseHandler(given.responseHandler()).build());
  }

  @Override
  public String clientName() {
    return "Rerouting";
  }

  @Override
  public void close() {
    plain.close();
  }
}
