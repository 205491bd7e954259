#include "coordinator/sickness/link_faults.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "common/probes/mutants.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kLinkFaultAfter = std::chrono::seconds(2);
constexpr Duration kSlowLinkAfter = std::chrono::seconds(3);
constexpr Duration kSlowAmidJitterAfter = std::chrono::seconds(10);

// A link is slow if its median or its high percentile exceeds both a floor and this multiple of
// the other links' figure. An evenly overloaded cluster therefore has no slow link.
constexpr uint64_t kSlowLinkFactor = 5;
constexpr uint64_t kSlowPercentileFactor = 3;
constexpr uint64_t kSlowMedianMicrosMin = 20'000;
constexpr uint64_t kSlowPercentileMicrosMin = 100'000;
// Healthy zones may be 30 ms apart in each direction.
constexpr uint64_t kZoneMedianMicrosMax = 80'000;

// The usual figures of some links, in microseconds.
struct LinkTimes {
  uint64_t median = 0;
  uint64_t slow = 0;
  bool has_loss = false;  // between any two nodes
};

bool ShowsLoss(const v1::Link& link) {
  return link.slow_round_trip_us() >= link.round_trip_us() + kSlowPercentileMicrosMin;
}

// If all links slow down together, their percentiles show it seconds before their medians do.
bool IsSlowerThan(const v1::Link& link, LinkTimes usual) {
  if (MUTANT("slow-without-peers")) usual = {};
  return link.round_trip_us() >= std::max({kSlowMedianMicrosMin, kSlowLinkFactor * usual.median,
                                           kSlowPercentileFactor * usual.slow}) ||
         link.slow_round_trip_us() >=
             std::max(kSlowPercentileMicrosMin, kSlowLinkFactor * usual.slow);
}

// The coordinators probe rarely, so their links show a general loss seconds after the nodes' do.
bool IsSlowAlone(const v1::Link& link, LinkTimes usual) {
  return IsSlowerThan(link, usual) && !(usual.has_loss && ShowsLoss(link));
}

// Busy processors raise the percentiles of the healthy links, but hardly their medians.
bool IsSlowAmidJitter(const v1::Link& link, LinkTimes usual) {
  return link.round_trip_us() >=
         std::max({kSlowPercentileMicrosMin, 2 * kSlowLinkFactor * usual.median, usual.slow});
}

// Returns whether the distance between two zones can explain the link's times. Only nodes have a
// known zone.
bool IsUsualBetweenZones(const Server& from, const Server& to, const v1::Link& link) {
  return (from.zone.empty() || from.zone != to.zone) &&
         link.round_trip_us() < kZoneMedianMicrosMax && !ShowsLoss(link);
}

bool HasSeveralZones(const Servers& servers) {
  std::set<std::string> zones;
  for (const auto& [id, server] : servers) {
    if (!server.zone.empty()) zones.insert(server.zone);
  }
  return zones.size() > 1;
}

// Returns the usual figures of the links between the other sites. For the percentile that is
// their upper quartile, because rarely probed links show a general slowdown late.
std::optional<LinkTimes> UsualTimesWithout(const Servers& servers, const std::string& site) {
  std::vector<uint64_t> medians;
  std::vector<uint64_t> slows;
  bool has_loss = false;
  for (const auto& [id, from] : servers) {
    if (from.Site() == site) continue;
    for (const auto& [peer, link] : from.links) {
      const std::string& peer_site = servers.at(peer).Site();
      if (peer_site == site || peer_site == from.Site() || link.round_trip_us() == 0 ||
          link.is_broken())
        continue;
      medians.push_back(link.round_trip_us());
      slows.push_back(link.slow_round_trip_us());
      has_loss |= id.kind == ServerId::kNode && peer.kind == ServerId::kNode && ShowsLoss(link);
    }
  }
  if (medians.empty()) return std::nullopt;
  const auto quartile = [](std::vector<uint64_t>& values, size_t which) {
    const auto at = values.begin() + static_cast<ptrdiff_t>(which * values.size() / 4);
    std::ranges::nth_element(values, at);
    return *at;
  };
  return LinkTimes{quartile(medians, 2), quartile(slows, 3), has_loss};
}

}  // namespace

size_t Blame::CountOwnLinks() const {
  return static_cast<size_t>(std::ranges::count_if(
      Peers(), [](const ServerId& peer) { return peer.kind != ServerId::kGateway; }));
}

std::set<ServerId> Blame::Peers() const {
  std::set<ServerId> peers = reporters;
  peers.insert(targets.begin(), targets.end());
  return peers;
}

std::map<LinkFaults::Fault, Duration> LinkFaults::FindReported(const Servers& servers) {
  const bool has_zones = HasSeveralZones(servers);
  std::map<std::string, std::optional<LinkTimes>> usual_times;
  const auto is_slow_for = [&](const ServerId& end, const v1::Link& link, auto is_slow) {
    const auto [usual, is_new] = usual_times.try_emplace(servers.at(end).Site());
    if (is_new) usual->second = UsualTimesWithout(servers, usual->first);
    return usual->second.has_value() && is_slow(link, *usual->second);
  };
  std::map<Fault, Duration> faults;
  for (const auto& [id, server] : servers) {
    for (const auto& [peer, link] : server.links) {
      // A node whose reports are too large to pass is not steady, but small probes show that it
      // runs.
      if (link.drops_large_packets() && !link.is_broken() && !MUTANT("ignores-large-packets"))
        faults[{v1::Sickness::SYMPTOM_LARGE_PACKETS, id, peer}] = kLinkFaultAfter;
      if (!server.is_steady || !servers.at(peer).is_steady) continue;
      if (link.is_broken()) {
        if (!MUTANT("ignores-broken-links"))
          faults[{v1::Sickness::SYMPTOM_BROKEN_LINK, id, peer}] = kLinkFaultAfter;
      } else if (IsSlowerThan(link, {}) &&
                 !(has_zones && IsUsualBetweenZones(server, servers.at(peer), link)) &&
                 !MUTANT("ignores-round-trips")) {
        for (const auto& [is_slow, after] : {std::pair(&IsSlowAlone, kSlowLinkAfter),
                                             std::pair(&IsSlowerThan, kSlowAmidJitterAfter),
                                             std::pair(&IsSlowAmidJitter, kSlowAmidJitterAfter)}) {
          if (is_slow_for(id, link, is_slow) || is_slow_for(peer, link, is_slow))
            faults.try_emplace({v1::Sickness::SYMPTOM_SLOW_NETWORK, id, peer}, after);
        }
      }
    }
  }
  return faults;
}

std::vector<LinkFaults::Fault> LinkFaults::Confirm(const Servers& servers, const Instant& now) {
  std::map<Fault, Instant> since;
  std::vector<Fault> confirmed;
  for (const auto& [fault, must_last] : FindReported(servers)) {
    const auto known = since_.find(fault);
    const Instant began = since[fault] = known == since_.end() ? now : known->second;
    Duration lasted = WaiterElapsed(began, servers.at(fault.from).heard);
    if (fault.symptom != v1::Sickness::SYMPTOM_LARGE_PACKETS)
      lasted = std::min(lasted, WaiterElapsed(began, servers.at(fault.to).heard));
    if (lasted >= must_last) confirmed.push_back(fault);
  }
  since_ = std::move(since);
  return confirmed;
}

std::vector<Blame> LinkFaults::Update(const Servers& servers, const std::set<ServerId>& suspects,
                                      const Instant& now) {
  std::map<std::string, std::set<std::string>> faulty_sites;  // those of each site, for one symptom
  std::set<std::string> slow_sites;                           // that have a blamed node
  // A node is the cheapest end to blame, and the metadata leader the dearest.
  const auto weight = [&](const auto& candidate) {
    const auto& [id, blame] = candidate;
    const size_t links = blame.CountOwnLinks();
    const bool is_member = id.kind != ServerId::kGateway && links > 0;
    // Slowness shows in few probes at first, so weaker signs decide between the ends of one link.
    const bool is_slow = blame.symptom == v1::Sickness::SYMPTOM_SLOW_NETWORK;
    const bool may_share_site =
        id.kind == ServerId::kCoordinator && servers.at(id).site.empty() && !slow_sites.empty();
    return std::tuple(is_member, is_member ? faulty_sites[servers.at(id).Site()].size() : 0, links,
                      is_slow && may_share_site, suspects.contains(id),
                      is_slow ? blame.Peers().size() : 0, id.kind, !servers.at(id).leads_metadata,
                      blame.reporters.size(), id);
  };
  std::vector<Fault> faults = Confirm(servers, now);
  std::vector<Blame> blames;
  for (const auto symptom : {v1::Sickness::SYMPTOM_BROKEN_LINK, v1::Sickness::SYMPTOM_LARGE_PACKETS,
                             v1::Sickness::SYMPTOM_SLOW_NETWORK}) {
    faulty_sites.clear();
    for (const Fault& fault : faults) {
      if (fault.symptom != symptom || fault.from.kind == ServerId::kGateway) continue;
      faulty_sites[servers.at(fault.from).Site()].insert(servers.at(fault.to).Site());
      faulty_sites[servers.at(fault.to).Site()].insert(servers.at(fault.from).Site());
    }
    while (true) {
      std::map<ServerId, Blame> candidates;
      for (const Fault& fault : faults) {
        if (fault.symptom != symptom) continue;
        candidates.try_emplace(fault.from, Blame{fault.from, symptom})
            .first->second.targets.insert(fault.to);
        candidates.try_emplace(fault.to, Blame{fault.to, symptom})
            .first->second.reporters.insert(fault.from);
      }
      if (candidates.empty()) break;
      const Blame& worst =
          blames.emplace_back(std::ranges::max_element(candidates, {}, weight)->second);
      // Links to a blamed site say nothing against the other sites, or against a gateway.
      const Server& blamed = servers.at(worst.server);
      for (auto& [site, others] : faulty_sites) others.erase(blamed.Site());
      if (symptom == v1::Sickness::SYMPTOM_SLOW_NETWORK && worst.server.kind == ServerId::kNode &&
          !blamed.site.empty())
        slow_sites.insert(blamed.site);
      std::erase_if(faults, [&](const Fault& fault) {
        return fault.from == worst.server || fault.to == worst.server ||
               (fault.from.kind == ServerId::kGateway &&
                slow_sites.contains(servers.at(fault.to).site));
      });
    }
  }
  return blames;
}

}  // namespace ringleader::coordinator
