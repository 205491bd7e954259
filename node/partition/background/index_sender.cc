#include "node/partition/background/index_sender.h"

#include <algorithm>
#include <utility>

#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "node/storage/index_records.h"

namespace ringleader {

IndexSender::~IndexSender() {
  *self_ = nullptr;
  for (Delayed& delayed : delivered_writes_)
    context_.requests.AnswerAll(delayed.outcome, delayed.outcome.response);
  for (Delayed& delayed : delayed_)
    context_.requests.AnswerAll(delayed.outcome, delayed.outcome.response);
}

Duration IndexSender::Lag() const {
  if (!round_.has_value() || round_->sequences.empty()) return Duration(0);
  return std::chrono::microseconds(
      std::max<int64_t>(0, context_.place.store.clock.WallMicros() - round_->oldest_time_us));
}

void IndexSender::DelayResponses(Batch& batch) {
  const uint64_t last = context_.state.last_index_change();
  if (last <= delivered_ || context_.place.background == nullptr) return;
  if (Lag() >= context_.place.options.index_wait)
    return;  // waiting would only slow the writes down
  for (WriteOutcome& outcome : batch.outcomes) {
    if (!outcome.awaits_indexes) continue;
    if (outcome.changes) outcome.response.set_item_version(batch.position.index);
    delayed_.push_back({std::exchange(outcome, {}), last, context_.Now()});
  }
}

void IndexSender::Send(const ReplicaPointer& replica) {
  const uint64_t last = context_.state.last_index_change();
  if (last <= delivered_ || round_.has_value() || context_.place.background == nullptr) return;
  Store& store = context_.state.store();
  if (!store.failure().ok()) return;
  absl::StatusOr<DeliveryRound> round =
      ReadDeliveryRound(store, context_.state.tables(), context_.group, delivered_, last);
  if (!round.ok()) return store.MarkDamaged(round.status());
  round_ = *std::move(round);
  context_.place.background->deliver(
      std::exchange(round_->requests, {}),
      [self = self_, &applier = replica->applier()](bool acknowledged, Duration cached_for) {
        applier.Post([self, acknowledged, cached_for] {
          if (*self != nullptr) (*self)->RoundEnded(acknowledged, cached_for);
        });
      });
}

void IndexSender::RoundEnded(bool acknowledged, Duration cached_for) {
  if (!acknowledged && !MUTANT("index-round-not-repeated")) {
    RARE_BRANCH("index: a round fails");
    round_failed_ = true;
    return;
  }
  delivered_ = round_->through;
  if (cached_for > Duration(0)) {
    for (Delayed& delayed : delayed_) {
      delayed.cached_for =
          std::max(delayed.cached_for, HolderElapsed(delayed.since, context_.Now()) + cached_for);
    }
  }
  to_trim_.insert(to_trim_.end(), round_->sequences.begin(), round_->sequences.end());
  context_.place.background->delivered_changes.Add(round_->sequences.size());
  round_.reset();
  Release();
  on_delivered_();
}

void IndexSender::Release() {
  while (!delayed_.empty()) {
    Delayed& first = delayed_.front();
    if (first.sequence > delivered_ &&
        HolderElapsed(first.since, context_.Now()) < context_.place.options.index_wait)
      break;
    delivered_writes_.push_back(std::move(first));
    delayed_.pop_front();
  }
  const Instant now = context_.Now();
  for (Delayed& write : std::exchange(delivered_writes_, {})) {
    if (HolderElapsed(write.since, now) <
        std::min(write.cached_for, context_.place.options.index_wait)) {
      delivered_writes_.push_back(std::move(write));
    } else {
      context_.requests.AnswerAll(write.outcome, write.outcome.response);
    }
  }
}

// If the batch is refused, the records stay until the next term, whose receivers skip them by their
// marks.
void IndexSender::Trim() {
  if (!context_.requests.TakesWrites()) return;
  while (!to_trim_.empty() && !pipeline_.MustDefer()) {
    pipeline_.Building().effects.Delete(IndexChangeKey(to_trim_.back()));
    to_trim_.pop_back();
  }
}

void IndexSender::Maintain(const ReplicaPointer& replica) {
  if (context_.state.last_index_change() == 0 || context_.place.background == nullptr) return;
  if (std::exchange(round_failed_, false)) round_.reset();
  Send(replica);
  Release();
  Trim();
  backlog_bytes_ = 0;
  if (round_.has_value()) {
    backlog_bytes_ =
        round_->bytes + context_.state.store().ApproximateBytes(IndexChangeKey(round_->through + 1),
                                                                IndexChangeKey(UINT64_MAX));
  }
  context_.place.background->board.SetBacklog(
      context_.group, {backlog_bytes_, std::chrono::duration<double>(Lag()).count()});
}

}  // namespace ringleader
