#include "tests/simulation/cluster/cluster_observer.h"

#include <algorithm>
#include <utility>

#include "absl/hash/hash.h"
#include "absl/strings/str_cat.h"
#include "node/partition/state/effects.h"
#include "tests/simulation/cluster/cluster_world.h"

namespace ringleader::simulation {
namespace {

bool HoldsSeal(absl::string_view payload) {
  const absl::StatusOr<Effects> effects = DecodeEffects(payload);
  return effects.ok() && std::ranges::count(effects->effects, EffectTag::kSeal, &Effect::tag) > 0;
}

}  // namespace

void ClusterObserver::Look(const ClusterMachine& machine, const ClusterMembers::Views& views,
                           const ClusterMembers& members) {
  LookForDestroyed(machine, views, members);
  for (const auto& [group, why] : machine.runtime()->damaged()) {
    if (why == replication::ForkedHistory())
      violated_(absl::StrCat("host ", machine.host, ", group ", group, ": its history has forked"));
  }
  for (const auto& [group, replica] : views) {
    const auto& [id, view] = replica;
    if (view.role == replication::Role::kLeader) {
      SawLeader({machine.kind == MachineKind::kCoordinator, group}, id, view.term);
    }
    // Whatever moment a process ends at: a state machine changes over to a snapshot by one commit
    // point (rule 12), and its log is never ahead of what it has made durable (rule 13).
    if (view.rebuilding && !machine.MayHaveLost()) {
      violated_(absl::StrCat("host ", machine.host, ", group ", group, ": replica ", id,
                             " has lost its state, and nothing harmed its disk"));
    }
  }
  if (machine.node != nullptr) CompareHashes(machine, views);
}

void ClusterObserver::SawLeader(const Replicated& group, replication::ReplicaId replica,
                                replication::Term term) {
  const auto [known, fresh] = leaders_.try_emplace({group, term}, replica);
  if (fresh) {
    ++elections_;
    simulation_.Trace(term);
  } else if (known->second != replica) {
    violated_(absl::StrCat(group.first ? "metadata" : absl::StrCat("partition ", group.second),
                           ": replicas ", known->second, " and ", replica, " both lead in term ",
                           term));
  }
}

// An order to destroy a replica may come late (rule 20): by then its group may count on it, and
// what it acknowledged is nowhere else if another disk is lost.
void ClusterObserver::LookForDestroyed(const ClusterMachine& machine,
                                       const ClusterMembers::Views& views,
                                       const ClusterMembers& members) {
  const auto has_log = [](const replication::ReplicaView& view) {
    return (!view.configuration.voters.empty() || view.rebuilding) && !view.unfillable;
  };
  Voters& voters = voters_[machine.host];
  if (voters.starts != machine.starts) voters = {.starts = machine.starts};
  std::erase_if(voters.replicas, [&](const auto& known) {
    const auto& [group, replica] = known;
    const auto open = views.find(group);
    if (open != views.end() && open->second.first == replica) return !has_log(open->second.second);
    // A banned replica does not vote. Only damaged files may cause that.
    if (machine.damaged && machine.runtime()->bans().IsOutdated(group, replica)) return true;
    const auto log = machine.runtime()->log().Group(group);
    if (log.has_value() && !log->destroyed && log->creation.replica == replica) {
      return log->suspect;  // otherwise it is closed for a while
    }
    ++counts_["a replica with a log was destroyed"];
    const bool has_split = machine.node != nullptr && sealed_.contains(group);
    if (members.IsVoter(group, replica) && !has_split) {
      violated_(absl::StrCat("host ", machine.host, ", group ", group, ": replica ", replica,
                             " was destroyed, which has a log and votes"));
    }
    return true;
  });
  for (const auto& [group, replica] : views) {
    if (has_log(replica.second)) voters.replicas[group] = replica.first;
  }
}

void ClusterObserver::Applying(replication::GroupId partition,
                               absl::Span<const replication::Entry> entries) {
  std::map<replication::Index, uint64_t>& applied = entries_[partition];
  for (const replication::Entry& entry : entries) {
    absl::string_view payload;
    if (entry.payload != nullptr) payload = *entry.payload;
    const uint64_t mark = absl::HashOf(entry.term, static_cast<int>(entry.kind), payload);
    const auto [known, fresh] = applied.try_emplace(entry.index, mark);
    if (!fresh) ++counts_["applied entry compared"];
    if (fresh && entry.kind == replication::EntryKind::kCommand && HoldsSeal(payload))
      sealed_.insert(partition);
    if (known->second == mark) continue;
    violated_(
        absl::StrCat("partition ", partition, ": two entries were applied at index ", entry.index));
  }
}

// What a disk changed fails its checksum, so that this holds on damaged ones as well.
void ClusterObserver::CompareHashes(const ClusterMachine& machine,
                                    const ClusterMembers::Views& views) {
  for (const auto& [group, replica] : views) {
    for (const Registry::RangeHash& taken : machine.node->registry().HashesOf(group)) {
      const auto [known, ignored] =
          hashes_.try_emplace({group, taken.index}, Hash{taken.hash, machine.host, {machine.host}});
      if (known->second.compared.insert(machine.host).second) ++counts_["hashes compared"];
      if (known->second.hash == taken.hash) continue;
      violated_(absl::StrCat("partition ", group, ": hosts ", known->second.host, " and ",
                             machine.host, " hold different state at index ", taken.index));
    }
  }
}

void ClusterObserver::LookAtLogs(const GroupInvariants::Replicas& metadata,
                                 const GroupInvariants::Replicas& partitions) {
  const absl::Status coordinators = metadata_logs_.Look(simulation_.now(), metadata);
  if (!coordinators.ok()) violated_(absl::StrCat("metadata, ", coordinators.message()));
  const absl::Status nodes = partition_logs_.Look(simulation_.now(), partitions);
  if (!nodes.ok()) violated_(absl::StrCat("partitions, ", nodes.message()));
  counts_["logs of all groups compared"] =
      metadata_logs_.comparisons() + partition_logs_.comparisons();
}

void ClusterObserver::ForgetMetadata() {
  metadata_logs_ = {};
  metadata_term_ = 0;
  epochs_.clear();  // a copy may lack the last reports
  std::erase_if(leaders_, [](const auto& each) { return each.first.first.first; });
}

void ClusterObserver::LookAtPlans(
    replication::Term term,
    const std::map<uint64_t, coordinator::v1::PartitionRecord>& partitions) {
  if (!IsNewest(term)) return;
  metadata_term_ = term;
  for (const auto& [id, record] : partitions) {
    uint64_t& epoch = epochs_[id];
    const uint64_t now = record.partition().epoch();
    if (epoch != 0 && now > epoch) ++counts_["members of a partition changed"];
    if (now < epoch) {
      violated_(absl::StrCat("partition ", id, ": its epoch fell from ", epoch, " to ", now));
    }
    epoch = now;
  }
}

}  // namespace ringleader::simulation
