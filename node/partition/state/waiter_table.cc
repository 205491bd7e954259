#include "node/partition/state/waiter_table.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "model/codec/collection_key.h"

namespace ringleader {
namespace {

RequestStages::Stage StageOfWait(WaitReason reason) {
  if (reason == WaitReason::kPipeline) return RequestStages::kQueue;
  return reason == WaitReason::kLease || reason == WaitReason::kHold ? RequestStages::kLease
                                                                     : RequestStages::kLock;
}

}  // namespace

WaiterTable::~WaiterTable() {
  for (const Section& section : sections_)
    CHECK(section.queues.empty()) << "a blocked request gets no answer";
}

bool WaiterTable::HasRoomForLease(const std::string& key, const WaitingRequest& waiting) const {
  const Queue* const others = Find(WaitReason::kLease, key);
  const size_t count = others == nullptr ? 0 : others->size();
  return (count < place_.options.parked_key_max || model::IsCollectionKey(key)) &&
         Of(WaitReason::kLease).bytes + waiting.bytes <= place_.options.parked_bytes_max;
}

void WaiterTable::Wait(WaitReason reason, const std::string& key, BlockedRequest blocked) {
  blocked.since = place_.store.clock.Now();
  blocked.request.Enter(StageOfWait(reason), blocked.since);
  place_.admission.CountBlocked(StageOfWait(reason), 1);
  Of(reason).bytes += blocked.request.bytes;
  Of(reason).queues[key].push_back(std::move(blocked));
}

void WaiterTable::Uncount(WaitReason reason, const BlockedRequest& blocked) {
  place_.admission.CountBlocked(StageOfWait(reason), -1);
  Of(reason).bytes -= blocked.request.bytes;
}

// The merged write has the deadline of the newest attempt. It counts as the sole copy only if both
// attempts do.
void WaiterTable::Join(WaitReason reason, const std::string& key, WaitingRequest retry) {
  Queue& queue = Of(reason).queues.at(key);
  const auto found = std::ranges::find(
      queue, retry.sequence(), [](const BlockedRequest& each) { return each.request.sequence(); });
  CHECK(found != queue.end()) << "an attempt that waits nowhere";
  WaitingRequest& earlier = found->request;
  const bool sole =
      earlier.pending.request.session().sole_copy() && retry.pending.request.session().sole_copy();
  std::vector<Waiter> copies = earlier.TakeWaiters();
  for (Waiter& copy : retry.copies) copies.push_back(std::move(copy));
  earlier.pending = std::move(retry.pending);
  earlier.stages = retry.stages;
  earlier.Enter(StageOfWait(reason), place_.store.clock.Now());
  Of(reason).bytes += retry.bytes;
  Of(reason).bytes -= std::exchange(earlier.bytes, retry.bytes);
  earlier.copies = std::move(copies);
  earlier.pending.request.mutable_session()->set_sole_copy(sole);
}

const WaiterTable::Queue* WaiterTable::Find(WaitReason reason, const std::string& key) const {
  const auto found = Of(reason).queues.find(key);
  return found == Of(reason).queues.end() ? nullptr : &found->second;
}

std::optional<BlockedRequest> WaiterTable::WakeFirst(WaitReason reason, const std::string& key) {
  const auto found = Of(reason).queues.find(key);
  if (found == Of(reason).queues.end()) return std::nullopt;
  BlockedRequest first = std::move(found->second.front());
  found->second.pop_front();
  if (found->second.empty()) Of(reason).queues.erase(found);
  Uncount(reason, first);
  return first;
}

WaiterTable::Queue WaiterTable::Wake(WaitReason reason, const std::string& key) {
  auto woken = Of(reason).queues.extract(key);
  if (woken.empty()) return {};
  for (const BlockedRequest& each : woken.mapped()) Uncount(reason, each);
  return std::move(woken.mapped());
}

std::vector<BlockedRequest> WaiterTable::Expire(WaitReason reason, const std::string* key) {
  std::vector<BlockedRequest> ended;
  if (!Has(reason)) return ended;
  std::map<std::string, Queue>& queues = Of(reason).queues;
  std::map<std::string, Queue> checked;
  key == nullptr ? checked.swap(queues) : void(checked.insert(queues.extract(*key)));
  const Instant now = place_.store.clock.Now();
  for (auto& [name, queue] : checked) {
    for (BlockedRequest& each : queue) {
      const bool is_blocked = each.is_blocked == nullptr || each.is_blocked();
      if (is_blocked && HolderElapsed(each.since, now) < each.limit &&
          !DeadlineOf(each.request.pending).HasPassed(now)) {
        queues[name].push_back(std::move(each));
      } else {
        each.has_given_up = is_blocked;
        Uncount(reason, each);
        ended.push_back(std::move(each));
      }
    }
  }
  return ended;
}

void WaiterTable::Drop(const data::v1::Response& why) {
  for (size_t reason = 0; reason < sections_.size(); ++reason) {
    for (auto& [key, queue] : std::exchange(sections_[reason].queues, {})) {
      for (BlockedRequest& each : queue) {
        Uncount(static_cast<WaitReason>(reason), each);
        requests_.AnswerWaiting(each.request, why);
      }
    }
  }
}

}  // namespace ringleader
