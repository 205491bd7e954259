import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.FieldNamingPolicy;
import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.File;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.net.URI;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import ringleader.Cache;
import ringleader.CacheOptions;
import ringleader.Ringleader;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.awscore.AwsRequest;
import software.amazon.awssdk.awscore.exception.AwsServiceException;
import software.amazon.awssdk.core.SdkClient;
import software.amazon.awssdk.core.SdkPojo;
import software.amazon.awssdk.core.SdkRequest;
import software.amazon.awssdk.core.exception.ApiCallTimeoutException;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.services.dynamodb.DynamoDbAsyncClient;
import software.amazon.awssdk.services.dynamodb.DynamoDbBaseClientBuilder;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.model.AttributeValue;
import software.amazon.awssdk.services.dynamodb.model.GetItemRequest;
import software.amazon.awssdk.services.dynamodb.model.QueryRequest;

/** The driver for the Java SDK (../README.md). Its first argument is "sync" or "async". */
public final class Driver implements ExecutionInterceptor {
  private final BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
  private final PrintStream output = new PrintStream(System.out, true, UTF_8);
  private final ExecutorService threads = Executors.newFixedThreadPool(40);
  private final AtomicInteger observed = new AtomicInteger();
  private final boolean isAsync;
  private final JsonObject setup;
  private volatile AwsCredentials keys;
  private volatile String target;
  private volatile String tenant = "none";
  private volatile String otherEndpoint;
  private Rerouting rerouting;
  private boolean hasHooks;
  private SdkClient client;
  private SdkClient plain;

  private Driver(boolean isAsync, JsonObject setup) {
    this.isAsync = isAsync;
    this.setup = setup;
    rotate(variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"), variable("AWS_SESSION_TOKEN"));
    client = newClient();
  }

  /** Answers the commands of the standard input. */
  public static void main(String[] words) throws Exception {
    if (!variable("AWS_CA_BUNDLE").isEmpty()) {
      trust(variable("AWS_CA_BUNDLE"));
    }
    Driver driver = new Driver(words[0].equals("async"), JsonParser.parseString(words[1]).getAsJsonObject());
    Gson gson = new GsonBuilder().serializeNulls()
        .setFieldNamingPolicy(FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES).create();
    for (String line = driver.lines.readLine(); line != null; line = driver.lines.readLine()) {
      if (!line.isEmpty()) {
        List<JsonElement> given = listOf(JsonParser.parseString(line));
        Object result = driver.run(given.get(0).getAsString(), given.subList(1, given.size()));
        driver.output.println(gson.toJson(Arrays.asList(result, cacheOf(driver.client).statistics())));
      }
    }
    // The program must end although the cache is open.
    driver.threads.shutdown();
  }

  /** Makes the CA the only trusted one. This SDK does not read AWS_CA_BUNDLE. */
  private static void trust(String path) throws Exception {
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    try (InputStream file = new FileInputStream(path)) {
      store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(file));
    }
    File saved = File.createTempFile("trust", ".jks", new File(path).getParentFile());
    try (var file = new FileOutputStream(saved)) {
      store.store(file, new char[0]);
    }
    System.setProperty("javax.net.ssl.trustStore", saved.getPath());
  }

  private static String variable(String name) {
    return System.getenv().getOrDefault(name, "");
  }

  private static List<JsonElement> listOf(JsonElement json) {
    return json.getAsJsonArray().asList();
  }

  private static Cache cacheOf(SdkClient cached) {
    return cached instanceof Ringleader.Client sync ? sync.cache() : ((Ringleader.AsyncClient) cached).cache();
  }

  private void rotate(String id, String secret, String token) {
    if (!id.isEmpty()) {
      keys = token.isEmpty() ? AwsBasicCredentials.create(id, secret) : AwsSessionCredentials.create(id, secret, token);
    }
  }

  private SdkClient newPlainClient() {
    DynamoDbBaseClientBuilder<?, ?> builder = isAsync ? DynamoDbAsyncClient.builder().httpClient(rerouting)
        : DynamoDbClient.builder().httpClient(rerouting);
    builder.endpointOverride(URI.create(setup.get("endpoint").getAsString()));
    if (keys != null) {
      builder.credentialsProvider(() -> keys);
    }
    if (hasHooks) {
      builder.overrideConfiguration(settings -> settings.addExecutionInterceptor(this));
    }
    return (SdkClient) builder.build();
  }

  private SdkClient newClient() {
    JsonObject given = setup.getAsJsonObject("options");
    CacheOptions.Builder options = CacheOptions.builder().coordinators(given.get("coordinators").getAsString());
    if (given.has("bytesMax")) {
      options.bytesMax(given.get("bytesMax").getAsLong());
    }
    options.trustRoute(given.has("trustRoute"));
    if (given.has("agent")) {
      options.agent(given.get("agent").getAsString());
    }
    return isAsync ? Ringleader.cache((DynamoDbAsyncClient) newPlainClient(), options.build())
        : Ringleader.cache((DynamoDbClient) newPlainClient(), options.build());
  }

  @Override
  public SdkRequest modifyRequest(Context.ModifyRequest context, ExecutionAttributes attributes) {
    observed.incrementAndGet();
    return target != null && context.request() instanceof GetItemRequest get
        ? get.toBuilder().key(Map.of("id", AttributeValue.fromS(target))).build() : context.request();
  }

  @Override
  public SdkHttpRequest modifyHttpRequest(Context.ModifyHttpRequest context, ExecutionAttributes attributes) {
    return context.httpRequest().toBuilder().putHeader("x-trace", observed.toString()).putHeader("x-tenant", tenant)
        .build();
  }

  /** Makes a new client, because a client's interceptors are fixed. */
  private void useHooks() {
    if (!hasHooks) {
      hasHooks = true;
      client.close();
      client = newClient();
    }
  }

  private Object call(SdkClient sender, List<JsonElement> given, Duration timeout) throws Exception {
    String operation = given.get(0).getAsString();
    Class<?> type = Class.forName(GetItemRequest.class.getPackageName() + "." + operation + "Request");
    AwsRequest.Builder builder = (AwsRequest.Builder) type.getMethod("builder").invoke(null);
    if (timeout != null) {
      builder.overrideConfiguration(overrides -> overrides.apiCallTimeout(timeout));
    }
    String name = Character.toLowerCase(operation.charAt(0)) + operation.substring(1);
    try {
      Object result = (isAsync ? DynamoDbAsyncClient.class : DynamoDbClient.class).getMethod(name, type)
          .invoke(sender, Wire.build((SdkPojo) builder, given.get(1)));
      return Wire.consume(result instanceof CompletableFuture<?> future ? future.join() : result);
    } catch (InvocationTargetException | CompletionException thrown) {
      return thrown.getCause() instanceof AwsServiceException refused ? refused.awsErrorDetails().errorCode()
          : thrown.getCause() instanceof ApiCallTimeoutException ? "canceled" : thrown.getCause().toString();
    }
  }

  private Object call(JsonElement given) throws Exception {
    return call(client, listOf(given), null);
  }

  private Object parallel(List<JsonElement> calls) throws Exception {
    List<Object> results = new ArrayList<>();
    for (var done : threads.invokeAll(calls.stream().<Callable<Object>>map(each -> () -> call(each)).toList())) {
      results.add(done.get());
    }
    return results;
  }

  private void poll(JsonElement read, JsonElement write) throws Exception {
    Object before = call(read);
    Future<?> written = threads.submit(() -> {
      Thread.sleep(100);
      return call(write);
    });
    while (before.equals(call(read))) {
      Thread.onSpinWait();
    }
    written.get();
  }

  private Object record(List<JsonElement> calls) throws Exception {
    List<Object> events = new ArrayList<>();
    Future<String> next = threads.submit(lines::readLine);
    output.println();
    for (int number = 0; !next.isDone(); number = (number + 1) % calls.size()) {
      events.add(List.of(number, System.nanoTime(), call(calls.get(number)), System.nanoTime()));
      Thread.sleep(2);
    }
    return events;
  }

  private void churn(JsonElement read, int count) throws Exception {
    for (int number = 0; number < count; number++) {
      try (SdkClient other = newClient()) {
        while (cacheOf(other).statistics().hits() == 0) {
          call(other, listOf(read), null);
        }
      }
    }
  }

  private void reroute(JsonElement endpoint) {
    otherEndpoint = endpoint.isJsonNull() ? null : endpoint.getAsString();
    if (rerouting == null) {
      rerouting = new Rerouting(isAsync, () -> otherEndpoint);
      client = newClient();
    }
  }

  private long countItems(JsonElement given) throws Exception {
    QueryRequest request = (QueryRequest) Wire.build(QueryRequest.builder(), given);
    if (client instanceof DynamoDbClient sync) {
      return sync.queryPaginator(request).items().stream().count();
    }
    AtomicInteger count = new AtomicInteger();
    ((DynamoDbAsyncClient) client).queryPaginator(request).items().subscribe(item -> count.incrementAndGet()).join();
    return count.get();
  }

  private Object once(JsonElement read) throws Exception {
    SdkClient other = newClient();
    Object result = call(other, listOf(read), null);
    int hash = other.hashCode();
    other.close();
    return List.of(other.hashCode() == hash ? result : "the hash code has changed", cacheOf(other).statistics().hits());
  }

  private Object run(String command, List<JsonElement> given) throws Exception {
    Object result = null;
    switch (command) {
      case "call" -> result = call(client, given, null);
      case "parallel" -> result = parallel(listOf(given.get(0)));
      case "cancel" -> result = call(client, listOf(given.get(0)), Duration.ofMillis(given.get(1).getAsLong()));
      case "poll" -> poll(given.get(0), given.get(1));
      case "record" -> result = record(listOf(given.get(0)));
      case "churn" -> churn(given.get(0), given.get(1).getAsInt());
      case "rotate" -> rotate(given.get(0).getAsString(), given.get(1).getAsString(), given.get(2).getAsString());
      case "observe" -> {
        useHooks();
        result = observed.get();
      }
      case "redirect" -> {
        useHooks();
        target = given.get(0).isJsonNull() ? null : given.get(0).getAsString();
      }
      case "tenant" -> {
        useHooks();
        tenant = given.get(0).getAsString();
      }
      case "reroute" -> reroute(given.get(0));
      case "pages" -> result = countItems(given.get(0));
      case "once" -> result = once(given.get(0));
      case "metrics" -> result = cacheOf(client).statistics().prometheusText() + cacheOf(client).agentPrometheusText();
      case "close" -> cacheOf(client).close();
      case "measure" -> {
        plain = plain == null ? newPlainClient() : plain;
        result = Measure.run((DynamoDbClient) (given.get(0).getAsBoolean() ? client : plain), listOf(given.get(1)),
            given.get(2).getAsInt(), given.get(3).getAsInt());
      }
      default -> throw new IllegalArgumentException(command);
    }
    return result;
  }
}
