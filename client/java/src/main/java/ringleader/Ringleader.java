package ringleader;

import software.amazon.awssdk.services.dynamodb.DynamoDbAsyncClient;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;

/**
 * Makes a DynamoDB client answer repeated GetItem, BatchGetItem and Query calls from memory. These reads are never
 * stale. See docs/cache.md and docs/internals/sdk-cache-protocol.md.
 */
public final class Ringleader {
  private Ringleader() {}

  /** A synchronous client with a cache. Closing it closes the cache and the plain client. */
  public interface Client extends DynamoDbClient {
    /** Returns the cache of this client. */
    Cache cache();
  }

  /** An asynchronous client with a cache. Closing it closes the cache and the plain client. */
  public interface AsyncClient extends DynamoDbAsyncClient {
    /** Returns the cache of this client. */
    Cache cache();
  }

  /** Returns a client with the settings and the connections of the plain one, and with a cache. */
  public static Client cache(DynamoDbClient plain, CacheOptions options) {
    return plain instanceof Client cached ? cached : Front.create(Client.class, plain, options);
  }

  /** Returns a client with the settings and the connections of the plain one, and with a cache. */
  public static AsyncClient cache(DynamoDbAsyncClient plain, CacheOptions options) {
    return plain instanceof AsyncClient cached ? cached : Front.create(AsyncClient.class, plain, options);
  }
}
