#include "coordinator/recovery/recovery.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "coordinator/bootstrap/formation.h"
#include "coordinator/placement/quorum_recovery.h"
#include "model/item_codec.h"

namespace ringleader::coordinator {
namespace {

// Takes every member for a voter until the members have changed, or if `replica` does not know.
std::set<uint64_t> VotingCoordinators(const MemberList& members,
                                      const replication::Replica* replica) {
  std::set<uint64_t> voting;
  if (replica != nullptr && members.roster().version() != 0) {
    const replication::Configuration group = replica->view().configuration;
    for (const replication::Member& voter : group.voters) voting.insert(voter.node);
    for (const replication::Member& voter : group.outgoing) voting.insert(voter.node);
  }
  if (!voting.empty()) return voting;
  for (const auto& [id, address] : members.Addresses()) voting.insert(id);
  return voting;
}

// Returns true if the voters to which the group is changing have no healthy majority.
bool IsChangeStalled(const replication::Replica* replica, const v1::GroupRecovery& group) {
  if (replica == nullptr) return false;
  const replication::Configuration members = replica->view().configuration;
  const size_t healthy = std::ranges::count_if(group.survivors(), [&](const v1::Survivor& each) {
    return each.trouble().empty() &&
           std::ranges::count(members.voters, each.node(), &replication::Member::node) > 0;
  });
  return members.joint() && healthy <= members.voters.size() / 2;
}

// Returns the log of this coordinator's replica if a ban keeps it closed.
std::optional<replication::GroupState> BannedLog(const MetadataStore& store) {
  if (store.runtime() == nullptr) return std::nullopt;
  auto log = store.runtime()->log().Group(kMetadataGroup);
  const bool is_banned = log.has_value() && !log->destroyed && !log->suspect &&
                         store.runtime()->bans().KeepsClosed(kMetadataGroup, log->creation.replica);
  return is_banned ? log : std::nullopt;
}

void DescribeUnreadable(const absl::Status& why, v1::Survivor& log) {
  log.set_trouble(model::Readable(why.message()));
  log.set_cure(
      "Repair the disk, the files or their permissions, and restart the coordinator. To give its "
      "copy of the metadata up instead, stop it.");
}

// Returns false if this coordinator has no replica from which the group can be rebuilt.
bool ForceOwnReplica(MetadataStore& store, uint64_t self) {
  replication::ForcedRecovery recovery{.group = kMetadataGroup};
  if (const auto replica = store.replica()) {
    recovery = {kMetadataGroup, replica->id(), replica->view().term,
                replica->view().configuration.version};
  } else if (const auto log = BannedLog(store)) {
    // The version is unknown. It rises only with an entry, or together with the term in a recovery.
    recovery = {kMetadataGroup, log->creation.replica, log->hard_state.term,
                log->hard_state.term + log->promised.index};
  } else {
    return false;
  }
  recovery.term += kRecoveryMargin;
  recovery.configuration_version += kRecoveryMargin;
  recovery.ignore_through =
      std::max(store.metadata().last_coordinator_replica(), recovery.replica) + kRecoverySkippedIds;
  v1::Command command;
  command.set_recover_coordinators(self);
  recovery.command = EncodeCommand(std::move(command));
  store.runtime()->ForceSoleVoter(std::move(recovery));
  return true;
}

}  // namespace

v1::RecoverResponse RecoveryRefused(v1::Error error, absl::string_view message) {
  v1::RecoverResponse response;
  response.mutable_outcome()->set_error(error);
  response.mutable_outcome()->set_message(std::string(message));
  return response;
}

v1::RecoverResponse PlanHasChanged() {
  return RecoveryRefused(
      v1::ERROR_CONFLICT,
      "the cluster has changed since the plan was made; run `ringctl recover` again");
}

std::string FingerprintOf(const v1::RecoverResponse& plan) {
  return absl::StrCat(absl::Hex(crc32c::Value(plan.SerializeAsString()), absl::kZeroPad8));
}

void Recovery::Recover(const v1::RecoverRequest& request, const Done& done) {
  if (director_.store().leads()) return RecoverPartitions(request, done);
  if (director_.store().leader() == 0) return AskCoordinators(request, done);
  v1::RecoverResponse response = RecoveryRefused(v1::ERROR_NOT_LEADER, "not the metadata leader");
  response.mutable_outcome()->set_leader_address(director_.leader_address());
  done(response);
}

void Recovery::RecoverPartitions(const v1::RecoverRequest& request, const Done& done) {
  const Metadata& metadata = director_.store().metadata();
  if (metadata.nodes().empty()) {
    return done(RecoveryRefused(v1::ERROR_UNAVAILABLE,
                                "no node has called these coordinators yet; start the nodes"));
  }
  absl::StatusOr<RecoveryPlan> plan =
      PlanRecovery(metadata, director_.observations(), request.discard_lost(), request.keep_node());
  if (!plan.ok()) return done(RecoveryRefused(v1::ERROR_UNAVAILABLE, plan.status().message()));
  v1::RecoverResponse& response = plan->description;
  if (!plan->command.partitions().empty()) response.set_fingerprint(FingerprintOf(response));
  if (request.confirm().empty()) return done(response);
  if (request.confirm() != response.fingerprint()) return done(PlanHasChanged());
  v1::Command command;
  *command.mutable_recover_partitions() = plan->command;
  response.set_started(true);
  director_.store().Propose(std::move(command), [done, response](const CommandOutcome& outcome) {
    done(outcome.ok() ? response : RecoveryRefused(outcome.error, outcome.message));
  });
}

void Recovery::AskCoordinators(const v1::RecoverRequest& request, const Done& done) {
  formation_.GreetAll(director_.members().AddressList(), [this, request, done](const auto& said) {
    Answers answers;
    for (const auto& [address, hello] : said) {
      if (director_.members().AddressOf(hello.coordinator()) == address)
        answers[hello.coordinator()] = hello;
    }
    done(RecoverCoordinators(request, answers));
  });
}

v1::RecoverResponse Recovery::RecoverCoordinators(const v1::RecoverRequest& request,
                                                  const Answers& greetings) {
  const uint64_t self = director_.members().identity().coordinator();
  const std::shared_ptr<replication::Replica> replica = director_.store().replica();
  const std::set<uint64_t> voting = VotingCoordinators(director_.members(), replica.get());
  const size_t voters = voting.size();
  v1::RecoverResponse response;
  v1::GroupRecovery& group = *response.add_groups();
  size_t healthy = 0;
  bool has_leader = false;
  for (const auto& [id, hello] : greetings) {
    has_leader |= hello.has_leader();
    if (!hello.has_log()) continue;
    v1::Survivor& survivor = *group.add_survivors() = hello.log();
    survivor.set_node(id);
    if (survivor.trouble().empty() && voting.contains(id)) ++healthy;
  }
  if (has_leader || (healthy > voters / 2 && !IsChangeStalled(replica.get(), group))) {
    return RecoveryRefused(
        v1::ERROR_UNAVAILABLE,
        "a majority of the coordinators is running and has not elected a leader yet");
  }
  ChooseSurvivor(voters, healthy, &group);
  if (group.chosen_node() == 0) return response;
  if (group.chosen_node() != self) {
    v1::RecoverResponse refusal =
        RecoveryRefused(v1::ERROR_NOT_LEADER, absl::StrCat("coordinator ", group.chosen_node() - 1,
                                                           " has the longest log; connect to it"));
    refusal.mutable_outcome()->set_leader_address(
        director_.members().AddressOf(group.chosen_node()));
    return refusal;
  }
  for (const auto& [id, address] : director_.members().Addresses()) {
    if (id != self) response.add_lost_nodes(id);
  }
  response.set_fingerprint(FingerprintOf(response));
  if (request.confirm().empty()) return response;
  if (request.confirm() != response.fingerprint() || !ForceOwnReplica(director_.store(), self))
    return PlanHasChanged();
  response.set_started(true);
  return response;
}

void DescribeOwnReplica(const MetadataStore& store, v1::HelloResponse& hello) {
  if (store.metadata().lost_coordinators().through() != 0)
    *hello.mutable_lost() = store.metadata().lost_coordinators();
  const std::shared_ptr<replication::Replica> replica = store.replica();
  if (const auto banned = BannedLog(store)) {
    v1::Survivor& log = *hello.mutable_log();
    log.set_replica(banned->creation.replica);
    log.set_last_index(banned->intact_last);
    log.set_last_term(
        store.runtime()->log().TermAt(kMetadataGroup, banned->intact_last).value_or(0));
    log.set_usable(banned->intact_last > 0);
    log.set_trouble(store.runtime()->bans().IsForked(kMetadataGroup, log.replica())
                        ? "the history from before a fork"
                        : "its log has lost its end");
  }
  if (replica == nullptr) {
    if (hello.has_log() || store.runtime() == nullptr) return;
    if (const absl::Status why = store.runtime()->damaged()[kMetadataGroup]; !why.ok())
      DescribeUnreadable(why, *hello.mutable_log());
    return;
  }
  const replication::ReplicaView view = replica->view();
  hello.set_has_leader(view.leader.replica != 0);
  v1::Survivor& log = *hello.mutable_log();
  log.set_replica(replica->id());
  log.set_last_index(view.last);
  log.set_last_term(store.runtime()->log().TermAt(kMetadataGroup, view.last).value_or(0));
  log.set_usable(view.last > 0 && !view.rebuilding);
  if (view.lost_end) log.set_trouble("the end of its log is unreadable");
  if (!log.usable()) log.set_trouble("it is empty");
  if (view.rebuilding) DescribeUnreadable(view.state_failure, log);
}

bool IsDeclaredLost(const v1::CoordinatorIdentity& identity, const v1::HelloResponse& hello) {
  return hello.plan().formation() == identity.plan().formation() &&
         identity.replica() <= hello.lost().through() &&
         identity.replica() != hello.lost().survivor();
}

}  // namespace ringleader::coordinator
