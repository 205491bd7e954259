package ringleader;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.jna.Memory;
import com.sun.jna.Native;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** One socket to the agent. One request uses it at a time, and none may use it after an exception. */
final class Connection {
  static final long REPLY_TIMEOUT_NS = 1_000_000_000;
  static final LongSupplier UNLIMITED = () -> Long.MAX_VALUE;
  /** A waiting thread notices an interrupt or the release of its link after this time. */
  private static final int POLL_MS = 10;
  private static final int HEAD_BYTES = 32;
  private static final int PART_BYTES = 64 << 10;
  private static final int REPLY_BYTES_MAX = 64 << 20;
  private static final short AF_UNIX = 1;
  private static final int SOCK_STREAM_NONBLOCK_CLOEXEC = 0x80801;
  private static final int SOL_SOCKET = 1;
  private static final int SO_PEERCRED = 17;
  private static final int SCM_RIGHTS = 1;
  private static final int MSG_NOSIGNAL = 0x4000;
  private static final int MSG_CMSG_CLOEXEC = 0x40000000;
  private static final int POLLIN = 1;
  private static final int POLLOUT = 4;
  private static final int EINTR = 4;
  private static final int EAGAIN = 11;
  private static final int ECONNREFUSED = 111;

  /** No agent listens, or it has closed the connection. */
  static final class NoAgentException extends IOException {
    private static final long serialVersionUID = 1;

    NoAgentException() {
      super("the agent has ended");
    }
  }

  private final int socket = Libc.socket(AF_UNIX, SOCK_STREAM_NONBLOCK_CLOEXEC, 0);
  private Board board;
  private int pid;
  private int lastId;
  // These describe the open request.
  private long deadlineNs;
  private long askedNs;
  private ByteBuffer unsent;
  private ByteBuffer head;
  private ByteBuffer rest;

  private Connection() {}

  /** Connects to the agent and waits for its greeting. */
  static Connection open(String name, long timeoutNs, BooleanSupplier isCanceled) throws IOException {
    Connection connection = new Connection();
    try {
      connection.deadlineNs = System.nanoTime() + timeoutNs;
      connection.connect(name);
      connection.takeGreeting(isCanceled);
      return connection;
    } catch (IOException error) {
      connection.close();
      throw error;
    }
  }

  int pid() {
    return pid;
  }

  void close() {
    Libc.close(socket);
  }

  private static ByteBuffer buffer(int size) {
    return ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
  }

  private void connect(String name) throws IOException {
    int user = Libc.geteuid();
    byte[] path = ("\0ringleader-agent-2/" + Integer.toUnsignedString(user) + "/" + name).getBytes(UTF_8);
    byte[] address = buffer(2 + path.length).putShort(AF_UNIX).put(path).array();
    if (socket < 0 || Libc.connect(socket, address, address.length) != 0) {
      int errno = Native.getLastError();
      throw errno == ECONNREFUSED ? new NoAgentException()
          : new IOException("cannot connect to the agent: errno " + errno);
    }
    int[] peer = new int[3];
    if (Libc.getsockopt(socket, SOL_SOCKET, SO_PEERCRED, peer, new int[] {12}) != 0 || peer[1] != user) {
      throw new IOException("the agent's socket belongs to another user");
    }
  }

  private void takeGreeting(BooleanSupplier isCanceled) throws IOException {
    // One block holds the msghdr, its iovec, a cmsghdr with one descriptor, and the greeting.
    final int vector = 56;
    final int control = 72;
    final int greeting = 96;
    try (Memory message = new Memory(greeting + 12)) {
      message.clear();
      message.setPointer(16, message.share(vector));
      message.setLong(24, 1);
      message.setPointer(32, message.share(control));
      message.setLong(40, 20);
      message.setPointer(vector, message.share(greeting));
      message.setLong(vector + 8, 12);
      int count = transfer(POLLIN, () -> Libc.recvmsg(socket, message, MSG_CMSG_CLOEXEC), UNLIMITED, isCanceled);
      if (message.getInt(control + 8) != SOL_SOCKET || message.getInt(control + 12) != SCM_RIGHTS) {
        throw new NoAgentException();
      }
      int descriptor = message.getInt(control + 16);
      try {
        if (count != 12) {
          throw new NoAgentException();
        }
        pid = message.getInt(greeting + 8);
        board = Board.of(descriptor, message.getLong(greeting));
      } finally {
        Libc.close(descriptor);
      }
    }
  }

  Reply ask(byte[] request, BooleanSupplier isCanceled) throws IOException {
    begin(request);
    return proceed(UNLIMITED, isCanceled);
  }

  /** Opens a request, which only proceed sends. */
  void begin(byte[] request) {
    askedNs = Libc.clockNs(Libc.CLOCK_BOOTTIME);
    deadlineNs = System.nanoTime() + REPLY_TIMEOUT_NS;
    unsent = buffer(8 + request.length).putInt(++lastId).putInt(request.length).put(request).flip();
    head = buffer(HEAD_BYTES);
    rest = null;
  }

  /**
   * Returns the reply to the open request. It returns null if it would have to wait while `patienceNs` returns no
   * positive time. Any thread may then call it again.
   */
  Reply proceed(LongSupplier patienceNs, BooleanSupplier isCanceled) throws IOException {
    while (unsent.hasRemaining()) {
      int sent = unsent.position();
      byte[] part = Arrays.copyOfRange(unsent.array(), sent, Math.min(unsent.limit(), sent + PART_BYTES));
      int count = transfer(POLLOUT, () -> Libc.send(socket, part, part.length, MSG_NOSIGNAL), patienceNs, isCanceled);
      if (count == 0) {
        return null;
      }
      unsent.position(sent + count);
    }
    if (!receive(head, patienceNs, isCanceled)) {
      return null;
    }
    long note = Integer.toUnsignedLong(head.getInt(8));
    long body = note + Integer.toUnsignedLong(head.getInt(16));
    long end = body + Integer.toUnsignedLong(head.getInt(12));
    if (head.getInt(0) != lastId || end > REPLY_BYTES_MAX) {
      throw new IOException("the agent's reply belongs to another request");
    }
    rest = rest != null ? rest : buffer((int) end);
    return receive(rest, patienceNs, isCanceled) ? takeReply((int) note, (int) body) : null;
  }

  /** Drops the buffers, so that an idle connection does not keep a large message. */
  private Reply takeReply(int note, int body) {
    byte[] bytes = rest.array();
    unsent = null;
    rest = null;
    String[] reason = new String(bytes, note, body - note, UTF_8).split("\n", 2);
    long scopeMs = Integer.toUnsignedLong(head.getInt(20));
    return new Reply(head.getInt(4), reason[0], reason.length > 1 ? reason[1] : "", Arrays.copyOf(bytes, note),
        Arrays.copyOfRange(bytes, body, bytes.length), board, head.getLong(24),
        scopeMs == 0 ? 0 : askedNs + scopeMs * 1_000_000);
  }

  /** Fills the buffer. Returns false if the patience ends first. */
  private boolean receive(ByteBuffer received, LongSupplier patienceNs, BooleanSupplier isCanceled)
      throws IOException {
    byte[] part = new byte[Math.min(received.remaining(), PART_BYTES)];
    while (received.hasRemaining()) {
      int wanted = Math.min(part.length, received.remaining());
      int count = transfer(POLLIN, () -> Libc.recv(socket, part, wanted, 0), patienceNs, isCanceled);
      if (count == 0) {
        return false;
      }
      received.put(part, 0, count);
    }
    return true;
  }

  /** Repeats a call that does not block until it has moved some bytes. Returns their number, or 0 without patience. */
  private int transfer(int events, LongSupplier call, LongSupplier patienceNs, BooleanSupplier isCanceled)
      throws IOException {
    while (true) {
      // The clock is read first, so that a pause of this process does not count against the agent.
      boolean isLate = System.nanoTime() - deadlineNs > 0;
      long leftNs = patienceNs.getAsLong();
      long count = call.getAsLong();
      if (count > 0) {
        return (int) count;
      }
      if (count == 0 || Native.getLastError() != EAGAIN && Native.getLastError() != EINTR) {
        throw new NoAgentException();
      }
      if (isLate || isCanceled.getAsBoolean()) {
        throw new IOException("the agent does not answer; check whether it is stopped");
      }
      if (leftNs <= 0) {
        return 0;
      }
      Libc.poll(new int[] {socket, events}, 1, (int) Math.min(POLL_MS, 1 + leftNs / 1_000_000));
    }
  }
}
