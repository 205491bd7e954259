#include "tests/simulation/sick/site_operator.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "common/net/unary_client.h"

namespace ringleader::simulation {
namespace {

using coordinator::v1::StatusResponse;

// A move that stalls is aborted only after a minute.
constexpr Duration kOperatorWaitsFor = std::chrono::seconds(55);

class SiteOperator {
 public:
  SiteOperator(ClusterWorld& world, const SickCase& sick) : world_(world), sick_(sick) {}

  void CheckStatusAt(HostId host) {
    const auto answer =
        CallServer(world_, host, "/ringleader.coordinator.v1.Cluster/Status", "", sick_.gap_max);
    StatusResponse status;
    if (!answer.ok() || !status.ParseFromString(*answer) || status.nodes().empty())
      return Fail(absl::StrCat("host ", host, " has no status: ", answer.status().message(),
                               status.outcome().message()));
    for (const auto& check : status.stop_checks()) {
      if (std::ranges::count(sick_.sick_nodes, world_.HostOf(check.node())) > 0 &&
          !check.obstacle().empty())
        Fail(absl::StrCat("the sick node ", check.node(), " may not stop: ", check.obstacle()));
    }
    if (sick_.is_one_link && status.tolerance().nodes() > 0)
      Fail("the status claims that any node may fail");
  }

  void CheckReplicasAreCurrent() {
    const StatusResponse status = Status();
    for (const auto& node : status.nodes()) {
      if (!node.alive()) Fail(absl::StrCat("the running node ", node.id(), " counts as dead"));
    }
    for (const auto& usage : status.node_usage()) {
      if (usage.replicas_behind() > 0) Fail(absl::StrCat("node ", usage.node(), " stays behind"));
    }
  }

  void Replace() {
    const HostId spare = world_.Hosts(MachineKind::kNode).back();
    if (!world_.machine(spare).up()) {
      world_.Start(spare);
      if (sick_.is_one_link) {
        // This drain gives replicas to both ends of the cut link.
        Await("the new node gets no share", [&] { return CountReplicas({spare}) >= 5; });
        Drain({spare});
        Administer("UndrainNode", spare);
      }
    }
    Drain(sick_.sick_nodes);
    for (const HostId host : sick_.sick_nodes) Administer("RemoveNode", host);
  }

  void AwaitZone() {
    const auto has_alarm = [this] {
      return absl::StrContains(absl::StrJoin(Status().alarms(), " "), "if the zone");
    };
    Await("the lost zone's replicas stay", [&] { return CountReplicas(sick_.sick_nodes) == 0; });
    if (!has_alarm()) Fail("the cluster depends on one zone without an alarm");
    sick_.end();
    Await("the placement does not return with the zone", [&] {
      return CountReplicas(sick_.sick_nodes) == world_.Partitions().size() && !has_alarm();
    });
  }

 private:
  void Fail(const std::string& what) { world_.Violation(absl::StrCat(sick_.name, ": ", what)); }

  StatusResponse Status() {
    const auto status = world_.administration().Administer<StatusResponse>(
        "Status", coordinator::v1::StatusRequest());
    if (!status.ok()) Fail("there is no status: " + status.status().ToString());
    return status.value_or(StatusResponse());
  }

  void Administer(const std::string& method, HostId host) {
    const StatusResponse status = Status();
    coordinator::v1::NodeRequest request;
    for (const auto& node : status.nodes()) {
      if (node.address() == world_.machine(host).address) request.set_node(node.id());
    }
    const auto done =
        world_.administration().Administer<coordinator::v1::AdminResponse>(method, request);
    if (!done.ok()) Fail(absl::StrCat(method, " fails: ", done.status().message()));
  }

  void Drain(const std::vector<HostId>& hosts) {
    for (const HostId host : hosts) Administer("DrainNode", host);
    Await(absl::StrCat("the drain of host ", hosts.front(), " does not end"),
          [&] { return CountReplicas(hosts) == 0; });
  }

  size_t CountReplicas(const std::vector<HostId>& hosts) const {
    std::vector<HostId> holders;
    for (const auto& [id, record] : world_.Partitions()) {
      for (const auto& replica : record.wish()) holders.push_back(world_.HostOf(replica.node()));
      if (record.has_move()) holders.push_back(world_.HostOf(record.move().add_node()));
    }
    return std::erase_if(holders, [&](HostId host) { return std::ranges::count(hosts, host) > 0; });
  }

  void Await(const std::string& failure, const std::function<bool()>& is_done) {
    const Duration end = world_.simulation().now() + kOperatorWaitsFor;
    while (world_.violation().empty() && (world_.MetadataLeader() == 0 || !is_done())) {
      if (world_.simulation().now() >= end) return Fail(failure);
      world_.simulation().RunFor(std::chrono::milliseconds(500));
    }
  }

  ClusterWorld& world_;
  const SickCase& sick_;
};

}  // namespace

absl::StatusOr<std::string> CallServer(ClusterWorld& world, HostId server, absl::string_view method,
                                       std::string request, Duration timeout) {
  SimulatedThreads threads(world.simulation(), Duration(0));
  const auto executor = threads.Start("caller");
  const auto network = world.network().NewEndpoint(2 * kGatewayHosts, [] { return false; });
  UnaryClient caller(*network, *executor);
  std::optional<absl::StatusOr<std::string>> answer;
  caller.Call(world.machine(server).address, method, std::move(request), {.timeout = timeout},
              [&answer](absl::StatusOr<std::string> result) { answer = std::move(result); });
  while (!answer.has_value()) world.simulation().RunFor(std::chrono::milliseconds(100));
  return *answer;
}

void CheckSiteStatus(ClusterWorld& world, const SickCase& sick) {
  SiteOperator person(world, sick);
  if (sick.is_one_link) person.CheckReplicasAreCurrent();
  for (const HostId host : world.Hosts(MachineKind::kCoordinator)) {
    if (host != sick.isolated_coordinator) person.CheckStatusAt(host);
  }
}

void ReplaceSite(ClusterWorld& world, const SickCase& sick) {
  SiteOperator person(world, sick);
  sick.end ? person.AwaitZone() : person.Replace();
}

}  // namespace ringleader::simulation
