#include "coordinator/health/scrape_targets.h"

#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/net/address.h"
#include "coordinator/placement/balancer.h"
#include "model/json/writer.h"

namespace ringleader::coordinator {
namespace {

std::string WithoutPort(const std::string& address) {
  return address.substr(0, address.rfind(':'));
}

std::string WithPortOf(const std::string& host, const std::string& address) {
  return absl::StrCat(host, ":", address.substr(address.rfind(':') + 1));
}

class TargetList {
 public:
  // The label `instance` has the server's name, so its series continue when its address changes.
  // Two targets must not share that label.
  void Add(absl::string_view role, const std::string& server, const std::string& address) {
    if (!ParseAddress(address).ok()) return;
    std::string instance = WithPortOf(WithoutPort(server), address);
    if (!instances_.insert(instance).second) instance = address;
    model::JsonWriter json;
    json.Array("targets").Text(address).End().Object("labels");
    json.Text("job", absl::StrCat("ringleader-", role)).Text("instance", instance);
    groups_.push_back(json.Text("server", server).Finish());
  }

  std::string Json() const { return absl::StrCat("[", absl::StrJoin(groups_, ",\n"), "]\n"); }

 private:
  std::set<std::string> instances_;
  std::vector<std::string> groups_;
};

}  // namespace

std::string NameOrAddress(const v1::Node& node) {
  return node.name().empty() ? node.address() : node.name();
}

// A loopback address would lead Prometheus to another program on its own machine.
std::string AdminAddressSeenFrom(const std::string& admin_address, const std::string& peer) {
  const bool is_local =
      IsWildcard(admin_address) || (IsLoopback(admin_address) && !IsLoopback(peer));
  return is_local && ParseAddress(admin_address).ok() && ParseAddress(peer).ok() &&
                 !IsWildcard(peer)
             ? WithPortOf(WithoutPort(peer), admin_address)
             : admin_address;
}

std::string ScrapeTargetsJson(const Metadata& metadata, const CoordinatorAddresses& coordinators,
                              const v1::GatewayList& gateways) {
  TargetList list;
  for (const auto& [id, address] : coordinators.members) {
    const auto found = metadata.coordinators().find(id);
    if (found == metadata.coordinators().end() || found->second.leaving()) continue;
    const v1::CoordinatorRecord& record = found->second;
    const std::string& admin_address =
        id == coordinators.own_id ? coordinators.own_admin_address : record.admin_address();
    list.Add("coordinator", record.name().empty() ? address : record.name(),
             AdminAddressSeenFrom(admin_address, address));
  }
  for (const auto& [id, record] : metadata.nodes()) {
    const v1::Node& node = record.node();
    if (node.state() == v1::NODE_STATE_REMOVED || Balancer::IsSuperseded(metadata, node)) continue;
    list.Add("node", NameOrAddress(node),
             AdminAddressSeenFrom(node.admin_address(), node.address()));
  }
  for (const v1::Gateway& gateway : gateways.gateways())
    list.Add("gateway", gateway.name(), gateway.admin_address());
  return list.Json();
}

}  // namespace ringleader::coordinator
