#include "coordinator/control/leadership_yield.h"

#include <algorithm>

#include "common/base/logging.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {

void LeadershipYield::ConsiderSuccessors(const std::set<uint64_t>& coordinators,
                                         const Instant& now) {
  constexpr Duration kForgottenAfter = std::chrono::minutes(20);
  const auto replica = store_.replica();
  const Duration since = WaiterElapsed(yielded_, now);
  if (coordinators.empty() || replica == nullptr || since < pause_) return;
  const replication::ReplicaView view = replica->view();
  for (const replication::Member& voter : view.configuration.voters) {
    if (!coordinators.contains(voter.node) ||
        std::ranges::count(view.caught_up, voter.replica) == 0 || MUTANT("sick-coordinator-leads"))
      continue;
    RARE_BRANCH("verdict: the metadata leader yields");
    LogWarning("this coordinator is sick, so it transfers the metadata's leadership to ",
               CoordinatorLabel(store_.metadata(), voter.node));
    if (since >= kForgottenAfter) backoff_.Reset();
    yielded_ = now;
    pause_ = backoff_.Next();
    return replica->Transfer(voter.replica, [](const absl::Status&) {});
  }
}

}  // namespace ringleader::coordinator
