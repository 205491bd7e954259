#include "node/partition/write/blocked_writes.h"

#include <algorithm>
#include <utility>

#include "client/serving/activity/activity.h"
#include "common/probes/rare_branches.h"

namespace ringleader {
namespace {

constexpr Duration kOpeningPauseMin = std::chrono::milliseconds(1);
// Healthy holders answer well within this time.
constexpr Duration kBriefLeaseWait = std::chrono::milliseconds(50);

}  // namespace

void BlockedWrites::Submit(const ReplicaPointer& replica, WaitingRequest&& waiting) {
  if (queue_ == nullptr) queue_ = &context_.place.queues->Of(replica->applier());
  const uint64_t table = QueuedTableOf(waiting.pending.request, context_.place.registry);
  queue_->Submit(*this, table, context_.group, std::move(waiting));
}

uint64_t BlockedWrites::Evaluate(WaitingRequest& waiting) {
  Resume(std::move(waiting));
  return 0;
}

void BlockedWrites::ExecuteDeferred() {
  while (context_.waiters.Has(WaitReason::kPipeline) && !pipeline_.MustDefer())
    ExecuteUnlessOver(context_.waiters.WakeFirst(WaitReason::kPipeline, "").value().request);
  if (queue_ != nullptr && !pipeline_.MustDefer()) queue_->Wake();
}

void BlockedWrites::Resume(WaitingRequest waiting) {
  if (pipeline_.MustDefer()) return Defer(std::move(waiting));
  ExecuteUnlessOver(std::move(waiting));
}

void BlockedWrites::Wake(WaitReason reason, const std::string& key) {
  if (!context_.waiters.Has(reason)) return;
  for (BlockedRequest& woken : context_.waiters.Wake(reason, key)) Resume(std::move(woken.request));
}

void BlockedWrites::ResumeExpired(WaitReason reason) {
  for (BlockedRequest& ended : context_.waiters.Expire(reason)) Resume(std::move(ended.request));
}

void BlockedWrites::ExecuteUnlessOver(WaitingRequest&& waiting) {
  if (context_.requests.IsPastItsTime(waiting.pending))
    return context_.requests.AnswerWaiting(waiting, PastItsTime());
  execute_(std::move(waiting));
}

void BlockedWrites::Park(const ReplicaPointer& replica, WaitingRequest waiting,
                         const std::string& key) {
  if (!context_.waiters.HasRoomForLease(key, waiting)) {
    context_.requests.AnswerWaiting(
        waiting,
        context_.requests.Throttled("too many writes wait for clients that hold this item"));
    return ArmOpening(replica);  // the gate still blocks the key, and the timer unblocks it
  }
  if (waiting.sequence().first != 0) parked_attempts_[waiting.sequence()] = key;
  BlockedRequest parked{.request = std::move(waiting),
                        .by_failover = gate_.WaitsForEarlier(key, context_.Now())};
  if (parked.request.lease_wait == WaitingRequest::LeaseWait::kBrief && replica != nullptr) {
    parked.limit = kBriefLeaseWait / 2;  // the timer may count by another clock
    replica->applier().PostAfter(kBriefLeaseWait, [self = self_, key] {
      if (*self != nullptr) (*self)->EndBriefWaits(key);
    });
  }
  context_.waiters.Wait(WaitReason::kLease, key, std::move(parked));
  ArmOpening(replica);
}

bool BlockedWrites::JoinParked(WaitingRequest& waiting) {
  const auto attempt = parked_attempts_.find(waiting.sequence());
  if (attempt == parked_attempts_.end()) return false;
  context_.waiters.Join(WaitReason::kLease, attempt->second, std::move(waiting));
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
  for (BlockedRequest& ended : context_.waiters.Expire(WaitReason::kLease, &key)) {
    parked_attempts_.erase(ended.request.sequence());
    ended.request.lease_wait = WaitingRequest::LeaseWait::kOver;
    Resume(std::move(ended.request));
  }
  flush_();
}

void BlockedWrites::NoteHolder(BlockedRequest& parked, CacheSessionId holder, Duration waited) {
  WaitingRequest& waiting = parked.request;
  if (!waiting.pending.is_timed || waited < client::kSlowRequestMin ||
      (holder == 0 && !parked.by_failover))
    return;
  waiting.details = std::make_unique<data::v1::Timing>();
  waiting.details->set_lease_holder(parked.by_failover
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
    // A write that is parked again goes behind these, and stays.
    const WaiterTable::Queue* const writes = context_.waiters.Find(WaitReason::kLease, *key);
    size_t left = writes == nullptr ? 0 : writes->size();
    any |= left > 0;
    for (; left > 0 && !pipeline_.MustDefer(); --left) {
      auto parked = context_.waiters.WakeFirst(WaitReason::kLease, *key);
      if (parked.has_value()) ExecuteParked(*std::move(parked), now, holder);
    }
    if (left > 0) gate_.Block(*key);
  }
  opens_when_applied_ = pipeline_.MustDefer();
  return any;
}

void BlockedWrites::ExecuteParked(BlockedRequest parked, const Instant& now,
                                  CacheSessionId holder) {
  parked_attempts_.erase(parked.request.sequence());
  if (parked.by_failover) RARE_BRANCH("era: a write waited for an earlier one");
  if (context_.place.cache_sessions != nullptr) {
    const Duration waited = HolderElapsed(parked.since, now);
    CacheMeters& meters = context_.place.cache_sessions->meters();
    (parked.by_failover ? meters.stall_by_failover : meters.stall_by_holder).Observe(waited);
    NoteHolder(parked, holder, waited);
  }
  ExecuteUnlessOver(std::move(parked.request));
}

void BlockedWrites::Drop(const data::v1::Response& why) {
  if (queue_ != nullptr) queue_->Drop(*this, why);
  context_.waiters.Drop(why);
  parked_attempts_.clear();
}

}  // namespace ringleader
