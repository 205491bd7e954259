package ringleader;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscriber;
import software.amazon.awssdk.core.async.AsyncRequestBody;
import software.amazon.awssdk.core.async.SdkPublisher;
import software.amazon.awssdk.http.SdkHttpResponse;
import software.amazon.awssdk.http.async.AsyncExecuteRequest;
import software.amazon.awssdk.http.async.SdkAsyncHttpClient;
import software.amazon.awssdk.http.async.SdkAsyncHttpResponseHandler;
import software.amazon.awssdk.http.async.SdkHttpContentPublisher;
import software.amazon.awssdk.utils.BinaryUtils;
import software.amazon.awssdk.utils.CompletableFutureUtils;

/** The HTTP client of an asynchronous client. It asks the cache, and then the endpoint. It never blocks its caller. */
record AsyncHttp(SdkAsyncHttpClient plain, Transport transport) implements SdkAsyncHttpClient {
  @Override
  public CompletableFuture<Void> execute(AsyncExecuteRequest request) {
    Exchange exchange = transport.begin(request.request());
    if (!exchange.isForAgent()) {
      return send(request, exchange, request.requestContentPublisher());
    }
    CompletableFuture<Void> done = new CompletableFuture<>();
    ByteArrayOutputStream collected = new ByteArrayOutputStream();
    SdkPublisher.adapt(request.requestContentPublisher())
        .subscribe(part -> collected.writeBytes(BinaryUtils.copyBytesFrom(part)))
        .thenCompose(unused -> {
          byte[] body = collected.toByteArray();
          byte[] kept = exchange.find(body);
          if (kept != null) {
            return CompletableFuture.completedFuture(kept);
          }
          CompletableFuture<Reply> asked = exchange.ask(body);
          done.whenComplete((result, error) -> asked.complete(Reply.CANCELED));
          return asked.completeOnTimeout(Reply.SLOW, exchange.patienceNs(), TimeUnit.NANOSECONDS)
              .thenApply(exchange::take);
        })
        .thenCompose(answer -> {
          if (answer != null) {
            request.responseHandler().onHeaders(Exchange.headersFor(answer));
            request.responseHandler().onStream(AsyncRequestBody.fromBytesUnsafe(answer));
          } else if (!done.isDone()) {
            CompletableFuture<Void> sent = send(request, exchange, new Content(collected.toByteArray()));
            CompletableFutureUtils.forwardExceptionTo(done, sent);
            return sent;
          }
          return CompletableFuture.<Void>completedFuture(null);
        })
        .whenComplete((unused, error) -> {
          if (error == null) {
            done.complete(null);
          } else {
            done.completeExceptionally(error instanceof CompletionException ? error.getCause() : error);
          }
        });
    return done;
  }

  private CompletableFuture<Void> send(AsyncExecuteRequest request, Exchange exchange,
      SdkHttpContentPublisher content) {
    Observer observer = new Observer(request.responseHandler(), exchange, senderOf(plain));
    return plain.execute(AsyncExecuteRequest.builder().request(exchange.forEndpoint()).requestContentPublisher(content)
        .responseHandler(observer).fullDuplex(request.fullDuplex())
        .metricCollector(request.metricCollector().orElse(null))
        .httpExecutionAttributes(request.httpExecutionAttributes()).build());
  }

  @Override
  public String clientName() {
    return plain.clientName();
  }

  @Override
  public void close() {
    plain.close();
  }

  private static Confirmation.Sender senderOf(SdkAsyncHttpClient client) {
    return question -> {
      HeadersOnly handler = new HeadersOnly(new CompletableFuture<>());
      client.execute(AsyncExecuteRequest.builder().request(question).requestContentPublisher(new Content(new byte[0]))
          .responseHandler(handler).build());
      return handler.headers();
    };
  }

  private record HeadersOnly(CompletableFuture<SdkHttpResponse> headers) implements SdkAsyncHttpResponseHandler {
    @Override
    public void onHeaders(SdkHttpResponse given) {
      headers.complete(given);
    }

    @Override
    public void onStream(Publisher<ByteBuffer> stream) {
      SdkPublisher.adapt(stream).subscribe(part -> {});
    }

    @Override
    public void onError(Throwable error) {
      headers.completeExceptionally(error);
    }
  }

  private record Content(byte[] body) implements SdkHttpContentPublisher {
    @Override
    public Optional<Long> contentLength() {
      return Optional.of((long) body.length);
    }

    @Override
    public void subscribe(Subscriber<? super ByteBuffer> subscriber) {
      AsyncRequestBody.fromBytesUnsafe(body).subscribe(subscriber);
    }
  }

  private record Observer(SdkAsyncHttpResponseHandler next, Exchange exchange, Confirmation.Sender sender)
      implements SdkAsyncHttpResponseHandler {
    @Override
    public void onHeaders(SdkHttpResponse headers) {
      exchange.observe(headers, sender);
      next.onHeaders(headers);
    }

    @Override
    public void onStream(Publisher<ByteBuffer> stream) {
      next.onStream(stream);
    }

    @Override
    public void onError(Throwable error) {
      next.onError(error);
    }
  }
}
