import static java.nio.charset.StandardCharsets.UTF_8;
import static software.amazon.awssdk.services.dynamodb.model.AttributeValue.fromN;
import static software.amazon.awssdk.services.dynamodb.model.AttributeValue.fromS;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.Executors;
import ringleader.CacheOptions;
import ringleader.Ringleader;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.model.ConditionalCheckFailedException;
import software.amazon.awssdk.services.dynamodb.model.ResourceInUseException;

/** A chat service that reads its rooms from a cache that is never stale. See examples/README.md. */
public final class Chat {
  private static final int SHOWN_MESSAGES = 20;
  private static final int TEXT_BYTES_MAX = 1000;

  // An open cluster accepts any key. The root.env of a secured one sets all of these variables.
  private final AwsBasicCredentials keys = AwsBasicCredentials.create(
      setting("AWS_ACCESS_KEY_ID", "local"), setting("AWS_SECRET_ACCESS_KEY", "local"));
  private final DynamoDbClient plain =
      DynamoDbClient.builder()
          .region(Region.US_EAST_1)
          .endpointOverride(URI.create(
              setting("CHAT_DYNAMODB", setting("AWS_ENDPOINT_URL", "http://127.0.0.1:8000"))))
          .credentialsProvider(() -> keys)
          .build();
  // This line turns the cache on. The rest is ordinary code for the SDK.
  private final Ringleader.Client db = Ringleader.cache(plain,
      CacheOptions.builder().coordinators(setting("RING_COORDINATORS", "127.0.0.1:7000")).build());

  /** Serves the rooms and the metrics. */
  public static void main(String[] words) throws IOException {
    Chat chat = new Chat();
    chat.createTable();
    listen(setting("CHAT_METRICS", "127.0.0.1:9464"),
        exchange -> respond(exchange, 200, chat.db.cache().statistics().prometheusText()));
    listen(setting("CHAT_LISTEN", "127.0.0.1:8080"), chat::serveRoom);
  }

  private void createTable() {
    try {
      db.createTable(table -> table.tableName("messages").billingMode("PAY_PER_REQUEST")
          .keySchema(key -> key.attributeName("room").keyType("HASH"), key -> key.attributeName("at").keyType("RANGE"))
          .attributeDefinitions(each -> each.attributeName("room").attributeType("S"),
              each -> each.attributeName("at").attributeType("N")));
    } catch (ResourceInUseException exists) {
      // Another service has created it.
    }
  }

  /** A write needs no code for the cache: the cluster invalidates every copy before it commits. */
  private void post(String room, String text) {
    for (long at = System.currentTimeMillis(); ; at++) {
      var item = Map.of("room", fromS(room), "at", fromN(Long.toString(at)), "text", fromS(text));
      try {
        db.putItem(put -> put.tableName("messages").conditionExpression("attribute_not_exists(room)").item(item));
        return;
      } catch (ConditionalCheckFailedException taken) {
        // Another message has taken this millisecond.
      }
    }
  }

  /** Until the room changes, this query is answered from the memory of this process. */
  private String show(String room) {
    StringBuilder text = new StringBuilder();
    db.query(query -> query.tableName("messages").keyConditionExpression("room = :r").consistentRead(true)
            .expressionAttributeValues(Map.of(":r", fromS(room))).scanIndexForward(false).limit(SHOWN_MESSAGES))
        .items().forEach(message -> text.insert(0, message.get("text").s() + "\n"));
    return text.toString();
  }

  private void serveRoom(HttpExchange exchange) throws IOException {
    String path = exchange.getRequestURI().getPath();
    String room = path.substring(path.lastIndexOf('/') + 1);
    byte[] body = exchange.getRequestBody().readNBytes(TEXT_BYTES_MAX + 1);
    String text = new String(body, UTF_8);
    try {
      if (!path.matches("/rooms/[\\w-]{1,64}")) {
        respond(exchange, 404, "the path must be /rooms/NAME\n");
      } else if (!exchange.getRequestMethod().equals("POST")) {
        respond(exchange, 200, show(room));
      } else if (text.isEmpty() || body.length > TEXT_BYTES_MAX || text.contains("\n")
          || !Arrays.equals(text.getBytes(UTF_8), body)) {
        respond(exchange, 400, "a message is one line of 1 to 1000 bytes of UTF-8\n");
      } else {
        post(room, text);
        respond(exchange, 200, "");
      }
    } catch (SdkException error) {
      respond(exchange, 503, error.getMessage() + "\n");
    }
  }

  private static void respond(HttpExchange exchange, int status, String text) throws IOException {
    try (exchange) {
      exchange.getResponseHeaders().set("Content-Type", "text/plain; charset=utf-8");
      exchange.sendResponseHeaders(status, 0);
      exchange.getResponseBody().write(text.getBytes(UTF_8));
    }
  }

  private static void listen(String address, HttpHandler handler) throws IOException {
    String[] parts = address.split(":");
    HttpServer server = HttpServer.create(new InetSocketAddress(parts[0], Integer.parseInt(parts[1])), 0);
    server.createContext("/", handler);
    server.setExecutor(Executors.newFixedThreadPool(16));
    server.start();
  }

  private static String setting(String name, String otherwise) {
    return System.getenv().getOrDefault(name, otherwise);
  }
}
