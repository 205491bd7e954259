#include "node/membership/repairs.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "node/membership/order_fence.h"
#include "node/partition/partition.h"

namespace ringleader {

Repairs::Repairs(replication::NodeId self, const std::string& data, const ScrubOptions& options,
                 const StorePlace& place, const replication::RuntimeSeams& seams,
                 replication::Runtime& runtime, Registry& registry)
    : runtime_(runtime),
      registry_(registry),
      executor_(seams.threads.Start("scrub")),
      scrub_(options, place, runtime, registry, *executor_),
      merger_(self, place, runtime, registry, seams.network, *executor_),
      quarantine_(seams.file_system, seams.clock, runtime, registry, JoinPath(data, "groups")) {
  scrub_.Start();
  executor_->Post([this] { SweepQuarantine(); });
}

void Repairs::SweepQuarantine() {
  constexpr Duration kSweepPeriod = std::chrono::seconds(10);
  quarantine_.Sweep();
  executor_->PostAfter(kSweepPeriod, [this] { SweepQuarantine(); });
}

void Repairs::Execute(const coordinator::v1::NodeOrders& directives) {
  for (const auto& directive : directives.outvoted()) {
    OnPartition(directive.partition(), [this, directive](Partition& partition) {
      if (HoldsHash(directive)) partition.integrity().store().damage().NoteOutvoted();
    });
  }
  for (const uint64_t group : directives.disputed())
    OnPartition(group, [](Partition& partition) { partition.integrity().Disputed(); });
  for (const uint64_t group : directives.verify()) scrub_.Verify(group);
  for (const auto& directive : directives.rebuild()) Rebuild(directive);
  for (const auto& directive : directives.merge()) merger_.Follow(directive);
}

void Repairs::OnPartition(replication::GroupId group, std::function<void(Partition&)> run) {
  const ReplicaPointer replica = runtime_.Find(group);
  if (replica == nullptr) return;
  replica->applier().Post([this, group, run = std::move(run)] {
    if (Partition* const partition = registry_.Open(group)) run(*partition);
  });
}

bool Repairs::HoldsHash(const coordinator::v1::RebuildReplica& directive) const {
  return std::ranges::count(
             registry_.HashesOf(directive.partition()),
             Registry::RangeHash{directive.hash().index(), directive.hash().hash()}) > 0;
}

void Repairs::Rebuild(const coordinator::v1::RebuildReplica& directive) {
  const ReplicaPointer open = runtime_.Find(directive.partition());
  if (open == nullptr || !MayRebuild(open->view())) return;
  scrub_.Rebuild(directive.partition(), directive.replica(), directive.bad_file());
}

}  // namespace ringleader
