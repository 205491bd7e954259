#include "coordinator/sickness/sites.h"

#include <algorithm>
#include <set>

namespace ringleader::coordinator {
namespace {

// With fewer sites, no link between two others remains to compare with.
constexpr size_t kSitesMin = 3;
constexpr uint64_t kOtherSiteFactor = 3;
constexpr uint64_t kOtherSiteMicrosMin = 20'000;

std::string HostOfServer(const Server& server) {
  return server.address.substr(0, server.address.rfind(':'));
}

// Returns an empty string unless all other sites are far slower.
std::string OnlyNearSite(const Servers& servers, const Server& server) {
  std::map<std::string, uint64_t> times;
  for (const auto& [peer, link] : server.links) {
    if (peer.kind != ServerId::kNode || link.round_trip_us() == 0) continue;
    uint64_t& time = times[servers.at(peer).Site()];
    time = std::max<uint64_t>(time, link.slow_round_trip_us());
  }
  if (times.size() < kSitesMin) return "";
  const auto nearest =
      std::ranges::min_element(times, {}, [](const auto& each) { return each.second; });
  const uint64_t far = std::max(kOtherSiteMicrosMin, kOtherSiteFactor * nearest->second);
  const auto near =
      std::ranges::count_if(times, [far](const auto& each) { return each.second < far; });
  return near == 1 ? nearest->first : "";
}

}  // namespace

void AssignSites(Servers& servers) {
  std::set<std::string> zones;
  std::set<std::string> hosts;
  for (const auto& [id, server] : servers) {
    if (id.kind != ServerId::kNode) continue;
    zones.insert(server.zone);
    hosts.insert(HostOfServer(server));
  }
  std::map<std::string, std::string> sites;  // by the address and by the host of a node
  for (auto& [id, server] : servers) {
    if (id.kind != ServerId::kNode) continue;
    if (hosts.size() >= kSitesMin) server.site = "host " + HostOfServer(server);
    if (zones.size() >= kSitesMin && !server.zone.empty()) server.site = "zone " + server.zone;
    sites[server.address] = server.Site();
    if (hosts.size() >= kSitesMin) sites[HostOfServer(server)] = server.Site();
  }
  for (auto& [id, server] : servers) {
    if (id.kind == ServerId::kNode) continue;
    const auto shared =
        sites.find(server.node_address.empty() ? HostOfServer(server) : server.node_address);
    server.site = shared != sites.end() ? shared->second : OnlyNearSite(servers, server);
  }
}

}  // namespace ringleader::coordinator
