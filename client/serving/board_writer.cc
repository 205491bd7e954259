#include "client/serving/board_writer.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <bit>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

namespace ringleader::board {
namespace {

// An entry takes about 256 bytes or more, so most have a slot of their own.
constexpr uint64_t kCacheBytesPerSlot = 128;
constexpr size_t kHitEntriesMax = 4096;

static_assert(kSleepMinNs == kSleepMin.count() && kSleepUncountedNs == kSleepUncounted.count());
static_assert(kHitsMax == client::ItemCache::kHitsMax);

// Reads the clocks again if the thread was interrupted between them.
int64_t WallOffsetNs() {
  while (true) {
    const int64_t before_ns = SystemClock().Now().boot.count();
    const int64_t wall_ns = SystemClock().WallMicros() * 1000;
    if (SystemClock().Now().boot.count() - before_ns < kWallJumpMinNs / 8)
      return wall_ns - before_ns;
  }
}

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
  *board.wall_offset_ns() = WallOffsetNs();
  *board.samples_slots() = 1;
  return std::unique_ptr<Writer>(new Writer(file, board));
}

Writer::~Writer() {
  munmap(&board_, bytes());
  close(descriptor_);
}

std::optional<Claim> Writer::ClaimOf(const client::ItemCache::Loan& loan) {
  MutexLock lock(mutex_);
  Places& places = places_[loan.deadline];
  const size_t used = tables_.size() - free_places_.size();
  // Half of the places are kept for new deadlines, because a hit matters more than its metric.
  const uint64_t table = used < kDeadlines / 2 || places.contains(loan.table) ? loan.table : 0;
  auto found = places.find(table);
  if (found == places.end()) {
    if (used == kDeadlines) return std::nullopt;
    if (free_places_.empty()) {
      free_places_.push_back(static_cast<uint32_t>(tables_.size()));
      tables_.emplace_back();
    }
    found = places.emplace(table, free_places_.back()).first;
    tables_[found->second] = table;
    free_places_.pop_back();
  }
  Publish(*loan.deadline, found->second);
  const uint32_t slot = SlotOf(loan.hash);
  hashes_[slot] = loan.hash;
  return Claim{slot, found->second, std::atomic_ref(board_.generations()[slot]).load()};
}

std::optional<Claim> Writer::ClaimOfDeadline(const client::ItemCache::Loan& loan) {
  const std::optional<Claim> claim = ClaimOf(loan);
  if (!claim.has_value()) return std::nullopt;
  return Claim{static_cast<uint32_t>(board_.slots - 1), claim->deadline, /*generation=*/0};
}

// The samples may miss a deadline, so any hit counts as a use of all deadlines.
void Writer::CollectHits() {
  uint64_t hits = 0;
  for (uint32_t number = 0; number < kCounters; ++number) {
    const uint64_t counted = std::atomic_ref(*board_.counter(number)).exchange(0);
    if (counted == 0) continue;
    DivideHits(number, counted);
    DivideAmongEntries(number, counted);
    hits += counted;
  }
  if (hits == 0) return;
  collected_.all += hits;
  for (const auto& [weak, places] : places_) {
    if (const auto deadline = weak.lock()) deadline->MarkUsed();
  }
}

// The plug-ins of earlier releases leave no samples, so their hits have no table.
void Writer::DivideHits(uint32_t counter, uint64_t hits) {
  std::vector<uint64_t> sampled;
  for (uint32_t place = 0; place < std::min<uint64_t>(hits, kSamples); ++place) {
    const size_t sample = std::atomic_ref(board_.samples(counter)[place]).exchange(0);
    if (sample != 0 && sample <= tables_.size()) sampled.push_back(tables_[sample - 1]);
  }
  // The shares add up to `hits`. The remainder goes to other samples each time.
  for (size_t i = 0; i < sampled.size(); ++i) {
    const uint64_t share = (hits + (collected_.all + i) % sampled.size()) / sampled.size();
    if (sampled[i] != 0) collected_.by_table[sampled[i]] += share;
  }
}

// The hits of pages, and of entries that have left their cache, are never taken.
void Writer::DivideAmongEntries(uint32_t counter, uint64_t hits) {
  if (entry_hits_.size() > kHitEntriesMax) entry_hits_.clear();
  const uint64_t samples = std::min<uint64_t>(hits, kSlotSamples);
  for (uint32_t place = 0; place < samples; ++place) {
    const size_t sample = std::atomic_ref(board_.slot_samples(counter)[place]).exchange(0);
    if (sample != 0 && sample <= hashes_.size()) entry_hits_[hashes_[sample - 1]] += hits / samples;
  }
}

void Writer::TakeEntryHits(absl::FunctionRef<void(std::map<uint64_t, uint64_t>&)> take) {
  MutexLock lock(mutex_);
  take(entry_hits_);
}

Writer::Hits Writer::TakeAllHits() {
  MutexLock lock(mutex_);
  CollectHits();
  return std::exchange(collected_, {});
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
    for (const auto& [table, place] : each->second)
      deadline == nullptr ? free_places_.push_back(place) : Publish(*deadline, place);
    each = deadline == nullptr ? places_.erase(each) : std::next(each);
  }
  return !places_.empty();
}

// The limit is below that of the readers, so the agent notices every jump that stops their hits.
std::optional<int64_t> Writer::ChangedWallOffsetNs() const {
  const int64_t offset_ns = WallOffsetNs();
  const int64_t jump_ns = offset_ns - std::atomic_ref(*board_.wall_offset_ns()).load();
  return std::abs(jump_ns) > kWallJumpMinNs / 2 ? std::optional(offset_ns) : std::nullopt;
}

void Writer::PublishWallOffset(int64_t offset_ns) {
  std::atomic_ref(*board_.wall_offset_ns()).store(offset_ns);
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
