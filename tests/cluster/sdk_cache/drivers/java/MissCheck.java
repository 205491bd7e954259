package ringleader;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URI;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.model.AttributeValue;
import software.amazon.awssdk.services.dynamodb.model.DynamoDbResponse;
import software.amazon.awssdk.services.dynamodb.model.GetItemRequest;
import software.amazon.awssdk.services.dynamodb.model.KeysAndAttributes;

/** Prints facts about misses that skip the SDK. Its arguments are an endpoint, an agent's name and a table. */
final class MissCheck {
  private static final Map<String, AttributeValue> KEY = Map.of("id", AttributeValue.fromS("a"));
  private static final AtomicInteger RESOLVED = new AtomicInteger();

  private MissCheck() {}

  private static DynamoDbClient newClient(String endpoint) {
    return DynamoDbClient.builder().endpointOverride(URI.create(endpoint)).credentialsProvider(() -> {
      RESOLVED.incrementAndGet();
      return AwsBasicCredentials.create("local", "local");
    }).build();
  }

  /** Repeats new reads until a miss resolves the credentials only once. The SDK would resolve them again. */
  private static void compare(DynamoDbClient plain, Ringleader.Client cached,
      BiFunction<DynamoDbClient, String, DynamoDbResponse> read) throws InterruptedException {
    for (int number = 0; number < 1000; number++) {
      String projection = "n, padding, other" + number;
      long misses = cached.cache().statistics().misses();
      RESOLVED.set(0);
      DynamoDbResponse given = read.apply(cached, projection);
      if (RESOLVED.get() == 1 && cached.cache().statistics().misses() == misses + 1) {
        System.out.println(given.equalsBySdkFields(read.apply(plain, projection)) + " "
            + given.sdkHttpResponse().statusCode() + " " + given.responseMetadata().requestId());
        return;
      }
      Thread.sleep(20);
    }
    System.out.println("every miss has passed through the SDK");
  }

  /** Sends a large request and receives a large reply, and gives up wherever the socket would block. */
  private static void resume(String agent, Binding bound, String table) throws Exception {
    String body = "{\"TableName\":\"" + table + "\"," + " ".repeat(900_000) + "\"Key\":{\"id\":{\"S\":\"a\"}}}";
    byte[] request = bound.requestOf(bound.firstKeys, "GetItem", body.getBytes(UTF_8));
    Connection connection = Connection.open(agent, 60 * Connection.REPLY_TIMEOUT_NS, () -> false);
    Reply whole = connection.ask(request, () -> false);
    connection.begin(request);
    Reply resumed;
    while ((resumed = connection.proceed(() -> 0, () -> false)) == null) {
      Thread.yield();
    }
    System.out.println(Arrays.equals(whole.body(), resumed.body()) && whole.body().length > 300_000);
  }

  public static void main(String[] arguments) throws Exception {
    String table = arguments[2];
    DynamoDbClient plain = newClient(arguments[0]);
    Ringleader.Client cached =
        Ringleader.cache(newClient(arguments[0]), CacheOptions.builder().agent(arguments[1]).build());
    compare(plain, cached, (client, names) -> client.getItem(
        read -> read.tableName(table).key(KEY).projectionExpression(names)));
    compare(plain, cached, (client, names) -> client.query(read -> read.tableName(table).projectionExpression(names)
        .keyConditionExpression("id = :id").expressionAttributeValues(Map.of(":id", KEY.get("id")))));
    compare(plain, cached, (client, names) -> client.batchGetItem(read -> read.requestItems(
        Map.of(table, KeysAndAttributes.builder().keys(List.of(KEY)).projectionExpression(names).build()))));
    Binding bound = cached.cache().store.latest();
    resume(arguments[1], bound, table);
    Front.Asked asked = new Front.Asked(bound, bound.firstKeys, new byte[1], Reply.SLOW);
    System.out.println(asked.isFor(bound, bound.firstKeys, new byte[1]) + " "
        + asked.isFor(bound, new Keys("local", "other", ""), new byte[1]));
    Timeouts timeouts = new Timeouts(Duration.ofMillis(90), null);
    GetItemRequest request = GetItemRequest.builder().build();
    System.out.println(
        timeouts.leftOf(request, 30_000_000).toMillis() + " " + timeouts.leftOf(request, 99_000_000).toMillis());
  }
}
