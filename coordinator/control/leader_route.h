// The way of every call that needs the metadata leader. A coordinator passes such a call on to the
// leader. If it does not follow the leader itself, it takes a detour through a coordinator that
// does. A call takes at most one detour, so it cannot circle.
//
// Threads: the control executor, except for HopOf.
#ifndef RINGLEADER_COORDINATOR_CONTROL_LEADER_ROUTE_H_
#define RINGLEADER_COORDINATOR_CONTROL_LEADER_ROUTE_H_

#include <optional>
#include <string>

#include "coordinator/control/director.h"

namespace ringleader::coordinator {

// How a call has reached this coordinator.
enum class Hop : uint8_t { kFromCaller, kOnDetour, kToLeader };

// `is_passed_on` is each service's own sign that a coordinator has sent the call.
Hop HopOf(const IncomingCall& incoming, bool is_passed_on);

struct LeaderRoute {
  std::string address;
  CallMetadata metadata = {};  // for the call
};

// Returns nothing if this coordinator must answer the call itself, with a refusal unless it leads.
std::optional<LeaderRoute> RouteToLeader(const Director& director, Hop hop);

// Returns the address for a caller that follows redirections. It is empty if there is no route.
std::string RedirectionToLeader(const Director& director);

// Returns the address of a coordinator that has followed the leader within the last `age_max`, or
// an empty string.
std::string FindFollower(const CoordinatorsSeen& seen, const MemberList& members, Duration age_max,
                         const Instant& now);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_CONTROL_LEADER_ROUTE_H_
