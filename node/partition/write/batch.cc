#include "node/partition/write/batch.h"

#include "common/base/check.h"
#include "common/probes/mutants.h"
#include "node/execution/evaluate.h"

namespace ringleader {

void Batch::Answer(AdmittedRequests& requests, const data::v1::Response* failure) {
  for (WriteOutcome& outcome : outcomes) {
    if (failure == nullptr && outcome.changes) outcome.response.set_item_version(position.index);
    if (outcome.changes && outcome.response.results_size() > 0)
      outcome.response.set_time_us(time_us);
    requests.AnswerAll(outcome, failure != nullptr ? *failure : outcome.response);
  }
  outcomes.clear();
}

OrphanedBatches::~OrphanedBatches() {
  const data::v1::Response unknown = ClosedBeforeOutcome();
  for (auto& [number, batch] : unplaced_) batch.Answer(context_.requests, &unknown);
  for (auto& [index, batch] : placed_) batch.Answer(context_.requests, &unknown);
}

void OrphanedBatches::AddPlaced(Batch batch) {
  batch.orphaned = context_.Now();
  const replication::Index index = batch.position.index;
  placed_.emplace(index, std::move(batch));
}

void OrphanedBatches::AddUnplaced(Batch batch) {
  const uint64_t number = batch.number;
  CHECK(unplaced_.emplace(number, std::move(batch)).second);
}

void OrphanedBatches::Proposed(uint64_t number,
                               const absl::StatusOr<replication::LogPosition>& position) {
  auto node = unplaced_.extract(number);
  CHECK(!node.empty());
  Batch& batch = node.mapped();
  if (position.ok()) {
    batch.position = *position;
    return AddPlaced(std::move(batch));
  }
  const data::v1::Response refused = ProposalRefused(context_.requests, position.status());
  batch.Answer(context_.requests, &refused);
}

void OrphanedBatches::Resolve(const replication::Entry& entry) {
  for (auto orphan = placed_.extract(entry.index); !orphan.empty();
       orphan = placed_.extract(entry.index)) {
    const auto lost = ErrorResponse(data::v1::ERROR_UNAVAILABLE,
                                    "another leader's entry took this write's place");
    Batch& batch = orphan.mapped();
    const bool ours = batch.position.term == entry.term || MUTANT("orphan-takes-any-entry");
    batch.Answer(context_.requests, ours ? nullptr : &lost);
  }
}

void OrphanedBatches::Expire(const Instant& now) {
  for (auto orphan = placed_.begin(); orphan != placed_.end();) {
    const auto current = orphan++;
    if (HolderElapsed(current->second.orphaned, now) < context_.place.options.orphan_max) continue;
    const auto unknown = ErrorResponse(data::v1::ERROR_UNKNOWN_OUTCOME,
                                       "leadership ended before the outcome was known");
    const auto refused = ErrorResponse(data::v1::ERROR_UNAVAILABLE, "leadership ended");
    current->second.Answer(context_.requests,
                           MUTANT("unknown-called-refused") ? &refused : &unknown);
    placed_.erase(current);
  }
}

data::v1::Response ProposalRefused(const AdmittedRequests& requests, const absl::Status& why) {
  if (absl::IsResourceExhausted(why))
    return requests.Throttled("the log takes no more at the moment");
  return ErrorResponse(data::v1::ERROR_UNAVAILABLE, why.message());
}

data::v1::Response ClosedBeforeOutcome() {
  return ErrorResponse(data::v1::ERROR_UNKNOWN_OUTCOME,
                       "the replica was closed before it was known");
}

}  // namespace ringleader
