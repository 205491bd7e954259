#include "node/partition/transaction/staged_records.h"

#include <algorithm>
#include <utility>

#include "common/probes/mutants.h"

namespace ringleader {

using node::v1::TransactionStep;

TransactionStep StagedRecordOf(const TransactionStep& commit, const data::v1::Request& request,
                               const std::string& transaction, std::optional<uint64_t> digest) {
  TransactionStep record = commit;
  record.set_kind(TransactionStep::KIND_PREPARE);
  record.set_transaction(transaction);
  record.set_digest(digest.value_or(0));
  data::v1::Request& caller = *record.mutable_caller();
  if (request.has_session()) *caller.mutable_session() = request.session();
  if (request.has_call()) *caller.mutable_call() = request.call();
  caller.mutable_transact_write()->set_request_token(request.transact_write().request_token());
  return record;
}

TransactionStep InspectionOf(const TransactionStep& commit) {
  TransactionStep step = commit;
  step.set_kind(TransactionStep::KIND_INSPECT);
  for (int place = 0; place < step.keys_size(); ++place)
    step.mutable_keys(place)->set_lock_index(place);
  return step;
}

Inspected TakeInspection(const std::vector<data::v1::Response>& responses,
                         TransactionStep& commit) {
  int locks = 0;
  for (const data::v1::Response& response : responses) {
    const bool is_answered =
        response.error() == data::v1::ERROR_NONE || MUTANT("recovery-aborts-unanswered");
    if (is_answered && !response.found())
      return MUTANT("recovery-commits-a-part") ? Inspected::kAllLocked : Inspected::kNotAllLocked;
    for (const data::v1::Response& lock : response.results()) {
      if (std::cmp_greater_equal(lock.id(), commit.keys_size())) return Inspected::kUnknown;
      commit.mutable_keys(static_cast<int>(lock.id()))->set_lock_index(lock.item_version());
      commit.set_commit_time_us(std::max(commit.commit_time_us(), lock.time_us()));
      ++locks;
    }
  }
  return locks == commit.keys_size() ? Inspected::kAllLocked : Inspected::kUnknown;
}

}  // namespace ringleader
