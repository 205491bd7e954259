#include "node/partition/write/repeated_writes.h"

#include <utility>

#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"

namespace ringleader {
namespace {

bool JoinOutcome(WaitingRequest& waiting, WriteOutcome& outcome) {
  for (Waiter& waiter : waiting.TakeWaiters()) outcome.waiters.push_back(std::move(waiter));
  return true;
}

// The record of a write that changed nothing does not show whether it has left out a large item.
bool MayLackItem(const StoredResult& result, const data::v1::Request& request) {
  const bool is_of_one_item = request.has_put() || request.has_update() || request.has_delete_();
  return !result.item_kept || (result.changed_nothing && is_of_one_item);
}

}  // namespace

bool RepeatedWrites::Answer(WaitingRequest& waiting) {
  if (waiting.pending.request.session().session() != 0 && AnswerBySession(waiting)) return true;
  const std::optional<CallAttempt> call = CallOf(waiting.pending.request);
  if (!call.has_value()) return false;
  WriteOutcome* const unapplied = pipeline_.FindCall(*call);
  if (unapplied == nullptr) return AnswerByReceipt(waiting, *call);
  context_.state.receipts().totals().repeats.Add();
  return JoinOutcome(waiting, *unapplied);
}

bool RepeatedWrites::AnswerBySession(WaitingRequest& waiting) {
  const data::v1::WriteSession& session = waiting.pending.request.session();
  if (session.sequence() == 0) {
    return AnswerWith(waiting,
                      ErrorResponse(data::v1::ERROR_VALIDATION, "write sequences begin with 1"));
  }
  if (WriteOutcome* attempt = pipeline_.FindAttempt(waiting.sequence());
      attempt != nullptr && !MUTANT("attempts-evaluated-apart")) {
    RARE_BRANCH("write session: a copy joins its attempt");
    return JoinOutcome(waiting, *attempt);
  }
  if (blocked_.JoinParked(waiting)) return true;
  const auto found = context_.state.sessions().Find(session.session(), session.sequence(),
                                                    session.lowest_outstanding());
  if (!found.ok()) return AnswerDamaged(waiting, found.status());
  switch (found->known) {
    case SessionTable::Known::kNew:
      return false;
    case SessionTable::Known::kDone:
      RARE_BRANCH("write session: a copy is answered from its record");
      if (MayLackItem(*found->result, waiting.pending.request) &&
          AnswerByReceipt(waiting, {.id = waiting.sequence()}))
        return true;
      return AnswerWith(waiting, ResponseOf(*found->result));
    case SessionTable::Known::kForgotten:
      RARE_BRANCH("write session: a copy comes too late");
      return AnswerWith(waiting,
                        ErrorResponse(data::v1::ERROR_SESSION_EXPIRED,
                                      "the outcome of this write is not remembered any more"));
    case SessionTable::Known::kFull:
      return AnswerWith(
          waiting, context_.requests.Throttled("too many write sessions, or results in this one"));
  }
  return false;
}

bool RepeatedWrites::AnswerByReceipt(WaitingRequest& waiting, const CallAttempt& call) {
  auto found = context_.state.receipts().Find(call);
  if (!found.ok()) return AnswerDamaged(waiting, found.status());
  std::optional<data::v1::Response>& response = *found;
  return response.has_value() && AnswerWith(waiting, *std::move(response));
}

bool RepeatedWrites::AnswerWith(WaitingRequest& waiting, data::v1::Response response) {
  context_.requests.AnswerWaiting(waiting, std::move(response));
  return true;
}

bool RepeatedWrites::AnswerDamaged(WaitingRequest& waiting, const absl::Status& why) {
  context_.state.store().MarkDamaged(why);
  return AnswerWith(waiting, StorageDamaged());
}

}  // namespace ringleader
