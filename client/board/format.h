// The board is shared memory in which the agent publishes the state of its leases. A ticket names
// the parts of it on which one result depends. Neither format may change without a new kMagic
// (docs/internals/sdk-cache-protocol.md). This header needs only the C library.
#ifndef RINGLEADER_CLIENT_BOARD_FORMAT_H_
#define RINGLEADER_CLIENT_BOARD_FORMAT_H_

#include <fcntl.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <unistd.h>

namespace ringleader::board {

inline constexpr uint64_t kMagic = 0x314452414f424c52;  // "RLBOARD1"
inline constexpr uint32_t kDeadlines = 16382;
// The number of slots is a multiple of this, so that the hit counts begin on a page of up to 64
// KiB.
inline constexpr uint64_t kSlotsMin = 8192;
inline constexpr uint64_t kSlotsMax = 1 << 26;
inline constexpr uint8_t kHitsMax = 16;
// The last slots belong to no entry. The bytes of their hit counts hold exact counters of all hits,
// each in a cache line of its own. A claim that names the last slot has only a deadline.
inline constexpr uint32_t kCounters = 16;
inline constexpr uint32_t kCounterBytes = 64;
inline constexpr uint32_t kReservedSlots = kCounters * kCounterBytes;
static_assert(kReservedSlots < kSlotsMin);
// The rest of a counter's line is a uniform sample of the counted claims (reservoir sampling,
// Vitter 1985). Each sample is the number of a claim's deadline plus 1, or 0.
inline constexpr uint32_t kSamples = (kCounterBytes - sizeof(uint64_t)) / sizeof(uint16_t);
static_assert(kDeadlines < UINT16_MAX);
// If Board::samples_slots says so, the agent also gives no entry the slots before the reserved
// ones. Their bytes hold the slots of the first samples of each counter, each plus 1, or 0.
inline constexpr uint32_t kSlotSamples = kCounterBytes / sizeof(uint32_t);
// These equal kSleepMin and kSleepUncounted of common/env/clock.h.
inline constexpr int64_t kSleepMinNs = 50000000;
inline constexpr int64_t kSleepUncountedNs = 1000000000;
// A larger change of the time of day against CLOCK_BOOTTIME may be a pause of a virtual machine.
inline constexpr int64_t kWallJumpMinNs = 50000000;

struct Deadline {
  int64_t raw_ns;
  int64_t boot_ns;
};

// The text of /proc/self/timens_offsets, padded with zeros. It is empty if the offsets are unknown.
struct ClockOffsets {
  char text[128];
};
static_assert(sizeof(ClockOffsets) < sizeof(uint64_t) * (kReservedSlots - 3));

// A generation for each slot follows it, and then a hit count for each slot.
struct Board {
  static constexpr size_t BytesFor(uint64_t count) { return sizeof(Board) + 9 * count; }
  uint64_t* generations() { return reinterpret_cast<uint64_t*>(this + 1); }
  uint8_t* hits() { return reinterpret_cast<uint8_t*>(generations() + slots); }
  uint64_t entry_slots() const { return slots - kReservedSlots; }
  // The agent's ClockOffsets take the place of the first reserved slots' generations.
  void* clock_offsets() { return generations() + entry_slots(); }
  // CLOCK_REALTIME less CLOCK_BOOTTIME follows them, as it was while the agent got its leases. It
  // is 0 on the board of an agent before release 0.13.
  int64_t* wall_offset_ns() {
    return static_cast<int64_t*>(clock_offsets()) + sizeof(ClockOffsets) / sizeof(int64_t);
  }
  // It follows that, and is 0 on the board of an agent before release 0.14.
  int64_t* samples_slots() { return wall_offset_ns() + 1; }
  uint32_t* slot_samples(uint32_t number) {
    return reinterpret_cast<uint32_t*>(counter(number)) - kReservedSlots / sizeof(uint32_t);
  }
  uint64_t* counter(uint32_t number) {
    return reinterpret_cast<uint64_t*>(hits() + entry_slots() + size_t{number} * kCounterBytes);
  }
  uint16_t* samples(uint32_t number) { return reinterpret_cast<uint16_t*>(counter(number) + 1); }

  uint64_t magic;
  uint64_t id;
  uint64_t time_namespace;
  uint64_t slots;
  Deadline deadlines[kDeadlines];
};
static_assert(sizeof(Board) == 256 << 10);

// A ticket is a head and one claim for each item or page.
struct TicketHead {
  uint64_t board_id;
  int64_t expires_boot_ns;
};
struct Claim {
  uint32_t slot;
  uint32_t deadline;
  uint64_t generation;
};
static_assert(sizeof(TicketHead) == 16 && sizeof(Claim) == 16);

// Returns the id of this process's time namespace, or 0 if the system shows none.
inline uint64_t TimeNamespace(const char* link = "/proc/self/ns/time") {
  struct stat file = {};
  return stat(link, &file) == 0 ? file.st_ino : 0;
}

// Returns what this process's time namespace adds to the clocks. Processes in different namespaces
// can compare their clocks only if these offsets are equal.
inline ClockOffsets OwnClockOffsets() {
  // The file describes the namespace of the process's children.
  if (TimeNamespace() != TimeNamespace("/proc/self/ns/time_for_children")) return {};
  const int file = open("/proc/self/timens_offsets", O_RDONLY | O_CLOEXEC);
  if (file < 0) return {};
  ClockOffsets offsets = {};
  const ssize_t bytes = read(file, offsets.text, sizeof(offsets.text));
  close(file);
  return bytes > 0 && static_cast<size_t>(bytes) < sizeof(offsets.text) ? offsets : ClockOffsets{};
}

}  // namespace ringleader::board

#endif  // RINGLEADER_CLIENT_BOARD_FORMAT_H_
