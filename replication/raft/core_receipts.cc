// A leader needs commits. A path that drops only large packets passes heartbeats and their answers,
// so the check of the quorum holds while no append arrives. The leader therefore asks each member
// whose log has stopped growing whether it receives anything. If a quorum without the leader does
// not, the leader steps down. A transfer would not work, because no member can catch up.
//
// A member with a slow disk or applier reports receipts, so an overload causes no election. A
// member of an older release does not answer, and counts as receiving.
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "replication/raft/core.h"
#include "replication/raft/quorum.h"

namespace ringleader::replication {
namespace {

// In election timeouts.
constexpr uint32_t kStarvationTimeouts = 2;
constexpr uint32_t kAbstentionTimeouts = 4;
constexpr uint32_t kPatienceDoublingsMax = 10;

}  // namespace

void Core::TickReceipts() {
  const uint32_t query_ticks = std::max(options_.TimeoutTicks() / 2, 1U);
  for (auto& [replica, progress] : progress_) {
    Progress::Receipts& receipts = progress.receipts;
    if (progress.match != receipts.match || progress.match >= LastFor(replica))
      receipts = {.match = progress.match};
    ++receipts.stalled_ticks;
    // A snapshot can take any time, and its failure ends the request.
    if (progress.snapshot_requested) receipts.starved_from = receipts.stalled_ticks;
    if (receipts.stalled_ticks % (query_ticks + 1) != 0 ||
        !(progress.active || progress.was_active))
      continue;
    Message query = NewMessage(MessageKind::kReceiptQuery, replica);
    query.commit = commit_;
    Send(std::move(query));
  }
  if (commit_ < log_.last().index) StepDownIfQuorumStarves();
}

void Core::StepReceiptQuery(const Message& message) {
  if (role_ != Role::kFollower || message.from != leader_) return;
  awaited_commit_ = std::max(awaited_commit_, message.commit);
  Message answer = NewMessage(MessageKind::kReceiptAnswer, message.from);
  answer.index = appends_received_;
  answer.rejected = verified_ > log_.durable() || installing_.has_value();
  Send(std::move(answer));
}

void Core::StepReceiptAnswer(const Message& message) {
  const auto peer = progress_.find(message.from);
  if (peer == progress_.end()) return;
  Progress::Receipts& receipts = peer->second.receipts;
  if (receipts.answered_at == 0 || message.index != receipts.count ||
      (message.rejected && !MUTANT("slow-followers-starve")))
    receipts.starved_from = receipts.stalled_ticks;
  receipts.answered_at = receipts.stalled_ticks;
  receipts.count = message.index;
}

// The patience doubles with each step, so one huge entry on a slow link causes few elections. The
// abstention ends, because this replica may be the only one that can win.
void Core::StepDownIfQuorumStarves() {
  const uint32_t patience_ticks = (kStarvationTimeouts * options_.TimeoutTicks())
                                  << std::min(starved_leaderships_, kPatienceDoublingsMax);
  const auto starves = [&](ReplicaId replica) {
    const auto peer = progress_.find(replica);
    if (peer == progress_.end()) return false;
    const Progress::Receipts& receipts = peer->second.receipts;
    return receipts.answered_at >= receipts.starved_from + patience_ticks &&
           receipts.answered_at + 2 * options_.TimeoutTicks() >= receipts.stalled_ticks;
  };
  if (!QuorumHolds(configuration(), starves) || MUTANT("leads-without-commits")) return;
  RARE_BRANCH("leader: its appends do not arrive, so it steps down");
  ++starved_leaderships_;
  abstain_ticks_ = kAbstentionTimeouts * options_.TimeoutTicks();
  BecomeFollower(hard_state_.term, 0);
}

}  // namespace ringleader::replication
