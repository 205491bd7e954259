#include "coordinator/sickness/outage_history.h"

#include <algorithm>

#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"

namespace ringleader::coordinator {
namespace {

// One witness shows only that a link has failed.
constexpr int kOutageWitnessesMin = 2;
// A server that returns reports all its links as broken for a moment.
constexpr Duration kWitnessDoubtedFor = std::chrono::seconds(5);
constexpr int kLongestWaitFactor = 10;

}  // namespace

Duration OutageHistory::WaitAfter(int outages) const {
  return std::min(1 << std::min(outages - 1, kLongestWaitFactor), kLongestWaitFactor) * first_wait_;
}

std::map<ServerId, int> OutageHistory::CountWitnesses(const Servers& servers, const Instant& now) {
  std::map<ServerId, int> witnesses;
  for (const auto& [id, server] : servers) {
    if (id.kind == ServerId::kGateway) continue;
    History& history = histories_[id];
    const auto is_broken = [](const auto& each) { return each.second.is_broken(); };
    if (2 * std::ranges::count_if(server.links, is_broken) > std::ssize(server.links) ||
        history.is_down)
      history.doubted = now;
    if (history.doubted.has_value() && WaiterElapsed(*history.doubted, now) < kWitnessDoubtedFor)
      continue;
    for (const auto& [peer, link] : server.links) witnesses[peer] += link.is_broken() ? 1 : 0;
  }
  return witnesses;
}

void OutageHistory::Update(const Servers& servers, const Instant& now) {
  std::erase_if(histories_, [&](const auto& each) { return !servers.contains(each.first); });
  std::map<ServerId, int> witnesses = CountWitnesses(servers, now);
  for (auto& [id, history] : histories_) {
    const Server& server = servers.at(id);
    const bool is_unreachable = witnesses[id] >= kOutageWitnessesMin;
    if (server.is_stopping && !MUTANT("stop-is-outage")) {
      history.is_up = history.is_down = false;
    } else if (history.is_up && is_unreachable) {
      RARE_BRANCH("verdict: a server has an outage");
      const Duration remembered =
          WaitAfter(std::max(history.outages, 1)) + kLongestWaitFactor * first_wait_;
      history.outages = WaiterElapsed(history.ended, now) < remembered ? history.outages + 1 : 1;
      history.is_up = false;
      history.is_down = true;
    } else if (server.is_reporting && !is_unreachable) {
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
