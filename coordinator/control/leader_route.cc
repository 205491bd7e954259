#include "coordinator/control/leader_route.h"

#include <algorithm>

#include "common/probes/rare_branches.h"
#include "coordinator/health/process_checks.h"

namespace ringleader::coordinator {
namespace {

constexpr absl::string_view kLeaderDetourKey = "ringleader-detour";

}  // namespace

Hop HopOf(const IncomingCall& incoming, bool is_passed_on) {
  const auto is_mark = [](const auto& each) { return each.first == kLeaderDetourKey; };
  if (std::ranges::any_of(incoming.metadata, is_mark)) return Hop::kOnDetour;
  return is_passed_on ? Hop::kToLeader : Hop::kFromCaller;
}

std::optional<LeaderRoute> RouteToLeader(const Director& director, Hop hop) {
  // A coordinator names itself from its election on, and leads once it has applied an entry.
  if (hop == Hop::kToLeader || director.leader_address() == director.members().own_address())
    return std::nullopt;
  if (std::string detour = director.DetourAddress(); hop == Hop::kFromCaller && !detour.empty()) {
    RARE_BRANCH("coordinator: it takes a detour to the leader");
    return LeaderRoute{std::move(detour), {{std::string(kLeaderDetourKey), "1"}}};
  }
  std::string leader = director.leader_address();
  if (leader.empty()) return std::nullopt;
  return LeaderRoute{std::move(leader)};
}

// The caller's own link to a known leader may work, so only an unknown leader needs the detour.
std::string RedirectionToLeader(const Director& director) {
  const std::string leader = director.leader_address();
  return leader.empty() ? director.DetourAddress() : leader;
}

std::string FindFollower(const CoordinatorsSeen& seen, const MemberList& members, Duration age_max,
                         const Instant& now) {
  const CoordinatorSeen* const own = seen.Find(members.identity().coordinator());
  for (const auto& member : members.Addresses()) {
    const CoordinatorSeen* const other = seen.Find(member.first);
    if (other == nullptr || other == own || !other->missing.empty() ||
        !other->process.has_value() || other->process->is_stalled() ||
        WaiterElapsed(other->heard, now) >= std::min(age_max, kReportGapMax))
      continue;
    const auto is_faulty = [&member](const v1::Link& link) {
      return link.address() == member.second && link.drops_large_packets();
    };
    if (own == nullptr || !own->process.has_value() ||
        std::ranges::none_of(own->process->links(), is_faulty))
      return member.second;
  }
  return "";
}

}  // namespace ringleader::coordinator
