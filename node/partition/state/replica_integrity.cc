#include "node/partition/state/replica_integrity.h"

#include <algorithm>
#include <utility>

#include "replication/raft/configuration.h"

namespace ringleader {
namespace {

// Open descriptors hide a deleted file from reads, and the next scrub may be a day away.
constexpr Duration kFileSizesPeriod = std::chrono::seconds(30);

}  // namespace

bool ReplicaIntegrity::IsRecent(const std::optional<Instant>& time) const {
  return time.has_value() && WaiterElapsed(*time, context_.Now()) < kDirectiveLasts;
}

void ReplicaIntegrity::Maintain() {
  if (const Instant now = context_.Now(); WaiterElapsed(files_checked_, now) >= kFileSizesPeriod) {
    files_checked_ = now;
    store().CheckFileSizes().IgnoreError();  // the record has it
  }
  Publish();
}

void ReplicaIntegrity::Publish() {
  const DamageRecord& record = store().damage();
  const Registry::Damage damage{record.place(), record.is_outvoted(), record.needs_check(),
                                !record.is_damaged() && IsRecent(verified_)};
  if (damage == published_) return;
  published_ = damage;
  context_.place.registry.SetDamage(context_.group, damage);
  if (context_.place.background != nullptr) context_.place.background->report_soon();
}

void ReplicaIntegrity::Verified(uint64_t errors_before) {
  store().damage().Clear(errors_before);
  verified_ = context_.Now();
}

replication::ReplicaId ReplicaIntegrity::TakeSuccessor(const replication::Replica& replica) {
  if (has_yielded_ || !store().damage().is_damaged() || IsRecent(merging_)) return 0;
  const replication::ReplicaView view = replica.view();
  for (const replication::ReplicaId other : view.caught_up) {
    if (other == replica.id() || !replication::IsVoter(view.configuration, other)) continue;
    has_yielded_ = true;
    return other;
  }
  return 0;
}

absl::Status ReplicaIntegrity::CheckSource() const {
  if (store().damage().is_damaged())
    return absl::UnavailableError("a damaged replica is not copied");
  if (IsRecent(disputed_)) return absl::UnavailableError("a disputed replica is not copied");
  return absl::OkStatus();
}

void ReplicaIntegrity::AwaitMark(std::function<void(Store&)> capture, bool keeps_log) {
  merging_ = context_.Now();
  capture_ = std::move(capture);
  if (!keeps_log) mark_ = UINT64_MAX;
}

void ReplicaIntegrity::MarkApplied() {
  if (!IsRecent(merging_)) return;
  mark_ = context_.state.applied_index();
  capture_(store());
}

replication::Index ReplicaIntegrity::Compactable() const {
  return IsRecent(merging_) ? std::min(store().durable(), mark_) : store().durable();
}

}  // namespace ringleader
