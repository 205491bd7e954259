// How a replica flushes its state and shortens its log (replication/log.md, "History").
#include <algorithm>
#include <optional>

#include "common/base/status.h"
#include "replication/replica/refills.h"
#include "replication/replica/replica.h"

namespace ringleader::replication {

// Asks how far the log may be compacted. The answer also shows that the applier is not stalled.
void Replica::AskApplier(const Instant& now) {
  FindNeededHistory();
  if (applier_owes_.has_value()) return;
  applier_owes_ = now;
  applier_.Measure([this](std::optional<Index> durable, uint64_t bytes) {
    applier_owes_.reset();
    snapshot_bytes_ = bytes;
    if (durable.has_value()) CompactTo(*durable);
  });
}

// Any member may become the leader, so all keep the history that the slowest one needs.
void Replica::FindNeededHistory() {
  // An idle group repeats its message once in this many rounds, in case it was lost.
  constexpr uint64_t kRepeatRounds = 30;
  if (core_.role() != Role::kLeader || place_.options.history_bytes_min == 0) return;
  Index lowest = core_.commit_index();
  for (const auto& [replica, progress] : core_.progress())
    lowest = std::min(lowest, progress.match);
  const bool is_due = lowest > retention_.needed_after() ||
                      ticks_ / place_.options.compaction_ticks % kRepeatRounds == 0;
  retention_.AllMembersHave(lowest);
  if (!is_due || !place_.sends_releases) return;
  for (const auto& [replica, progress] : core_.progress()) {
    SendMessage({.kind = MessageKind::kRelease,
                 .group = group_,
                 .from = id_,
                 .to = replica,
                 .term = core_.term(),
                 .index = retention_.needed_after()});
  }
}

void Replica::Flushed(const absl::Status& status, Index durable) {
  if (absl::IsResourceExhausted(status)) return;  // space may come back, and waiting loses nothing
  if (!status.ok()) return Fail(Annotate(status, "flushing applied state"));
  CompactTo(durable);
}

// The core keeps the terms of the history and fetches its entries like any others. If the log has
// dropped them meanwhile, the fetch fails and the member gets a snapshot.
void Replica::CompactTo(Index durable) {
  if (closed_) return;
  compacted_ = std::max(compacted_, core_.base_position().index);
  const Index released =
      std::min(retention_.CompactionPoint(durable), refills_->held_after().value_or(durable));
  const Index wanted = std::max(released, std::min(compacted_, durable));
  Index base = wanted;
  if (const uint64_t bytes_min = place_.options.history_bytes_min; bytes_min != 0) {
    // Without the leader's releases, a follower would keep history permanently.
    if (core_.role() != Role::kLeader && !place_.sends_releases) retention_.AllMembersHave(wanted);
    const Index needed_after = std::max(retention_.needed_after(), core_.base_position().index);
    const Index readable_after =
        place_.log.KeepHistory(group_, needed_after, std::max(bytes_min, snapshot_bytes_));
    base = std::min(wanted, std::max(needed_after, readable_after));
  }
  const bool awaits_snapshot = core_.AdvanceCompaction(base, durable).index == 0;
  if (awaits_snapshot || wanted <= compacted_) return;
  compacted_ = wanted;
  unsubmitted_.emplace_back(0,
                            GroupWrite{.group = group_, .applied = durable, .compact_to = wanted});
  Turn();
  SubmitPending();
  place_.flush_soon();
}

}  // namespace ringleader::replication
