#include "tests/simulation/cluster/cluster_members.h"

#include <set>
#include <utility>

#include "replication/raft/configuration.h"

namespace ringleader::simulation {
namespace {

// Mostly there is nothing new to copy.
void Take(const replication::ReplicaView& view, replication::Configuration& known) {
  if (known != view.configuration) known = view.configuration;
}

}  // namespace

void ClusterMembers::Observe(HostId host, const Views& views) {
  Groups groups;
  for (const auto& [group, replica] : views) {
    const auto& [id, view] = replica;
    const bool has_members = !view.configuration.voters.empty();
    groups[group] = {.replica = id,
                     .is_whole = has_members && !view.rebuilding && !view.unfillable};
    replication::Configuration& newest = members_[group];
    if (has_members && view.configuration.version >= newest.version) Take(view, newest);
    // A deposed leader may know others of the same version, which never counted.
    if (!has_members || view.configuration_index > view.commit) continue;
    replication::Configuration& committed = committed_[group];
    if (view.configuration.version >= committed.version) Take(view, committed);
  }
  hosts_[host] = std::move(groups);
}

bool ClusterMembers::IsVoter(replication::GroupId group, replication::ReplicaId replica) const {
  const auto members = committed_.find(group);
  return members != committed_.end() && replication::IsVoter(members->second, replica);
}

bool ClusterMembers::OthersAreWhole(HostId host) const {
  std::set<std::pair<replication::GroupId, replication::ReplicaId>> fine;
  for (const auto& [each, groups] : hosts_) {
    for (const auto& [group, seen] : groups) {
      if (seen.is_whole || each == host) fine.insert({group, seen.replica});
    }
  }
  for (const auto* known : {&members_, &committed_}) {
    for (const auto& [group, members] : *known) {
      if (ended_.contains(group)) continue;
      for (const auto* voters : {&members.voters, &members.outgoing}) {
        for (const replication::Member& voter : *voters) {
          if (!fine.contains({group, voter.replica})) return false;
        }
      }
    }
  }
  return true;
}

}  // namespace ringleader::simulation
