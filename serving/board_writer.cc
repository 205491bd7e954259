#include "serving/board_writer.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <bit>
#include <cerrno>
#include <cstring>
#include <utility>

namespace ringleader::board {
namespace {

// An entry takes about 256 bytes or more, so most have a slot of their own.
constexpr uint64_t kCacheBytesPerSlot = 128;

static_assert(kSleepMinNs == kSleepMin.count() && kSleepUncountedNs == kSleepUncounted.count());
static_assert(kHitsMax == client::ItemCache::kHitsMax);

}  // namespace

absl::StatusOr<std::unique_ptr<Writer>> Writer::Create(uint64_t cache_bytes, uint64_t id) {
  const uint64_t slots =
      std::clamp(std::bit_floor(cache_bytes / kCacheBytesPerSlot), kSlotsMin, kSlotsMax);
  const size_t size = Board::BytesFor(slots);
  const int file = memfd_create("ringleader-board", MFD_CLOEXEC);
  void* memory = MAP_FAILED;
  if (file >= 0 && ftruncate(file, static_cast<off_t>(size)) == 0)
    memory = mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) {
    const absl::Status error = absl::ErrnoToStatus(errno, "cannot create shared memory");
    if (file >= 0) close(file);
    return error;
  }
  Board& board = *static_cast<Board*>(memory);
  board.magic = kMagic;
  board.id = id;
  board.time_namespace = TimeNamespace();
  board.slots = slots;
  const ClockOffsets offsets = OwnClockOffsets();
  std::memcpy(board.clock_offsets(), offsets.text, sizeof(offsets.text));
  return std::unique_ptr<Writer>(new Writer(file, board));
}

Writer::~Writer() {
  munmap(&board_, bytes());
  close(descriptor_);
}

std::optional<Claim> Writer::ClaimOf(const client::ItemCache::Loan& loan) {
  MutexLock lock(mutex_);
  auto found = places_.find(loan.deadline);
  if (found == places_.end()) {
    if (places_.size() == kDeadlines) return std::nullopt;
    if (free_places_.empty()) free_places_.push_back(static_cast<uint32_t>(places_.size()));
    found = places_.emplace(loan.deadline, free_places_.back()).first;
    free_places_.pop_back();
  }
  Publish(*loan.deadline, found->second);
  const uint32_t slot = SlotOf(loan.hash);
  return Claim{slot, found->second, std::atomic_ref(board_.generations()[slot]).load()};
}

std::optional<Claim> Writer::ClaimOfDeadline(const client::ItemCache::Loan& loan) {
  const std::optional<Claim> claim = ClaimOf(loan);
  if (!claim.has_value()) return std::nullopt;
  return Claim{static_cast<uint32_t>(board_.slots - 1), claim->deadline, /*generation=*/0};
}

// The counters do not show whose hits they are, so any hit counts as a use of all deadlines.
void Writer::CollectHits() {
  uint64_t hits = 0;
  for (uint32_t number = 0; number < kCounters; ++number)
    hits += std::atomic_ref(*board_.counter(number)).exchange(0, std::memory_order_relaxed);
  if (hits == 0) return;
  collected_hits_ += hits;
  for (const auto& [weak, place] : places_) {
    if (const auto deadline = weak.lock()) deadline->MarkUsed();
  }
}

uint64_t Writer::TakeAllHits() {
  MutexLock lock(mutex_);
  CollectHits();
  return std::exchange(collected_hits_, 0);
}

std::string Writer::TicketOf(const std::vector<Claim>& claims, Duration expires_boot) const {
  const TicketHead head{id(), expires_boot.count()};
  std::string ticket(reinterpret_cast<const char*>(&head), sizeof(head));
  ticket.append(reinterpret_cast<const char*>(claims.data()), claims.size() * sizeof(Claim));
  return ticket;
}

bool Writer::PublishDeadlines() {
  MutexLock lock(mutex_);
  CollectHits();
  for (auto each = places_.begin(); each != places_.end();) {
    const auto deadline = each->first.lock();
    deadline == nullptr ? free_places_.push_back(each->second) : Publish(*deadline, each->second);
    each = deadline == nullptr ? places_.erase(each) : std::next(each);
  }
  return !places_.empty();
}

// grant_deadline.h explains the order of the two stores.
void Writer::Publish(const client::GrantDeadline& deadline, uint32_t place) {
  const client::GrantDeadline::Reading reading = deadline.Load();
  Deadline& published = board_.deadlines[place];
  std::atomic_ref(published.raw_ns).store(reading.raw_ns, std::memory_order_release);
  std::atomic_ref(published.boot_ns).store(reading.boot_ns, std::memory_order_release);
}

void Writer::Recall(uint64_t hash) { ++std::atomic_ref(board_.generations()[SlotOf(hash)]); }

int Writer::TakeHits(uint64_t hash) {
  return std::atomic_ref(board_.hits()[SlotOf(hash)]).exchange(0, std::memory_order_relaxed);
}

}  // namespace ringleader::board
