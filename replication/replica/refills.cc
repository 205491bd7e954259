#include "replication/replica/refills.h"

#include <algorithm>
#include <utility>

namespace ringleader::replication {
namespace {

// At one byte written for two received, a member's backlog halves with each pass over it.
constexpr uint64_t kReceivedPerWritten = 2;
// The writes that a snapshot earns take at most this, and this part of the free space.
constexpr uint64_t kEarnedBytesMax = uint64_t{1} << 30;
constexpr uint64_t kFreeSpaceParts = 4;
// Small entries count as this much, which bounds the memory of the log's index.
constexpr uint64_t kEntryBytesMin = 256;
// The log is released when a member has made no progress for this long. It exceeds the longest
// pause between two transfers.
constexpr Duration kIdleMax = std::chrono::seconds(30);
// It is also released after this many bytes, which only a member below the lowest rate allows.
constexpr int64_t kWrittenBytesMax = 4 * kEarnedBytesMax;
constexpr int kHalvingsMax = 6;

}  // namespace

double Refills::WriteShare(uint64_t snapshot_bytes, uint64_t free_bytes) {
  const uint64_t earned = std::min(
      {snapshot_bytes / kReceivedPerWritten, kEarnedBytesMax, free_bytes / kFreeSpaceParts});
  return static_cast<double>(earned) / static_cast<double>(std::max<uint64_t>(snapshot_bytes, 1));
}

bool Refills::SnapshotRequested(ReplicaId member, Index applied) {
  Refill& refill = members_[member];
  const bool is_outrun = std::exchange(refill.has_snapshot, false);
  refill.times_outrun += is_outrun;
  if (refill.times_outrun > 0) refill.attempt = Attempt{.held_after = applied};
  return is_outrun;
}

void Refills::SnapshotDelivered(ReplicaId member) {
  if (const auto found = members_.find(member); found != members_.end())
    found->second.has_snapshot = true;
}

void Refills::SnapshotProgressed(ReplicaId member, uint64_t write_bytes) {
  if (Attempt* const attempt = AttemptOf(member)) {
    attempt->balance_bytes += static_cast<int64_t>(write_bytes);
    attempt->NoteProgress();
  }
}

// A fetch is no progress yet, because the leader repeats it for a member that takes nothing.
void Refills::EntriesFetched(ReplicaId member, uint64_t bytes) {
  if (Attempt* const attempt = AttemptOf(member))
    attempt->balance_bytes += static_cast<int64_t>(bytes / kReceivedPerWritten);
}

Refills::Attempt* Refills::AttemptOf(ReplicaId member) {
  const auto found = members_.find(member);
  if (found == members_.end()) return nullptr;
  std::optional<Attempt>& attempt = found->second.attempt;
  return attempt.has_value() ? &*attempt : nullptr;
}

void Refills::Tick(const std::map<ReplicaId, Progress>& members,
                   absl::Span<const ReplicaId> caught_up) {
  std::erase_if(members_, [&](const auto& each) {
    const auto progress = members.find(each.first);
    return progress == members.end() || (progress->second.state == Progress::State::kReplicate &&
                                         std::ranges::count(caught_up, each.first) > 0);
  });
  for (auto& [member, refill] : members_) {
    const Progress& progress = members.at(member);
    const bool responds = progress.active || progress.was_active;
    // If it needs another snapshot now, its absence is the cause and not the writes.
    if (!responds) refill.has_snapshot = false;
    if (!refill.attempt.has_value()) continue;
    Attempt& attempt = *refill.attempt;
    const uint64_t rate =
        options_.refill_bytes_per_second_min >> std::min(refill.times_outrun - 1, kHalvingsMax);
    attempt.balance_bytes +=
        static_cast<int64_t>(rate) * options_.tick_period / std::chrono::seconds(1);
    attempt.idle += options_.tick_period;
    if (progress.match > attempt.held_after) {
      attempt.held_after = progress.match;
      attempt.NoteProgress();
    }
    // Writes never wait for a member that is unresponsive, or that waits for or refuses a transfer.
    attempt.paces = attempt.has_begun && responds;
    if (!attempt.paces) attempt.balance_bytes = static_cast<int64_t>(options_.retain_bytes);
    if (attempt.idle > kIdleMax || attempt.written_bytes > kWrittenBytesMax) refill.attempt.reset();
  }
}

std::optional<Index> Refills::held_after() const {
  std::optional<Index> lowest;
  for (const auto& [member, refill] : members_) {
    if (refill.attempt.has_value())
      lowest = std::min(lowest.value_or(UINT64_MAX), refill.attempt->held_after);
  }
  return lowest;
}

bool Refills::AdmitsWrite() const {
  return std::ranges::none_of(members_, [](const auto& each) {
    const std::optional<Attempt>& attempt = each.second.attempt;
    return attempt.has_value() && attempt->paces && attempt->balance_bytes < 0;
  });
}

void Refills::EntryProposed(uint64_t bytes) {
  const auto cost = static_cast<int64_t>(std::max(bytes, kEntryBytesMin));
  for (auto& [member, refill] : members_) {
    if (!refill.attempt.has_value()) continue;
    refill.attempt->balance_bytes -= cost;
    refill.attempt->written_bytes += cost;
  }
}

}  // namespace ringleader::replication
