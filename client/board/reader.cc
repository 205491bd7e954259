#include "client/board/reader.h"

#include <sched.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>

namespace ringleader::board {
namespace {

int64_t ReadNs(clockid_t id) {
  timespec now = {};
  if (clock_gettime(id, &now) != 0) return INT64_MAX / 2;
  return now.tv_sec * int64_t{1000000000} + now.tv_nsec;
}

// The order is that of ItemCache's lookup: the deadline, the generation, and then the clocks.
bool Holds(Board& board, const Claim& claim, int64_t expires_boot_ns, int64_t& boot_now) {
  if (claim.slot >= board.slots || claim.deadline >= kDeadlines) return false;
  const Deadline& deadline = board.deadlines[claim.deadline];
  const int64_t boot_ns = __atomic_load_n(&deadline.boot_ns, __ATOMIC_ACQUIRE);
  const int64_t raw_ns = __atomic_load_n(&deadline.raw_ns, __ATOMIC_ACQUIRE);
  const uint64_t generation = __atomic_load_n(&board.generations()[claim.slot], __ATOMIC_ACQUIRE);
  if (generation != claim.generation) return false;
  const int64_t raw_left = raw_ns - ReadNs(CLOCK_MONOTONIC_RAW);
  boot_now = ReadNs(CLOCK_BOOTTIME);
  const int64_t boot_left = boot_ns - boot_now;
  const bool has_slept = raw_left - boot_left > kSleepMinNs;
  return raw_left > 0 && boot_left > (has_slept ? kSleepUncountedNs : 0) &&
         boot_now < expires_boot_ns;
}

// The agent ends all tickets before it publishes another offset, so the offset is loaded first. A
// stall between the two clocks looks like a jump ahead, which a later boot time therefore confirms.
bool HasWallClockJumped(int64_t wall_offset_ns, int64_t boot_now) {
  if (wall_offset_ns == 0) return false;
  const int64_t boot_by_wall = ReadNs(CLOCK_REALTIME) - wall_offset_ns;
  if (boot_by_wall < boot_now - kWallJumpMinNs) return true;
  return boot_by_wall > boot_now + kWallJumpMinNs &&
         boot_by_wall > ReadNs(CLOCK_BOOTTIME) + kWallJumpMinNs;
}

// The count saturates, so that the cache line of a hot slot stays shared between processors.
void CountHit(uint8_t* hits) {
  const uint8_t before = __atomic_load_n(hits, __ATOMIC_RELAXED);
  if (before < kHitsMax) __atomic_store_n(hits, before + 1, __ATOMIC_RELAXED);
}

Claim ClaimAt(const char* ticket, size_t offset) {
  Claim claim;
  memcpy(&claim, ticket + offset, sizeof(claim));
  return claim;
}

// Returns a number below `bound`, by the finalizer of SplitMix64.
uint64_t RandomBelow(uint64_t bound, uint64_t seed) {
  uint64_t mixed = (seed + bound) * 0x9E3779B97F4A7C15;
  mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
  mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EB;
  return (mixed ^ (mixed >> 31)) % bound;
}

void CountEntries(Board& board, const char* ticket, uint32_t bytes, uint64_t entries,
                  uint64_t seed) {
  const uint32_t counter = static_cast<uint32_t>(sched_getcpu()) % kCounters;
  uint64_t seen = __atomic_fetch_add(board.counter(counter), entries, __ATOMIC_RELAXED);
  for (size_t offset = sizeof(TicketHead); offset < bytes; offset += sizeof(Claim)) {
    const Claim claim = ClaimAt(ticket, offset);
    if (claim.slot >= board.entry_slots()) continue;
    const uint64_t place = seen < kSamples ? seen : RandomBelow(seen + 1, seed);
    ++seen;
    if (place >= kSamples) continue;
    __atomic_store_n(&board.samples(counter)[place], static_cast<uint16_t>(claim.deadline + 1),
                     __ATOMIC_RELAXED);
    if (place < kSlotSamples && *board.samples_slots() != 0)
      __atomic_store_n(&board.slot_samples(counter)[place], claim.slot + 1, __ATOMIC_RELAXED);
  }
}

bool HasOwnClocks(Board& board) {
  if (board.time_namespace == TimeNamespace()) return true;
  const ClockOffsets own = OwnClockOffsets();
  return own.text[0] != 0 && memcmp(board.clock_offsets(), own.text, sizeof(own.text)) == 0;
}

}  // namespace

extern "C" Board* ringleader_board_map(int descriptor) {
  struct stat file = {};
  if (fstat(descriptor, &file) != 0) return nullptr;
  const auto bytes = static_cast<size_t>(file.st_size);
  if (bytes < sizeof(Board)) return nullptr;
  void* const memory = mmap(nullptr, bytes, PROT_READ, MAP_SHARED, descriptor, 0);
  if (memory == MAP_FAILED) return nullptr;
  auto* const board = static_cast<Board*>(memory);
  if (board->magic == kMagic && board->slots >= kSlotsMin && board->slots <= kSlotsMax &&
      bytes == Board::BytesFor(board->slots) && HasOwnClocks(*board) &&
      mprotect(board->hits(), board->slots, PROT_READ | PROT_WRITE) == 0) {
    return board;
  }
  munmap(memory, bytes);
  return nullptr;
}

extern "C" void ringleader_board_unmap(Board* board) {
  munmap(board, Board::BytesFor(board->slots));
}

extern "C" int ringleader_board_check(Board* board, const char* ticket, uint32_t bytes) {
  if (bytes <= sizeof(TicketHead) || bytes % sizeof(Claim) != 0) return 0;
  TicketHead head;
  memcpy(&head, ticket, sizeof(head));
  if (head.board_id != board->id) return 0;
  const int64_t wall_offset_ns = __atomic_load_n(board->wall_offset_ns(), __ATOMIC_ACQUIRE);
  uint64_t entries = 0;
  int64_t boot_now = 0;
  for (size_t offset = sizeof(head); offset < bytes; offset += sizeof(Claim)) {
    const Claim claim = ClaimAt(ticket, offset);
    if (!Holds(*board, claim, head.expires_boot_ns, boot_now)) return 0;
    CountHit(&board->hits()[claim.slot]);
    entries += claim.slot < board->entry_slots() ? 1 : 0;
  }
  if (HasWallClockJumped(wall_offset_ns, boot_now)) return 0;
  CountEntries(*board, ticket, bytes, entries, /*seed=*/static_cast<uint64_t>(boot_now));
  return 1;
}

}  // namespace ringleader::board
