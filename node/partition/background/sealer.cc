#include "node/partition/background/sealer.h"

#include "common/base/logging.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"

namespace ringleader {
namespace {

// Beyond the longest lease.
constexpr Duration kRevokeWithin = std::chrono::seconds(2);
constexpr Duration kDrainWithin = std::chrono::milliseconds(500);
// Under overload, global indexes lag for as long as the partition does not split.
constexpr Duration kDrainedLagMax = std::chrono::seconds(2);
// Attempts that fail stop the writes for at most one part in this many.
constexpr int kSealRetryFactor = 10;

}  // namespace

void Sealer::Begin(model::Token token) {
  if (is_active() || leases_.is_handing_over() || !context_.requests.TakesWrites()) return;
  if (entered_.has_value() && !HasLasted(kSealRetryFactor * drain_within_)) return;
  // An attempt that cannot drain in time would only interrupt the writes.
  const Duration lag = indexes_.Lag();
  if (lag > kDrainedLagMax) return;
  drain_within_ = kDrainWithin + lag;
  token_ = token;
  Enter(Phase::kRevoking);
  leases_.RevokeAll();
}

void Sealer::Enter(Phase phase) {
  phase_ = phase;
  entered_ = context_.Now();
}

bool Sealer::HasLasted(Duration duration) const {
  return entered_.has_value() && HolderElapsed(*entered_, context_.Now()) >= duration;
}

void Sealer::GiveUp(absl::string_view why) {
  RARE_BRANCH("split: the leader gives up");
  LogWarning("partition ", context_.group, ": the split is postponed because ", why);
  Enter(Phase::kResuming);
}

absl::Status Sealer::Advance() {
  if (phase_ == Phase::kRevoking) {
    if (leases_.AreAllRevoked()) {
      Enter(Phase::kDraining);
      awaited_batch_ = pipeline_.NewestBatch();
    } else if (HasLasted(leases_.gate().WaitMax() + kRevokeWithin)) {
      GiveUp("the cache leases did not end");
    }
  }
  if (phase_ == Phase::kDraining) {
    const bool is_drained = !pipeline_.Holds(awaited_batch_) && !is_committing_() &&
                            indexes_.delivered() >= context_.state.last_index_change();
    if (is_drained || MUTANT("seals-undelivered")) {
      Enter(Phase::kSealing);
      awaited_batch_ = pipeline_.AddSeal(token_);
    } else if (HasLasted(drain_within_)) {
      GiveUp("writes, transactions or global index changes are still under way");
    }
  }
  // An applied seal ends the leader, and this object with it.
  if (phase_ == Phase::kSealing && !pipeline_.Holds(awaited_batch_))
    GiveUp("the log refused the seal");
  if (phase_ == Phase::kResuming && leases_.Resume()) phase_ = Phase::kIdle;
  return absl::OkStatus();
}

}  // namespace ringleader
