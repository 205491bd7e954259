#include "node/membership/drainer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "node/partition/partition.h"

namespace ringleader {

void Drainer::Transfer(const std::shared_ptr<replication::Replica>& replica,
                       replication::ReplicaId to) {
  replica->applier().Post([this, replica, to] {
    if (Partition* partition = registry_.Open(replica->group())) partition->HandOver(replica, to);
  });
}

bool Drainer::HasLeaderships() const {
  return std::ranges::any_of(runtime_.Replicas(), [](const auto& replica) {
    const replication::ReplicaView view = replica->view();
    return view.role == replication::Role::kLeader && view.configuration.voters.size() > 1;
  });
}

size_t Drainer::TransferAll(const std::set<uint64_t>* only_to) {
  size_t led = 0;
  for (const auto& replica : runtime_.Replicas()) {
    const replication::ReplicaView view = replica->view();
    if (view.role != replication::Role::kLeader) continue;
    if (view.configuration.voters.size() < 2) continue;
    ++led;
    if (view.transferee != 0) continue;
    // The choice is random, because two draining nodes could otherwise pass it back and forth.
    std::vector<replication::ReplicaId> fit;
    std::vector<replication::ReplicaId> barred;
    for (const replication::Member& voter : view.configuration.voters) {
      const auto& near = view.caught_up;
      const bool is_near = std::find(near.begin(), near.end(), voter.replica) != near.end();
      if (voter.replica == replica->id() || !is_near ||
          (only_to != nullptr && !only_to->contains(voter.node)))
        continue;
      (barred_.contains(voter.node) ? barred : fit).push_back(voter.replica);
    }
    if (fit.empty()) fit = std::move(barred);
    if (!fit.empty()) Transfer(replica, fit[random_.Below(fit.size())]);
  }
  return led;
}

void Drainer::Repeat(std::function<bool(size_t)> is_done) {
  constexpr Duration kStep = std::chrono::milliseconds(100);
  if (!is_done(TransferAll())) executor_.PostAfter(kStep, [this, is_done] { Repeat(is_done); });
}

void Drainer::Drain(Duration timeout, std::function<void(size_t)> done) {
  is_draining_ = true;
  Repeat([this, timeout, began = clock_.Now(), done = std::move(done)](size_t led) {
    if (led > 0 && HolderElapsed(began, clock_.Now()) < timeout) return false;
    done(led);
    return true;
  });
}

void Drainer::NodeRemoved() {
  if (!std::exchange(is_removed_, true)) Repeat([](size_t) { return false; });
}

}  // namespace ringleader
