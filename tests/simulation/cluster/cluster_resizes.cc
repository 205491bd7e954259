#include "tests/simulation/cluster/cluster_resizes.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/logging.h"

namespace ringleader::simulation {
namespace {

namespace meta = ::ringleader::coordinator::v1;

constexpr int kCoordinatorMachines = 5;
constexpr double kLossChance = 0.3;  // of a step, while the run has a loss left

const coordinator::Metadata* LeadersMetadata(ClusterWorld& world) {
  const HostId leader = world.MetadataLeader();
  return leader == 0 ? nullptr : &world.machine(leader).coordinator->store().metadata();
}

}  // namespace

void Resizes::Draw(Random& random, ClusterOptions& options) {
  options.coordinators = random.Chance(0.6) ? 1 : 3;
  options.spare_coordinators = kCoordinatorMachines - options.coordinators;
  options.first_replicas = random.Chance(0.5) ? 1 : 3;
  // With more nodes, there would be too many partitions to check their leaders by trying all.
  if (options.nodes_max <= 4 && random.Chance(0.3)) options.partitions = 0;
}

Resizes::Resizes(ClusterWorld& world, bool loses_metadata)
    : world_(world),
      random_(world.simulation().random().Fork()),
      losses_left_(loses_metadata ? 2 : 0) {}

void Resizes::Ask(const std::string& what, absl::string_view method,
                  const google::protobuf::MessageLite& request) {
  const auto answer = world_.administration().Administer<meta::AdminResponse>(method, request);
  LogInfo("resize: ", what, ": ", answer.status().ToString());
  ++counts_[answer.ok() ? what : absl::StrCat(what, ": refused, or not known")];
}

void Resizes::SetReplicas(uint32_t replicas) {
  meta::SetReplicasRequest request;
  request.set_replicas(replicas);
  Ask("replicas set", "SetReplicas", request);
}

void Resizes::ChangeMember(HostId host, bool adds) {
  meta::CoordinatorRequest request;
  request.set_address(world_.machine(host).address);
  world_.machine(host).may_be_removed |= !adds;
  Ask(adds ? "coordinator added" : "coordinator removed",
      adds ? "AddCoordinator" : "RemoveCoordinator", request);
}

void Resizes::RestartRemoved() {
  for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) {
    ClusterMachine& machine = world_.machine(host);
    if (machine.up() || !absl::StrContains(machine.refused.message(), "was removed")) continue;
    ++counts_["removed coordinator emptied"];
    world_.Wipe(host);
    machine.join =
        static_cast<meta::RejoinRequest::Join>(random_.Below(meta::RejoinRequest::Join_ARRAYSIZE));
    world_.StartLater(host, Duration(1));
  }
}

void Resizes::LoseMetadata() {
  const coordinator::Metadata* const metadata = LeadersMetadata(world_);
  if (metadata == nullptr) return;
  LogInfo("resize: all coordinators are lost");
  ++counts_["all coordinators lost"];
  --losses_left_;
  lost_formation_ = metadata->plan().formation();
  world_.WipeCoordinators();
  for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) {
    const bool founds = host <= static_cast<HostId>(world_.options().coordinators);
    world_.machine(host).join.reset();
    if (!founds) world_.machine(host).join = meta::RejoinRequest::JOIN_WAIT;
    world_.StartLater(host, Duration(random_.Between(1, 2'000'000'000)));
  }
}

// As the manual says, the operator waits for the nodes that can still be started.
bool Resizes::Recover(std::string* why_not) {
  if (lost_formation_ == 0) return true;
  if (const coordinator::Metadata* const metadata = LeadersMetadata(world_);
      metadata != nullptr && metadata->plan().formation() == lost_formation_) {
    ++counts_["metadata restored"];
    lost_formation_ = 0;
    return true;
  }
  client::Connection& connection = world_.administration();
  meta::RecoverRequest request;
  absl::StatusOr<meta::RecoverResponse> plan =
      connection.Administer<meta::RecoverResponse>("Recover", request);
  if (plan.ok() && plan->has_restore() && plan->restore().missing_nodes().empty()) {
    request.set_confirm(plan->fingerprint());
    plan = connection.Administer<meta::RecoverResponse>("Recover", request);
  } else if (const auto tables = connection.Administer<meta::ListTablesResponse>(
                 "ListTables", meta::ListTablesRequest());
             tables.ok() && tables->names().empty()) {
    world_.Violation("coordinators without the metadata say that there are no tables");
  }
  *why_not = plan.ok() ? plan->ShortDebugString() : plan.status().ToString();
  return false;
}

void Resizes::Step() {
  if (std::string ignored; !Recover(&ignored)) return;
  RestartRemoved();
  if (losses_left_ > 0 && random_.Chance(kLossChance)) return LoseMetadata();
  if (random_.Chance(0.4))
    return SetReplicas(static_cast<uint32_t>(random_.Between(1, world_.options().nodes)));
  const bool adds = random_.Chance(0.6);
  ChangeMember(1 + random_.Below(kCoordinatorMachines), adds);
}

bool Resizes::Settle(std::string* why_not) {
  RestartRemoved();
  const auto status =
      world_.administration().Administer<meta::StatusResponse>("Status", meta::StatusRequest());
  *why_not = status.status().ToString();
  if (!status.ok() || status->partitions().empty()) return false;
  for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) {
    const bool votes = absl::c_any_of(status->coordinators(), [&](const meta::Coordinator& each) {
      return each.address() == world_.machine(host).address &&
             each.membership() == meta::Coordinator::MEMBERSHIP_VOTER;
    });
    if (votes) continue;
    *why_not = absl::StrCat("coordinator host ", host, " does not vote");
    ChangeMember(host, /*adds=*/true);
    return false;
  }
  // A node that has joined late knows only the founders, so they come first.
  if (status->partitions(0).replicas_wanted() != world_.options().replicas) {
    *why_not = "the number of replicas cannot be set";
    SetReplicas(world_.options().replicas);
    return false;
  }
  return true;
}

}  // namespace ringleader::simulation
