import redis.clients.jedis.RedisClient;
import redis.clients.jedis.exceptions.JedisConnectionException;

/** Increments a key at the given port, and prints the result. Jedis does not retry by default, so this loop does. */
public final class Increment {
  public static void main(String[] words) {
    try (RedisClient client = RedisClient.create("127.0.0.1", Integer.parseInt(words[0]))) {
      while (true) {
        try {
          System.out.println(client.incr("counter"));
          return;
        } catch (JedisConnectionException timeout) {
          System.err.println(timeout);
        }
      }
    }
  }
}
