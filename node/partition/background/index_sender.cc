#include "node/partition/background/index_sender.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "node/storage/index_records.h"

namespace ringleader {
namespace {

// A delivery takes two commit times, so a lane needs twice as many in flight as a log.
constexpr size_t kOverlappedDeliveriesMax = 16;

}  // namespace

IndexSender::~IndexSender() {
  for (Delayed& delayed : delivered_writes_)
    context_.requests.AnswerAll(delayed.outcome, delayed.outcome.response);
  for (Delayed& delayed : delayed_)
    context_.requests.AnswerAll(delayed.outcome, delayed.outcome.response);
}

Duration IndexSender::Lag() const {
  const int64_t now_us = context_.place.store.clock.WallMicros();
  return std::chrono::microseconds(
      now_us - std::min({now_us, unread_since_us_, lanes_.OldestTimeMicros().value_or(now_us)}));
}

// Waiting for what already lags by more than `index_wait` would only slow the writes down.
void IndexSender::DelayResponses(Batch& batch) {
  const uint64_t last = context_.state.last_index_change();
  const Duration wait = context_.place.options.index_wait;
  if (last <= delivered_ || context_.place.background == nullptr || wait == Duration(0)) return;
  const int64_t since_us = std::min(context_.place.store.clock.WallMicros(), batch.time_us) -
                           wait / std::chrono::microseconds(1);
  if (unread_since_us_ < since_us) return;
  for (WriteOutcome& outcome : batch.outcomes) {
    if (!outcome.awaits_indexes) continue;
    if (outcome.changes) outcome.response.set_item_version(batch.position.index);
    delayed_.push_back({std::exchange(outcome, {}), last, context_.Now(), since_us});
  }
}

absl::Status IndexSender::Read(const std::optional<DeliveryLanes::Span>& span) {
  if (!span.has_value()) return absl::OkStatus();
  ASSIGN_OR_RETURN(QueueRun run, ReadQueueRun(context_.state.store(), context_.state.tables(),
                                              span->first, span->second));
  if (run.after == lanes_.read()) {
    to_trim_.insert(to_trim_.end(), run.sequences.begin(), run.sequences.end());
    unread_since_us_ = run.through < span->second ? run.newest_time_us : INT64_MAX;
  }
  lanes_.Add(std::move(run));
  return absl::OkStatus();
}

void IndexSender::Send() {
  const uint64_t last = context_.state.last_index_change();
  BackgroundWork* const background = context_.place.background;
  Store& store = context_.state.store();
  if (last <= delivered_ || background == nullptr || !store.failure().ok()) return;
  const Instant now = context_.Now();
  lanes_.SetDestinations(background->destinations());
  absl::Status read = Read(lanes_.WantedAgain());
  if (read.ok()) read = Read(lanes_.WantedNew(last, now));
  if (!read.ok()) return store.MarkDamaged(read);
  const bool overlaps = pipeline_.overlaps();
  for (auto& due : lanes_.TakeRequests(overlaps ? kOverlappedDeliveriesMax : 1, now)) {
    auto answered = [this, post = make_poster_(), ticket = due.first](bool is_acknowledged,
                                                                      Duration cached_for) {
      post([this, ticket, is_acknowledged, cached_for] {
        Answered(ticket, is_acknowledged, cached_for);
        ContinueSoon();
      });
    };
    background->deliver(std::move(due.second), std::move(answered));
  }
  const auto counted = std::ranges::upper_bound(to_trim_, delivered_);
  delivered_ = lanes_.Delivered();
  background->delivered_changes.Add(std::ranges::upper_bound(to_trim_, delivered_) - counted);
  Release();
  if (lanes_.WantedAgain().has_value() || lanes_.WantedNew(last, now).has_value()) ContinueSoon();
}

// Answers that arrive together share one pass over the lanes.
void IndexSender::ContinueSoon() {
  if (std::exchange(continues_, true)) return;
  make_poster_()([this] {
    continues_ = false;
    on_delivered_();
  });
}

void IndexSender::Answered(const DeliveryLanes::Ticket& ticket, bool is_acknowledged,
                           Duration cached_for) {
  lanes_.Answered(ticket, is_acknowledged || MUTANT("index-round-not-repeated"));
  if (!is_acknowledged || cached_for == Duration(0)) return;
  for (Delayed& delayed : delayed_) {
    delayed.cached_for =
        std::max(delayed.cached_for, HolderElapsed(delayed.since, context_.Now()) + cached_for);
  }
}

void IndexSender::Release() {
  uint64_t released = delivered_;
  while (!delayed_.empty()) {
    Delayed& first = delayed_.front();
    if (first.sequence > released) released = lanes_.Delivered(first.lanes_since_us);
    if (first.sequence > released &&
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
  if (!context_.requests.TakesDeletes()) return;
  while (!to_trim_.empty() && to_trim_.front() <= delivered_ && !pipeline_.MustDefer()) {
    pipeline_.Building().effects.Delete(IndexChangeKey(to_trim_.front()));
    to_trim_.pop_front();
  }
}

absl::Status IndexSender::Advance() {
  if (context_.state.last_index_change() == 0 || context_.place.background == nullptr)
    return absl::OkStatus();
  lanes_.Retry();
  Send();
  Release();
  Trim();
  backlog_bytes_ = 0;
  if (delivered_ < context_.state.last_index_change()) {
    // The store's estimate misses records that are not flushed, and a failed lane holds none.
    backlog_bytes_ =
        std::max({lanes_.HeldBytes(), uint64_t{to_trim_.size()} * model::kKeyPrefixBytes,
                  context_.state.store().ApproximateBytes(IndexChangeKey(delivered_ + 1),
                                                          IndexChangeKey(UINT64_MAX))});
  }
  context_.place.background->statistics.SetBacklog(
      context_.group, {backlog_bytes_, std::chrono::duration<double>(Lag()).count()});
  return absl::OkStatus();
}

}  // namespace ringleader
