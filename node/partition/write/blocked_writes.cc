#include "node/partition/write/blocked_writes.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/probes/rare_branches.h"
#include "model/codec/collection_key.h"
#include "serving/activity/activity.h"

namespace ringleader {
namespace {

constexpr Duration kOpeningPauseMin = std::chrono::milliseconds(1);
// Healthy holders answer well within this time.
constexpr Duration kBriefLeaseWait = std::chrono::milliseconds(50);

}  // namespace

void BlockedWrites::Submit(const ReplicaPointer& replica, WaitingRequest waiting) {
  if (queue_ == nullptr) queue_ = &context_.place.queues->Of(replica->applier());
  const uint64_t table = QueuedTableOf(waiting.pending.request, context_.place.registry);
  queue_->Submit(*this, table, context_.group, std::move(waiting));
}

uint64_t BlockedWrites::Evaluate(WaitingRequest& waiting) {
  Resume(std::move(waiting));
  return 0;
}

void BlockedWrites::ExecuteDeferred() {
  while (!deferred_.empty() && !pipeline_.MustDefer()) {
    WaitingRequest waiting = std::move(deferred_.front());
    deferred_.pop_front();
    ExecuteUnlessOver(std::move(waiting));
  }
  if (queue_ != nullptr && !pipeline_.MustDefer()) queue_->Wake();
}

void BlockedWrites::Resume(WaitingRequest waiting) {
  if (pipeline_.MustDefer()) return Defer(std::move(waiting));
  ExecuteUnlessOver(std::move(waiting));
}

void BlockedWrites::ExecuteUnlessOver(WaitingRequest waiting) {
  if (context_.requests.IsPastItsTime(waiting.pending))
    return context_.requests.AnswerWaiting(waiting, PastItsTime());
  execute_(std::move(waiting));
}

void BlockedWrites::Park(const ReplicaPointer& replica, WaitingRequest waiting,
                         const std::string& key) {
  const PartitionOptions& options = context_.place.options;
  const auto others = parked_.find(key);
  const size_t count = others == parked_.end() ? 0 : others->second.size();
  const bool is_crowded = count >= options.parked_key_max && !model::IsCollectionKey(key);
  if (is_crowded || parked_bytes_ + waiting.bytes > options.parked_bytes_max) {
    context_.requests.AnswerWaiting(
        waiting,
        context_.requests.Throttled("too many writes wait for clients that hold this item"));
    return ArmOpening(replica);  // the gate still blocks the key, and the timer unblocks it
  }
  parked_bytes_ += waiting.bytes;
  if (waiting.sequence().first != 0) parked_attempts_[waiting.sequence()] = key;
  waiting.parked = context_.Now();
  waiting.Enter(RequestStages::kLease, context_.Now());
  waiting.by_failover = gate_.WaitsForEarlier(key, *waiting.parked);
  if (waiting.lease_wait == WaitingRequest::LeaseWait::kBrief && replica != nullptr) {
    replica->applier().PostAfter(kBriefLeaseWait, [self = self_, key] {
      if (*self != nullptr) (*self)->EndBriefWaits(key);
    });
  }
  parked_[key].push_back(std::move(waiting));
  ArmOpening(replica);
}

// The merged write has the deadline of the newest attempt. It counts as the sole copy only if both
// attempts do.
bool BlockedWrites::JoinParked(WaitingRequest& waiting) {
  const SessionSequence sequence = waiting.sequence();
  const auto attempt = parked_attempts_.find(sequence);
  if (attempt == parked_attempts_.end()) return false;
  std::deque<WaitingRequest>& parked = parked_.at(attempt->second);
  const auto earlier = std::find_if(
      parked.begin(), parked.end(),
      [&](const WaitingRequest& candidate) { return candidate.sequence() == sequence; });
  CHECK(earlier != parked.end()) << "an attempt that is parked nowhere";
  const bool sole = earlier->pending.request.session().sole_copy() &&
                    waiting.pending.request.session().sole_copy();
  std::vector<Waiter> copies = earlier->TakeWaiters();
  for (Waiter& copy : waiting.copies) copies.push_back(std::move(copy));
  earlier->pending = std::move(waiting.pending);
  earlier->stages = waiting.stages;
  earlier->Enter(RequestStages::kLease, context_.Now());
  parked_bytes_ += waiting.bytes;
  parked_bytes_ -= earlier->bytes;
  earlier->bytes = waiting.bytes;
  earlier->copies = std::move(copies);
  earlier->pending.request.mutable_session()->set_sole_copy(sole);
  return true;
}

void BlockedWrites::ArmOpening(const ReplicaPointer& replica) {
  if (opening_armed_) return;
  const std::optional<Duration> wait = gate_.UntilOpening(context_.Now());
  if (!wait.has_value() || replica == nullptr) return;
  opening_armed_ = true;
  replica->applier().PostAfter(std::max(*wait, kOpeningPauseMin),
                               [self = self_, weak = std::weak_ptr(replica)] {
                                 if (*self == nullptr) return;
                                 (*self)->opening_armed_ = false;
                                 (*self)->on_opening_();
                                 (*self)->ArmOpening(weak.lock());
                               });
}

void BlockedWrites::EndBriefWaits(const std::string& key) {
  const Instant now = context_.Now();
  auto parked = parked_.extract(key);
  if (parked.empty()) return;
  std::deque<WaitingRequest> ended;
  for (WaitingRequest& waiting : parked.mapped()) {
    // The timer may be that of an earlier write, and may count by another clock.
    const bool ends = waiting.lease_wait == WaitingRequest::LeaseWait::kBrief &&
                      HolderElapsed(waiting.parked.value_or(now), now) >= kBriefLeaseWait / 2;
    (ends ? ended : parked_[key]).push_back(std::move(waiting));
  }
  for (WaitingRequest& waiting : ended) {
    parked_attempts_.erase(waiting.sequence());
    parked_bytes_ -= waiting.bytes;
    waiting.lease_wait = WaitingRequest::LeaseWait::kOver;
    Resume(std::move(waiting));
  }
  flush_();
}

void BlockedWrites::NoteHolder(WaitingRequest& waiting, CacheSessionId holder, Duration waited) {
  if (!waiting.pending.is_timed || waited < client::kSlowRequestMin ||
      (holder == 0 && !waiting.by_failover))
    return;
  waiting.details = std::make_unique<data::v1::Timing>();
  waiting.details->set_lease_holder(waiting.by_failover
                                        ? "a client of the previous leader"
                                        : context_.place.cache_sessions->clients().Label(holder));
  *waiting.details->mutable_subject() =
      context_.place.activity->subjects().Of(waiting.pending.request);
}

// A key must be written in the same turn in which it opens, or it could be leased again in between.
// Therefore no key opens while the pipeline takes no writes.
bool BlockedWrites::OpenParked() {
  const Instant now = context_.Now();
  std::string after;
  bool any = false;
  while (!pipeline_.MustDefer()) {
    CacheSessionId holder = 0;
    const std::optional<std::string> key = gate_.NextOpened(now, &after, &holder);
    if (!key.has_value()) break;
    auto parked = parked_.extract(*key);
    if (parked.empty()) continue;
    any = true;
    std::deque<WaitingRequest>& writes = parked.mapped();
    while (!writes.empty() && !pipeline_.MustDefer()) {
      WaitingRequest waiting = std::move(writes.front());
      writes.pop_front();
      ExecuteParked(std::move(waiting), now, holder);
    }
    if (writes.empty()) continue;
    gate_.Block(*key);
    parked_.insert(std::move(parked));
  }
  opens_when_applied_ = pipeline_.MustDefer();
  return any;
}

void BlockedWrites::ExecuteParked(WaitingRequest waiting, const Instant& now,
                                  CacheSessionId holder) {
  parked_attempts_.erase(waiting.sequence());
  parked_bytes_ -= waiting.bytes;
  if (waiting.by_failover) RARE_BRANCH("era: a write waited for an earlier one");
  if (context_.place.cache_sessions != nullptr) {
    const Duration waited = HolderElapsed(waiting.parked.value_or(now), now);
    CacheMeters& meters = context_.place.cache_sessions->meters();
    (waiting.by_failover ? meters.stall_by_failover : meters.stall_by_holder).Observe(waited);
    NoteHolder(waiting, holder, waited);
  }
  ExecuteUnlessOver(std::move(waiting));
}

void BlockedWrites::Drop(const data::v1::Response& why) {
  if (queue_ != nullptr) queue_->Drop(*this, why);
  for (WaitingRequest& waiting : deferred_) context_.requests.AnswerWaiting(waiting, why);
  deferred_.clear();
  for (auto& [key, parked] : parked_) {
    for (WaitingRequest& waiting : parked) context_.requests.AnswerWaiting(waiting, why);
  }
  parked_.clear();
  parked_attempts_.clear();
}

}  // namespace ringleader
