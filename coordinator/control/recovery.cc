#include "coordinator/control/recovery.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/crc32c.h"
#include "coordinator/bootstrap/formation.h"
#include "coordinator/placement/quorum_recovery.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kGreetingTimeout = std::chrono::seconds(1);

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

}  // namespace

Recovery::Recovery(Director& director, UnaryClient& client, const std::string& address)
    : director_(director),
      client_(client),
      self_(1 + (std::ranges::find(director.addresses(), address) - director.addresses().begin())) {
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
  absl::StatusOr<RecoveryPlan> plan =
      PlanRecovery(metadata, director_.observations(), request.discard_lost());
  if (!plan.ok()) return done(RecoveryRefused(v1::ERROR_UNAVAILABLE, plan.status().message()));
  v1::RecoverResponse& response = plan->description;
  if (!plan->command.partitions().empty()) response.set_fingerprint(FingerprintOf(response));
  if (request.confirm().empty()) return done(response);
  if (request.confirm() != response.fingerprint()) return done(PlanHasChanged());
  if (metadata.cluster_version() < kClusterVersionTransactions) {
    return done(
        RecoveryRefused(v1::ERROR_VERSION,
                        absl::StrCat("recovery needs cluster version ", kClusterVersionTransactions,
                                     ". Remove the lost nodes with `ringctl node remove --force`, "
                                     "then run `ringctl cluster version --raise`")));
  }
  v1::Command command;
  *command.mutable_recover_partitions() = plan->command;
  response.set_started(true);
  director_.store().Propose(std::move(command), [done, response](const CommandOutcome& outcome) {
    done(outcome.ok() ? response : RecoveryRefused(outcome.error, outcome.message));
  });
}

void Recovery::AskCoordinators(const v1::RecoverRequest& request, const Done& done) {
  struct Asked {
    size_t unanswered = 0;
    Greetings greetings = {};
  };
  const auto asked = std::make_shared<Asked>(Asked{director_.addresses().size()});
  for (uint64_t id = 1; id <= director_.addresses().size(); ++id) {
    client_.Call(director_.addresses()[id - 1], kHelloMethod, "", {.timeout = kGreetingTimeout},
                 [this, request, done, asked, id](const absl::StatusOr<std::string>& answer) {
                   v1::HelloResponse hello;
                   if (answer.ok() && hello.ParseFromString(*answer) && hello.coordinator() == id)
                     asked->greetings[id] = hello;
                   if (--asked->unanswered == 0)
                     done(RecoverCoordinators(request, asked->greetings));
                 });
  }
}

v1::RecoverResponse Recovery::RecoverCoordinators(const v1::RecoverRequest& request,
                                                  const Greetings& greetings) {
  const size_t voters = director_.addresses().size();
  v1::RecoverResponse response;
  v1::GroupRecovery& group = *response.add_groups();
  size_t healthy = 0;
  bool has_leader = false;
  for (const auto& [id, hello] : greetings) {
    has_leader |= hello.has_leader();
    if (!hello.has_log()) continue;
    v1::Survivor& survivor = *group.add_survivors() = hello.log();
    survivor.set_node(id);
    if (survivor.trouble().empty()) ++healthy;
  }
  if (has_leader || healthy > voters / 2) {
    return RecoveryRefused(
        v1::ERROR_UNAVAILABLE,
        "a majority of the coordinators is running and has not elected a leader yet");
  }
  ChooseSurvivor(voters, healthy, &group);
  if (group.chosen_node() == 0) return response;
  if (group.chosen_node() != self_) {
    response =
        RecoveryRefused(v1::ERROR_NOT_LEADER, absl::StrCat("coordinator ", group.chosen_node() - 1,
                                                           " has the longest log; connect to it"));
    response.mutable_outcome()->set_leader_address(director_.addresses()[group.chosen_node() - 1]);
    return response;
  }
  for (uint64_t id = 1; id <= voters; ++id) {
    if (id != self_) response.add_lost_nodes(id);
  }
  response.set_fingerprint(FingerprintOf(response));
  if (request.confirm().empty()) return response;
  const std::shared_ptr<replication::Replica> replica = director_.store().replica();
  if (request.confirm() != response.fingerprint() || replica == nullptr) return PlanHasChanged();
  v1::Command command;
  command.set_recover_coordinators(self_);
  const replication::ReplicaView view = replica->view();
  director_.store().runtime()->ForceSoleVoter(
      {kMetadataGroup, replica->id(), view.term + kRecoveryMargin,
       view.configuration.version + kRecoveryMargin,
       director_.store().metadata().last_coordinator_replica() + kRecoverySkippedIds,
       EncodeCommand(std::move(command))});
  response.set_started(true);
  return response;
}

void DescribeOwnReplica(const MetadataStore& store, v1::HelloResponse& hello) {
  if (store.metadata().lost_coordinators().through() != 0)
    *hello.mutable_lost() = store.metadata().lost_coordinators();
  const std::shared_ptr<replication::Replica> replica = store.replica();
  if (replica == nullptr) return;
  const replication::ReplicaView view = replica->view();
  hello.set_has_leader(view.leader.replica != 0);
  v1::Survivor& log = *hello.mutable_log();
  log.set_replica(replica->id());
  log.set_last_index(view.last);
  log.set_last_term(store.runtime()->log().TermAt(kMetadataGroup, view.last).value_or(0));
  log.set_usable(view.last > 0 && !view.rebuilding);
  if (view.lost_end) log.set_trouble("the end of its log is unreadable");
  if (!log.usable()) log.set_trouble("it is empty");
}

bool IsDeclaredLost(const v1::CoordinatorIdentity& identity, const v1::HelloResponse& hello) {
  return hello.plan().formation() == identity.plan().formation() &&
         identity.replica() <= hello.lost().through() &&
         identity.replica() != hello.lost().survivor();
}

}  // namespace ringleader::coordinator
