// The metadata commands that change the number of replicas and the coordinators.
#include <algorithm>
#include <bit>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "coordinator/metadata/metadata.h"
#include "coordinator/metadata/replay_gates.h"

namespace ringleader::coordinator {
namespace {

// With two for each node, the nodes' shares of the leaders differ by at most a half.
constexpr size_t kPartitionsPerNode = 2;
// Leaves room for splits by size and load.
constexpr size_t kPartitionsForNodesMax = kPartitionsMax / 4;

CommandOutcome TooManyVoters() {
  return {v1::ERROR_INVALID,
          absl::StrCat("at most ", kCoordinatorsMax, " coordinators may vote; remove one first")};
}

}  // namespace

CommandOutcome CheckElastic(const Metadata& metadata) {
  if (HasFeature(metadata.cluster_version(), replay::kResizing)) return {};
  return {v1::ERROR_INVALID,
          "the coordinators cannot change below cluster version 7. Start a lost one with an empty "
          "directory"};
}

uint32_t PartitionsForNodes(size_t nodes, size_t replicas) {
  if (nodes <= replicas) return 1;
  return static_cast<uint32_t>(
      std::min(std::bit_ceil(kPartitionsPerNode * nodes), kPartitionsForNodesMax));
}

bool Metadata::grows() const {
  return absl::c_any_of(coordinators_, [](const auto& one) { return one.second.grows_cluster(); });
}

size_t Metadata::CountUsableNodes() const {
  return absl::c_count_if(nodes_, [](const auto& each) {
    return each.second.node().alive() && each.second.node().state() == v1::NODE_STATE_UP;
  });
}

size_t Metadata::CountVoters() const {
  return absl::c_count_if(coordinators_, [](const auto& each) {
    return !each.second.standby() && !each.second.leaving();
  });
}

v1::Roster Metadata::Roster() const {
  v1::Roster roster;
  if (roster_version_ == 0) return roster;
  roster.set_version(roster_version_);
  roster.set_last_replica(last_coordinator_replica_);
  for (const auto& [id, record] : coordinators_) {
    v1::Roster::Member& member = *roster.add_members();
    member.set_id(id);
    member.set_address(record.address());
    member.set_replica(record.replica());
    member.set_incarnation(record.incarnation());
  }
  return roster;
}

void Metadata::RosterChanged() { roster_version_ = ++version_; }

CommandOutcome Metadata::ApplySizeChange(const v1::Command& command) {
  if (CommandOutcome allowed = CheckElastic(*this); !allowed.ok()) return allowed;
  if (command.has_change_roster()) return ChangeRoster(command.change_roster());
  if (command.has_begin_leadership()) return BeginLeadership(command.begin_leadership());
  if (command.has_restore_metadata()) return Restore(command.restore_metadata());
  if (command.set_replicas() == 0 || command.set_replicas() > kReplicasMax)
    return {v1::ERROR_INVALID, absl::StrCat("a partition has 1 to ", kReplicasMax, " replicas")};
  replicas_ = command.set_replicas();
  return {};
}

CommandOutcome Metadata::ChangeRoster(const v1::ChangeRoster& command) {
  if (command.expected_version() != roster_version_)
    return {v1::ERROR_UNAVAILABLE, "the coordinators have changed meanwhile; try again"};
  CommandOutcome outcome;
  if (command.has_add()) {
    outcome = AddCoordinator(command.add());
  } else if (command.change_case() != v1::ChangeRoster::CHANGE_NOT_SET) {
    outcome = ChangeCoordinator(command);
  }
  if (!outcome.ok()) return outcome;
  for (const v1::Roster::Member& member : command.addresses()) {
    const auto found = coordinators_.find(member.id());
    if (found != coordinators_.end()) found->second.set_address(member.address());
  }
  RosterChanged();
  return outcome;
}

CommandOutcome Metadata::AddCoordinator(v1::CoordinatorRecord record) {
  uint64_t id = record.id();
  if (coordinators_.contains(id)) {
    return {v1::ERROR_INVALID,
            absl::StrCat("coordinator ", id - 1, " exists; start the new one with another --id")};
  }
  while (id == 0 || coordinators_.contains(id)) ++id;
  if (id > kMembersMax) {
    return {v1::ERROR_INVALID, absl::StrCat("a cluster has at most ", kMembersMax,
                                            " coordinators; add ring-node processes instead")};
  }
  if (!record.standby() && CountVoters() >= kCoordinatorsMax) return TooManyVoters();
  if (const VersionRange versions = VersionsOf(record.versions());
      !versions.Holds(cluster_version_)) {
    return {v1::ERROR_VERSION,
            absl::StrCat("the new coordinator runs cluster versions ", versions.Text(),
                         ", and the cluster is at version ", cluster_version_)};
  }
  record.set_id(id);
  record.set_replica(++last_coordinator_replica_);
  coordinators_[id] = std::move(record);
  return {v1::ERROR_NONE, "", id};
}

CommandOutcome Metadata::ChangeCoordinator(const v1::ChangeRoster& command) {
  const uint64_t id = std::max({command.promote(), command.remove(), command.forget()});
  const auto found = coordinators_.find(id);
  if (found == coordinators_.end()) return {v1::ERROR_NOT_FOUND, "there is no such coordinator"};
  v1::CoordinatorRecord& record = found->second;
  if (command.has_forget() != record.leaving())
    return {v1::ERROR_CONFLICT, "the coordinator is in another state by now"};
  if (command.has_forget()) {
    coordinators_.erase(found);
  } else if (command.has_promote()) {
    if (record.standby() && CountVoters() >= kCoordinatorsMax) return TooManyVoters();
    record.clear_standby();
  } else {
    if (!record.standby() && CountVoters() == 1)
      return {v1::ERROR_INVALID, "the last voting coordinator cannot be removed"};
    record.set_leaving(true);
  }
  return {v1::ERROR_NONE, "", id};
}

}  // namespace ringleader::coordinator
