package ringleader;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.util.concurrent.CompletableFuture;
import software.amazon.awssdk.http.AbortableInputStream;
import software.amazon.awssdk.http.ContentStreamProvider;
import software.amazon.awssdk.http.ExecutableHttpRequest;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.HttpExecuteResponse;
import software.amazon.awssdk.http.SdkHttpClient;

/** The HTTP client of a synchronous client. It asks the cache, and then the endpoint. */
record SyncHttp(SdkHttpClient plain, Transport transport) implements SdkHttpClient {
  @Override
  public ExecutableHttpRequest prepareRequest(HttpExecuteRequest request) {
    return new Attempt(request, transport.begin(request.httpRequest()));
  }

  @Override
  public String clientName() {
    return plain.clientName();
  }

  @Override
  public void close() {
    plain.close();
  }

  private static Confirmation.Sender senderOf(SdkHttpClient client) {
    return question -> {
      try {
        HttpExecuteResponse response =
            client.prepareRequest(HttpExecuteRequest.builder().request(question).build()).call();
        response.responseBody().orElse(AbortableInputStream.createEmpty()).close();
        return CompletableFuture.completedFuture(response.httpResponse());
      } catch (IOException error) {
        return CompletableFuture.failedFuture(error);
      }
    };
  }

  private final class Attempt implements ExecutableHttpRequest {
    private final HttpExecuteRequest request;
    private final Exchange exchange;
    private volatile boolean isAborted;
    private volatile ExecutableHttpRequest sent;
    private volatile CompletableFuture<Reply> asked;

    Attempt(HttpExecuteRequest request, Exchange exchange) {
      this.request = request;
      this.exchange = exchange;
    }

    @Override
    public HttpExecuteResponse call() throws IOException {
      ContentStreamProvider content = request.contentStreamProvider().orElse(null);
      if (content != null && exchange.isForAgent()) {
        byte[] body;
        try (InputStream stream = content.newStream()) {
          body = stream.readAllBytes();
        }
        byte[] answer = exchange.find(body);
        if (answer != null) {
          Pacing.afterBlockingHit(false);
        } else {
          asked = exchange.ask(body);
          answer = exchange.take(Link.await(asked, exchange.patienceNs()));
        }
        if (answer != null) {
          return HttpExecuteResponse.builder().response(Exchange.headersFor(answer))
              .responseBody(AbortableInputStream.create(new ByteArrayInputStream(answer))).build();
        }
        content = () -> new ByteArrayInputStream(body);
      }
      sent = plain.prepareRequest(HttpExecuteRequest.builder().request(exchange.forEndpoint())
          .contentStreamProvider(content).metricCollector(request.metricCollector().orElse(null)).build());
      if (isCanceled()) {
        sent.abort();
        throw new InterruptedIOException("the call was canceled");
      }
      HttpExecuteResponse response = sent.call();
      exchange.observe(response.httpResponse(), senderOf(plain));
      return response;
    }

    @Override
    public void abort() {
      isAborted = true;
      if (asked != null) {
        asked.complete(Reply.CANCELED);
      }
      if (sent != null) {
        sent.abort();
      }
    }

    private boolean isCanceled() {
      return isAborted || Thread.currentThread().isInterrupted();
    }
  }
}
