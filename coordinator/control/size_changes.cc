#include "coordinator/control/size_changes.h"

#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/net/address.h"
#include "coordinator/control/leader_route.h"
#include "coordinator/metadata/metadata_members.h"
#include "coordinator/metadata/server_labels.h"

namespace ringleader::coordinator {
namespace {

using replication::Member;
using replication::ReplicaView;

constexpr size_t kAddressBytesMax = 300;

bool HasMemberOn(const std::vector<Member>& members, uint64_t id) {
  return absl::c_any_of(members, [id](const Member& member) { return member.node == id; });
}

CommandOutcome CheckNewcomer(const std::string& address, const std::string& cluster,
                             const absl::StatusOr<v1::HelloResponse>& said) {
  if (!said.ok()) {
    return {v1::ERROR_UNAVAILABLE,
            absl::StrCat("no coordinator answers at ", address, ": ", said.status().message(),
                         ". Start it with an empty directory and this address, and check its link "
                         "to the metadata leader")};
  }
  std::string trouble;
  if (said->formed()) {
    trouble =
        "has the data of a cluster. Empty its directory, and start it with this cluster's "
        "coordinators in --coordinators";
  } else if (said->address() != address) {
    trouble = absl::StrCat("has the address ", said->address(), "; add it under that one");
  } else if (said->cluster() != cluster) {
    trouble = absl::StrCat("has --cluster '", said->cluster(), "', not '", cluster, "'");
  }
  if (trouble.empty()) return {};
  return {v1::ERROR_INVALID, absl::StrCat("the coordinator at ", address, " ", trouble)};
}

// The node of `ringleader start` ends with its coordinator.
CommandOutcome CheckHostsNoNode(const Metadata& metadata, uint64_t id, const Greetings& greetings) {
  for (const auto& [address, said] : greetings) {
    if (said.coordinator() != id || said.process().node_address().empty()) continue;
    for (const auto& [number, record] : metadata.nodes()) {
      const v1::Node& node = record.node();
      if (node.address() != said.process().node_address() ||
          node.state() == v1::NODE_STATE_REMOVED || Balancer::IsSuperseded(metadata, node))
        continue;
      return {v1::ERROR_CONFLICT,
              absl::StrCat(CoordinatorLabel(metadata, id), " runs in one process with ",
                           NodeLabel(metadata, number),
                           ", which would stop too. First run `ringctl node drain ", number,
                           "` and `ringctl node remove ", number, "`")};
    }
  }
  return {};
}

// Returns why a coordinator without data must not join with its options and its node, or nothing.
std::string FinalRefusal(const Metadata& metadata, bool encrypts,
                         const v1::RejoinRequest& request) {
  if (request.unencrypted() && encrypts) return kNeedsMasterKeys;
  if (request.node_formation() == 0 || request.node_formation() == metadata.plan().formation() ||
      metadata.partitions().empty())
    return "";
  return absl::StrCat("the node of this process has data of cluster ", request.node_formation(),
                      ", and --join leads to cluster ", metadata.plan().formation(),
                      ". Correct --join. If all coordinators of this node are lost, start the "
                      "process without --join and run `ringctl recover`");
}

// Returns 0 unless enough standbys have caught up to reach kGrownSize voters.
uint64_t StandbyToPromote(const Metadata& metadata, const ReplicaView& group) {
  size_t voters = 0;
  std::vector<uint64_t> ready;
  for (const auto& [id, record] : metadata.coordinators()) {
    if (record.leaving()) continue;
    if (!record.standby()) {
      ++voters;
    } else if (absl::c_linear_search(group.caught_up, record.replica())) {
      ready.push_back(id);
    }
  }
  return voters < kGrownSize && voters + ready.size() >= kGrownSize ? ready.front() : 0;
}

}  // namespace

void SizeChanges::Maintain() {
  const auto replica = store_.replica();
  if (!store_.leads() || replica == nullptr) return;
  const ReplicaView group = replica->view();
  if (const auto change =
          NextMembersChange(store_.metadata(), group.configuration, &group.caught_up)) {
    replica->ChangeMembers(
        change->voters, change->learners,
        [](const absl::StatusOr<replication::LogPosition>& begun) {
          if (begun.ok()) LogInfo("the coordinators' members change");
        },
        group.configuration.version);
  }
  const bool has_roster = store_.metadata().roster_version() != 0;
  const bool needs_roster = formation_.members().has_moves() && CheckMayChange().ok();
  if (is_proposing_ || !(has_roster || needs_roster)) return;
  v1::Command command = NextCommand(group);
  if (command.kind_case() == v1::Command::KIND_NOT_SET) return;
  is_proposing_ = true;
  store_.Propose(std::move(command), [this](const CommandOutcome&) { is_proposing_ = false; });
}

v1::Command SizeChanges::NextCommand(const ReplicaView& group) const {
  const Metadata& metadata = store_.metadata();
  const replication::Configuration& members = group.configuration;
  const bool is_final = !members.joint() && group.configuration_index <= group.commit;
  v1::Command command = NewRosterChange();
  v1::ChangeRoster& change = *command.mutable_change_roster();
  for (const auto& [id, record] : metadata.coordinators()) {
    if (record.leaving() && is_final && !HasMemberOn(members.voters, id) &&
        !HasMemberOn(members.learners, id)) {
      change.set_forget(id);
    }
  }
  if (const uint64_t standby = StandbyToPromote(metadata, group)) change.set_promote(standby);
  if (change.change_case() != v1::ChangeRoster::CHANGE_NOT_SET || !change.addresses().empty())
    return command;
  command.Clear();
  if (metadata.awaits_replicas() && metadata.CountUsableNodes() >= kGrownSize)
    command.set_set_replicas(kGrownSize);
  return command;
}

v1::Command SizeChanges::NewRosterChange() const {
  const Metadata& metadata = store_.metadata();
  v1::Command command;
  v1::ChangeRoster& change = *command.mutable_change_roster();
  change.set_expected_version(metadata.roster_version());
  // An id in another roster may belong to another coordinator.
  const bool is_same_roster = formation_.members().roster().version() == metadata.roster_version();
  for (const auto& [id, address] : formation_.members().Addresses()) {
    const auto record = metadata.coordinators().find(id);
    if (record == metadata.coordinators().end() || record->second.address() == address) continue;
    if (!is_same_roster && !record->second.address().empty()) continue;
    v1::Roster::Member& member = *change.add_addresses();
    member.set_id(id);
    member.set_address(address);
  }
  return command;
}

CommandOutcome SizeChanges::CheckMayChange() const {
  if (!store_.leads() || !store_.metadata().formed())
    return {v1::ERROR_NOT_LEADER, "not the metadata leader"};
  return CheckElastic(store_.metadata());
}

const v1::CoordinatorRecord* SizeChanges::MemberAt(const std::string& address) const {
  for (const auto& [id, record] : store_.metadata().coordinators()) {
    const std::string known =
        record.address().empty() ? formation_.members().AddressOf(id) : record.address();
    if (known == address) return &record;
  }
  return nullptr;
}

void SizeChanges::SetReplicas(uint32_t replicas, const Done& done) {
  if (const CommandOutcome allowed = CheckMayChange(); !allowed.ok()) return done(allowed);
  const Metadata& metadata = store_.metadata();
  if (replicas <= kReplicasMax && replicas > metadata.replicas() &&
      replicas > metadata.CountUsableNodes()) {
    return done({v1::ERROR_INVALID,
                 absl::StrCat(replicas, " replicas need as many nodes, and ",
                              metadata.CountUsableNodes(), " are up. Start more nodes first")});
  }
  const v1::StatusResponse health = director_.DescribeHealth();
  for (const v1::PartitionHealth& partition : health.partitions()) {
    if (partition.has_quorum() || replicas == metadata.replicas()) continue;
    return done({v1::ERROR_UNAVAILABLE,
                 absl::StrCat("partition ", partition.partition(),
                              " has no quorum, so its replicas cannot change. Restart its nodes, "
                              "or run `ringctl recover`")});
  }
  v1::Command command;
  command.set_set_replicas(replicas);
  store_.Propose(std::move(command), done);
}

void SizeChanges::Add(const std::string& address, const Done& done) {
  if (const CommandOutcome allowed = CheckMayChange(); !allowed.ok()) return done(allowed);
  const v1::CoordinatorRecord* const member = MemberAt(address);
  if (member == nullptr) return AddWaiting(address, /*as_standby=*/false, done);
  if (member->leaving()) {
    return done({v1::ERROR_UNAVAILABLE,
                 absl::StrCat("the coordinator at ", address, " is still being removed")});
  }
  if (!member->standby()) return done({});
  v1::Command command = NewRosterChange();
  command.mutable_change_roster()->set_promote(member->id());
  store_.Propose(std::move(command), done);
}

void SizeChanges::AddWaiting(const std::string& address, bool as_standby, const Done& done) {
  if (is_temporary_)
    return done({v1::ERROR_INVALID, "the first process has temporary data; start it with --data"});
  if (address.size() > kAddressBytesMax || !ParseAddress(address).ok())
    return done({v1::ERROR_INVALID, "a coordinator's address must be host:port"});
  formation_.Greet(address, [this, address, as_standby, done](const auto& said) {
    if (MemberAt(address) != nullptr) return done({});  // a repeated request was faster
    const std::string& cluster = formation_.members().identity().cluster();
    if (const CommandOutcome fit = CheckNewcomer(address, cluster, said); !fit.ok())
      return done(fit);
    if (said->process().unencrypted() && !formation_.DescribeProcess().unencrypted())
      return done({v1::ERROR_INVALID, kNeedsMasterKeys});
    v1::Command command = NewRosterChange();
    v1::CoordinatorRecord& record = *command.mutable_change_roster()->mutable_add();
    record.set_id(said->coordinator());
    record.set_incarnation(said->incarnation());
    record.set_version(said->version());
    *record.mutable_versions() = said->versions();
    record.set_address(address);
    record.set_standby(as_standby);
    record.set_grows_cluster(as_standby);
    store_.Propose(std::move(command), done);
  });
}

CommandOutcome SizeChanges::CheckQuorumWithout(uint64_t id, const Greetings& greetings) const {
  const auto replica = store_.replica();
  if (replica == nullptr) return {v1::ERROR_NOT_LEADER, "not the metadata leader"};
  const ReplicaView group = replica->view();
  if (!HasMemberOn(group.configuration.voters, id)) return {};
  size_t voters = 0;
  size_t answering = 0;
  size_t healthy = 0;
  for (const Member& voter : group.configuration.voters) {
    const auto record = store_.metadata().coordinators().find(voter.node);
    if (voter.node == id || record == store_.metadata().coordinators().end() ||
        record->second.leaving()) {
      continue;
    }
    ++voters;
    const bool answers = absl::c_any_of(greetings, [&](const auto& each) {
      return each.second.incarnation() == record->second.incarnation();
    });
    if (answers) ++answering;
    if (answers && absl::c_linear_search(group.caught_up, voter.replica)) ++healthy;
  }
  if (voters == 0) return {v1::ERROR_INVALID, "the last voting coordinator cannot be removed"};
  if (healthy > voters / 2) return {};
  // A leader that was just elected does not know its followers' progress yet. The caller retries.
  if (answering > voters / 2) {
    return {v1::ERROR_UNAVAILABLE,
            "the other coordinators respond, but too few of them have caught up. Try again"};
  }
  return {v1::ERROR_CONFLICT,
          absl::StrCat("without ", CoordinatorLabel(director_.store().metadata(), id), ", only ",
                       answering, " of ", voters,
                       " voters would respond, which is no quorum. Restart or remove the "
                       "unresponsive coordinators first")};
}

void SizeChanges::Remove(const v1::CoordinatorRequest& request, const Done& done) {
  if (const CommandOutcome allowed = CheckMayChange(); !allowed.ok()) return done(allowed);
  const v1::CoordinatorRecord* const at = request.id() == 0 ? MemberAt(request.address()) : nullptr;
  const auto& records = store_.metadata().coordinators();
  const auto found = records.find(at == nullptr ? request.id() : at->id());
  if (found == records.end()) {
    return done({v1::ERROR_NOT_FOUND,
                 "there is no such coordinator; `ringctl coordinator list` shows them"});
  }
  if (found->second.leaving()) return done({});
  v1::Command command = NewRosterChange();
  command.mutable_change_roster()->set_remove(found->first);
  const std::vector<std::string> addresses = formation_.members().AddressList();
  // The group itself takes seconds to notice that a member has stopped.
  formation_.GreetAll(addresses, [this, command, done](const Greetings& greetings) {
    const uint64_t id = command.change_roster().remove();
    CommandOutcome kept = CheckQuorumWithout(id, greetings);
    if (kept.ok()) kept = CheckHostsNoNode(store_.metadata(), id, greetings);
    kept.ok() ? store_.Propose(command, done) : done(kept);
  });
}

v1::RejoinResponse SizeChanges::ResponseOf(const CommandOutcome& outcome) const {
  v1::RejoinResponse response;
  response.mutable_outcome()->set_error(outcome.error);
  response.mutable_outcome()->set_message(outcome.message);
  response.mutable_outcome()->set_leader_address(RedirectionToLeader(director_));
  return response;
}

// A request may be of an incarnation that lost its disk since: it must not take the place from the
// one that is there now.
void SizeChanges::Rejoin(const v1::RejoinRequest& request, const Rejoined& done) {
  if (!store_.leads()) return done(ResponseOf({v1::ERROR_NOT_LEADER, "not the metadata leader"}));
  if (!store_.is_settled())
    return done(ResponseOf({v1::ERROR_UNAVAILABLE, "the metadata leader has just moved"}));
  if (const std::string why =
          FinalRefusal(store_.metadata(), !formation_.DescribeProcess().unencrypted(), request);
      !why.empty()) {
    v1::RejoinResponse refusal = ResponseOf({v1::ERROR_INVALID, why});
    refusal.set_is_final(true);
    return done(refusal);
  }
  const bool is_for_us = request.cluster() == formation_.members().identity().cluster();
  const v1::CoordinatorRecord* const at = is_for_us ? MemberAt(request.address()) : nullptr;
  // Once there is a roster, a position in the list no longer names a member.
  const bool is_by_address = request.coordinator() == 0 || store_.metadata().roster_version() != 0;
  const uint64_t id = is_by_address && at != nullptr ? at->id() : request.coordinator();
  const auto known = store_.metadata().coordinators().find(id);
  if (known == store_.metadata().coordinators().end()) {
    CommandOutcome outcome = CheckMayChange();
    if (outcome.ok() && request.join() == v1::RejoinRequest::JOIN_WAIT) {
      outcome = {v1::ERROR_NOT_FOUND,
                 absl::StrCat("it is not a member; run `ringctl coordinator add ",
                              request.address(), "`")};
    }
    if (outcome.ok() && MemberAt(request.address()) != nullptr)
      outcome = {v1::ERROR_CONFLICT, "a member with another --id or --cluster has its address"};
    if (!outcome.ok()) return done(ResponseOf(outcome));
    return AddWaiting(request.address(), request.join() == v1::RejoinRequest::JOIN_AS_STANDBY,
                      [this, request, done](const CommandOutcome& added) {
                        added.ok() ? Rejoin(request, done) : done(ResponseOf(added));
                      });
  }
  if (known->second.leaving())
    return done(ResponseOf({v1::ERROR_UNAVAILABLE, "its predecessor is still being removed"}));
  const uint64_t incarnation = request.incarnation();
  if (known->second.incarnation() == incarnation) return Replace(id, incarnation, done);
  formation_.Greet(
      formation_.members().AddressOf(id), [this, id, incarnation, done](const auto& said) {
        if (said.ok() && said->incarnation() == incarnation) return Replace(id, incarnation, done);
        done(ResponseOf(
            {v1::ERROR_CONFLICT, "another process is running at this coordinator's address"}));
      });
}

void SizeChanges::Replace(uint64_t id, uint64_t incarnation, const Rejoined& done) {
  v1::Command command;
  command.mutable_rejoin_coordinator()->set_coordinator(id);
  command.mutable_rejoin_coordinator()->set_incarnation(incarnation);
  store_.Propose(std::move(command), [this, id, done](const CommandOutcome& outcome) {
    v1::RejoinResponse response = ResponseOf(outcome);
    if (!outcome.ok()) return done(response);
    response.set_replica(outcome.id);
    response.set_coordinator(id);
    if (store_.metadata().roster_version() != 0) {
      *response.mutable_roster() = store_.metadata().Roster();
      response.mutable_roster()->set_group(formation_.members().identity().plan().formation());
    }
    done(response);
  });
}

}  // namespace ringleader::coordinator
