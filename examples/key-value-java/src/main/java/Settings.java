import com.google.protobuf.ByteString;
import io.grpc.Context;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import ringleader.kv.v1.Call;
import ringleader.kv.v1.CommitRequest;
import ringleader.kv.v1.GetRequest;
import ringleader.kv.v1.KeyValueGrpc;
import ringleader.kv.v1.LockName;
import ringleader.kv.v1.LockRequest;
import ringleader.kv.v1.LockResponse;
import ringleader.kv.v1.OpenBucketRequest;
import ringleader.kv.v1.PutRequest;
import ringleader.kv.v1.RenewRequest;
import ringleader.kv.v1.UnlockRequest;
import ringleader.kv.v1.WatchRequest;
import ringleader.kv.v1.Write;

/**
 * Puts, gets and watches a key, and takes a lock, with stubs that Maven generates from kv.proto.
 * It uses one server of an open cluster. kv.proto says how to retry at another one.
 */
public final class Settings {
  private static final String BUCKET = "settings";
  private static final String KEY = "theme";
  private static final long TERM_MS = 30_000;

  private final KeyValueGrpc.KeyValueBlockingStub streams;

  private Settings(ManagedChannel channel) {
    streams = KeyValueGrpc.newBlockingStub(channel);
  }

  public static void main(String[] arguments) throws InterruptedException {
    String address = System.getenv().getOrDefault("RING_COORDINATORS", "127.0.0.1:7000").split(",")[0];
    ManagedChannel channel = Grpc.newChannelBuilder(address, InsecureChannelCredentials.create()).build();
    try {
      Settings settings = new Settings(channel);
      settings.putAndGet();
      settings.watch();
      settings.lock();
    } finally {
      channel.shutdownNow().awaitTermination(10, TimeUnit.SECONDS);
    }
  }

  private KeyValueGrpc.KeyValueBlockingStub kv() {
    return streams.withDeadlineAfter(10, TimeUnit.SECONDS);
  }

  private static Call.Builder once() {
    return Call.newBuilder().setId(UUID.randomUUID().toString()).setAttempt(1);
  }

  private void put(String value) {
    kv().put(PutRequest.newBuilder().setBucket(BUCKET).setKey(KEY).setValue(ByteString.copyFromUtf8(value))
        .setCall(once()).build());
  }

  private void putAndGet() {
    kv().openBucket(OpenBucketRequest.newBuilder().setBucket(BUCKET).build());
    put("dark");
    var theme = kv().get(GetRequest.newBuilder().setBucket(BUCKET).setKey(KEY).build());
    System.out.println("got " + theme.getValue().toStringUtf8());
  }

  private void watch() {
    // Closing the context ends the stream.
    try (var context = Context.current().withCancellation()) {
      context.run(() -> {
        var states = streams.watch(WatchRequest.newBuilder().setBucket(BUCKET).setKey(KEY).build());
        while (true) {
          String theme = states.next().getState().getValue().toStringUtf8();
          System.out.println("watched " + theme);
          if (theme.equals("light")) {
            return;
          }
          put("light");
        }
      });
    }
  }

  // The last message of Lock is an offer, and Renew accepts it. The lock is then held for the term from the sending of
  // that Renew, so longer work must renew it after each third of the term.
  private void lock() {
    var queue = streams.lock(LockRequest.newBuilder().setLock(LockName.newBuilder().setName("nightly"))
        .setClient("Settings.java").setTermMs(TERM_MS).build());
    LockResponse last = queue.next();
    while (queue.hasNext()) {
      last = queue.next();
    }
    kv().renew(RenewRequest.newBuilder().setHolding(last.getOffer()).setTermMs(TERM_MS).build());
    try {
      // The commit fails if another client has taken the lock over.
      kv().commit(CommitRequest.newBuilder().setBucket(BUCKET).addLocks(last.getOffer()).setCall(once())
          .addWrites(Write.newBuilder().setKey("report").setValue(ByteString.copyFromUtf8("done"))).build());
      System.out.println("locked with the token " + Long.toUnsignedString(last.getToken()));
    } finally {
      kv().unlock(UnlockRequest.newBuilder().setHolding(last.getOffer()).setCall(once()).build());
    }
  }
}
