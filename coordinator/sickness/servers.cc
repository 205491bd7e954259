#include "coordinator/sickness/servers.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "coordinator/health/process_checks.h"
#include "coordinator/metadata/server_labels.h"
#include "coordinator/sickness/sites.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kServerSteadyAfter = std::chrono::seconds(5);

void SetTimes(const Instant& heard, const Instant& steady_since, const Instant& now,
              Server& server) {
  server.heard = heard;
  server.is_reporting = WaiterElapsed(heard, now) < kReportGapMax;
  server.is_steady = server.is_reporting && !server.is_stopping &&
                     WaiterElapsed(steady_since, now) >= kServerSteadyAfter;
}

// `unreachable` lists the links that have failed for some seconds. A gateway's last report outlives
// it, so only those count of a gateway.
void TakeLinks(const ServerId& id, const v1::ProcessState& state,
               const std::map<std::string, ServerId>& by_address, Server& server) {
  for (const v1::Link& link : state.links()) {
    const auto peer = by_address.find(link.address());
    if (peer == by_address.end() || peer->second == id) continue;
    v1::Link& taken = server.links[peer->second] = link;
    if (id.kind == ServerId::kGateway) taken.clear_is_broken();
  }
  for (const std::string& address : state.unreachable()) {
    const auto peer = by_address.find(address);
    if (peer == by_address.end() || peer->second == id) continue;
    server.links[peer->second].set_address(address);
    server.links[peer->second].set_is_broken(true);
  }
}

auto Severity(const v1::Link& link) {
  return std::tuple(link.is_broken(), link.drops_large_packets(), link.slow_round_trip_us());
}

}  // namespace

std::string Server::Subject() const {
  if (address.empty()) return "The " + label;
  return absl::StrCat(Capitalized(label), " at ", address);
}

Servers ListServers(const Metadata& metadata, const Observations& seen,
                    const std::map<uint64_t, CoordinatorReport>& coordinators, uint64_t leader,
                    const v1::StatusResponse& status, const Instant& now) {
  Servers servers;
  std::map<ServerId, const v1::ProcessState*> states;
  std::map<std::string, ServerId> by_address;  // the newest id of an address wins
  for (const auto& [number, record] : metadata.nodes()) {
    if (record.node().state() == v1::NODE_STATE_REMOVED) continue;
    const ServerId id = by_address[record.node().address()] = {ServerId::kNode, number};
    Server& server =
        servers[id] = {NodeLabel(metadata, number), record.node().address(), record.node().zone()};
    const auto node = seen.find(number);
    if (node == seen.end()) continue;
    server.is_stopping = node->second.draining;
    if (!node->second.complete || node->second.hung_up) continue;
    SetTimes(node->second.heard, node->second.steady_since, now, server);
    states[id] = &node->second.process;
  }
  for (const auto& [number, report] : coordinators) {
    const ServerId id = by_address[report.address] = {ServerId::kCoordinator, number};
    Server& server = servers[id] = {CoordinatorLabel(metadata, number), report.address};
    server.leads_metadata = number == leader;
    if (report.seen == nullptr || !report.seen->process.has_value()) continue;
    SetTimes(report.seen->heard, report.seen->steady_since, now, server);
    server.node_address = report.seen->process->node_address();
    server.sync_us = report.seen->process->sync_us();
    states[id] = &*report.seen->process;
  }
  // A gateway that is not ready gets no requests.
  for (const v1::Gateway& gateway : status.gateways()) {
    if (gateway.state() != v1::Gateway::STATE_READY) continue;
    const ServerId id{ServerId::kGateway, 0, gateway.name()};
    servers[id] = {.label = "gateway " + gateway.name(),
                   .heard = now,
                   .is_reporting = true,
                   .is_steady = true};
    states[id] = &gateway.process();
  }
  for (const auto& [id, state] : states) {
    if (servers.at(id).is_reporting) TakeLinks(id, *state, by_address, servers.at(id));
  }
  AssignSites(servers);
  return servers;
}

void AddRoundTrips(const Servers& servers, v1::StatusResponse& status) {
  for (auto each = servers.rbegin(); each != servers.rend(); ++each) {
    for (const auto& [peer, link] : each->second.links) {
      v1::RoundTrip& added = *status.add_round_trips();
      added.set_from(each->second.label);
      added.set_to(servers.at(peer).label);
      *added.mutable_link() = link;
    }
  }
  std::stable_sort(status.mutable_round_trips()->pointer_begin(),
                   status.mutable_round_trips()->pointer_end(),
                   [](const v1::RoundTrip* one, const v1::RoundTrip* other) {
                     return Severity(one->link()) > Severity(other->link());
                   });
}

}  // namespace ringleader::coordinator
