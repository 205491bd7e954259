#include "node/partition/write/pending_replies.h"

#include <utility>

#include "common/probes/mutants.h"

namespace ringleader {

void PendingReplies::Add(WriteOutcome outcome, data::v1::Response response, uint64_t seen_batch) {
  outcome.response = std::move(response);
  replies_.push_back({.outcome = std::move(outcome), .seen_batch = seen_batch});
}

void PendingReplies::Confirm(const ReplicaPointer& replica) {
  if (replies_.empty() || replies_.back().confirmation != 0) return;
  const uint64_t confirmation = ++last_confirmation_;
  for (auto reply = replies_.rbegin(); reply != replies_.rend() && reply->confirmation == 0;
       ++reply) {
    reply->confirmation = confirmation;
  }
  // The lease may belong to a later term whose beginning has not reached this executor yet.
  if (!context_.place.options.quorum_reads && replica->LeaseRead().ok() &&
      replica->view().term == term_) {
    return Confirmed(confirmation, absl::OkStatus());
  }
  if (MUTANT("answers-unconfirmed")) return Confirmed(confirmation, absl::OkStatus());
  replica->QuorumRead([self = self_, confirmation](const absl::StatusOr<replication::Index>& read) {
    if (*self != nullptr) (*self)->Confirmed(confirmation, read.status());
  });
}

void PendingReplies::Confirmed(uint64_t confirmation, const absl::Status& status) {
  for (auto reply = replies_.begin(); reply != replies_.end();) {
    const auto current = reply++;
    if (current->confirmation != confirmation) continue;
    if (status.ok()) {
      current->confirmed = true;
    } else {
      Finish(current, ErrorResponse(data::v1::ERROR_UNAVAILABLE, status.message()));
    }
  }
  Release();
}

void PendingReplies::Release() {
  while (!replies_.empty() && replies_.front().confirmed &&
         (replies_.front().seen_batch <= pipeline_.applied_batch() ||
          MUTANT("answers-before-applied"))) {
    Finish(replies_.begin(), replies_.front().outcome.response);
  }
}

void PendingReplies::Drop(uint64_t seen_min, const data::v1::Response& why) {
  for (auto reply = replies_.begin(); reply != replies_.end();) {
    const auto current = reply++;
    if (current->seen_batch >= seen_min) Finish(current, why);
  }
}

void PendingReplies::Finish(std::list<Reply>::iterator reply, const data::v1::Response& response) {
  context_.requests.AnswerAll(reply->outcome, response);
  replies_.erase(reply);
}

}  // namespace ringleader
