#include "node/membership/peer_links.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/logging.h"
#include "common/net/link_report.h"
#include "common/net/probe_call.h"

namespace ringleader {
namespace {

constexpr Duration kPeerProbeTurn = std::chrono::milliseconds(500);
constexpr Duration kLinksMaintainPeriod = std::chrono::milliseconds(500);
constexpr uint64_t kHealthyLinksReportRounds = 10;

}  // namespace

PeerLinks::PeerLinks(uint64_t own_id, Network& network, replication::Transport& transport,
                     Executor& executor, const Clock& clock, Random random)
    : own_id_(own_id),
      transport_(transport),
      executor_(executor),
      probes_({.turn = kPeerProbeTurn,
               .connection = kQuietProbeConnection,
               .server_role = PeerRole::kNode},
              network, executor, clock, random) {
  executor_.Post([this] { Maintain(); });
}

void PeerLinks::TakeMap(const coordinator::v1::MapUpdate& update) {
  if (update.complete()) peers_.clear();
  for (const coordinator::v1::Node& node : update.nodes()) {
    peers_.erase(node.id());
    if (node.id() != own_id_ && node.alive() && node.state() != coordinator::v1::NODE_STATE_REMOVED)
      peers_[node.id()] = node.address();
  }
  std::set<std::string> addresses;
  for (const auto& [id, address] : peers_) addresses.insert(address);
  probes_.SetTargets(addresses);
}

std::set<uint64_t> PeerLinks::MajorityWithSmallPackets() const {
  std::set<uint64_t> found;
  for (const coordinator::v1::Link& link : report_.links()) {
    if (!link.drops_large_packets() || link.is_broken()) continue;
    for (const auto& [id, address] : peers_) {
      if (address == link.address()) found.insert(id);
    }
  }
  if (found.size() < 2 || 2 * found.size() <= peers_.size()) found.clear();
  return found;
}

void PeerLinks::Maintain() {
  executor_.PostAfter(kLinksMaintainPeriod, [this] { Maintain(); });
  for (const auto& [id, address] : peers_) {
    if (probes_.Reaches(address)) transport_.Connect(id);
  }
  const bool is_notable = std::ranges::any_of(probes_.States(), &LinkState::IsNotable);
  const bool is_due = ++rounds_ % kHealthyLinksReportRounds == 0 || report_.links().empty();
  if (!std::exchange(was_notable_, is_notable) && !is_notable && !is_due) return;
  const coordinator::v1::ProcessState before = std::exchange(report_, ReportLinks(probes_));
  if (!report_.unreachable().empty() &&
      !std::ranges::equal(before.unreachable(), report_.unreachable())) {
    LogWarning("this node cannot reach ", absl::StrJoin(report_.unreachable(), ", "),
               ". Check those nodes and the firewall");
  }
}

}  // namespace ringleader
