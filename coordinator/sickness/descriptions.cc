#include "coordinator/sickness/descriptions.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/health/process_checks.h"

namespace ringleader::coordinator {
namespace {

v1::Sickness NewSickness(const Servers& servers, const ServerId& id,
                         v1::Sickness::Symptom symptom) {
  v1::Sickness sickness;
  sickness.set_symptom(symptom);
  sickness.set_server(servers.at(id).label);
  if (id.kind == ServerId::kNode) sickness.set_node(id.number);
  sickness.set_is_alarm(true);
  return sickness;
}

std::vector<std::string> LabelsOf(const Servers& servers, const std::set<ServerId>& ids) {
  std::vector<std::string> labels;
  for (const auto kind : {ServerId::kNode, ServerId::kCoordinator, ServerId::kGateway}) {
    for (const ServerId& id : ids) {
      if (id.kind == kind) labels.push_back(servers.at(id).label);
    }
  }
  return labels;
}

std::string BrokenLinkText(const Servers& servers, const Blame& blame) {
  const std::string subject = servers.at(blame.server).Subject();
  if (blame.reporters.empty()) {
    return absl::StrCat(subject, " cannot reach ", ProcessList(LabelsOf(servers, blame.targets)),
                        ". Check the firewall and the network between them.");
  }
  return absl::StrCat(subject, " is running, but cannot be reached from ",
                      ProcessList(LabelsOf(servers, blame.reporters)),
                      ". Check the firewall and its --advertise address.");
}

// Returns the slowest of the blamed links.
const v1::Link& SlowestLink(const Servers& servers, const Blame& blame) {
  std::vector<const v1::Link*> links;
  links.reserve(blame.reporters.size() + blame.targets.size());
  for (const ServerId& peer : blame.reporters)
    links.push_back(&servers.at(peer).links.at(blame.server));
  for (const ServerId& peer : blame.targets)
    links.push_back(&servers.at(blame.server).links.at(peer));
  return **std::ranges::max_element(links, {}, &v1::Link::slow_round_trip_us);
}

// Distance makes every round trip long, while loss and pauses make only some of them long.
bool IsOnlyDistant(const Servers& servers, const Blame& blame, const v1::Link& slowest) {
  constexpr uint32_t kDistantMicrosMax = 300'000;  // between opposite ends of the world
  const std::string& zone = servers.at(blame.server).zone;
  return !zone.empty() && slowest.round_trip_us() < kDistantMicrosMax &&
         slowest.slow_round_trip_us() < 2 * slowest.round_trip_us() &&
         std::ranges::none_of(blame.Peers(),
                              [&](const ServerId& peer) { return servers.at(peer).zone == zone; });
}

// Returns whether the node's last report rules out an alarm about its links.
bool HasHarmlessLinks(const Servers& servers, const ServerId& node) {
  constexpr uint32_t kFastMicrosMax = 100'000;
  int slow = 0;
  for (const auto& [peer, link] : servers.at(node).links) {
    if (link.is_broken() || link.drops_large_packets()) return false;
    if (link.slow_round_trip_us() >= kFastMicrosMax &&
        !IsOnlyDistant(servers, {.server = node, .targets = {peer}}, link))
      ++slow;
  }
  return !servers.at(node).links.empty() && slow < 2;
}

}  // namespace

v1::Sickness DescribeBlame(const Servers& servers, const Blame& blame) {
  v1::Sickness sickness = NewSickness(servers, blame.server, blame.symptom);
  const std::vector<std::string> peers = LabelsOf(servers, blame.Peers());
  sickness.mutable_peers()->Add(peers.begin(), peers.end());
  const std::string subject = servers.at(blame.server).Subject();
  if (blame.symptom == v1::Sickness::SYMPTOM_BROKEN_LINK) {
    sickness.set_description(BrokenLinkText(servers, blame));
  } else if (blame.symptom == v1::Sickness::SYMPTOM_LARGE_PACKETS) {
    sickness.set_description(
        absl::StrCat(subject, " exchanges only small packets with ", ProcessList(peers),
                     ". Check the MTU on the path, and that no firewall drops ICMP."));
  } else {
    const v1::Link& slowest = SlowestLink(servers, blame);
    const bool is_distant = IsOnlyDistant(servers, blame, slowest);
    sickness.set_is_alarm(blame.server.kind == ServerId::kNode && blame.CountOwnLinks() > 1 &&
                          !is_distant);
    sickness.set_description(absl::StrCat(
        subject, " has slow round trips with ", ProcessList(peers), ": ",
        slowest.round_trip_us() / 1000, " ms at the median, and ",
        slowest.slow_round_trip_us() / 1000, " ms at the 97th percentile. ",
        is_distant ? "Its zone is far from the others."
                   : "Check for delay or loss on its network, and for a starved processor."));
  }
  return sickness;
}

v1::Sickness DescribeSlowDisk(const Servers& servers, const ServerId& id, uint64_t sync_us) {
  v1::Sickness sickness = NewSickness(servers, id, v1::Sickness::SYMPTOM_SLOW_DISK);
  sickness.set_description(absl::StrCat(
      servers.at(id).Subject(), ": its disk is slow (recent syncs take ", sync_us / 1000,
      " ms), so other replicas lead where they can. Check the device."));
  return sickness;
}

v1::Sickness DescribeRecovery(const Servers& servers, const ServerId& node, bool is_inherited) {
  v1::Sickness sickness = NewSickness(servers, node, v1::Sickness::SYMPTOM_RECENTLY_SICK);
  // A new metadata leader needs seconds to confirm a fault that has never ended.
  sickness.set_is_alarm(is_inherited && !HasHarmlessLinks(servers, node));
  sickness.set_description(
      absl::StrCat(servers.at(node).Subject(),
                   " was sick a moment ago. It leads again within 30 s unless the symptom returns. "
                   "The coordinators' logs name the symptom."));
  return sickness;
}

// The node works now, so this is only a warning.
v1::Sickness DescribeOutages(const Servers& servers, const ServerId& node,
                             const OutageHistory::Wait& wait) {
  v1::Sickness sickness = NewSickness(servers, node, v1::Sickness::SYMPTOM_OUTAGES);
  sickness.set_is_alarm(false);
  sickness.set_description(
      absl::StrCat(servers.at(node).Subject(), " has had ", wait.outages,
                   " outages in a row. It leads again after ", wait.left / std::chrono::seconds(1),
                   " s without another. Check its network link, and its log for crashes."));
  return sickness;
}

}  // namespace ringleader::coordinator
