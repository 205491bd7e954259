#include "coordinator/sickness/outage_history.h"

#include <algorithm>
#include <set>

#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"

namespace ringleader::coordinator {
namespace {

// One witness shows only that a link has failed.
constexpr int kOutageWitnessesMin = 2;
// A server that returns reports all its links as broken for a moment.
constexpr Duration kWitnessDoubtedFor = std::chrono::seconds(5);
// The witnesses of a quick restart report it after the server is back.
constexpr Duration kStopReportedFor = std::chrono::seconds(3);
constexpr int kLongestWaitFactor = 10;
// A link shows a failure for ten seconds, and a node's report of it can be five seconds old.
constexpr Duration kPastFailureShownFor = std::chrono::seconds(17);

// Returns the nodes that were cut off a moment ago. Witnesses miss an outage that also removes the
// metadata leader, and a short one of a whole zone. A restart does not count, because only one end
// of each link remembers it.
std::set<ServerId> FindReconnectedNodes(const Servers& servers) {
  std::map<ServerId, std::set<std::string>> lost_sites;
  std::set<std::string> cut_sites;
  size_t nodes = 0;
  for (const auto& [id, server] : servers) {
    if (id.kind != ServerId::kNode) continue;
    ++nodes;
    for (const auto& [peer, link] : server.links) {
      if (!link.has_failed_lately() || link.is_broken()) continue;
      const Server& other = servers.at(peer);
      lost_sites[id].insert(other.Site());
      lost_sites[peer].insert(server.Site());
      if (other.links.contains(id) && other.links.at(id).has_failed_lately())
        cut_sites.insert(server.Site());
    }
  }
  std::set<ServerId> reconnected;
  for (const auto& [id, sites] : lost_sites) {
    if (std::ssize(sites) >= kOutageWitnessesMin && cut_sites.contains(servers.at(id).Site()))
      reconnected.insert(id);
  }
  if (2 * reconnected.size() >= nodes) reconnected.clear();
  return reconnected;
}

}  // namespace

Duration OutageHistory::WaitAfter(int outages) const {
  return std::min(1 << std::min(outages - 1, kLongestWaitFactor), kLongestWaitFactor) * first_wait_;
}

std::map<ServerId, int> OutageHistory::CountWitnesses(const Servers& servers, const Instant& now) {
  std::map<ServerId, int> witnesses;
  // A coordinator may share a node's site without a sign of it, so the two kinds count separately.
  std::map<std::pair<ServerId, ServerId::Kind>, std::set<std::string>> sites;
  for (const auto& [id, server] : servers) {
    if (id.kind == ServerId::kGateway) continue;
    History& history = histories_[id];
    const auto is_broken = [](const auto& each) { return each.second.is_broken(); };
    if (2 * std::ranges::count_if(server.links, is_broken) > std::ssize(server.links) ||
        history.is_down)
      history.doubted = now;
    if (history.doubted.has_value() && WaiterElapsed(*history.doubted, now) < kWitnessDoubtedFor)
      continue;
    for (const auto& [peer, link] : server.links) {
      if (!link.is_broken()) continue;
      std::set<std::string>& of_kind = sites[{peer, id.kind}];
      of_kind.insert(server.Site());
      witnesses[peer] = std::max(witnesses[peer], static_cast<int>(of_kind.size()));
    }
  }
  return witnesses;
}

bool OutageHistory::Remembers(const History& history, const Instant& now) const {
  return history.outages > 0 && WaiterElapsed(history.ended, now) <
                                    WaitAfter(history.outages) + kLongestWaitFactor * first_wait_;
}

void OutageHistory::CountOutage(History& history, const Instant& now) const {
  RARE_BRANCH("verdict: a server has an outage");
  history.outages = Remembers(history, now) ? history.outages + 1 : 1;
  history.ended = now;
}

void OutageHistory::AddTo(v1::SharedVerdict& shared, const Instant& now) const {
  for (const auto& [id, history] : histories_) {
    if (id.kind != ServerId::kNode || !Remembers(history, now)) continue;
    v1::SharedVerdict::Outages& outages = *shared.add_outages();
    outages.set_node(id.number);
    outages.set_count(static_cast<uint32_t>(history.outages));
    outages.set_ended_ago_ms(WaiterElapsed(history.ended, now) / std::chrono::milliseconds(1));
  }
}

void OutageHistory::Load(const v1::SharedVerdict& shared, const Instant& now) {
  histories_.clear();
  for (const v1::SharedVerdict::Outages& outages : shared.outages()) {
    History& history = histories_[{ServerId::kNode, outages.node()}];
    history.outages = static_cast<int>(outages.count());
    history.ended = now;
    history.ended.raw -= std::chrono::milliseconds(outages.ended_ago_ms());
    history.ended.boot -= std::chrono::milliseconds(outages.ended_ago_ms());
  }
}

void OutageHistory::Update(const Servers& servers, const Instant& now) {
  std::erase_if(histories_, [&](const auto& each) { return !servers.contains(each.first); });
  std::map<ServerId, int> witnesses = CountWitnesses(servers, now);
  const std::set<ServerId> reconnected = FindReconnectedNodes(servers);
  for (auto& [id, history] : histories_) {
    const Server& server = servers.at(id);
    const bool is_unreachable = witnesses[id] >= kOutageWitnessesMin;
    const bool has_recent_outage =
        history.outages > 0 && WaiterElapsed(history.ended, now) < kPastFailureShownFor;
    if (server.is_stopping) history.stopped = now;
    const bool has_just_stopped =
        history.stopped.has_value() && WaiterElapsed(*history.stopped, now) < kStopReportedFor;
    if (has_just_stopped && !MUTANT("stop-is-outage")) {
      history.is_up = history.is_down = false;
    } else if (is_unreachable && (history.is_up || has_recent_outage)) {
      if (history.is_up) CountOutage(history, now);
      history.is_up = false;
      history.is_down = true;
    } else if (server.is_reporting && !is_unreachable) {
      if (reconnected.contains(id) && !has_recent_outage) CountOutage(history, now);
      history.is_down = false;
      history.is_up |= witnesses[id] == 0;
    }
    if (history.is_down) history.ended = now;
  }
}

std::optional<OutageHistory::Wait> OutageHistory::WaitOf(const ServerId& server,
                                                         const Instant& now) const {
  const auto found = histories_.find(server);
  if (found == histories_.end() || found->second.outages == 0) return std::nullopt;
  const History& history = found->second;
  const Duration left = WaitAfter(history.outages) - WaiterElapsed(history.ended, now);
  if (left <= Duration(0) || MUTANT("forgets-outages")) return std::nullopt;
  return Wait{history.outages, left};
}

}  // namespace ringleader::coordinator
