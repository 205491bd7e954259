#include "coordinator/sickness/verdict.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/base/logging.h"
#include "common/probes/rare_branches.h"
#include "coordinator/sickness/descriptions.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kLinkRecovery = std::chrono::seconds(10);
// Loss and pauses show in only some of the probes, so their evidence has gaps.
constexpr Duration kSlownessRecovery = std::chrono::seconds(30);
// A slow metadata leader first bars the nodes of its site, because its successor starts without
// evidence.
constexpr Duration kSlowLeaderYieldsAfter = std::chrono::seconds(5);
constexpr Duration kSharedVerdictLasts = std::chrono::seconds(30);

enum Urgency : uint8_t { kCutOff, kSlowDisk, kSlowNetwork, kInherited, kHadOutage };

bool IsSlowness(v1::Sickness::Symptom symptom) {
  return symptom == v1::Sickness::SYMPTOM_SLOW_NETWORK;
}

// Returns whether most probes from some node to the blamed server are fast, but a few very slow.
// That node has then probed another link too, and would itself be blamed if both were slow.
bool IsLossyForSomeNode(const Servers& servers, const Blame& blame) {
  constexpr uint64_t kLossyFactor = 5;
  return std::ranges::any_of(blame.reporters, [&](const ServerId& reporter) {
    const v1::Link& link = servers.at(reporter).links.at(blame.server);
    return reporter.kind == ServerId::kNode &&
           link.slow_round_trip_us() > kLossyFactor * link.round_trip_us();
  });
}

// Returns whether another server of the blamed one's site is slow on several links.
bool HasSlowNeighbour(const Servers& servers, const std::vector<Blame>& blames,
                      const Blame& blame) {
  return std::ranges::any_of(blames, [&](const Blame& other) {
    return IsSlowness(other.symptom) && other.CountOwnLinks() > 1 &&
           servers.at(other.server).Site() == servers.at(blame.server).Site();
  });
}

// Returns whether a broken link between two running nodes will bar one of them within seconds.
bool HasCutBetweenNodes(const Servers& servers) {
  int nodes = 0;
  bool has_cut = false;
  for (const auto& [id, server] : servers) {
    if (id.kind != ServerId::kNode) continue;
    ++nodes;
    for (const auto& [peer, link] : server.links)
      has_cut |= peer.kind == ServerId::kNode && link.is_broken() && servers.at(peer).is_reporting;
  }
  return has_cut && nodes >= 3;
}

// Marks the pairs of nodes that cannot commit with each other. The nodes that are not blamed all
// reach each other.
void MarkCutLinks(const std::vector<Blame>& blames, Observations& seen) {
  for (auto& [id, node] : seen) {
    node.is_unreached = false;
    node.cut_off_from.clear();
  }
  const auto is_node = [&seen](const ServerId& id) {
    return id.kind == ServerId::kNode && seen.contains(id.number);
  };
  for (const Blame& blame : blames) {
    if (IsSlowness(blame.symptom) || !is_node(blame.server)) continue;
    for (const ServerId& peer : blame.Peers()) {
      if (!is_node(peer)) continue;
      seen.at(blame.server.number).is_unreached = true;
      seen.at(blame.server.number).cut_off_from.insert(peer.number);
      seen.at(peer.number).cut_off_from.insert(blame.server.number);
    }
  }
}

}  // namespace

void Verdict::Restart(uint64_t term, const Instant& now) {
  outages_.Load(Share(now), now);
  if (term > stamp_.first) stamp_ = {term, 0};
  leader_fast_ = now;
  links_ = {};
  coordinator_disks_.clear();
  sicknesses_.clear();
  better_leaders_.clear();
  recoveries_.clear();
  for (const uint64_t node : barred_) recoveries_[{ServerId::kNode, node}].blamed = now;
}

v1::SharedVerdict Verdict::Share(const Instant& now) const {
  v1::SharedVerdict shared;
  shared.set_term(stamp_.first);
  shared.set_sequence(stamp_.second);
  shared.mutable_barred_nodes()->Add(barred_.begin(), barred_.end());
  outages_.AddTo(shared, now);
  return shared;
}

void Verdict::Adopt(const v1::SharedVerdict& shared, const Instant& now) {
  const std::pair<uint64_t, uint64_t> stamp(shared.term(), shared.sequence());
  if (stamp <= stamp_) return;  // NOLINT(*-nullptr)
  stamp_ = stamp;
  stamped_ = now;
  barred_ = {shared.barred_nodes().begin(), shared.barred_nodes().end()};
  outages_.Load(shared, now);
}

void Verdict::Expire(const Instant& now) {
  if (WaiterElapsed(stamped_, now) >= kSharedVerdictLasts) barred_.clear();
}

void Verdict::Update(const Servers& servers, const Instant& now, Observations& seen) {
  ++stamp_.second;
  stamped_ = now;
  const std::vector<v1::Sickness> before = std::exchange(sicknesses_, {});
  std::set<ServerId> suspects;
  for (const auto& [id, recovery] : recoveries_) suspects.insert(id);
  const std::vector<Blame> blames = links_.Update(servers, suspects, now);
  TakeBlames(servers, blames, now);
  MarkCutLinks(blames, seen);
  JudgeCoordinatorDisks(servers, now);
  FindBetterLeaders(servers, blames, now);
  UpdateSlowDisks(now, seen);
  outages_.Update(servers, now);

  std::vector<uint64_t> unfit = FindUnfitNodes(servers, seen, now);
  const auto nodes = static_cast<size_t>(std::ranges::count_if(
      servers, [](const auto& each) { return each.first.kind == ServerId::kNode; }));
  unfit.resize(std::min(unfit.size(), (std::max<size_t>(nodes, 1) - 1) / 2));
  const std::set<uint64_t> barred_before = std::exchange(barred_, {unfit.begin(), unfit.end()});
  for (auto& [number, node] : seen) {
    // A node that is down takes no place in the minority, but may return before the next verdict.
    const ServerId id{ServerId::kNode, number};
    node.is_barred = barred_.contains(number) ||
                     (outages_.WaitOf(id, now).has_value() && !servers.at(id).is_reporting);
    // Reads must not return to a node because its next outage has begun.
    if (node.is_barred && barred_before.contains(number)) barred_.insert(number);
  }
  NameRecoveringNodes(servers, now);
  for (v1::Sickness& sickness : sicknesses_) {
    sickness.set_is_barred(barred_.contains(sickness.node()));
    // A new metadata leader needs seconds to confirm that a disk is still slow.
    if (sickness.symptom() == v1::Sickness::SYMPTOM_RECENTLY_SICK &&
        seen.at(sickness.node()).disk_differs_since.has_value())
      sickness.set_is_alarm(true);
  }
  LogChanges(before);
}

// The evidence of loss has gaps, and a new metadata leader has none. Health must still name the
// node.
void Verdict::NameRecoveringNodes(const Servers& servers, const Instant& now) {
  for (const auto& [id, recovery] : recoveries_) {
    const bool is_inherited =
        recovery.symptom == v1::Sickness::SYMPTOM_NONE && !outages_.WaitOf(id, now).has_value();
    if (id.kind == ServerId::kNode && barred_.contains(id.number) && servers.contains(id) &&
        (is_inherited || IsSlowness(recovery.symptom)) &&
        std::ranges::count(sicknesses_, id.number, &v1::Sickness::node) == 0)
      sicknesses_.push_back(DescribeRecovery(servers, id, is_inherited));
  }
}

// A single slow link is named, but delays no commit, because a quorum can do without it.
// Loss is different: probes find it by chance, so a second link may take long to show it.
void Verdict::TakeBlames(const Servers& servers, const std::vector<Blame>& blames,
                         const Instant& now) {
  // A server that was blamed for a single link is cleared once the other end has more bad links.
  for (const Blame& blame : blames) {
    if (blame.Peers().size() < 2) continue;
    std::erase_if(recoveries_, [&blame](const auto& each) {
      return each.second.symptom == blame.symptom && blame.Peers().contains(each.first);
    });
  }
  for (const Blame& blame : blames) {
    sicknesses_.push_back(DescribeBlame(servers, blame));
    if (!IsSlowness(blame.symptom) || blame.CountOwnLinks() > 1 ||
        IsLossyForSomeNode(servers, blame) || HasSlowNeighbour(servers, blames, blame))
      recoveries_[blame.server] = {blame.symptom, now};
  }
  std::erase_if(recoveries_, [&now](const auto& each) {
    return WaiterElapsed(each.second.blamed, now) >=
           (IsSlowness(each.second.symptom) ? kSlownessRecovery : kLinkRecovery);
  });
}

std::vector<uint64_t> Verdict::FindUnfitNodes(const Servers& servers, const Observations& seen,
                                              const Instant& now) {
  std::vector<std::tuple<Urgency, bool, uint64_t>> unfit;
  for (const auto& [id, server] : servers) {
    const auto node = seen.find(id.number);
    if (id.kind != ServerId::kNode || node == seen.end()) continue;
    std::optional<Urgency> urgency;
    const auto wait = outages_.WaitOf(id, now);
    // A node that is down leads nothing anyway, and has an alarm of its own.
    if (wait.has_value() && server.is_reporting) urgency = kHadOutage;
    if (wait.has_value() && wait->outages > 1)
      sicknesses_.push_back(DescribeOutages(servers, id, *wait));
    const auto recovery = recoveries_.find(id);
    const bool is_blamed =
        recovery != recoveries_.end() && recovery->second.symptom != v1::Sickness::SYMPTOM_NONE;
    if (recovery != recoveries_.end()) urgency = is_blamed ? kSlowNetwork : kInherited;
    if (node->second.disk_slow && server.is_reporting) {
      urgency = kSlowDisk;
      sicknesses_.push_back(DescribeSlowDisk(servers, id, node->second.sync_us));
    }
    if (is_blamed && !IsSlowness(recovery->second.symptom)) urgency = kCutOff;
    // Among equals, a node that is barred stays so.
    if (urgency.has_value()) unfit.emplace_back(*urgency, !barred_.contains(id.number), id.number);
  }
  std::ranges::sort(unfit);
  std::vector<uint64_t> nodes;
  nodes.reserve(unfit.size());
  for (const auto& each : unfit) nodes.push_back(std::get<uint64_t>(each));
  return nodes;
}

void Verdict::JudgeCoordinatorDisks(const Servers& servers, const Instant& now) {
  std::erase_if(coordinator_disks_, [&servers](const auto& each) {
    return !servers.contains({ServerId::kCoordinator, each.first});
  });
  for (const auto& [id, server] : servers) {
    if (id.kind != ServerId::kCoordinator) continue;
    coordinator_disks_[id.number].sync_us = server.sync_us;
    coordinator_disks_[id.number].hung_up = !server.is_reporting;
  }
  UpdateSlowDisks(now, coordinator_disks_);
  for (const auto& [number, disk] : coordinator_disks_) {
    if (disk.disk_slow && !disk.hung_up)
      sicknesses_.push_back(
          DescribeSlowDisk(servers, {ServerId::kCoordinator, number}, disk.sync_us));
  }
}

void Verdict::FindBetterLeaders(const Servers& servers, const std::vector<Blame>& blames,
                                const Instant& now) {
  better_leaders_.clear();
  const auto leader =
      std::ranges::find_if(servers, [](const auto& each) { return each.second.leads_metadata; });
  if (leader == servers.end()) return;
  const auto blame = std::ranges::find(blames, leader->first, &Blame::server);
  const bool is_blamed = blame != blames.end();
  if (!is_blamed || 2 * blame->CountOwnLinks() <= leader->second.links.size()) leader_fast_ = now;
  const std::set<ServerId> missed =
      is_blamed && !IsSlowness(blame->symptom) ? blame->Peers() : std::set<ServerId>();
  // A successor would need ten seconds to collect that evidence again.
  if (!missed.empty() && barred_.empty() && HasCutBetweenNodes(servers)) return;
  if (missed.empty() && WaiterElapsed(leader_fast_, now) < kSlowLeaderYieldsAfter &&
      !coordinator_disks_.at(leader->first.number).disk_slow)
    return;
  for (const auto& [id, server] : servers) {
    const auto misses = [&missed](const auto& each) {
      return missed.contains(each.first) &&
             (each.second.is_broken() || each.second.drops_large_packets());
    };
    if (id.kind == ServerId::kCoordinator && !server.links.empty() && !recoveries_.contains(id) &&
        !server.leads_metadata && !coordinator_disks_.at(id.number).disk_slow &&
        std::ranges::none_of(server.links, misses))
      better_leaders_.insert(id.number);
  }
}

void Verdict::LogChanges(const std::vector<v1::Sickness>& before) const {
  const auto lacks = [](const std::vector<v1::Sickness>& list, const v1::Sickness& sickness) {
    return std::ranges::none_of(list, [&sickness](const v1::Sickness& listed) {
      return listed.server() == sickness.server() && listed.symptom() == sickness.symptom();
    });
  };
  for (const v1::Sickness& sickness : sicknesses_) {
    if (!lacks(before, sickness)) continue;
    RARE_BRANCH("verdict: a server is sick");
    LogWarning(sickness.description());
  }
  for (const v1::Sickness& sickness : before) {
    if (lacks(sicknesses_, sickness)) LogInfo("the symptom of ", sickness.server(), " has ended");
  }
}

}  // namespace ringleader::coordinator
