package ringleader;

import com.sun.jna.Pointer;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.lang.ref.Cleaner;
import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;

/** The agent's shared memory. The garbage collector unmaps it, so that no check can outlive the mapping. */
final class Board {
  static final long INVALID = -1;
  // These equal the constants of client/board/format.h.
  private static final long MAGIC = 0x314452414f424c52L;
  private static final int DEADLINES_OFFSET = 32;
  private static final int DEADLINES = 16382;
  private static final int GENERATIONS_OFFSET = 256 << 10;
  private static final int SLOTS_MAX = 1 << 26;
  private static final int HITS_MAX = 16;
  private static final int COUNTERS = 16;
  private static final int COUNTER_BYTES = 64;
  private static final int SAMPLES = 28;
  private static final long SLEEP_MIN_NS = 50_000_000;
  private static final long SLEEP_UNCOUNTED_NS = 1_000_000_000;
  private static final long WALL_JUMP_MIN_NS = 50_000_000;
  private static final int CLOCK_OFFSETS_BYTES = 128;

  private static final int PROT_READ = 1;
  private static final int PROT_READ_WRITE = 3;
  private static final int MAP_SHARED = 1;
  private static final int SEEK_END = 2;
  private static final VarHandle SHARED = MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
  private static final Cleaner CLEANER = Cleaner.create();
  private static final Map<Long, WeakReference<Board>> MAPPED = new HashMap<>();

  final long id;
  private final ByteBuffer memory;
  private final int slots;

  private Board(int descriptor) throws IOException {
    long size = Libc.lseek(descriptor, 0, SEEK_END);
    boolean fits = size >= GENERATIONS_OFFSET && size <= GENERATIONS_OFFSET + 9L * SLOTS_MAX;
    long address = fits ? Libc.mmap(0, size, PROT_READ, MAP_SHARED, descriptor, 0) : -1;
    if (address == -1) {
      throw new IOException("cannot map the agent's board");
    }
    CLEANER.register(this, () -> Libc.munmap(address, size));
    memory = new Pointer(address).getByteBuffer(0, size).order(ByteOrder.LITTLE_ENDIAN);
    id = memory.getLong(8);
    slots = (int) memory.getLong(24);
    if (memory.getLong(0) != MAGIC || size != GENERATIONS_OFFSET + 9L * slots || !hasOwnClocks()
        || Libc.mprotect(address + size - slots, slots, PROT_READ_WRITE) != 0) {
      throw new IOException("the agent's board has another format, or its time namespace has other offsets");
    }
  }

  /** Returns whether the agent's clocks show the same times as those of this process. */
  private boolean hasOwnClocks() throws IOException {
    long own = inodeOf(Path.of("/proc/self/ns/time"));
    if (memory.getLong(16) == own) {
      return true;
    }
    // The file describes the namespace of the process's children.
    if (own == 0 || own != inodeOf(Path.of("/proc/self/ns/time_for_children"))) {
      return false;
    }
    byte[] offsets = Files.readAllBytes(Path.of("/proc/self/timens_offsets"));
    int published = GENERATIONS_OFFSET + 8 * (slots - COUNTERS * COUNTER_BYTES);
    ByteBuffer expected = ByteBuffer.wrap(Arrays.copyOf(offsets, offsets.length + 1));
    return offsets.length > 0 && memory.slice(published, expected.capacity()).equals(expected);
  }

  private static long inodeOf(Path namespace) throws IOException {
    return Files.exists(namespace) ? (Long) Files.getAttribute(namespace, "unix:ino") : 0;
  }

  /** Maps the board unless this process has done so. */
  static synchronized Board of(int descriptor, long id) throws IOException {
    MAPPED.values().removeIf(each -> each.refersTo(null));
    Board board = MAPPED.containsKey(id) ? MAPPED.get(id).get() : null;
    if (board == null) {
      board = new Board(descriptor);
      MAPPED.put(id, new WeakReference<>(board));
    }
    return board;
  }

  /** Returns the boot time if the ticket holds, and INVALID otherwise. */
  long check(byte[] ticket) {
    try {
      return check(ByteBuffer.wrap(ticket).order(ByteOrder.LITTLE_ENDIAN), ticket.length);
    } finally {
      Reference.reachabilityFence(this);
    }
  }

  /** Reads the clocks once, after all claims, and compares them with the strictest deadlines. */
  private long check(ByteBuffer ticket, int size) {
    if (size <= 16 || size % 16 != 0 || ticket.getLong(0) != id) {
      return INVALID;
    }
    // The agent ends all tickets before it publishes another offset, so the offset is loaded first.
    long wallOffset = load(GENERATIONS_OFFSET + 8 * (slots - COUNTERS * COUNTER_BYTES) + CLOCK_OFFSETS_BYTES);
    long rawEnd = Long.MAX_VALUE;
    long bootEnd = Long.MAX_VALUE;
    long lead = Long.MIN_VALUE;
    for (int claim = 16; claim < size; claim += 16) {
      int slot = ticket.getInt(claim);
      int deadline = ticket.getInt(claim + 4);
      if (slot < 0 || slot >= slots || deadline < 0 || deadline >= DEADLINES) {
        return INVALID;
      }
      long boot = load(DEADLINES_OFFSET + 16 * deadline + 8);
      long raw = load(DEADLINES_OFFSET + 16 * deadline);
      if (load(GENERATIONS_OFFSET + 8 * slot) != ticket.getLong(claim + 8)) {
        return INVALID;
      }
      rawEnd = Math.min(rawEnd, raw);
      bootEnd = Math.min(bootEnd, boot);
      lead = Math.max(lead, raw - boot);
    }
    long rawNow = Libc.clockNs(Libc.CLOCK_MONOTONIC_RAW);
    long now = Libc.clockNs(Libc.CLOCK_BOOTTIME);
    boolean hasSlept = lead - (rawNow - now) > SLEEP_MIN_NS;
    if (rawNow >= rawEnd || now >= bootEnd - (hasSlept ? SLEEP_UNCOUNTED_NS : 0) || now >= ticket.getLong(8)) {
      return INVALID;
    }
    if (wallOffset != 0 && Math.abs(System.currentTimeMillis() * 1_000_000 - now - wallOffset) > WALL_JUMP_MIN_NS) {
      return INVALID;
    }
    countHits(ticket, size);
    return now;
  }

  private void countHits(ByteBuffer ticket, int size) {
    int counters = GENERATIONS_OFFSET + 9 * slots - COUNTERS * COUNTER_BYTES;
    long entries = 0;
    for (int claim = 16; claim < size; claim += 16) {
      int place = GENERATIONS_OFFSET + 8 * slots + ticket.getInt(claim);
      if (place >= counters) {
        continue;
      }
      entries++;
      byte hits = memory.get(place);
      if (hits < HITS_MAX) {
        memory.put(place, (byte) (hits + 1));
      }
    }
    int counter = counters + COUNTER_BYTES * ThreadLocalRandom.current().nextInt(COUNTERS);
    long seen = (long) SHARED.getAndAdd(memory, counter, entries);
    // The agent derives each table's hits from a uniform sample of the claims.
    for (int claim = 16; claim < size; claim += 16) {
      if (ticket.getInt(claim) >= slots - COUNTERS * COUNTER_BYTES) {
        continue;
      }
      long place = seen < SAMPLES ? seen : ThreadLocalRandom.current().nextLong(seen + 1);
      seen++;
      if (place >= 0 && place < SAMPLES) {
        memory.putShort(counter + 8 + 2 * (int) place, (short) (ticket.getInt(claim + 4) + 1));
      }
    }
  }

  private long load(int offset) {
    return (long) SHARED.getAcquire(memory, offset);
  }
}
