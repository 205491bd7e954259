// A replica that may be an older copy of itself (replication/raft.md, "Unchecked replicas").
#include <algorithm>

#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "replication/raft/core.h"

namespace ringleader::replication {

void Core::SetChecked(bool is_checked) {
  if (is_checked || MUTANT("unchecked-replica-votes")) return check_.reset();
  check_ = Check();
  heard_in_silence_.reset();
  asking_ = false;
  if (role_ != Role::kFollower) BecomeFollower(hard_state_.term, 0);
}

// Returns false if the message must be dropped.
bool Core::StepUnchecked(const Message& message) {
  if (message.kind == MessageKind::kVote || message.kind == MessageKind::kPreVote ||
      message.kind == MessageKind::kDoubtQuery) {
    RARE_BRANCH("vote: withheld by an unchecked replica");
    return false;
  }
  const bool is_of_leader =
      message.kind == MessageKind::kAppend || message.kind == MessageKind::kHeartbeat;
  if (!is_of_leader || message.term < std::max(hard_state_.term, check_->target.term)) return true;
  // One message is not enough. A restored image of the memory also holds old ones, and a heartbeat
  // names only the committed entries that the leader believes this replica to have.
  if (message.term > check_->target.term)
    check_ = Check{.ticks_left = options_.TimeoutTicks() + 1, .target = {message.term, 0}};
  if (check_->ticks_left > 0) check_->target.index = std::max(check_->target.index, message.commit);
  if (check_->ticks_left == 1) check_->ticks_left = 0;
  return true;
}

// A log that ends in the leader's term equals the leader's, so it holds all that earlier terms have
// committed. The leader's commit index covers the entries of its own term that this replica has
// helped to commit.
void Core::TickCheck() {
  if (!check_.has_value()) return;
  if (check_->ticks_left > 1) --check_->ticks_left;
  if (check_->ticks_left > 0) return;
  const LogPosition target = check_->target;
  if (target.term == 0 || target.term != hard_state_.term || InstallPending() ||
      log_.durable() < target.index || log_.TermAt(log_.durable()) != target.term) {
    return;
  }
  RARE_BRANCH("follower: a leader has confirmed an unchecked replica");
  check_.reset();
}

}  // namespace ringleader::replication
